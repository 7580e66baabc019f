//! Metrics that report faults which the metadata does not show.

use std::time::Duration;

use environment_sim::SimulationSettings;
use metrics::Exposition;
use simulator::{Cluster, ClusterSettings};

use crate::one_partition::Fixture;

/// Returns the values of all series that start with `prefix`, from all nodes.
fn metric_values(cluster: &Cluster, prefix: &str) -> Vec<f64> {
    let mut values = Vec::new();
    for member in 0..cluster.len() {
        let mut text = Exposition::default();
        if let Some(broker) = cluster.broker(member) {
            broker.expose(&mut text);
        }
        if let Some(controller) = cluster.controller(member) {
            controller.expose(&mut text);
        }
        let text = text.finish();
        for line in text.lines().filter(|line| line.starts_with(prefix)) {
            let (_, value) = line.rsplit_once(' ').expect("a value");
            values.push(value.parse().expect("a number"));
        }
    }
    values
}

#[test]
fn idle_voters_report_no_lag_with_long_fetch_timeout() {
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: 3,
        properties: "controller.quorum.fetch.timeout.ms=20000\n".into(),
        simulation: SimulationSettings::default(),
    });
    for member in 0..3 {
        cluster.start(member).expect("the node starts");
    }
    cluster.simulation.run_for(Duration::from_secs(30));
    for _ in 0..20 {
        cluster.simulation.run_for(Duration::from_secs(1));
        let lags = metric_values(&cluster, "highwater_controller_voter_lag_seconds");
        assert_eq!(lags.len(), 3);
        assert!(lags.iter().all(|lag| *lag < 1.0), "{lags:?}");
    }
}

#[test]
fn follower_reports_unreachable_leader_until_link_recovers() {
    let mut fixture = Fixture::with_replicas(&[2, 3], &[]);
    let controller = fixture.cluster.controller(0).expect("a running node");
    assert!(
        controller.is_active(),
        "both replicas keep their controller"
    );
    let reporting = |fixture: &Fixture| {
        let series = "highwater_replicamanager_problem_replicas{problem=\"leader_unreachable\"}";
        let counts = metric_values(&fixture.cluster, series);
        counts.into_iter().filter(|count| *count > 0.0).count()
    };
    assert_eq!(reporting(&fixture), 0);
    let [one, other] = [1, 2].map(|member| fixture.cluster.process(member));
    fixture.cluster.simulation.partition_one_way(one, other);
    fixture.cluster.simulation.partition_one_way(other, one);
    fixture.run_for_secs(20);
    assert_eq!(reporting(&fixture), 1);
    fixture.cluster.simulation.heal();
    fixture.run_for_secs(20);
    assert_eq!(reporting(&fixture), 0);
}
