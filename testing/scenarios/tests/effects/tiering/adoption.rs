//! Stored segments are catalogued again after the catalogue has lost their entries.

use environment_sim::DiskCopy;
use metadata::internal_topics::REMOTE_LOG_METADATA;
use types::Uuid;

use super::*;

const CATALOGUE_NODE: usize = 2;

/// Uploads five records of `byte`. Also returns a backup of the catalogue that lacks them.
fn upload(byte: u8) -> (Fixture, DiskCopy) {
    let properties = format!("{PROPERTIES}{SHORT_LOCAL_LOG}");
    let mut fixture = Fixture::start_new(Layout::Separate(2), &properties);
    fixture.create_assigned_topic(REMOTE_LOG_METADATA, &[&[3]], &[]);
    fixture.create_topic(TOPIC, 1, &[TIERED, SMALL_SEGMENTS]);
    fixture.run_for_secs(5);
    let backup = fixture.disk(CATALOGUE_NODE).copy();
    for _ in 0..6 {
        let batch = single_record_batch(START_TIME_MS, &[byte; RECORD_BYTES]);
        assert_eq!(fixture.produce(TOPIC, batch).error_code, 0);
    }
    wait_for_uploads(&mut fixture, 4, 5);
    (fixture, backup)
}

fn restore_catalogue(fixture: &mut Fixture, backup: &DiskCopy) {
    fixture.stop_node(CATALOGUE_NODE);
    fixture.disk(CATALOGUE_NODE).restore(backup);
    fixture.declare_restore(CATALOGUE_NODE);
    fixture.start_nodes();
    fixture.run_for_secs(60);
}

/// Adds what a copy of the cluster has uploaded from offset 2 on, and returns its keys.
fn add_segments_of_copy(fixture: &mut Fixture, byte: u8) -> Vec<String> {
    let (copy, _) = upload(byte);
    let mut keys = Vec::new();
    for offset in 2..5 {
        let log = log_object(&copy, offset);
        let name = log.trim_end_matches("log");
        let (directory, _) = name.rsplit_once('/').expect("a directory");
        let id = Uuid::from_u128(offset as u128);
        for (key, object) in copy.cluster.simulation.store().objects() {
            if let Some(suffix) = key.strip_prefix(name) {
                let key = format!("{directory}/{offset:020}-{id}.{suffix}");
                (fixture.cluster.simulation).insert_object(&key, object.bytes.clone());
                keys.push(key);
            }
        }
    }
    keys
}

/// Returns a byte from the value of the record at `offset`, if it can be read.
fn value_at(fixture: &mut Fixture, offset: i64) -> Option<u8> {
    let response = fixture.fetch_from(1, &fetch_request(TOPIC, 0, offset));
    let bytes = response.records?.into_bytes().ok()?;
    bytes.get(RECORD_BYTES / 2).copied()
}

#[track_caller]
fn assert_reads_own_records(fixture: &mut Fixture) {
    time_until(fixture, |it| {
        (0..6).all(|offset| value_at(it, offset) == Some(b'a'))
    });
}

#[test]
fn running_leader_catalogues_segments_again_after_restore() {
    let (fixture, backup) = &mut upload(b'a');
    restore_catalogue(fixture, backup);
    assert_reads_own_records(fixture);
}

#[test]
fn segment_that_was_uploaded_twice_is_catalogued() {
    let (fixture, backup) = &mut upload(b'a');
    add_segments_of_copy(fixture, b'a');
    restore_catalogue(fixture, backup);
    assert_reads_own_records(fixture);
}

#[test]
fn segments_with_different_records_are_left_to_the_operator() {
    let (fixture, backup) = &mut upload(b'a');
    let keys = add_segments_of_copy(fixture, b'b');
    restore_catalogue(fixture, backup);
    let values = [1, 2, 3].map(|offset| value_at(fixture, offset));
    assert_eq!(values, [Some(b'a'), None, None]);
    let problem = problems(fixture);
    assert!(problem.contains("different records"), "{problem}");
    for key in keys {
        fixture.cluster.simulation.lose_object(&key);
    }
    assert_reads_own_records(fixture);
    assert!(!problems(fixture).contains("conflict"));
}
