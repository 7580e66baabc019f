//! Rolling upgrades and downgrades between two releases while a client produces.

use std::sync::Arc;
use std::time::Duration;

use environment_sim::SimulationSettings;
use simulator::{Cluster, ClusterSettings, Workload, WorkloadSettings, checkers};

const NODES: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(30);

/// Runs until 20 more records are acknowledged.
fn assert_progress(cluster: &mut Cluster, workload: &Arc<Workload>, phase: &str) {
    let until = workload.acknowledged() + 20;
    let has_progressed = cluster
        .simulation
        .run_until(TIMEOUT, |_| workload.acknowledged() >= until);
    assert!(
        has_progressed,
        "{phase}: nothing is acknowledged in {TIMEOUT:?}"
    );
}

fn upgrade_and_downgrade(seed: u64) {
    let simulation = SimulationSettings {
        seed,
        ..SimulationSettings::default()
    };
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: NODES,
        properties: String::new(),
        simulation,
    });
    for member in 0..NODES {
        cluster.set_previous_release(member, true);
        cluster.start(member).expect("the node starts");
    }
    let workload = cluster.start_workload(WorkloadSettings {
        topic: "t".into(),
        replication_factor: 3,
        ..WorkloadSettings::default()
    });
    assert_progress(&mut cluster, &workload, "earlier release");
    for is_older in [false, true] {
        for member in 0..NODES {
            assert!(
                cluster.stop(member, TIMEOUT),
                "node {member} shuts down cleanly"
            );
            cluster.set_previous_release(member, is_older);
            cluster.start(member).expect("the node restarts");
            assert_progress(
                &mut cluster,
                &workload,
                &format!("node {member}, older: {is_older}"),
            );
            cluster.simulation.run_for(Duration::from_secs(2));
        }
    }
    workload.read_back();
    let read = cluster
        .simulation
        .run_until(TIMEOUT * 2, |_| workload.has_read_all());
    assert!(
        read,
        "the consumer did not reach the log end, {:?}",
        workload.summary().errors
    );
    assert_eq!(checkers::check_workload(&workload.summary()), [""; 0]);
}

#[test]
fn rolling_upgrade_and_downgrade_lose_no_records() {
    for seed in 1..4 {
        upgrade_and_downgrade(seed);
    }
}
