//! Writes must resume within 10 s during selected persistent faults, as verified by the liveness
//! checker.

use std::num::NonZeroU32;
use std::time::Duration;

use environment_sim::{Crash, DiskOperation, NameServer};
use simulator::histories::{
    Durability, Episode, Flow, LastingDiskFault, LastingFault, Outcome, Plan, Target, run,
};

use crate::histories::{assert_reaches, on_zookeeper};

const TWO_FAULTS: &str = "liveness checked: two faults at once";

#[derive(Clone, Copy, PartialEq, Eq)]
enum BatchSize {
    Small,
    Large,
}

/// Runs one episode in a quorum of three nodes with one partition.
fn run_episode(durability: Durability, batches: BatchSize, faults: &[LastingFault]) -> Outcome {
    run_episode_with_pauses(durability, batches, faults, Duration::from_secs(3))
}

/// Like [`run_episode`], but waits for `pause` before each fault.
fn run_episode_with_pauses(
    durability: Durability,
    batches: BatchSize,
    faults: &[LastingFault],
    pause: Duration,
) -> Outcome {
    let mut plan = Plan::minimal(1);
    if durability == Durability::Flushed {
        plan.flush_before_acknowledging();
    }
    if batches == BatchSize::Large {
        plan.exhaust_request_memory();
    }
    let faults = faults.iter().map(|fault| (pause, *fault)).collect();
    plan.availability.get_or_insert_default().episodes = vec![Episode { faults }];
    let outcome = run(&plan, false);
    assert_eq!(outcome.violations, [""; 0], "{plan}");
    outcome
}

#[test]
fn liveness_checker_skips_faults_that_leave_no_healthy_majority() {
    let faults = [
        LastingFault::Isolate(Target::Leader, Flow::Both),
        LastingFault::Crash(Target::Follower, Crash::Process),
    ];
    let outcome = run_episode(Durability::PageCache, BatchSize::Small, &faults);
    assert!(outcome.longest_write_wait > Duration::from_secs(2));
    for counter in [
        "liveness checked: partition with a healthy majority",
        "lasting fault skipped: it would leave no healthy majority",
    ] {
        assert_eq!(outcome.counters.get(counter), Some(&1), "{counter}");
    }
}

#[test]
fn follower_on_slow_link_leaves_isr_in_time() {
    let limit = NonZeroU32::new(2_000).expect("not zero");
    run_episode(
        Durability::PageCache,
        BatchSize::Large,
        &[LastingFault::SlowLinks(Target::Follower, limit)],
    );
}

#[test]
fn writes_resume_when_two_consecutive_flushes_are_slow() {
    let fault = LastingDiskFault::SlowFlushes(Duration::from_millis(5_500));
    for target in [Target::Leader, Target::Follower] {
        run_episode(
            Durability::Flushed,
            BatchSize::Large,
            &[LastingFault::Disk(target, fault)],
        );
    }
}

#[test]
fn leader_with_read_errors_is_replaced() {
    let fault = LastingDiskFault::Errors(DiskOperation::Read);
    let outcome = run_episode(
        Durability::PageCache,
        BatchSize::Small,
        &[LastingFault::Disk(Target::Leader, fault)],
    );
    assert_eq!(outcome.counters.get("lasting: disk errors"), Some(&1));
}

#[test]
fn leader_with_full_disk_steps_down_after_isr_shrinks() {
    let faults = [
        LastingFault::CutLink(Target::Follower, Target::Leader, Flow::Both),
        LastingFault::Disk(Target::Leader, LastingDiskFault::Full),
    ];
    let pause = Duration::from_secs(12);
    let outcome = run_episode_with_pauses(Durability::PageCache, BatchSize::Large, &faults, pause);
    assert_eq!(outcome.counters.get("lasting: full disk"), Some(&1));
}

/// Returns a plan with three voters and three flushed partitions. Each fault follows a pause in
/// milliseconds.
fn scripted(seed: u64, nodes: usize, episodes: &[&[(u64, LastingFault)]]) -> Plan {
    let mut plan = Plan::minimal(seed);
    (plan.nodes, plan.topics[0].partitions) = (nodes, 3);
    plan.flush_before_acknowledging();
    let episodes = episodes.iter().map(|faults| Episode {
        faults: Vec::from_iter(
            faults
                .iter()
                .map(|&(ms, it)| (Duration::from_millis(ms), it)),
        ),
    });
    plan.availability.get_or_insert_default().episodes = episodes.collect();
    plan
}

/// The follower is needed as soon as another replica's disk is full.
#[test]
fn paused_follower_reconnects_when_its_connections_stop_responding() {
    let pause = [
        (2_000, LastingFault::Pause(Target::Node(0))),
        (3_000, LastingFault::SilentConnections(Target::Node(0))),
    ];
    let full_disk = [(
        2_000,
        LastingFault::Disk(Target::Node(1), LastingDiskFault::Full),
    )];
    assert_reaches(&[TWO_FAULTS, "a volume is full"], |seed| {
        on_zookeeper(scripted(seed, 3, &[&pause, &full_disk]))
    });
}

/// The new controller must not add a broker session timeout to the ZooKeeper session timeout.
#[test]
fn leader_is_replaced_in_time_when_controller_fails_too() {
    let faults = [
        (3_000, LastingFault::Isolate(Target::Controller, Flow::Both)),
        (0, LastingFault::CutFromPeers(Target::Leader, Flow::Sent)),
    ];
    // The wait is longest if the cut-off leader wins the controller election.
    let mut unreachable_winners = 0;
    for plan in (0..16).map(|seed| on_zookeeper(scripted(seed, 5, &[&faults]))) {
        let outcome = run(&plan, false);
        assert_eq!(outcome.violations, [""; 0], "{plan}");
        let counter = outcome
            .counters
            .get("an unreachable new controller resigns");
        unreachable_winners += counter.unwrap_or(&0);
    }
    assert!(unreachable_winners > 0);
}

/// The broker is still waiting for the old controller over the broken link.
#[test]
fn broker_is_not_fenced_right_after_controller_change() {
    let faults = [
        (
            3_000,
            LastingFault::CutLink(Target::Controller, Target::Leader, Flow::Both),
        ),
        (0, LastingFault::Crash(Target::Node(3), Crash::Machine)),
    ];
    let counters = [
        TWO_FAULTS,
        "a controller yields to one that may hear a broker",
    ];
    assert_reaches(&counters, |seed| scripted(seed, 4, &[&faults]));
}

#[test]
fn crash_looping_node_does_not_stay_zookeeper_controller() {
    let slow_names = NameServer {
        delay: Duration::from_secs(20),
        fails: false,
    };
    let flush_errors = LastingDiskFault::Errors(DiskOperation::Flush);
    let faults = [
        (3_000, LastingFault::NameServer(slow_names)),
        (0, LastingFault::Disk(Target::Controller, flush_errors)),
    ];
    let exit = "a process that ends itself";
    assert_reaches(&[TWO_FAULTS, exit], |seed| {
        on_zookeeper(scripted(seed, 3, &[&faults]))
    });
    // With working DNS, the node fails again after each restart.
    let outcome = assert_reaches(&[exit], |seed| {
        on_zookeeper(scripted(seed, 3, &[&faults[1..]]))
    });
    assert!(outcome.counters[exit] > 1);
}

/// The first controller resigns, and then its successor is isolated too.
#[test]
fn isolated_node_is_not_reelected_as_zookeeper_controller() {
    let faults = [
        (
            3_000,
            LastingFault::CutFromPeers(Target::Controller, Flow::Sent),
        ),
        (
            6_000,
            LastingFault::CutFromPeers(Target::Controller, Flow::Received),
        ),
    ];
    let outcome = assert_reaches(&[TWO_FAULTS], |seed| {
        on_zookeeper(scripted(seed, 5, &[&faults]))
    });
    assert_eq!(outcome.counters["an isolated controller resigns"], 2);
}

/// Without its link to one voter, the controller cannot commit unless its own flush returns.
#[test]
fn controller_with_hung_disk_and_broken_link_resigns() {
    let faults = [
        (
            3_000,
            LastingFault::CutLink(Target::Controller, Target::Standby, Flow::Both),
        ),
        (
            0,
            LastingFault::Disk(Target::Controller, LastingDiskFault::HungFlushes),
        ),
    ];
    let counters = [TWO_FAULTS, "a controller with a hung disk resigns"];
    assert_reaches(&counters, |seed| scripted(seed, 3, &[&faults]));
}

/// The third replica is fenced only because it cannot reach the controller on the leader's node.
#[test]
fn leader_with_hung_flush_hands_over_to_only_remaining_follower() {
    let faults = [
        (
            3_000,
            LastingFault::CutLink(
                Target::Controller,
                Target::Standby,
                Flow::IncomingConnections,
            ),
        ),
        (
            1_400,
            LastingFault::Disk(Target::Controller, LastingDiskFault::HungFlushes),
        ),
    ];
    let counters = [TWO_FAULTS, "a leader on a slow disk transfers leadership"];
    assert_reaches(&counters, |seed| {
        on_zookeeper(scripted(seed, 3, &[&faults]))
    });
}
