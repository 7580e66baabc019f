//! Requests, throttling, cancellation and failures during a move.

use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, DiskDelay, DiskOperation};
use protocol::ErrorCode;

use super::fixture::{FIRST, Fixture, SECOND, TOPIC, entries};
use crate::test_client::{delete_topic_request, send_request, try_create_topic};

pub(super) const RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";

/// Returns a fixture whose move has run for two of about ten seconds.
pub(super) fn slow_move(properties: &str) -> Fixture {
    let mut fixture = Fixture::new(10, &format!("{RATE}=1000\n{properties}"));
    assert_eq!(fixture.request_move(SECOND), 0);
    fixture.run_for(2000);
    fixture
}

pub(super) fn restart(fixture: &mut Fixture) {
    fixture.cluster.crash(0, Crash::Process);
    fixture.disk().clear_faults();
    fixture.cluster.start(0).expect("the node restarts");
}

#[test]
fn replica_accepts_writes_and_reports_progress_during_move() {
    let mut fixture = slow_move("");
    let (directory, size, lag) = fixture.future().expect("a future replica");
    assert!(
        directory == SECOND && size > 0 && (7..10).contains(&lag),
        "{size} {lag}"
    );
    while fixture.future().is_some() {
        assert_eq!(fixture.produce(), 0);
        fixture.run_for(300);
    }
    fixture.assert_settles_in(SECOND);
    assert!(fixture.cluster.stop(0, Duration::from_secs(30)));
    for directory in [FIRST, SECOND] {
        assert!(
            fixture
                .disk()
                .exists(&Path::new(directory).join(".kafka_cleanshutdown"))
        );
    }
    fixture.cluster.start(0).expect("the node restarts");
    fixture.assert_settles_in(SECOND);
    assert_eq!(fixture.request_move(FIRST), 0);
    fixture.assert_settles_in(FIRST);
}

#[test]
fn directory_move_rate_applies_from_every_config_source() {
    let mut fixture = Fixture::new(30, &format!("{RATE}=1000\n"));
    assert_eq!(fixture.request_move(SECOND), 0);
    let mut copied = 0;
    for (broker, rate) in [(None, 1000), (Some(""), 4000), (Some("1"), 2000)] {
        if let Some(broker) = broker {
            fixture.set(broker, RATE, &rate.to_string());
        }
        fixture.run_for(3000);
        let (_, size, _) = fixture.future().expect("the move is not finished");
        assert!(
            (2 * rate..4 * rate).contains(&(size - copied)),
            "{rate}: {copied} to {size}"
        );
        copied = size;
    }
}

#[test]
fn switch_waits_for_slow_flush_without_busy_polling() {
    let mut fixture = Fixture::new(1, "");
    let count_events = |fixture: &mut Fixture| {
        let before = fixture.cluster.simulation.trace().len();
        fixture.run_for(1000);
        fixture.cluster.simulation.trace().len() - before
    };
    let idle_events = count_events(&mut fixture);
    fixture.disk().set_delay(DiskDelay {
        flush: Duration::from_millis(2030),
        ..DiskDelay::default()
    });
    let pending = fixture.begin_produce();
    fixture.run_for(10);
    fixture.disk().clear_faults();
    assert_eq!(fixture.request_move(SECOND), 0);
    fixture.run_for(500);
    let events = count_events(&mut fixture);
    assert!(events < idle_events + 100, "{events} against {idle_events}");
    assert!(fixture.future().is_some());
    assert_eq!(fixture.finish_produce(pending), 0);
    fixture.run_for(5);
    assert_eq!(fixture.future(), None);
}

#[test]
fn naming_current_directory_cancels_move() {
    let mut fixture = slow_move("");
    assert_eq!(fixture.request_move(FIRST), 0);
    assert_eq!(fixture.future(), None);
    fixture.assert_settles_in(FIRST);
}

#[test]
fn move_out_of_cordoned_directory_can_be_cancelled() {
    let mut fixture = slow_move("");
    fixture.set("1", "cordoned.log.dirs", FIRST);
    fixture.run_for(500);
    assert_eq!(fixture.request_move(FIRST), 0);
    fixture.assert_settles_in(FIRST);
}

#[test]
fn cordoning_destination_ends_move() {
    let mut fixture = slow_move("");
    fixture.set("1", "cordoned.log.dirs", SECOND);
    fixture.assert_settles_in(FIRST);
    assert_eq!(
        fixture.request_move(SECOND),
        ErrorCode::InvalidReplicaAssignment.code()
    );
}

#[test]
fn new_destination_replaces_move() {
    let mut fixture = slow_move("log.dirs=/disk1,/disk2,/disk3\n");
    assert_eq!(fixture.request_move("/disk3"), 0);
    fixture.assert_settles_in("/disk3");
}

#[test]
fn move_is_repeated_after_shutdown() {
    let mut fixture = slow_move("");
    assert!(fixture.cluster.stop(0, Duration::from_secs(30)));
    fixture.cluster.start(0).expect("the node restarts");
    fixture.assert_settles_in(SECOND);
}

#[test]
fn topic_recreated_during_move_starts_empty() {
    let mut fixture = slow_move("");
    let deleted = send_request(&mut fixture.cluster, 0, 6, &delete_topic_request(TOPIC));
    assert_eq!(deleted.responses[0].error_code, 0);
    assert_eq!(try_create_topic(&mut fixture.cluster, 0, TOPIC), 0);
    fixture.run_for(500);
    fixture.acknowledged.clear();
    assert_eq!(fixture.produce(), 0);
    assert_eq!(fixture.acknowledged[0].0, 0);
    fixture.assert_settles_in(FIRST);
}

#[test]
fn compaction_resumes_in_new_directory() {
    let mut fixture = Fixture::new(10, &format!("{RATE}=1000\nlog.cleaner.backoff.ms=200\n"));
    assert_eq!(fixture.request_move(SECOND), 0);
    fixture.set("", "log.cleanup.policy", "compact");
    fixture.acknowledged.drain(..8);
    fixture.wait_for("the move", |it| it.is_settled_in(SECOND));
    fixture.wait_for("compaction", |it| {
        let files = it.disk().files_below(Path::new(SECOND));
        files.iter().filter(|it| it.ends_with(".log")).count() == 2
    });
    assert_eq!(fixture.request_move(FIRST), 0);
    fixture.wait_for("the move back", |it| it.is_settled_in(FIRST));
    let checkpoint = fixture
        .disk()
        .read(Path::new("/disk1/cleaner-offset-checkpoint"));
    assert_eq!(checkpoint.expect("readable"), b"0\n1\nmoved 0 9\n");
    fixture.assert_acknowledged_records_are_readable();
}

#[test]
fn move_that_would_leave_no_headroom_is_rejected_or_abandoned() {
    let mut fixture = slow_move("");
    let written = fixture
        .disk()
        .write_atomically(Path::new("/other"), &vec![0; 1_000_000]);
    written.expect("there is space");
    // The replica takes 1% of the volume, the disk reserve is 2%, and 4% are free.
    fixture.disk().set_free_space(42_000);
    fixture.wait_for("the end of the move", |it| it.is_settled_in(FIRST));
    assert_eq!(
        fixture.request_move(SECOND),
        ErrorCode::KafkaStorageError.code()
    );
    fixture.disk().clear_faults();
    fixture.assert_settles_in(FIRST);
}

#[test]
fn failed_destination_leaves_replica_in_service() {
    let mut fixture = slow_move("");
    fixture.fail(DiskOperation::Write, SECOND);
    fixture.run_for(2000);
    assert_eq!(fixture.produce(), 0);
    assert_eq!(
        fixture.request_move(SECOND),
        ErrorCode::KafkaStorageError.code()
    );
    restart(&mut fixture);
    fixture.assert_settles_in(SECOND);
}

#[test]
fn failed_commit_takes_replica_offline_until_restart() {
    let mut fixture = slow_move("");
    let future = entries(&fixture.disk()).pop().expect("a -future directory");
    // The first such operation flushes the directory, and the second renames it.
    fixture
        .disk()
        .inject_after(1, DiskOperation::Directory, &future);
    fixture.wait_for("the failure", |it| !it.is_leader());
    fixture.run_for(3000);
    assert_ne!(fixture.produce(), 0);
    let image = fixture.cluster.broker(0).expect("it runs").image();
    let partitions = &image.topic(TOPIC).expect("it exists").partitions;
    assert!(partitions.iter().all(|(_, it)| !it.has_leader()));
    restart(&mut fixture);
    fixture.assert_settles_in(SECOND);
}

#[test]
fn log_left_in_failed_source_is_never_used_again() {
    let mut fixture = slow_move("");
    fixture.fail(DiskOperation::Directory, "/disk1/moved-0");
    fixture.wait_for("the switch", |it| {
        it.disk().exists(Path::new("/disk2/moved-0"))
    });
    fixture.run_for(3000);
    fixture.wait_for("a leader", Fixture::is_leader);
    assert_eq!(fixture.produce(), 0);
    assert!(fixture.disk().exists(Path::new("/disk1/moved-0")));
    restart(&mut fixture);
    fixture.assert_settles_in(SECOND);
}

/// Kafka reports the destination to the controller before it renames the `-future` directory.
#[test]
fn future_directory_named_by_metadata_is_promoted_if_original_is_gone() {
    let mut fixture = Fixture::new(3, "");
    assert!(fixture.cluster.stop(0, Duration::from_secs(30)));
    let future = format!("/disk1/moved-0.{:032x}-future", 7);
    let renamed = fixture
        .disk()
        .rename(Path::new("/disk1/moved-0"), Path::new(&future));
    renamed.expect("the log exists");
    fixture.cluster.start(0).expect("the node restarts");
    fixture.assert_settles_in(FIRST);
}
