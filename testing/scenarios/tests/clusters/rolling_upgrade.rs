//! Rolling upgrades and downgrades between two releases while a client produces.

use std::time::Duration;

use scenarios::{Fixture, Layout, workload_settings};

const NODES: usize = 3;

fn upgrade_and_downgrade(seed: u64) {
    let mut fixture = Fixture::with_seed(seed, Layout::Combined(NODES), "");
    fixture.timeout = Duration::from_secs(30);
    for member in 0..NODES {
        fixture.cluster.set_previous_release(member, true);
        fixture.start_node(member);
    }
    fixture.start_workload(workload_settings(3, NODES, &[]));
    fixture.wait_for_acks(20);
    for is_older in [false, true] {
        for member in 0..NODES {
            fixture.stop_node(member);
            fixture.cluster.set_previous_release(member, is_older);
            fixture.start_node(member);
            fixture.wait_for_acks(20);
            fixture.run_for_secs(2);
        }
    }
    fixture.assert_no_records_lost();
}

#[test]
#[ignore = "slow"]
fn rolling_upgrade_and_downgrade_lose_no_records() {
    for seed in 1..4 {
        upgrade_and_downgrade(seed);
    }
}
