//! Consumers that read from the replica in their rack (KIP-392).

use crate::workload_fixture::{WorkloadFixture, seeds};
use environment_sim::{Crash, NetworkSettings};

const RACK_AWARE_SELECTOR: &str =
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\n";

#[test]
fn follower_serves_only_committed_records() {
    let (mut redirects, mut follower_records) = (0, 0);
    for seed in seeds(5) {
        let network = NetworkSettings {
            slow_per_million: 5_000,
            ..NetworkSettings::default()
        };
        let min_isr = [("min.insync.replicas", "2")];
        let mut fixture =
            WorkloadFixture::start_in_rack(seed, network, RACK_AWARE_SELECTOR, &min_isr, "r2");
        fixture.wait_for_acks(100, "at first");
        for victim in [0, 1, 2] {
            fixture.cluster.crash(victim, Crash::Process);
            fixture.wait_for_acks(30, "with one node down");
            fixture.restart(victim);
            fixture.wait_for_acks(60, "after the restart");
        }
        let history = fixture.finish();
        assert_eq!(history.violations, [""; 0], "seed {seed}");
        let observed = history.observed;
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
    let mut fixture = WorkloadFixture::start_in_rack(1, NetworkSettings::default(), "", &[], "r2");
    fixture.wait_for_acks(100, "at first");
    assert_eq!(fixture.finish_without_violations().observed.redirects, 0);
}
