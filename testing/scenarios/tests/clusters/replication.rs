//! Replication among three brokers with crashes and an unreliable network.
//!
//! `SEEDS=200 cargo test -p highwater-scenarios --test clusters replication` runs more histories,
//! and `SEED=17` runs a single one. `RUST_LOG=debug` shows the nodes' logs. `TRACE=file` saves the
//! trace of a history that stops making progress.

use std::time::Duration;

use crate::workload_fixture::{NODES, RunResult, WorkloadFixture, seeds};
use environment_sim::{Crash, NetworkSettings};
use simulator::{Cluster, ClusterSettings};

/// Crashes and restarts a random node three times.
fn run_with_crashes(
    seed: u64,
    network: NetworkSettings,
    configs: &[(&str, &str)],
    crash: Crash,
) -> RunResult {
    let mut fixture = WorkloadFixture::start(seed, network, "", configs);
    for round in 0..3 {
        fixture.wait_for_acks(60, &format!("round {round}"));
        let victim = {
            let random = fixture.cluster.simulation.random();
            let extra_time = random.between(Duration::ZERO, Duration::from_millis(50));
            let victim = usize::try_from(random.below(NODES as u64)).expect("a small number");
            fixture.cluster.simulation.run_for(extra_time);
            victim
        };
        fixture.cluster.crash(victim, crash);
        fixture.wait_for_acks(30, &format!("round {round}, without node {victim}"));
        fixture.restart(victim);
    }
    fixture.wait_for_acks(60, "with all nodes running");
    fixture.finish()
}

/// Crashes and restarts all machines at once, three times.
fn run_with_power_failures(seed: u64, configs: &[(&str, &str)]) -> RunResult {
    let mut fixture = WorkloadFixture::start(seed, NetworkSettings::default(), "", configs);
    for round in 0..3 {
        fixture.wait_for_acks(60, &format!("round {round}"));
        for member in 0..NODES {
            fixture.cluster.crash(member, Crash::Machine);
        }
        fixture
            .cluster
            .simulation
            .run_for(Duration::from_millis(300));
        for member in 0..NODES {
            fixture.restart(member);
        }
    }
    fixture.wait_for_acks(60, "with all nodes running");
    fixture.finish()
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
        let history = run_with_crashes(seed, NetworkSettings::default(), MIN_ISR_2, Crash::Process);
        assert_eq!(history.violations, [""; 0], "seed {seed}");
    }
}

#[test]
fn acked_records_survive_crashes_on_unreliable_network() {
    for seed in seeds(10) {
        let history = run_with_crashes(seed, bad_network(), MIN_ISR_2, Crash::Process);
        assert_eq!(history.violations, [""; 0], "seed {seed}");
    }
}

#[test]
fn acked_records_survive_single_machine_crashes() {
    for seed in seeds(10) {
        let history = run_with_crashes(seed, NetworkSettings::default(), MIN_ISR_2, Crash::Machine);
        assert_eq!(history.violations, [""; 0], "seed {seed}");
    }
}

#[test]
fn flushed_acked_records_survive_power_failures() {
    for seed in seeds(10) {
        let history = run_with_power_failures(seed, FLUSH_EVERY_RECORD);
        assert_eq!(history.violations, [""; 0], "seed {seed}");
    }
}

#[test]
fn flushed_topic_survives_crashes_on_unreliable_network() {
    for seed in seeds(10) {
        let history = run_with_crashes(seed, bad_network(), FLUSH_EVERY_RECORD, Crash::Process);
        assert_eq!(history.violations, [""; 0], "seed {seed}");
    }
}

#[test]
fn same_seed_produces_same_trace() {
    for seed in seeds(1) {
        let (first, second) = (
            run_with_crashes(seed, bad_network(), MIN_ISR_2, Crash::Process),
            run_with_crashes(seed, bad_network(), MIN_ISR_2, Crash::Process),
        );
        for (line, (one, other)) in first
            .trace_lines
            .iter()
            .zip(&second.trace_lines)
            .enumerate()
        {
            assert_eq!(one, other, "line {line}");
        }
        assert_eq!(first.trace_lines.len(), second.trace_lines.len());
        assert_eq!(first.digest, second.digest);
        assert!(!first.observed.acknowledged.is_empty());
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
        let cluster = |settings: &ClusterSettings| {
            let mut cluster = Cluster::new(settings);
            for member in 0..NODES {
                cluster.configure(member, &listeners(member, (9092, 9094), "PLAINTEXT"));
            }
            cluster
        };
        let network = NetworkSettings::default();
        let mut fixture = WorkloadFixture::start_with(seed, network, "", configs, "", cluster);
        fixture.wait_for_acks(60, "before the change");
        for member in 0..NODES {
            let stopped = fixture.cluster.stop(member, Duration::from_secs(30));
            assert!(stopped, "seed {seed}: node {member} did not stop");
            let changed = listeners(member, ports_after, "BROKER");
            fixture.cluster.configure(member, &changed);
            fixture.restart(member);
            fixture.wait_for_acks(60, &format!("node {member} is changed"));
        }
        fixture.finish_without_violations();
    }
}
