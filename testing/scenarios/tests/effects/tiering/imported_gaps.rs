//! Gaps that the only replica of a tiered partition had before this release first opened it.

use std::path::PathBuf;

use environment::Disk as _;
use records::Batch;

use super::*;

fn segment_path(base: i64) -> PathBuf {
    format!("/data/{TOPIC}-0/{base:020}.log").into()
}

/// Restarts the broker with a log as Kafka leaves it, and without the segments at `bases`.
fn import_without(fixture: &mut Fixture, bases: &[i64]) {
    fixture.stop_node(0);
    fixture.leave_log_to_kafka(0, TOPIC, bases);
    fixture.start_node(0);
    fixture.run_for_secs(20);
}

/// Returns the offset of the first record that a fetch at `offset` returns.
fn first_offset(fixture: &mut Fixture, offset: i64) -> Option<i64> {
    let bytes = fixture.fetch(TOPIC, offset).records?.into_bytes().ok()?;
    let first = Batch::split_stored(bytes).next()?.ok()?;
    Some(first.header().base_offset.0)
}

#[test]
fn gap_is_filled_from_the_store() {
    let fixture = &mut start("", &ConfigSource::Unset);
    write_segments(fixture, TOPIC, 3);
    wait_for_uploads(fixture, 0, 2);
    fixture.alter_config(TEST_TOPIC, "remote.copy.lag.bytes", "1000000");
    write_segments(fixture, TOPIC, 2);
    // Only the first of the two segments has a copy.
    import_without(fixture, &[1, 2]);
    assert_eq!(first_offset(fixture, 1), Some(1));
    assert_eq!(first_offset(fixture, 2), Some(3));
    assert_eq!(problems(fixture), "");
}

#[test]
fn gap_waits_for_the_store() {
    let fixture = &mut start("", &ConfigSource::Unset);
    write_segments(fixture, TOPIC, 4);
    wait_for_uploads(fixture, 0, 3);
    set_store_availability(fixture, StoreAvailability::Down);
    import_without(fixture, &[1]);
    assert_eq!(first_offset(fixture, 1), None);
    set_store_availability(fixture, StoreAvailability::default());
    time_until(fixture, |it| first_offset(it, 1) == Some(1));
}

#[test]
fn gap_waits_while_the_broker_has_no_tiered_storage() {
    let fixture = &mut start("", &ConfigSource::Unset);
    write_segments(fixture, TOPIC, 4);
    wait_for_uploads(fixture, 0, 3);
    (fixture.cluster).configure(0, "remote.log.storage.system.enable=false\n");
    import_without(fixture, &[1]);
    assert_eq!(first_offset(fixture, 1), None);
    (fixture.cluster).configure(0, "remote.log.storage.system.enable=true\n");
    import_without(fixture, &[]);
    assert_eq!(first_offset(fixture, 1), Some(1));
}

#[test]
fn uploads_continue_after_an_accepted_gap() {
    let fixture = &mut start("", &ConfigSource::Unset);
    fixture.alter_config(TEST_TOPIC, "remote.copy.lag.bytes", "1000000");
    write_segments(fixture, TOPIC, 4);
    import_without(fixture, &[1]);
    fixture.alter_config(TEST_TOPIC, "remote.copy.lag.bytes", "0");
    wait_for_uploads(fixture, 0, 3);
    assert_eq!(problems(fixture), "");
}

#[test]
fn segment_that_returns_after_the_upload_of_its_gap_is_uploaded() {
    let fixture = &mut start("", &ConfigSource::Unset);
    fixture.alter_config(TEST_TOPIC, "remote.copy.lag.bytes", "1000000");
    write_segments(fixture, TOPIC, 4);
    let disk = fixture.disk(0);
    let path = segment_path(1);
    let segment = disk.read(&path).unwrap();
    import_without(fixture, &[1]);
    fixture.alter_config(TEST_TOPIC, "remote.copy.lag.bytes", "0");
    wait_for_uploads(fixture, 0, 3);
    assert_eq!(first_offset(fixture, 1), Some(2));
    fixture.stop_node(0);
    disk.write_atomically(&path, &segment).unwrap();
    fixture.start_node(0);
    fixture.run_for_secs(20);
    fixture.alter_config(TEST_TOPIC, "local.retention.bytes", "1");
    wait_for_uploads(fixture, 3, 3);
    assert_eq!(first_offset(fixture, 1), Some(1));
    time_until(fixture, |it| problems(it).is_empty());
}

/// The leader has a gap inside a segment, and only remotely when the intact replica is removed.
#[test]
fn removed_log_is_kept_if_the_store_lacks_its_records() {
    let mut fixture = Fixture::start_new(Layout::Combined(3), PROPERTIES);
    let fixture = &mut fixture;
    fixture.create_assigned_topic(TOPIC, &[&[1, 2]], &[SMALL_SEGMENTS]);
    fixture.run_for_secs(2);
    write_segments(fixture, TOPIC, 5);
    fixture.run_for_secs(2);
    (0..2).rev().for_each(|member| fixture.stop_node(member));
    fixture.leave_gap_inside_segment(0, TOPIC, &[0, 2], 3);
    // Only a recovery marks the gap, which the upload requires.
    fixture.imitate_crash_of_kafka(0);
    (0..2).for_each(|member| fixture.start_node(member));
    fixture.run_for_secs(20);
    fixture.stop_node(1);
    fixture.run_for_secs(10);
    fixture.alter_config(TEST_TOPIC, TIERED.0, TIERED.1);
    fixture.alter_config(TEST_TOPIC, "local.retention.bytes", "1");
    wait_for_uploads(fixture, 4, 4);
    fixture.reassign(TOPIC, &[1]);
    fixture.run_for_secs(10);
    fixture.start_node(1);
    fixture.run_for_secs(60);
    let strays = fixture.replica_report(1, TOPIC, "highwater.replica.strays");
    assert!(
        strays.contains("add this broker to the replicas"),
        "{strays}"
    );
}

/// The object has offsets 0 and 1, and the local segment is replaced by one with 0, 2 and 3.
#[test]
fn larger_segment_does_not_replace_an_object_that_has_its_gap() {
    let fixture = &mut start("", &ConfigSource::Unset);
    fixture.alter_config(TEST_TOPIC, "remote.copy.lag.bytes", "1000000");
    write_segments(fixture, TOPIC, 5);
    fixture.stop_node(0);
    let backup = [0, 1, 2, 3].map(|base| {
        let path = segment_path(base);
        (fixture.disk(0).read(&path).unwrap(), path)
    });
    let import = |fixture: &mut Fixture, kept: &[i64]| {
        fixture.leave_gap_inside_segment(0, TOPIC, kept, 4);
        fixture.imitate_crash_of_kafka(0);
        fixture.start_node(0);
        fixture.run_for_secs(20);
    };
    import(fixture, &[0, 1]);
    fixture.alter_config(TEST_TOPIC, "remote.copy.lag.bytes", "0");
    wait_for_uploads(fixture, 0, 4);
    let object = log_object(fixture, 0);
    fixture.stop_node(0);
    for (content, path) in backup {
        fixture.disk(0).write_atomically(&path, &content).unwrap();
    }
    import(fixture, &[0, 2, 3]);
    fixture.alter_config(TEST_TOPIC, "local.retention.bytes", "1");
    fixture.run_for_secs(60);
    assert_eq!(log_object(fixture, 0), object);
    assert!(problems(fixture).contains("so its local segment is kept"));
}
