//! A consumer group whose coordinator crashes.

use std::time::Duration;

use environment_sim::{Crash, NetworkSettings};
use scenarios::{Fixture, Layout};
use simulator::{GroupSettings, GroupSummary};

fn run_single_node_history(seed: u64, crash: Crash, properties: &str) -> GroupSummary {
    run_history(1, seed, crash, properties)
}

/// Runs consumers through three crashes of random nodes, and then reads their committed offsets.
fn run_history(nodes: usize, seed: u64, crash: Crash, properties: &str) -> GroupSummary {
    let network = NetworkSettings {
        slow_per_million: 5_000,
        break_per_million: 1_000,
        ..NetworkSettings::default()
    };
    let properties = format!(
        "offsets.topic.num.partitions=3\ngroup.initial.rebalance.delay.ms=500\n{properties}"
    );
    let mut fixture = Fixture::with_network(seed, network, Layout::Combined(nodes), &properties);
    fixture.start_nodes();
    let consumers = fixture.cluster.start_group(GroupSettings::default());
    for round in 0..3 {
        let before = consumers.commits();
        let has_progressed = fixture
            .cluster
            .simulation
            .run_until(Duration::from_secs(120), |_| {
                consumers.commits() >= before + 100
            });
        assert!(
            has_progressed,
            "seed {seed}, round {round}: stuck after {:?}",
            consumers.summary().errors
        );
        let extra_time = fixture
            .cluster
            .simulation
            .random()
            .between(Duration::ZERO, Duration::from_millis(500));
        fixture.run_for(extra_time);
        let victim = fixture.random_index(nodes);
        fixture.cluster.crash(victim, crash);
        let downtime_ms = if nodes == 1 { 300 } else { 10_000 };
        fixture.run_for_ms(downtime_ms);
        fixture.start_node(victim);
    }
    consumers.stop_committing();
    let before = consumers.reads();
    let read = fixture
        .cluster
        .simulation
        .run_until(Duration::from_secs(60), |_| {
            consumers.reads() >= before + 20
        });
    assert!(
        read,
        "seed {seed}: offsets are not read, {:?}",
        consumers.summary().errors
    );
    consumers.summary()
}

#[test]
fn group_stays_consistent_across_process_crashes() {
    for seed in 0..20 {
        let observed = run_single_node_history(seed, Crash::Process, "");
        assert_eq!(observed.contradictions, [""; 0], "seed {seed}");
        assert!(
            observed.owners.len() > 4,
            "seed {seed}: {} owners",
            observed.owners.len()
        );
    }
}

#[test]
fn flushed_offsets_survive_machine_crash() {
    for seed in 0..10 {
        let observed =
            run_single_node_history(seed, Crash::Machine, "log.flush.interval.messages=1\n");
        assert_eq!(observed.contradictions, [""; 0], "seed {seed}");
    }
}

#[test]
fn unflushed_offsets_can_be_lost_in_machine_crash() {
    // Shows that the simulation can detect the loss that the other tests rule out.
    let lost = (0..10).any(|seed| {
        !run_single_node_history(seed, Crash::Machine, "")
            .contradictions
            .is_empty()
    });
    assert!(lost);
}

#[test]
fn group_fails_over_with_its_offsets_partition() {
    for seed in 0..10 {
        let observed = run_history(3, seed, Crash::Process, "");
        assert_eq!(observed.contradictions, [""; 0], "seed {seed}");
    }
}
