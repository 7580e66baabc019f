//! Logs whose recovery fails, mostly for lack of disk space.

use environment::Disk as _;
use environment_sim::{Crash, DiskFault, DiskOperation};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, produce_request};

use crate::ledger::{
    REPLICAS, assert_recovers_with, leader, read_all, recover, set_aside, setups, start_ledger,
    try_write, write,
};
use crate::restores::back_up;

/// Starts a member whose log cannot be recovered, because `operation` fails.
fn start_without_space(fixture: &mut Fixture, member: usize, operation: DiskOperation) {
    start_with_fault(fixture, member, operation, "0");
}

/// Like [`start_without_space`], for the files whose names start with `prefix`.
fn start_with_fault(fixture: &mut Fixture, member: usize, operation: DiskOperation, prefix: &str) {
    fixture.disk(member).inject(DiskFault {
        operation,
        path_contains: format!("/{TOPIC}-0/{prefix}"),
        error: std::io::ErrorKind::StorageFull,
        times: u32::MAX,
    });
    fixture.start_node(member);
    fixture.run_for_secs(30);
    assert!(!is_open(fixture, member));
}

fn is_open(fixture: &Fixture, member: usize) -> bool {
    let views = fixture.broker(member).replica_views();
    views.iter().any(|it| it.name.topic.as_str() == TOPIC)
}

#[test]
fn log_that_cannot_be_recovered_on_a_full_volume_opens_once_space_is_freed() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
    (1..6).for_each(|number| write(fixture, number));
    fixture.cluster.crash(2, Crash::Machine);
    start_without_space(fixture, 2, DiskOperation::Write);
    fixture.disk(2).clear_faults();
    assert_recovers_with(fixture, &[0, 1, 2, 3, 4, 5]);
}

#[test]
fn log_that_cannot_be_recovered_on_a_full_volume_is_deleted_with_its_topic() {
    for is_running in [true, false] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
        (1..6).for_each(|number| write(fixture, number));
        fixture.cluster.crash(2, Crash::Machine);
        if is_running {
            start_without_space(fixture, 2, DiskOperation::Write);
            fixture.delete_topic(TOPIC);
        } else {
            fixture.delete_topic(TOPIC);
            start_without_space(fixture, 2, DiskOperation::Write);
        }
        fixture.run_for_secs(70);
        let entries = fixture.disk(2).list("/data".as_ref()).unwrap();
        let left = entries.iter().find(|it| it.name.starts_with(TOPIC));
        assert!(left.is_none(), "{is_running} {left:?}");
    }
}

#[test]
fn log_opens_once_some_space_is_freed_although_appends_are_still_rejected() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.create_assigned_topic("other", &[&[3]], &[]);
    fixture.cluster.crash(2, Crash::Process);
    start_without_space(fixture, 2, DiskOperation::Open);
    let disk = fixture.disk(2);
    let usage = disk.usage("/data".as_ref()).unwrap();
    let used = usage.total - usage.available;
    disk.set_capacity(used);
    fixture.run_for_secs(15);
    let request = produce_request("other", 0, fixture.batch(None, Some(&[0; 100_000])));
    assert_ne!(fixture.produce_to(2, &request).error_code, 0);
    disk.clear_faults();
    disk.set_capacity(used + 50_000);
    fixture.wait_until("an open log", |it| is_open(it, 2));
}

#[test]
fn log_that_needs_an_operator_is_set_aside_when_its_topic_is_deleted() {
    let properties = "highwater.stray.max.percent=0\nhighwater.stray.retention.ms=1000\n\
                      log.retention.check.interval.ms=1000\n";
    let fixture = &mut start_ledger(1, setups().next().unwrap(), properties);
    fixture.stop_node(2);
    let path = format!("/data/{TOPIC}-0/{:020}.log", 0);
    let foreign = fixture.batch(None, Some(&[9]));
    (fixture.disk(2).write_atomically(path.as_ref(), &foreign)).unwrap();
    fixture.start_node(2);
    fixture.run_for_secs(10);
    assert!(!is_open(fixture, 2));
    fixture.delete_topic(TOPIC);
    fixture.run_for_secs(70);
    assert_eq!(set_aside(fixture, 2), [9]);
}

#[test]
fn restored_log_that_cannot_be_opened_does_not_keep_the_others_outdated() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.create_assigned_topic("other", &[&[2, 3]], &[]);
    let request = produce_request("other", 0, fixture.batch(None, Some(b"1")));
    assert_eq!(fixture.produce_to(1, &request).error_code, 0);
    fixture.alter_config((TOPIC_RESOURCE, "other"), "min.insync.replicas", "2");
    let backup = back_up(fixture, 1);
    fixture.stop_node(1);
    fixture.disk(1).restore(&backup);
    start_without_space(fixture, 1, DiskOperation::Open);
    fixture.stop_node(2);
    fixture.wait_until("a leader", |it| it.partition("other", 0).leader.0 == 2);
    fixture.stop_node(1);
    start_without_space(fixture, 1, DiskOperation::Open);
    assert_eq!(fixture.partition("other", 0).leader.0, 2);
    assert_eq!(fixture.strays_report(1, "other"), "");
}

#[test]
fn shortened_log_does_not_lead_although_its_first_recovery_has_lacked_space() {
    for restarts in [false, true] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
        // Only the high watermark then shows the loss.
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "1000");
        (1..5).for_each(|number| write(fixture, number));
        let (disk, active) = (fixture.disk(1), format!("/data/{TOPIC}-0/{:020}.log", 4));
        let backup = disk.read(active.as_ref()).unwrap();
        write(fixture, 5);
        fixture.run_for_secs(7);
        for member in REPLICAS {
            fixture.cluster.crash(member, Crash::Process);
        }
        disk.write_atomically(active.as_ref(), &backup).unwrap();
        start_without_space(fixture, 1, DiskOperation::Open);
        if restarts {
            fixture.cluster.crash(1, Crash::Process);
        }
        disk.clear_faults();
        if restarts {
            fixture.start_node(1);
        }
        fixture.run_for_secs(30);
        assert!(!try_write(fixture, 6), "{restarts}");
        assert_recovers_with(fixture, &[0, 1, 2, 3, 4, 5]);
    }
}

#[test]
fn last_leader_without_space_yields_to_an_eligible_replica() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "min.insync.replicas", "2");
    REPLICAS.into_iter().for_each(|it| fixture.stop_node(it));
    start_without_space(fixture, 3, DiskOperation::Open);
    fixture.start_node(2);
    fixture.wait_until("another leader", |it| leader(it) == Some(2));
    fixture.disk(3).clear_faults();
    assert_recovers_with(fixture, &[0]);
}

#[test]
fn reassigned_log_is_set_aside_without_being_opened() {
    for is_running in [true, false] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.cluster.crash(3, Crash::Process);
        if is_running {
            start_without_space(fixture, 3, DiskOperation::Open);
            fixture.reassign(TOPIC, &[2, 3]);
        } else {
            fixture.reassign(TOPIC, &[2, 3]);
            fixture.run_for_secs(15);
            start_without_space(fixture, 3, DiskOperation::Open);
        }
        fixture.run_for_secs(5);
        assert_eq!(set_aside(fixture, 3), [0], "{is_running}");
    }
}

#[test]
fn older_copy_is_reported_although_it_opens_late() {
    for (restarts, file) in [(false, "0"), (true, "0"), (false, "partition.metadata")] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.reassign(TOPIC, &[2]);
        fixture.cluster.configure(1, "log.dirs=/data,/other\n");
        fixture.stop_node(1);
        recover(fixture);
        let backup = back_up(fixture, 1);
        write(fixture, 1);
        fixture.stop_node(1);
        fixture.disk(1).restore(&backup);
        start_with_fault(fixture, 1, DiskOperation::Open, file);
        if restarts {
            fixture.stop_node(1);
        }
        fixture.disk(1).clear_faults();
        fixture.start_nodes();
        write(fixture, 2);
        let report = fixture.strays_report(1, TOPIC);
        assert!(report.contains("older copy"), "{restarts} {file}: {report}");
    }
}

#[test]
fn kafka_is_not_told_to_skip_the_recovery_of_a_postponed_log() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.cluster.crash(1, Crash::Machine);
    start_without_space(fixture, 1, DiskOperation::Open);
    fixture.stop_node(1);
    assert!(
        !fixture
            .disk(1)
            .exists("/data/.kafka_cleanshutdown".as_ref())
    );
    fixture.disk(1).clear_faults();
    assert_recovers_with(fixture, &[0]);
}

#[test]
fn declared_restore_applies_to_a_log_that_opens_only_after_a_restart() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.reassign(TOPIC, &[2]);
    fixture.run_for_secs(5);
    let (disk, segment) = (fixture.disk(1), format!("/data/{TOPIC}-0/{:020}.log", 0));
    let backup = disk.read(segment.as_ref()).unwrap();
    write(fixture, 1);
    fixture.stop_node(1);
    disk.write_atomically(segment.as_ref(), &backup).unwrap();
    fixture.declare_restore(1);
    start_without_space(fixture, 1, DiskOperation::Open);
    fixture.stop_node(1);
    disk.clear_faults();
    fixture.start_node(1);
    write(fixture, 2);
    assert_eq!(read_all(fixture, 1), [0, 2]);
}

#[test]
fn unflushed_log_that_was_not_opened_does_not_lead_after_a_machine_crash() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "1000");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "min.insync.replicas", "3");
    fixture.run_for_secs(7);
    let (disk, segment) = (fixture.disk(1), format!("/data/{TOPIC}-0/{:020}.log", 0));
    let flushed = disk.read(segment.as_ref()).unwrap();
    write(fixture, 1);
    for member in REPLICAS {
        fixture.cluster.crash(member, Crash::Process);
    }
    start_without_space(fixture, 1, DiskOperation::Open);
    fixture.stop_node(1);
    disk.clear_faults();
    fixture.cluster.crash(1, Crash::Machine);
    disk.write_atomically(segment.as_ref(), &flushed).unwrap();
    fixture.start_node(1);
    fixture.run_for_secs(30);
    assert_recovers_with(fixture, &[0, 1]);
}
