//! Fault sequences that reproduce known failure scenarios. Independent random faults would rarely
//! produce these scenarios.

use std::time::Duration;

use environment_sim::{Crash, Random};

use super::fault::{Fault, Target, TransientDiskFault};
use super::plan::{Durability, Plan, ProducerPlan, random_choice, random_millis};

/// Faults with their delays from the start of the sequence.
pub(super) type FaultSequence = Vec<(Duration, Fault)>;

pub(super) fn random_fault_sequence(
    random: &mut Random,
    controllers: usize,
    durability: Durability,
) -> FaultSequence {
    let may_lose_flushed = durability == Durability::PageCache && controllers > 1;
    match random.below(10) {
        0 => leader_crash_with_unreplicated_tail(random),
        1 => full_crash_while_follower_is_down(random),
        2 => successive_replica_failures(random, durability),
        3 => old_leader_returns_first(random),
        4 => delayed_isr_proposals(random),
        5 if controllers > 1 => controller_crash_while_voter_lags(random),
        6 if controllers > 1 => isolated_controller(random),
        7 if may_lose_flushed => quick_restart_with_data_loss(random),
        8 => stop_and_crash(random),
        _ => leader_crash_below_min_isr(random),
    }
}

fn crash(target: Target, down: Duration) -> Fault {
    Fault::Crash(target, Crash::Process, down)
}

/// KIP-101: the new leader lacks records that another follower fetched from the old leader.
fn leader_crash_with_unreplicated_tail(random: &mut Random) -> FaultSequence {
    let partition_time = random_millis(random, 400, 3_500);
    let crash_at = random.between(Duration::from_millis(300), partition_time);
    vec![
        (Duration::ZERO, Fault::CutFollower(partition_time)),
        (
            crash_at,
            crash(Target::Leader, random_millis(random, 100, 5_000)),
        ),
    ]
}

/// KAFKA-7128: a follower is down while records are committed, and then restarts together with all
/// other nodes. Every checkpointed high watermark is below the follower's log end offset.
fn full_crash_while_follower_is_down(random: &mut Random) -> FaultSequence {
    let all_crash_at = random_millis(random, 300, 6_000);
    let absence = all_crash_at + random_millis(random, 100, 1_000);
    let down = random_millis(random, 100, 3_000);
    vec![
        (Duration::ZERO, crash(Target::Follower, absence)),
        (all_crash_at, Fault::AllCrash(Crash::Process, down)),
    ]
}

/// KIP-966: followers fail until the ISR is below its minimum size, and then an ELR member loses
/// its unflushed records.
fn successive_replica_failures(random: &mut Random, durability: Durability) -> FaultSequence {
    let second = random_millis(random, 100, 2_000);
    let third = second + random_millis(random, 200, 3_000);
    let loss = if durability == Durability::ProcessesOnly {
        Crash::Process
    } else {
        Crash::Machine
    };
    let absence = random_millis(random, 2_000, 9_000);
    vec![
        (Duration::ZERO, crash(Target::Follower, absence)),
        (second, crash(Target::Follower, absence)),
        (
            third,
            Fault::Crash(Target::Eligible, loss, random_millis(random, 100, 6_000)),
        ),
        (
            third + random_millis(random, 0, 2_000),
            crash(Target::Leader, random_millis(random, 500, 6_000)),
        ),
    ]
}

/// KIP-279: two successive leaders each have a divergent tail, and the first becomes the leader
/// again.
fn old_leader_returns_first(random: &mut Random) -> FaultSequence {
    let partition_time = random_millis(random, 300, 1_500);
    let returns_at = partition_time + random_millis(random, 1_500, 4_000);
    let second = returns_at - random_millis(random, 50, 1_000);
    vec![
        (
            Duration::ZERO,
            crash(Target::Follower, Duration::from_secs(12)),
        ),
        (
            Duration::from_millis(50),
            Fault::CutFollower(partition_time + Duration::from_secs(1)),
        ),
        (
            partition_time,
            crash(Target::Leader, returns_at - partition_time),
        ),
        (
            second,
            crash(Target::Leader, random_millis(random, 500, 4_000)),
        ),
    ]
}

/// A delayed `AlterPartition` request tries to add a replica that has since left the ISR.
fn delayed_isr_proposals(random: &mut Random) -> FaultSequence {
    let partition_time = random_millis(random, 1_500, 4_000);
    vec![
        (
            Duration::ZERO,
            crash(Target::Follower, random_millis(random, 100, 1_000)),
        ),
        (partition_time, Fault::CutFollower(Duration::from_secs(14))),
        (
            partition_time + random_millis(random, 2_000, 13_000),
            Fault::LateProposals,
        ),
        (
            partition_time + random_millis(random, 2_000, 13_000),
            Fault::LateProposals,
        ),
    ]
}

/// The active controller crashes just as a voter that is missing committed metadata comes back.
fn controller_crash_while_voter_lags(random: &mut Random) -> FaultSequence {
    let absence = random_millis(random, 1_000, 5_000);
    let lag_fault = if random.below(2) == 0 {
        crash(Target::Standby, absence)
    } else {
        Fault::Isolate(Target::Standby, absence)
    };
    let crash_at = absence + random_millis(random, 0, 200);
    vec![
        (Duration::ZERO, lag_fault),
        (Duration::from_millis(100), Fault::ShortTopic(absence)),
        (
            crash_at.saturating_sub(Duration::from_millis(100)),
            crash(Target::Controller, random_millis(random, 500, 5_000)),
        ),
    ]
}

/// The active controller is isolated from the other voters, or paused.
fn isolated_controller(random: &mut Random) -> FaultSequence {
    let partition_time = random_millis(random, 2_000, 9_000);
    let fault = random_choice(random, &[Fault::Isolate, Fault::Mute, Fault::Pause]);
    vec![(Duration::ZERO, fault(Target::Controller, partition_time))]
}

/// KIP-903: a follower loses data and restarts before its absence is detected.
fn quick_restart_with_data_loss(random: &mut Random) -> FaultSequence {
    let down = random_millis(random, 50, 1_500);
    let fault = match random.below(3) {
        0 => Fault::Crash(Target::Follower, Crash::Machine, down),
        1 => Fault::Disk(Target::Follower, TransientDiskFault::Stale(down)),
        _ => Fault::Disk(Target::Follower, TransientDiskFault::Gone(down)),
    };
    vec![(Duration::ZERO, fault)]
}

/// A follower shuts down gracefully, and its leader crashes at about the same time.
fn stop_and_crash(random: &mut Random) -> FaultSequence {
    let stopped = random_millis(random, 100, 3_000);
    vec![
        (Duration::ZERO, Fault::Stop(Target::Follower, stopped)),
        (
            random_millis(random, 0, 2_000),
            crash(Target::Leader, random_millis(random, 100, 4_000)),
        ),
    ]
}

/// Crashes a follower and then the leader. The new leader is alone in the ISR, so its high
/// watermark cannot advance beyond the value that it had as a follower.
fn leader_crash_below_min_isr(random: &mut Random) -> FaultSequence {
    let second = random_millis(random, 50, 1_500);
    vec![
        (
            Duration::ZERO,
            crash(Target::Follower, random_millis(random, 3_000, 8_000)),
        ),
        (
            second,
            crash(Target::Leader, random_millis(random, 2_000, 8_000)),
        ),
    ]
}

impl Plan {
    /// Adds fault sequences for rare scenarios, together with their prerequisites: an `acks=1`
    /// producer and, in some plans, single-batch fetches.
    pub(super) fn add_rare_faults(&mut self, random: &mut Random) {
        if random.below(2) == 0 {
            self.properties.push("replica.fetch.max.bytes=1".to_owned());
        }
        self.producers.push(ProducerPlan {
            topic: 0,
            partition: 0,
            acks: 1,
            idempotent: false,
            pause_max: random_millis(random, 100, 400),
            padding_max: 100,
        });
        for _ in 0..1 + random.below(2) {
            let last = self.fault_duration - Duration::from_secs(15);
            let at = random.between(Duration::from_secs(2), last);
            let sequence = random_rare_fault_sequence(random, self.controllers, self.durability);
            self.faults.extend(
                sequence
                    .into_iter()
                    .map(|(after, fault)| (at + after, fault)),
            );
        }
    }
}

/// Returns a random fault sequence for a rare scenario. These scenarios occur only if each fetch
/// returns a single batch or a producer uses `acks=1`, so the caller must add those to the plan.
fn random_rare_fault_sequence(
    random: &mut Random,
    controllers: usize,
    durability: Durability,
) -> FaultSequence {
    match random.below(4) {
        0 if durability == Durability::PageCache && controllers > 1 => {
            data_loss_after_isr_proposal(random)
        }
        1 if controllers > 1 => competing_candidates(random),
        2 => divergent_leader_epochs(random),
        _ => isr_join_at_stale_high_watermark(random),
    }
}

/// KAFKA-7128: the leader restarts with a stale high watermark. A follower that is missing
/// committed records has already reached that offset, so it appears to be caught up.
fn isr_join_at_stale_high_watermark(random: &mut Random) -> FaultSequence {
    let all_crash_at = random_millis(random, 3_000, 8_000);
    let down = random_millis(random, 100, 800);
    let absence = all_crash_at + down - Duration::from_millis(random.below(80));
    let slowdown = random_millis(random, 5, 30);
    vec![
        (Duration::ZERO, crash(Target::Follower, absence)),
        (
            all_crash_at - Duration::from_millis(1),
            Fault::Slow(Target::Behind, slowdown, down * 8),
        ),
        (all_crash_at, Fault::AllCrash(Crash::Process, down)),
        // Pause the up-to-date follower, so that the lagging follower may catch up first.
        (
            all_crash_at + down + Duration::from_millis(1),
            Fault::Pause(Target::Follower, random_millis(random, 100, 900)),
        ),
    ]
}

/// KIP-279: two successive leaders each write unreplicated records in an epoch that the other
/// leader has never seen.
fn divergent_leader_epochs(random: &mut Random) -> FaultSequence {
    let first = Duration::from_millis(50);
    let second = first + random_millis(random, 1_000, 2_500);
    let third = second + random_millis(random, 1_000, 2_500);
    let returns_at = third + random_millis(random, 50, 600) - second;
    vec![
        (Duration::ZERO, Fault::CutFollowers(third)),
        (first, crash(Target::Leader, Duration::from_secs(12))),
        (second, crash(Target::Leader, returns_at)),
        (
            third,
            crash(Target::Leader, random_millis(random, 800, 3_000)),
        ),
    ]
}

/// Two voters that cannot reach each other both request the third voter's vote at about the same
/// time.
fn competing_candidates(random: &mut Random) -> FaultSequence {
    let time = random_millis(random, 2_000, 6_000);
    let slowdown = random_millis(random, 20, 120);
    vec![
        (Duration::ZERO, Fault::CutPair(0, 1, time)),
        (Duration::ZERO, Fault::Slow(Target::Node(2), slowdown, time)),
        (
            Duration::from_millis(20),
            Fault::AllCrash(Crash::Process, random_millis(random, 50, 300)),
        ),
    ]
}

/// KIP-903: a follower proposed for the ISR loses its data and restarts before the controller
/// receives the proposal.
fn data_loss_after_isr_proposal(random: &mut Random) -> FaultSequence {
    let absence = random_millis(random, 3_000, 6_000);
    let link_delay = random_millis(random, 600, 1_800);
    let loss_at = absence + random_millis(random, 50, 400);
    let down = random_millis(random, 20, 400);
    let fault = match random.below(2) {
        0 => Fault::Crash(Target::Behind, Crash::Machine, down),
        _ => Fault::Disk(Target::Behind, TransientDiskFault::Gone(down)),
    };
    let slowdown = random_millis(random, 5, 20);
    vec![
        (Duration::ZERO, crash(Target::Follower, absence)),
        (
            absence - Duration::from_millis(100),
            Fault::Unheard(Target::Leader, link_delay),
        ),
        (loss_at, fault),
        (
            loss_at + Duration::from_millis(1),
            Fault::Slow(Target::Behind, slowdown, link_delay * 2),
        ),
    ]
}

/// Returns a random fault sequence that involves `DeleteRecords`.
pub(super) fn random_deletion_sequence(
    random: &mut Random,
    durability: Durability,
) -> FaultSequence {
    match random.below(3) {
        0 => deletion_while_follower_is_down(random, durability),
        1 => deletion_while_follower_is_partitioned(random),
        _ => leader_crash_after_deletion(random),
    }
}

/// Records are deleted while a follower is down, so that its log no longer overlaps the leader's.
fn deletion_while_follower_is_down(random: &mut Random, durability: Durability) -> FaultSequence {
    let absence = random_millis(random, 9_000, 17_000);
    let delete_at = absence - random_millis(random, 20, 1_500);
    let kind = match durability {
        Durability::ProcessesOnly => Crash::Process,
        _ => random_choice(random, &[Crash::Process, Crash::Machine]),
    };
    vec![
        (
            Duration::ZERO,
            Fault::Crash(Target::Follower, kind, absence),
        ),
        (delete_at, Fault::DeleteRecords(Some(100))),
    ]
}

/// Records are deleted while a follower is partitioned. The follower resets its log to the new
/// start offset, and may then lose its unflushed data in a crash.
fn deletion_while_follower_is_partitioned(random: &mut Random) -> FaultSequence {
    let partition_time = random_millis(random, 9_000, 16_000);
    let delete_at = partition_time - random_millis(random, 20, 1_500);
    let percent = random_choice(random, &[100, 100, 95]);
    vec![
        (Duration::ZERO, Fault::CutFollower(partition_time)),
        (delete_at, Fault::DeleteRecords(Some(percent))),
        (
            partition_time + random_millis(random, 10, 1_500),
            Fault::Crash(
                Target::Behind,
                Crash::Machine,
                random_millis(random, 50, 2_000),
            ),
        ),
    ]
}

/// The leader crashes right after a deletion, which the next leader must preserve.
fn leader_crash_after_deletion(random: &mut Random) -> FaultSequence {
    let crash_at = random_millis(random, 1, 120);
    vec![
        (Duration::ZERO, Fault::DeleteRecords(None)),
        (
            crash_at,
            crash(Target::Leader, random_millis(random, 3_000, 9_000)),
        ),
    ]
}

/// KIP-903: a restarted follower catches up batch by batch, and the leader proposes it for the ISR.
/// The proposal is delayed while the follower loses its data and registers again.
pub(super) fn data_loss_during_isr_expansion(random: &mut Random) -> FaultSequence {
    let absence = random_millis(random, 3_000, 6_000);
    let slowdown = random_millis(random, 5, 20);
    let link_delay = absence + random_millis(random, 300, 1_600);
    let loss_at = link_delay + random_millis(random, 50, 600);
    vec![
        (Duration::ZERO, crash(Target::Follower, absence)),
        (
            absence - Duration::from_millis(1),
            Fault::Slow(Target::Behind, slowdown, Duration::from_secs(6)),
        ),
        (
            link_delay,
            Fault::Unheard(Target::Leader, random_millis(random, 700, 1_800)),
        ),
        (
            loss_at,
            Fault::Crash(
                Target::Behind,
                Crash::Machine,
                random_millis(random, 20, 200),
            ),
        ),
    ]
}
