//! Requests, throttling, cancellation and failures during a move.

use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, DiskDelay, DiskOperation};
use protocol::ErrorCode;
use scenarios::{BROKER_RESOURCE, Fixture};

use super::steps::{
    FIRST, SECOND, TOPIC, Writer, entries, future_replica, is_leader, is_settled_in, request_move,
    start_with_records,
};

pub(super) const RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";

/// Returns a fixture whose move has run for two of about ten seconds.
pub(super) fn slow_move(properties: &str) -> (Fixture, Writer) {
    let (mut fixture, writer) = start_with_records(10, &format!("{RATE}=1000\n{properties}"));
    assert_eq!(request_move(&mut fixture, SECOND), 0);
    fixture.run_for_ms(2000);
    (fixture, writer)
}

pub(super) fn restart(fixture: &mut Fixture) {
    fixture.cluster.crash(0, Crash::Process);
    fixture.disk(0).clear_faults();
    fixture.start_node(0);
}

#[test]
fn replica_accepts_writes_and_reports_progress_during_move() {
    let (mut fixture, mut writer) = slow_move("");
    let (directory, size, lag) = future_replica(&mut fixture).expect("a future replica");
    assert!(
        directory == SECOND && size > 0 && (7..10).contains(&lag),
        "{size} {lag}"
    );
    while future_replica(&mut fixture).is_some() {
        assert_eq!(writer.produce(&mut fixture), 0);
        fixture.run_for_ms(300);
    }
    writer.assert_settles_in(&mut fixture, SECOND);
    fixture.stop_node(0);
    for directory in [FIRST, SECOND] {
        assert!(
            fixture
                .disk(0)
                .exists(&Path::new(directory).join(".kafka_cleanshutdown"))
        );
    }
    fixture.start_node(0);
    writer.assert_settles_in(&mut fixture, SECOND);
    assert_eq!(request_move(&mut fixture, FIRST), 0);
    writer.assert_settles_in(&mut fixture, FIRST);
}

#[test]
fn directory_move_rate_applies_from_every_config_source() {
    let (mut fixture, _) = start_with_records(30, &format!("{RATE}=1000\n"));
    assert_eq!(request_move(&mut fixture, SECOND), 0);
    let mut copied = 0;
    for (broker, rate) in [(None, 1000), (Some(""), 4000), (Some("1"), 2000)] {
        if let Some(broker) = broker {
            fixture.alter_config((BROKER_RESOURCE, broker), RATE, &rate.to_string());
        }
        fixture.run_for_ms(3000);
        let (_, size, _) = future_replica(&mut fixture).expect("the move is not finished");
        assert!(
            (2 * rate..4 * rate).contains(&(size - copied)),
            "{rate}: {copied} to {size}"
        );
        copied = size;
    }
}

#[test]
fn switch_waits_for_slow_flush_without_busy_polling() {
    let (mut fixture, mut writer) = start_with_records(1, "");
    let count_events = |fixture: &mut Fixture| {
        let before = fixture.cluster.simulation.trace().len();
        fixture.run_for_ms(1000);
        fixture.cluster.simulation.trace().len() - before
    };
    let idle_events = count_events(&mut fixture);
    fixture.disk(0).set_delay(DiskDelay {
        flush: Duration::from_millis(2030),
        ..DiskDelay::default()
    });
    let pending = writer.begin_produce(&mut fixture);
    fixture.run_for_ms(10);
    fixture.disk(0).clear_faults();
    assert_eq!(request_move(&mut fixture, SECOND), 0);
    fixture.run_for_ms(500);
    let events = count_events(&mut fixture);
    assert!(events < idle_events + 100, "{events} against {idle_events}");
    assert!(future_replica(&mut fixture).is_some());
    assert_eq!(writer.finish_produce(&mut fixture, pending), 0);
    fixture.run_for_ms(5);
    assert_eq!(future_replica(&mut fixture), None);
}

#[test]
fn naming_current_directory_cancels_move() {
    let (mut fixture, mut writer) = slow_move("");
    assert_eq!(request_move(&mut fixture, FIRST), 0);
    assert_eq!(future_replica(&mut fixture), None);
    writer.assert_settles_in(&mut fixture, FIRST);
}

#[test]
fn move_out_of_cordoned_directory_can_be_cancelled() {
    let (mut fixture, mut writer) = slow_move("");
    fixture.alter_config((BROKER_RESOURCE, "1"), "cordoned.log.dirs", FIRST);
    fixture.run_for_ms(500);
    assert_eq!(request_move(&mut fixture, FIRST), 0);
    writer.assert_settles_in(&mut fixture, FIRST);
}

#[test]
fn cordoning_destination_ends_move() {
    let (mut fixture, mut writer) = slow_move("");
    fixture.alter_config((BROKER_RESOURCE, "1"), "cordoned.log.dirs", SECOND);
    writer.assert_settles_in(&mut fixture, FIRST);
    assert_eq!(
        request_move(&mut fixture, SECOND),
        ErrorCode::InvalidReplicaAssignment.code()
    );
}

#[test]
fn new_destination_replaces_move() {
    let (mut fixture, mut writer) = slow_move("log.dirs=/disk1,/disk2,/disk3\n");
    assert_eq!(request_move(&mut fixture, "/disk3"), 0);
    writer.assert_settles_in(&mut fixture, "/disk3");
}

#[test]
fn move_is_repeated_after_shutdown() {
    let (mut fixture, mut writer) = slow_move("");
    fixture.stop_node(0);
    fixture.start_node(0);
    writer.assert_settles_in(&mut fixture, SECOND);
}

#[test]
fn topic_recreated_during_move_starts_empty() {
    let (mut fixture, mut writer) = slow_move("");
    fixture.delete_topic(TOPIC);
    assert_eq!(fixture.try_create_topic(0, TOPIC), 0);
    fixture.run_for_ms(500);
    writer.acknowledged.clear();
    assert_eq!(writer.produce(&mut fixture), 0);
    assert_eq!(writer.acknowledged[0].0, 0);
    writer.assert_settles_in(&mut fixture, FIRST);
}

#[test]
fn compaction_resumes_in_new_directory() {
    let (mut fixture, mut writer) =
        start_with_records(10, &format!("{RATE}=1000\nlog.cleaner.backoff.ms=200\n"));
    assert_eq!(request_move(&mut fixture, SECOND), 0);
    fixture.alter_config((BROKER_RESOURCE, ""), "log.cleanup.policy", "compact");
    writer.acknowledged.drain(..8);
    fixture.wait_until("the move", |it| is_settled_in(it, SECOND));
    fixture.wait_until("compaction", |it| {
        let files = it.disk(0).files_below(Path::new(SECOND));
        files.iter().filter(|it| it.ends_with(".log")).count() == 2
    });
    assert_eq!(request_move(&mut fixture, FIRST), 0);
    fixture.wait_until("the move back", |it| is_settled_in(it, FIRST));
    let checkpoint = fixture
        .disk(0)
        .read(Path::new("/disk1/cleaner-offset-checkpoint"));
    assert_eq!(checkpoint.expect("readable"), b"0\n1\nmoved 0 9\n");
    writer.assert_acknowledged_records_are_readable(&mut fixture);
}

#[test]
fn move_that_would_leave_no_headroom_is_rejected_or_abandoned() {
    let (mut fixture, mut writer) = slow_move("");
    let written = fixture
        .disk(0)
        .write_atomically(Path::new("/other"), &vec![0; 1_000_000]);
    written.expect("there is space");
    // The replica takes 1% of the volume, the disk reserve is 2%, and 4% are free.
    fixture.disk(0).set_free_space(42_000);
    fixture.wait_until("the end of the move", |it| is_settled_in(it, FIRST));
    assert_eq!(
        request_move(&mut fixture, SECOND),
        ErrorCode::KafkaStorageError.code()
    );
    fixture.disk(0).clear_faults();
    writer.assert_settles_in(&mut fixture, FIRST);
}

#[test]
fn failed_destination_leaves_replica_in_service() {
    let (mut fixture, mut writer) = slow_move("");
    fixture.fail_disk(0, DiskOperation::Write, SECOND, u32::MAX);
    fixture.run_for_ms(2000);
    assert_eq!(writer.produce(&mut fixture), 0);
    assert_eq!(
        request_move(&mut fixture, SECOND),
        ErrorCode::KafkaStorageError.code()
    );
    restart(&mut fixture);
    writer.assert_settles_in(&mut fixture, SECOND);
}

#[test]
fn failed_commit_takes_replica_offline_until_restart() {
    let (mut fixture, mut writer) = slow_move("");
    let future = entries(&fixture.disk(0))
        .pop()
        .expect("a -future directory");
    // The first such operation flushes the directory, and the second renames it.
    fixture
        .disk(0)
        .inject_after(1, DiskOperation::Directory, &future);
    fixture.wait_until("the failure", |it| !is_leader(it));
    fixture.run_for_ms(3000);
    assert_ne!(writer.produce(&mut fixture), 0);
    let image = fixture.broker(0).image();
    let partitions = &image.topic(TOPIC).expect("it exists").partitions;
    assert!(partitions.iter().all(|(_, it)| !it.has_leader()));
    restart(&mut fixture);
    writer.assert_settles_in(&mut fixture, SECOND);
}

#[test]
fn log_left_in_failed_source_is_never_used_again() {
    let (mut fixture, mut writer) = slow_move("");
    fixture.fail_disk(0, DiskOperation::Directory, "/disk1/moved-0", u32::MAX);
    fixture.wait_until("the switch", |it| {
        it.disk(0).exists(Path::new("/disk2/moved-0"))
    });
    fixture.run_for_ms(3000);
    fixture.wait_until("a leader", |it| is_leader(it));
    assert_eq!(writer.produce(&mut fixture), 0);
    assert!(fixture.disk(0).exists(Path::new("/disk1/moved-0")));
    restart(&mut fixture);
    writer.assert_settles_in(&mut fixture, SECOND);
}

/// Kafka reports the destination to the controller before it renames the `-future` directory.
#[test]
fn future_directory_named_by_metadata_is_promoted_if_original_is_gone() {
    let (mut fixture, mut writer) = start_with_records(3, "");
    fixture.stop_node(0);
    let future = format!("/disk1/moved-0.{:032x}-future", 7);
    let renamed = fixture
        .disk(0)
        .rename(Path::new("/disk1/moved-0"), Path::new(&future));
    renamed.expect("the log exists");
    fixture.start_node(0);
    writer.assert_settles_in(&mut fixture, FIRST);
}
