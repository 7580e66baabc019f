//! Log retention, and the free space that a broker reports for a full volume.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::test_client::send_request;
use environment::Disk;
use environment_sim::SimulationSettings;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use simulator::{Cluster, ClusterSettings, Workload, WorkloadSettings};

const TIMEOUT: Duration = Duration::from_secs(30);

fn start_with_workload(properties: &str) -> (Cluster, Arc<Workload>) {
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: 1,
        properties: properties.to_owned(),
        simulation: SimulationSettings::default(),
    });
    cluster.start(0).expect("the node starts");
    let workload = cluster.start_workload(WorkloadSettings::default());
    wait_for_acks(&mut cluster, &workload, 50);
    (cluster, workload)
}

fn wait_for_acks(cluster: &mut Cluster, workload: &Workload, records: usize) {
    let target = workload.acknowledged() + records;
    let written = cluster
        .simulation
        .run_until(TIMEOUT, |_| workload.acknowledged() >= target);
    assert!(written, "{:?}", workload.summary().errors);
}

fn log_start_offset(cluster: &mut Cluster) -> i64 {
    const EARLIEST: i64 = -2;
    let request = ListOffsetsRequest {
        topics: vec![ListOffsetsTopic {
            name: "events".into(),
            partitions: vec![ListOffsetsPartition {
                timestamp: EARLIEST,
                ..Default::default()
            }],
        }],
        ..Default::default()
    };
    let response = send_request(cluster, 0, 7, &request);
    response.topics[0].partitions[0].offset
}

#[test]
fn retention_keeps_running_with_short_check_interval() {
    let (mut cluster, workload) = start_with_workload(
        "log.retention.ms=100\n\
         log.retention.check.interval.ms=100\n\
         log.initial.task.delay.ms=100\n\
         log.roll.ms=100\n",
    );
    let mut before = 0;
    // Retention must keep running while earlier segments are still awaiting removal.
    for _ in 0..3 {
        wait_for_acks(&mut cluster, &workload, 50);
        cluster.simulation.run_for(Duration::from_secs(1));
        let start = log_start_offset(&mut cluster);
        assert!(start > before, "{start} after {before}");
        before = start;
    }
}

#[test]
fn full_volume_reports_zero_usable_bytes_until_space_is_freed() {
    let (mut cluster, workload) = start_with_workload("");
    let usable = |cluster: &mut Cluster| {
        let response = send_request(cluster, 0, 4, &DescribeLogDirsRequest { topics: None });
        response.results[0].usable_bytes
    };
    assert!(usable(&mut cluster) > 0);
    let disk = cluster.simulation.disk(cluster.process(0)).clone();
    let usage = disk
        .usage(Path::new("/data"))
        .expect("disk usage is available");
    disk.set_capacity(usage.total - usage.available + 50_000);
    cluster.simulation.run_for(Duration::from_secs(5));
    assert!(
        disk.usage(Path::new("/data"))
            .expect("disk usage is available")
            .available
            > 0
    );
    assert_eq!(usable(&mut cluster), 0);
    disk.set_capacity(usage.total);
    wait_for_acks(&mut cluster, &workload, 50);
    cluster.simulation.run_for(Duration::from_secs(2));
    assert!(usable(&mut cluster) > 0);
}
