//! Log retention, and how a broker reports and recovers from a full volume.

use std::path::Path;
use std::time::Duration;

use environment::Disk;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use scenarios::{Fixture, Layout, WORKLOAD_TOPIC, list_offsets_request, workload_settings};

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
