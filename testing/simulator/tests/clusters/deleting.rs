//! Topics that are deleted while their brokers work on them.

use std::path::Path;
use std::time::Duration;

use crate::asking::{ask, deletion_of};
use environment::{Disk, OpenMode};
use environment_sim::{DiskDelay, SimulationSettings};
use simulator::{Cluster, ClusterSettings, WorkloadSettings};

const LIMIT: Duration = Duration::from_secs(30);

/// The directory of the partition is renamed before the flush gets to it.
#[test]
fn a_topic_can_be_deleted_during_its_first_flush() {
    let settings = ClusterSettings {
        nodes: 2,
        properties: "log.dirs=/data\n".into(),
        simulation: SimulationSettings::default(),
    };
    // The controller has a disk of its own, so that the deletion overtakes the flush.
    let mut cluster = Cluster::with_controllers(&settings, 1);
    for member in 0..2 {
        cluster.start(member).expect("an empty disk starts");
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
    let is_written = cluster.simulation.run_until(LIMIT, |simulation| {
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
        ask(&mut cluster, 0, 6, &deletion_of("events")).responses[0].error_code,
        0
    );
    cluster.simulation.run_for(Duration::from_secs(5));
    assert_eq!(cluster.reap(1), None);
}
