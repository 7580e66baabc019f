//! Topic deletion that races with disk operations on the topic.

use std::path::Path;
use std::time::Duration;

use crate::test_client::{delete_topic_request, send_request};
use environment::{Disk, OpenMode};
use environment_sim::{DiskDelay, SimulationSettings};
use simulator::{Cluster, ClusterSettings, WorkloadSettings};

const TIMEOUT: Duration = Duration::from_secs(30);

/// The deletion renames the partition directory before the pending flush of that directory runs.
#[test]
fn topic_deletion_during_first_flush_does_not_stop_broker() {
    let settings = ClusterSettings {
        nodes: 2,
        properties: "log.dirs=/data\n".into(),
        simulation: SimulationSettings::default(),
    };
    // The controller runs on another node, so that the deletion overtakes the slow flush.
    let mut cluster = Cluster::with_controllers(&settings, 1);
    for member in 0..2 {
        cluster.start(member).expect("the node starts");
    }
    let process = cluster.process(1);
    cluster.start_workload(WorkloadSettings {
        partitions: 2,
        configs: vec![("flush.messages".into(), "1".into())],
        ..WorkloadSettings::default()
    });
    let delay = DiskDelay {
        operation: Duration::ZERO,
        flush: Duration::from_secs(1),
    };
    cluster.simulation.set_disk_delay(process, delay);
    let is_written = cluster.simulation.run_until(TIMEOUT, |simulation| {
        let is_written = |partition| {
            let log = format!("/data/events-{partition}/00000000000000000000.log");
            let file = simulation
                .disk(process)
                .open(Path::new(&log), OpenMode::Read);
            file.is_ok_and(|file| file.len().is_ok_and(|bytes| bytes > 0))
        };
        is_written(0) || is_written(1)
    });
    assert!(is_written);

    assert_eq!(
        send_request(&mut cluster, 0, 6, &delete_topic_request("events")).responses[0].error_code,
        0
    );
    cluster.simulation.run_for(Duration::from_secs(5));
    assert_eq!(cluster.reap_exited_node(1), None);
}
