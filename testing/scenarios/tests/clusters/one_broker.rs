//! Process and machine crashes of a single combined broker and controller.
//!
//! `SEEDS=200 cargo test -p highwater-simulator` runs more histories, and `SEED=17` runs a single
//! one.

use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, DiskFault, DiskOperation, NetworkSettings, SimulationSettings};
use simulator::{Cluster, ClusterSettings, WorkloadSettings, WorkloadSummary, checkers};

const FLUSH_EVERY_RECORD: &[(&str, &str)] = &[("flush.messages", "1")];
const SMALL_SEGMENTS: &[(&str, &str)] = &[("flush.messages", "1"), ("segment.bytes", "1048576")];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Termination {
    Crash(Crash),
    CleanShutdown,
}

const PROCESS_CRASH: &[Termination] = &[Termination::Crash(Crash::Process)];
const MACHINE_CRASH: &[Termination] = &[Termination::Crash(Crash::Machine)];
const ANY_TERMINATION: &[Termination] = &[
    Termination::Crash(Crash::Process),
    Termination::Crash(Crash::Machine),
    Termination::CleanShutdown,
];

struct RunResult {
    observed: WorkloadSummary,
    trace_lines: Vec<String>,
    digest: u64,
}

fn seeds(default_count: u64) -> Range<u64> {
    let number = |name| {
        std::env::var(name)
            .ok()
            .and_then(|text: String| text.parse().ok())
    };
    match (number("SEED"), number("SEEDS")) {
        (Some(one), _) => one..one + 1,
        (None, count) => 0..count.unwrap_or(default_count),
    }
}

/// Runs a workload through three restarts of the node, and reads all records back.
fn run_history(seed: u64, terminations: &[Termination], configs: &[(&str, &str)]) -> RunResult {
    let network = NetworkSettings {
        slow_per_million: 5_000,
        break_per_million: 2_000,
        ..NetworkSettings::default()
    };
    let simulation = SimulationSettings {
        seed,
        network,
        keeps_trace: true,
        ..SimulationSettings::default()
    };
    let properties = String::new();
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: 1,
        properties,
        simulation,
    });
    cluster.start(0).expect("the node starts");
    let to_owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
    let configs = configs.iter().map(to_owned).collect();
    let padding_bytes_max = if terminations == ANY_TERMINATION {
        60_000
    } else {
        2000
    };
    let settings = WorkloadSettings {
        configs,
        padding_bytes_max,
        ..WorkloadSettings::default()
    };
    let workload = cluster.start_workload(settings);
    for round in 0..3 {
        let target = workload.acknowledged() + 100;
        let limit = Duration::from_secs(30);
        let has_progressed = cluster
            .simulation
            .run_until(limit, |_| workload.acknowledged() >= target);
        let exited = cluster.simulation.exited(cluster.process(0));
        let errors = workload.summary().errors;
        assert!(
            has_progressed,
            "seed {seed}, round {round}: stuck, {errors:?}, exited {exited:?}"
        );
        let random = cluster.simulation.random();
        let extra_time = random.between(Duration::ZERO, Duration::from_millis(50));
        let termination = terminations
            [usize::try_from(random.below(terminations.len() as u64)).expect("a small number")];
        cluster.simulation.run_for(extra_time);
        match termination {
            Termination::Crash(crash) => cluster.crash(0, crash),
            Termination::CleanShutdown => {
                let stopped = cluster.stop(0, Duration::from_secs(30));
                assert!(
                    stopped,
                    "seed {seed}, round {round}: the shutdown timed out"
                );
            }
        }
        cluster.simulation.run_for(Duration::from_millis(300));
        cluster
            .start(0)
            .unwrap_or_else(|error| panic!("seed {seed}, round {round}: {error}"));
    }
    workload.read_back();
    let read = cluster
        .simulation
        .run_until(Duration::from_secs(60), |_| workload.has_read_all());
    assert!(
        read,
        "seed {seed}: the consumer did not reach the log end, {:?}",
        workload.summary().errors
    );
    let trace = cluster.simulation.trace();
    let (lines, digest) = (trace.lines().to_vec(), trace.digest());
    RunResult {
        observed: workload.summary(),
        trace_lines: lines,
        digest,
    }
}

#[test]
fn flushed_acked_records_survive_machine_crash() {
    for seed in seeds(20) {
        let history = run_history(seed, MACHINE_CRASH, FLUSH_EVERY_RECORD);
        assert_eq!(
            checkers::check_workload(&history.observed),
            [""; 0],
            "seed {seed}"
        );
    }
}

#[test]
fn process_crash_loses_no_records() {
    for seed in seeds(20) {
        let history = run_history(seed, PROCESS_CRASH, &[]);
        assert_eq!(
            checkers::check_workload(&history.observed),
            [""; 0],
            "seed {seed}"
        );
    }
}

#[test]
fn mixed_crashes_and_shutdowns_lose_no_records_with_small_segments() {
    for seed in seeds(20) {
        let history = run_history(seed, ANY_TERMINATION, SMALL_SEGMENTS);
        assert_eq!(
            checkers::check_workload(&history.observed),
            [""; 0],
            "seed {seed}"
        );
    }
}

#[test]
fn unflushed_acked_records_can_be_lost_in_machine_crash() {
    // Shows that the simulation can detect the loss that the other tests rule out.
    let lost = (0..10).any(|seed| {
        let observed = run_history(seed, MACHINE_CRASH, &[]).observed;
        !checkers::acknowledged_never_lost(&observed).is_empty()
    });
    assert!(lost);
}

#[test]
fn same_seed_produces_same_trace() {
    for seed in seeds(2) {
        let (first, second) = (
            run_history(seed, ANY_TERMINATION, FLUSH_EVERY_RECORD),
            run_history(seed, ANY_TERMINATION, FLUSH_EVERY_RECORD),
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
    }
}

/// Starts a node and a workload, and runs until 50 records are acknowledged.
fn start_with_workload(
    seed: u64,
    configs: &[(&str, &str)],
) -> (Cluster, std::sync::Arc<simulator::Workload>) {
    let simulation = SimulationSettings {
        seed,
        keeps_trace: true,
        ..SimulationSettings::default()
    };
    let properties = String::new();
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: 1,
        properties,
        simulation,
    });
    cluster.start(0).expect("the node starts");
    let to_owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
    let configs = configs.iter().map(to_owned).collect();
    let settings = WorkloadSettings {
        configs,
        ..WorkloadSettings::default()
    };
    let workload = cluster.start_workload(settings);
    let limit = Duration::from_secs(30);
    assert!(
        cluster
            .simulation
            .run_until(limit, |_| workload.acknowledged() >= 50)
    );
    (cluster, workload)
}

fn read_back(cluster: &mut Cluster, workload: &simulator::Workload, seed: u64) {
    workload.read_back();
    let read = cluster
        .simulation
        .run_until(Duration::from_secs(60), |_| workload.has_read_all());
    assert!(
        read,
        "seed {seed}: the consumer did not reach the log end, {:?}",
        workload.summary().errors
    );
    assert_eq!(
        checkers::check_workload(&workload.summary()),
        [""; 0],
        "seed {seed}"
    );
}

#[test]
fn failed_flush_stops_node_without_acknowledging() {
    for seed in seeds(10) {
        let (mut cluster, workload) = start_with_workload(seed, FLUSH_EVERY_RECORD);
        let process = cluster.process(0);
        cluster.simulation.disk(process).inject(DiskFault {
            operation: DiskOperation::Flush,
            path_contains: "/events-1/".into(),
            error: std::io::ErrorKind::Other,
            times: 1,
        });
        let limit = Duration::from_secs(10);
        assert!(
            cluster
                .simulation
                .run_until(limit, |simulation| simulation.exited(process).is_some()),
            "seed {seed}"
        );
        let reason = cluster
            .simulation
            .exited(process)
            .unwrap_or_default()
            .to_owned();
        assert!(reason.contains("/data"), "{reason}");
        cluster.crash(0, Crash::Machine);
        cluster
            .start(0)
            .unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        read_back(&mut cluster, &workload, seed);
    }
}

#[test]
fn full_disk_rejects_writes_and_keeps_node_running() {
    for seed in seeds(10) {
        let (mut cluster, workload) = start_with_workload(seed, &[]);
        let disk = cluster.simulation.disk(cluster.process(0)).clone();
        let usage = disk
            .usage(Path::new("/data"))
            .expect("disk usage is available");
        disk.set_capacity(usage.total - usage.available + 50_000);
        cluster.simulation.run_for(Duration::from_secs(2));
        assert_eq!(
            cluster.simulation.exited(cluster.process(0)),
            None,
            "seed {seed}"
        );
        let errors = workload.summary().errors;
        assert!(
            errors.keys().any(|error| error.contains("Storage")),
            "seed {seed}: {errors:?}"
        );
        disk.set_capacity(usage.total);
        let target = workload.acknowledged() + 50;
        let limit = Duration::from_secs(10);
        assert!(
            cluster
                .simulation
                .run_until(limit, |_| workload.acknowledged() >= target),
            "seed {seed}"
        );
        cluster.crash(0, Crash::Process);
        cluster
            .start(0)
            .unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        read_back(&mut cluster, &workload, seed);
    }
}
