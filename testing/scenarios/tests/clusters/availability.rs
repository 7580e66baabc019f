//! Writes must resume within 10 s during selected persistent faults, as verified by the liveness
//! checker.

use std::num::NonZeroU32;
use std::time::Duration;

use environment_sim::{Crash, DiskOperation};
use simulator::histories::{
    Durability, Episode, Flow, LastingDiskFault, LastingFault, Outcome, Plan, Target, run,
};

const EDITION: u32 = 16;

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
    let is_suitable = |plan: &Plan| {
        let availability = plan.availability.as_ref();
        availability.is_some_and(|it| it.request_memory.is_some() == (batches == BatchSize::Large))
            && (plan.nodes, plan.zookeeper, plan.durability) == (3, None, durability)
    };
    let mut plans = (0..).map(|seed| Plan::from_edition(EDITION, seed));
    let mut plan = plans.find(is_suitable).expect("a suitable plan");
    plan.topics[0].partitions = 1;
    let faults = faults.iter().map(|fault| (pause, *fault)).collect();
    plan.availability.as_mut().expect("lasting faults").episodes = vec![Episode { faults }];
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

fn assert_seed_passes(seed: u64) {
    let outcome = run(&Plan::from_edition(EDITION, seed), false);
    assert_eq!(outcome.violations, [""; 0], "seed {seed}");
}

/// Regression test: after a pause, a follower waited 30 s on a dead connection while another
/// replica's disk was full.
#[test]
fn paused_follower_reconnects_when_its_connections_stop_responding() {
    assert_seed_passes(4028);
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

/// Regression test: failover took two timeouts. After the old controller's ZooKeeper session had
/// expired, the new controller waited a full broker session timeout before it fenced the leader.
#[test]
fn leader_is_replaced_in_time_when_controller_fails_too() {
    assert_seed_passes(1_798_292_186_000_060);
}

/// Regression test: after a controller change, a broker was fenced while it was still waiting for
/// the old controller over a broken link.
#[test]
fn broker_is_not_fenced_right_after_controller_change() {
    assert_seed_passes(400_444);
    assert_seed_passes(400_808);
}

#[test]
fn crash_looping_node_does_not_stay_zookeeper_controller() {
    assert_seed_passes(400_912);
}

#[test]
fn isolated_node_is_not_reelected_as_zookeeper_controller() {
    assert_seed_passes(401_788);
}

/// Regression test: the controller's link to one voter was down, so commits depended on the
/// controller's own flush, which hung.
#[test]
fn controller_with_hung_disk_and_broken_link_resigns() {
    assert_seed_passes(402_684);
    assert_seed_passes(403_640);
}

/// Regression test: the third replica was fenced only because it could not reach the controller,
/// which ran on the leader's node.
#[test]
fn leader_with_hung_flush_hands_over_to_only_remaining_follower() {
    assert_seed_passes(406_292);
}

/// Regression test: the high watermark waited for a replica that crashed while joining the ISR, and
/// no later fetch advanced it.
#[test]
fn write_commits_after_replica_is_fenced_while_joining_isr() {
    assert_seed_passes(404_668);
}
