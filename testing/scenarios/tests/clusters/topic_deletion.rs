//! Topic deletion that races with disk operations on the topic.

use std::path::Path;
use std::time::Duration;

use environment::{Disk, OpenMode};
use scenarios::{Fixture, Store, workload_settings};

const TIMEOUT: Duration = Duration::from_secs(30);

/// The deletion renames the partition directory before the pending flush of that directory runs.
#[test]
fn topic_deletion_during_first_flush_does_not_stop_broker() {
    // The controller runs on another node, so that the deletion overtakes the slow flush.
    let mut fixture = Fixture::new(Store::Kraft.layout(2, 1), "");
    fixture.start_nodes();
    let process = fixture.cluster.process(1);
    fixture.start_workload(workload_settings(2, 1, &[("flush.messages", "1")]));
    fixture.delay_flushes(1, Duration::from_secs(1));
    let is_written = fixture.cluster.simulation.run_until(TIMEOUT, |simulation| {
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

    fixture.delete_topic("events");
    fixture.run_for_secs(5);
    assert_eq!(fixture.cluster.reap_exited_node(1), None);
}
