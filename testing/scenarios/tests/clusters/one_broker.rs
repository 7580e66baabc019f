//! Process and machine crashes of a single combined broker and controller.
//!
//! `SEEDS=200 cargo xtask test scenarios` runs more histories, and `SEED=17` runs a single one.

use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, DiskOperation, NetworkSettings};
use scenarios::{Fixture, Layout, seeds, workload_settings};
use simulator::{WorkloadSettings, checkers};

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

/// Runs a workload through three restarts of the node, and reads all records back.
fn run_history(seed: u64, terminations: &[Termination], configs: &[(&str, &str)]) -> Fixture {
    let network = NetworkSettings {
        slow_per_million: 5_000,
        break_per_million: 2_000,
        ..NetworkSettings::default()
    };
    let mut fixture = Fixture::with_network(seed, network, Layout::Combined(1), "");
    fixture.timeout = Duration::from_secs(30);
    fixture.start_nodes();
    let padding_bytes_max = if terminations == ANY_TERMINATION {
        60_000
    } else {
        2000
    };
    fixture.start_workload(WorkloadSettings {
        padding_bytes_max,
        ..workload_settings(3, 1, configs)
    });
    for _ in 0..3 {
        fixture.wait_for_acks(100);
        let random = fixture.cluster.simulation.random();
        let extra_time = random.between(Duration::ZERO, Duration::from_millis(50));
        let termination = terminations[fixture.random_index(terminations.len())];
        fixture.run_for(extra_time);
        match termination {
            Termination::Crash(crash) => fixture.cluster.crash(0, crash),
            Termination::CleanShutdown => fixture.stop_node(0),
        }
        fixture.run_for_ms(300);
        fixture.start_node(0);
    }
    fixture.read_back();
    fixture
}

#[test]
fn flushed_acked_records_survive_machine_crash() {
    for seed in seeds(20) {
        let history = run_history(seed, MACHINE_CRASH, FLUSH_EVERY_RECORD);
        assert_eq!(
            checkers::check_workload(&history.workload().summary()),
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
            checkers::check_workload(&history.workload().summary()),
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
            checkers::check_workload(&history.workload().summary()),
            [""; 0],
            "seed {seed}"
        );
    }
}

#[test]
fn unflushed_acked_records_can_be_lost_in_machine_crash() {
    // Shows that the simulation can detect the loss that the other tests rule out.
    let lost = (0..10).any(|seed| {
        let observed = run_history(seed, MACHINE_CRASH, &[]).workload().summary();
        !checkers::acknowledged_never_lost(&observed).is_empty()
    });
    assert!(lost);
}

#[test]
fn same_seed_produces_same_trace() {
    for seed in seeds(2) {
        let run = || run_history(seed, ANY_TERMINATION, FLUSH_EVERY_RECORD);
        run().assert_same_trace(&run());
    }
}

/// Starts a node and a workload, and runs until 50 records are acknowledged.
fn start_with_workload(seed: u64, configs: &[(&str, &str)]) -> Fixture {
    let mut fixture = Fixture::with_seed(seed, Layout::Combined(1), "");
    fixture.start_nodes();
    fixture.timeout = Duration::from_secs(30);
    fixture.start_workload(workload_settings(3, 1, configs));
    fixture.wait_for_acks(50);
    fixture
}

#[test]
fn failed_flush_stops_node_without_acknowledging() {
    for seed in seeds(10) {
        let mut fixture = start_with_workload(seed, FLUSH_EVERY_RECORD);
        fixture.fail_disk(0, DiskOperation::Flush, "/events-1/", 1);
        let waited = fixture.wait_until("the exit", |it| it.exit_reason(0).is_some());
        assert!(waited <= Duration::from_secs(10), "seed {seed}");
        let reason = fixture.exit_reason(0).unwrap_or_default();
        assert!(reason.contains("/data"), "{reason}");
        fixture.cluster.crash(0, Crash::Machine);
        fixture.start_node(0);
        fixture.assert_no_records_lost();
    }
}

#[test]
fn full_disk_rejects_writes_and_keeps_node_running() {
    for seed in seeds(10) {
        let mut fixture = start_with_workload(seed, &[]);
        let disk = fixture.disk(0);
        let usage = disk
            .usage(Path::new("/data"))
            .expect("disk usage is available");
        disk.set_capacity(usage.total - usage.available + 50_000);
        fixture.run_for_secs(2);
        assert_eq!(fixture.exit_reason(0), None, "seed {seed}");
        let workload = fixture.workload();
        let errors = workload.summary().errors;
        assert!(
            errors.keys().any(|error| error.contains("Storage")),
            "seed {seed}: {errors:?}"
        );
        disk.set_capacity(usage.total);
        let target = workload.acknowledged() + 50;
        let limit = Duration::from_secs(10);
        assert!(
            fixture
                .cluster
                .simulation
                .run_until(limit, |_| workload.acknowledged() >= target),
            "seed {seed}"
        );
        fixture.cluster.crash(0, Crash::Process);
        fixture.start_node(0);
        fixture.assert_no_records_lost();
    }
}
