//! Metrics that report faults which the metadata does not show.

use metrics::Exposition;
use scenarios::{Fixture, Layout};

use crate::one_partition::start_partition;

/// Returns the values of all series that start with `prefix`, from all nodes.
fn metric_values(fixture: &Fixture, prefix: &str) -> Vec<f64> {
    let mut values = Vec::new();
    for member in 0..fixture.cluster.len() {
        let mut text = Exposition::default();
        if let Some(broker) = fixture.cluster.broker(member) {
            broker.expose(&mut text);
        }
        if let Some(controller) = fixture.cluster.controller(member) {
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
    let properties = "controller.quorum.fetch.timeout.ms=20000\n";
    let mut fixture = Fixture::new(Layout::Combined(3), properties);
    fixture.start_nodes();
    fixture.run_for_secs(30);
    for _ in 0..20 {
        fixture.run_for_secs(1);
        let lags = metric_values(&fixture, "highwater_controller_voter_lag_seconds");
        assert_eq!(lags.len(), 3);
        assert!(lags.iter().all(|lag| *lag < 1.0), "{lags:?}");
    }
}

#[test]
fn follower_reports_unreachable_leader_until_link_recovers() {
    let mut fixture = start_partition(&[2, 3], &[]);
    let controller = fixture.controller(0);
    assert!(
        controller.is_active(),
        "both replicas keep their controller"
    );
    let reporting = |fixture: &Fixture| {
        let series = "highwater_replicamanager_problem_replicas{problem=\"leader_unreachable\"}";
        let counts = metric_values(fixture, series);
        counts.into_iter().filter(|count| *count > 0.0).count()
    };
    assert_eq!(reporting(&fixture), 0);
    fixture.disconnect(1, 2);
    fixture.run_for_secs(20);
    assert_eq!(reporting(&fixture), 1);
    fixture.heal();
    fixture.run_for_secs(20);
    assert_eq!(reporting(&fixture), 0);
}
