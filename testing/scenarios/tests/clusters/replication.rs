//! Replication among three brokers with crashes and an unreliable network.
//!
//! `SEEDS=200 cargo test --test clusters replication` runs more histories,
//! and `SEED=17` runs a single one. `RUST_LOG=debug` shows the nodes' logs. `TRACE=file` saves the
//! trace of a history that stops making progress.

use std::time::Duration;

use environment_sim::{Crash, NetworkSettings};
use scenarios::{Fixture, Layout, seeds, workload_settings};

const NODES: usize = 3;

/// Crashes and restarts a random node three times.
fn run_with_crashes(
    seed: u64,
    network: NetworkSettings,
    configs: &[(&str, &str)],
    crash: Crash,
) -> Fixture {
    let mut fixture = Fixture::with_network(seed, network, Layout::Combined(NODES), "");
    fixture.start_nodes();
    fixture.start_workload(workload_settings(3, NODES, configs));
    for _ in 0..3 {
        fixture.wait_for_acks(60);
        let random = fixture.cluster.simulation.random();
        let extra_time = random.between(Duration::ZERO, Duration::from_millis(50));
        let victim = fixture.random_index(NODES);
        fixture.run_for(extra_time);
        fixture.cluster.crash(victim, crash);
        fixture.wait_for_acks(30);
        fixture.start_node(victim);
    }
    fixture.wait_for_acks(60);
    fixture
}

/// Crashes and restarts all machines at once, three times.
fn run_with_power_failures(seed: u64, configs: &[(&str, &str)]) -> Fixture {
    let mut fixture = Fixture::with_seed(seed, Layout::Combined(NODES), "");
    fixture.start_nodes();
    fixture.start_workload(workload_settings(3, NODES, configs));
    for _ in 0..3 {
        fixture.wait_for_acks(60);
        for member in 0..NODES {
            fixture.cluster.crash(member, Crash::Machine);
        }
        fixture.run_for_ms(300);
        fixture.start_nodes();
    }
    fixture.wait_for_acks(60);
    fixture
}

const MIN_ISR_2: &[(&str, &str)] = &[("min.insync.replicas", "2")];
const FLUSH_EVERY_RECORD: &[(&str, &str)] =
    &[("min.insync.replicas", "2"), ("flush.messages", "1")];

fn bad_network() -> NetworkSettings {
    NetworkSettings {
        slow_per_million: 5_000,
        break_per_million: 1_000,
        ..NetworkSettings::default()
    }
}

#[test]
fn acked_records_survive_single_process_crashes() {
    for seed in seeds(10) {
        run_with_crashes(seed, NetworkSettings::default(), MIN_ISR_2, Crash::Process)
            .assert_fully_replicated();
    }
}

#[test]
fn acked_records_survive_crashes_on_unreliable_network() {
    for seed in seeds(10) {
        run_with_crashes(seed, bad_network(), MIN_ISR_2, Crash::Process).assert_fully_replicated();
    }
}

#[test]
fn acked_records_survive_single_machine_crashes() {
    for seed in seeds(10) {
        run_with_crashes(seed, NetworkSettings::default(), MIN_ISR_2, Crash::Machine)
            .assert_fully_replicated();
    }
}

#[test]
fn flushed_acked_records_survive_power_failures() {
    for seed in seeds(10) {
        run_with_power_failures(seed, FLUSH_EVERY_RECORD).assert_fully_replicated();
    }
}

#[test]
fn flushed_topic_survives_crashes_on_unreliable_network() {
    for seed in seeds(10) {
        run_with_crashes(seed, bad_network(), FLUSH_EVERY_RECORD, Crash::Process)
            .assert_fully_replicated();
    }
}

#[test]
fn same_seed_produces_same_trace() {
    for seed in seeds(1) {
        let run = || {
            let mut fixture = run_with_crashes(seed, bad_network(), MIN_ISR_2, Crash::Process);
            assert!(!fixture.assert_fully_replicated().acknowledged.is_empty());
            fixture
        };
        run().assert_same_trace(&run());
    }
}

fn listeners(member: usize, (clients, brokers): (u16, u16), inter_broker_listener: &str) -> String {
    let host = format!("n{}", member + 1);
    format!(
        "listeners=PLAINTEXT://{host}:{clients},BROKER://{host}:{brokers},CONTROLLER://{host}:9093\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         inter.broker.listener.name={inter_broker_listener}\n"
    )
}

#[test]
fn inter_broker_listener_can_change_in_rolling_restart() {
    // Each write needs all three replicas.
    let configs = &[("min.insync.replicas", "3")];
    for (seed, ports_after) in [(1, (9092, 9094)), (2, (9094, 9092))] {
        let mut fixture = Fixture::with_seed(seed, Layout::Combined(NODES), "");
        for member in 0..NODES {
            fixture
                .cluster
                .configure(member, &listeners(member, (9092, 9094), "PLAINTEXT"));
        }
        fixture.start_nodes();
        fixture.start_workload(workload_settings(3, NODES, configs));
        fixture.wait_for_acks(60);
        for member in 0..NODES {
            fixture.stop_node(member);
            let changed = listeners(member, ports_after, "BROKER");
            fixture.cluster.configure(member, &changed);
            fixture.start_node(member);
            fixture.wait_for_acks(60);
        }
        fixture.assert_fully_replicated();
    }
}
