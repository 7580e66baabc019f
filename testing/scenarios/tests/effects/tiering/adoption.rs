//! Stored segments are catalogued again after the catalogue has lost their entries.

use environment_sim::DiskCopy;
use metadata::internal_topics::REMOTE_LOG_METADATA;
use types::Uuid;

use super::*;

const CATALOGUE_NODE: usize = 2;

/// Writes a record for each byte of `values`. Also returns an earlier backup of the catalogue.
fn write_records(values: &[u8], segment_size: (&str, &str)) -> (Fixture, DiskCopy) {
    let properties = format!("{PROPERTIES}{SHORT_LOCAL_LOG}");
    let mut fixture = Fixture::start_new(Layout::Separate(2), &properties);
    fixture.create_assigned_topic(REMOTE_LOG_METADATA, &[&[3]], &[]);
    fixture.create_topic(TOPIC, 1, &[TIERED, segment_size]);
    fixture.run_for_secs(5);
    let backup = fixture.disk(CATALOGUE_NODE).copy();
    for &byte in values {
        let batch = single_record_batch(START_TIME_MS, &[byte; RECORD_BYTES]);
        assert_eq!(fixture.produce(TOPIC, batch).error_code, 0);
    }
    fixture.run_for_secs(20);
    (fixture, backup)
}

/// Starts a cluster with six segments, of which the first four are only remote.
fn start() -> (Fixture, DiskCopy) {
    let (mut fixture, backup) = write_records(b"aaaaaa", SMALL_SEGMENTS);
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

/// Adds the segments that a copy of the cluster has uploaded at `offsets`, and returns their keys.
fn add_segments(fixture: &mut Fixture, copy: &Fixture, offsets: &[i64]) -> Vec<String> {
    let mut keys = Vec::new();
    for &offset in offsets {
        let log = log_object(copy, offset);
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
    let (fixture, backup) = &mut start();
    restore_catalogue(fixture, backup);
    assert_reads_own_records(fixture);
}

#[test]
fn segment_that_was_uploaded_twice_is_catalogued() {
    let (fixture, backup) = &mut start();
    add_segments(fixture, &start().0, &[2, 3, 4]);
    restore_catalogue(fixture, backup);
    assert_reads_own_records(fixture);
}

#[test]
fn segments_with_different_records_are_left_to_the_operator() {
    let (fixture, backup) = &mut start();
    let (copy, _) = write_records(b"aabbbb", SMALL_SEGMENTS);
    let keys = add_segments(fixture, &copy, &[2, 3, 4]);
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

#[test]
fn segment_that_differs_only_after_the_gap_is_not_preferred() {
    let (fixture, backup) = &mut start();
    let (copy, _) = write_records(b"aaaabbb", (SMALL_SEGMENTS.0, "35000"));
    add_segments(fixture, &copy, &[3]);
    restore_catalogue(fixture, backup);
    ownership::take_store(fixture);
    fixture.accept_rollback();
    write_segments(fixture, TOPIC, 3);
    wait_for_uploads(fixture, 7, 8);
    assert_reads_own_records(fixture);
}
