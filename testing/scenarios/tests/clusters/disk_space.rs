//! Log retention, and how a broker reports and recovers from a full volume.

use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, DiskFault, DiskOperation};
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use scenarios::{
    Fixture, Layout, TOPIC, TOPIC_RESOURCE, WORKLOAD_TOPIC, list_offsets_request, workload_settings,
};

use crate::ledger::{REPLICAS, assert_recovers_with, setups, start_ledger, try_write, write};

fn start_with_workload(properties: &str) -> Fixture {
    let mut fixture = Fixture::new(Layout::Combined(1), properties);
    fixture.start_nodes();
    fixture.timeout = Duration::from_secs(30);
    fixture.start_workload(workload_settings(3, 1, &[]));
    fixture.wait_for_acks(50);
    fixture
}

fn log_start_offset(fixture: &mut Fixture) -> i64 {
    const EARLIEST: i64 = -2;
    let request = list_offsets_request(WORKLOAD_TOPIC, EARLIEST);
    let response = fixture.send(7, &request);
    response.topics[0].partitions[0].offset
}

#[test]
fn retention_keeps_running_with_short_check_interval() {
    let mut fixture = start_with_workload(
        "log.retention.ms=100\n\
         log.retention.check.interval.ms=100\n\
         log.initial.task.delay.ms=100\n\
         log.roll.ms=100\n",
    );
    let mut before = 0;
    // Retention must keep running while earlier segments are still awaiting removal.
    for _ in 0..3 {
        fixture.wait_for_acks(50);
        fixture.run_for_secs(1);
        let start = log_start_offset(&mut fixture);
        assert!(start > before, "{start} after {before}");
        before = start;
    }
}

#[test]
fn full_volume_reports_zero_usable_bytes_until_space_is_freed() {
    let mut fixture = start_with_workload("");
    let usable = |fixture: &mut Fixture| {
        let response = fixture.send(4, &DescribeLogDirsRequest { topics: None });
        response.results[0].usable_bytes
    };
    assert!(usable(&mut fixture) > 0);
    let disk = fixture.disk(0);
    let usage = disk
        .usage(Path::new("/data"))
        .expect("disk usage is available");
    disk.set_capacity(usage.total - usage.available + 50_000);
    fixture.run_for_secs(5);
    assert!(
        disk.usage(Path::new("/data"))
            .expect("disk usage is available")
            .available
            > 0
    );
    assert_eq!(usable(&mut fixture), 0);
    disk.set_capacity(usage.total);
    fixture.wait_for_acks(50);
    fixture.run_for_secs(2);
    assert!(usable(&mut fixture) > 0);
}

/// Starts a member whose log cannot be recovered, because `operation` fails.
fn start_without_space(fixture: &mut Fixture, member: usize, operation: DiskOperation) {
    fixture.disk(member).inject(DiskFault {
        operation,
        path_contains: format!("/data/{TOPIC}-0/0"),
        error: std::io::ErrorKind::StorageFull,
        times: u32::MAX,
    });
    fixture.start_node(member);
    fixture.run_for_secs(30);
    assert!(fixture.broker(member).replica_views().is_empty());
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
fn shortened_log_does_not_lead_although_its_first_recovery_has_lacked_space() {
    for restarts in [false, true] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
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
