//! Consumers that read from the replica in their rack (KIP-392).

use environment_sim::{Crash, NetworkSettings};
use scenarios::{Fixture, Layout, seeds, workload_settings};

const RACK_AWARE_SELECTOR: &str =
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\n";

/// Starts three nodes and a workload whose consumers are in the rack of broker 2.
fn start_cluster(
    seed: u64,
    network: NetworkSettings,
    properties: &str,
    configs: &[(&str, &str)],
) -> Fixture {
    let mut fixture = Fixture::with_network(seed, network, Layout::Combined(3), properties);
    fixture.start_nodes();
    let mut settings = workload_settings(3, 3, configs);
    settings.rack = "r2".into();
    fixture.start_workload(settings);
    fixture
}

#[test]
fn follower_serves_only_committed_records() {
    let (mut redirects, mut follower_records) = (0, 0);
    // The final assertion sums over these seeds, so `SEED` and `SEEDS` can only add to them.
    for seed in (0..5).chain(seeds(5).filter(|seed| *seed >= 5)) {
        let network = NetworkSettings {
            slow_per_million: 5_000,
            ..NetworkSettings::default()
        };
        let min_isr = [("min.insync.replicas", "2")];
        let mut fixture = start_cluster(seed, network, RACK_AWARE_SELECTOR, &min_isr);
        fixture.wait_for_acks(100);
        for victim in [0, 1, 2] {
            fixture.cluster.crash(victim, Crash::Process);
            fixture.wait_for_acks(30);
            fixture.start_node(victim);
            fixture.wait_for_acks(60);
        }
        let observed = fixture.assert_fully_replicated();
        // Sum over all seeds: a seed has no redirects if all leaders are in the consumers' rack.
        redirects += observed.redirects;
        follower_records += observed.follower_records;
    }
    assert!(
        redirects > 10 && follower_records > 500,
        "sent {redirects} times, {follower_records} records read"
    );
}

#[test]
fn leader_serves_all_racks_without_replica_selector() {
    let mut fixture = start_cluster(1, NetworkSettings::default(), "", &[]);
    fixture.wait_for_acks(100);
    assert_eq!(fixture.assert_fully_replicated().redirects, 0);
}
