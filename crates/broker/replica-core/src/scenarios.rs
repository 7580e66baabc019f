//! Scenario tests for a single replica. This file has the fixture and the leader's tests.

mod follower;
mod min_isr;

use std::collections::BTreeMap;
use std::time::Duration;

use types::{BrokerEpoch, BrokerId, Instant, LeaderEpoch, Offset, PartitionEpoch};

use crate::*;

const LAG_MAX: Duration = Duration::from_secs(10);

fn broker_ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().map(|&id| BrokerId(id)).collect()
}

fn at_second(at: u64) -> Instant {
    Instant(at * 1_000_000_000)
}

/// Broker 1's replica of a partition on brokers 1, 2 and 3, whose epochs are 11, 12 and 13.
struct Fixture {
    replica: Replica,
    live_brokers: BTreeMap<BrokerId, BrokerEpoch>,
    now: Instant,
}

impl Fixture {
    fn leader(in_sync: &[i32], log_end: i64, min_in_sync: usize) -> Self {
        let end = Offset(log_end);
        let offsets = ReplicaOffsets {
            log_end: end,
            flushed_end: end,
            ..ReplicaOffsets::default()
        };
        let settings = ReplicaSettings {
            min_in_sync,
            lag_max: LAG_MAX,
            commit_delay_max: LAG_MAX,
            durability: Durability::PageCache,
        };
        let alive = (1..=3)
            .map(|id| (BrokerId(id), BrokerEpoch(10 + i64::from(id))))
            .collect();
        let mut fixture = Self {
            replica: Replica::new(BrokerId(1), offsets, settings),
            live_brokers: alive,
            now: at_second(1),
        };
        fixture.assign(in_sync, 1, 5, 20);
        fixture
    }

    fn assign(&mut self, in_sync: &[i32], leader: i32, leader_epoch: i32, partition_epoch: i32) {
        let assignment = Assignment {
            replicas: broker_ids(&[1, 2, 3]),
            in_sync: broker_ids(in_sync),
            leader: Some(BrokerId(leader)),
            leader_epoch: LeaderEpoch(leader_epoch),
            partition_epoch: PartitionEpoch(partition_epoch),
            ..Assignment::default()
        };
        let alive = self.live_brokers.clone();
        let _ = self
            .replica
            .apply_assignment(self.now, &assignment, &|id| alive.get(&id).copied());
    }

    fn append(&mut self, log_end: i64) -> ReplicaEffects {
        let alive = self.live_brokers.clone();
        self.replica
            .on_appended(self.now, Offset(log_end), &|id| alive.get(&id).copied())
    }

    fn fetch(&mut self, broker: i32, offset: i64) -> Option<ReplicaEffects> {
        self.fetch_with_epoch(broker, offset, 10 + i64::from(broker))
    }

    fn fetch_with_epoch(&mut self, broker: i32, offset: i64, epoch: i64) -> Option<ReplicaEffects> {
        self.handle_fetch(&FollowerFetch {
            broker: BrokerId(broker),
            broker_epoch: BrokerEpoch(epoch),
            offset: Offset(offset),
            log_start: Offset::ZERO,
        })
    }

    fn fetch_with_log_start(
        &mut self,
        broker: i32,
        offset: i64,
        log_start: i64,
    ) -> Option<ReplicaEffects> {
        self.handle_fetch(&FollowerFetch {
            broker: BrokerId(broker),
            broker_epoch: BrokerEpoch(10 + i64::from(broker)),
            offset: Offset(offset),
            log_start: Offset(log_start),
        })
    }

    fn handle_fetch(&mut self, fetch: &FollowerFetch) -> Option<ReplicaEffects> {
        let alive = self.live_brokers.clone();
        self.replica
            .on_follower_fetch(self.now, fetch, &|id| alive.get(&id).copied())
    }

    fn resolve_proposal(
        &mut self,
        proposal: &IsrProposal,
        outcome: ProposalOutcome,
    ) -> ReplicaEffects {
        let alive = self.live_brokers.clone();
        self.replica
            .on_proposal_outcome(self.now, proposal, outcome, &|id| alive.get(&id).copied())
    }

    fn commit_proposal(&mut self, proposal: &IsrProposal) -> ReplicaEffects {
        let outcome = ProposalOutcome::Committed {
            in_sync: proposal.members.iter().map(|(id, _)| *id).collect(),
            leader_epoch: proposal.leader_epoch,
            partition_epoch: proposal.partition_epoch.next(),
        };
        self.resolve_proposal(proposal, outcome)
    }

    fn change_settings(&mut self, change: impl FnOnce(&mut ReplicaSettings)) {
        let mut settings = self.replica.settings();
        change(&mut settings);
        let alive = self.live_brokers.clone();
        let view = |id| alive.get(&id).copied();
        let _ = self.replica.apply_settings(self.now, settings, &view);
    }

    fn high_watermark(&self) -> i64 {
        self.replica.offsets().high_watermark.0
    }
}

#[test]
fn record_commits_when_all_isr_members_have_it() {
    let mut fixture = Fixture::leader(&[1, 2, 3], 0, 2);
    let _ = fixture.append(10);
    assert_eq!(fixture.high_watermark(), 0);
    let _ = fixture.fetch(2, 10);
    assert_eq!(fixture.high_watermark(), 0, "broker 3 has not fetched yet");
    let _ = fixture.fetch(3, 7);
    assert_eq!(fixture.high_watermark(), 7);
    let _ = fixture.fetch(3, 10);
    assert_eq!(fixture.high_watermark(), 10);
}

#[test]
fn follower_joins_isr_only_after_reaching_epoch_start() {
    let mut fixture = Fixture::leader(&[1], 10, 1);
    let _ = fixture.append(20);
    let joined = fixture.fetch(2, 9).expect("a replica");
    assert_eq!(
        joined.proposal, None,
        "KAFKA-7128: below the start of the epoch"
    );
    let joined = fixture.fetch(2, 20).expect("a replica");
    let proposal = joined.proposal.expect("it has everything");
    let members = vec![
        (BrokerId(1), BrokerEpoch::NONE),
        (BrokerId(2), BrokerEpoch(12)),
    ];
    assert_eq!(proposal.members, members);
}

#[test]
fn follower_proposed_for_isr_limits_high_watermark() {
    let mut fixture = Fixture::leader(&[1], 0, 1);
    let _ = fixture.append(10);
    assert_eq!(fixture.high_watermark(), 10);
    let proposal = fixture
        .fetch(2, 10)
        .and_then(|c| c.proposal)
        .expect("caught up");
    let _ = fixture.append(20);
    assert_eq!(
        fixture.high_watermark(),
        10,
        "broker 2 may already be in the ISR"
    );
    let _ = fixture.resolve_proposal(&proposal, ProposalOutcome::Rejected);
    assert!(matches!(
        fixture.replica.leader().unwrap().in_sync(),
        IsrState::Committed(_)
    ));
}

#[test]
fn isr_shrink_advances_high_watermark_only_after_metadata_update() {
    let mut fixture = Fixture::leader(&[1, 2], 0, 1);
    let _ = fixture.append(10);
    fixture.now = at_second(12);
    let proposal = fixture
        .replica
        .decide_shrink(fixture.now)
        .proposal
        .expect("broker 2 lags");
    assert_eq!(proposal.members, vec![(BrokerId(1), BrokerEpoch::NONE)]);
    assert_eq!(fixture.high_watermark(), 0);
    assert_eq!(fixture.commit_proposal(&proposal).high_watermark, None);
    let reported = fixture.replica.partition_epoch().0;
    fixture.assign(&[1], 1, 5, reported);
    assert_eq!(fixture.high_watermark(), 10);
}

/// The controller raised `min.insync.replicas` before it committed the ISR shrink, so broker 2 is
/// now in the ELR.
#[test]
fn min_isr_raised_during_shrink_blocks_high_watermark() {
    let mut fixture = Fixture::leader(&[1, 2], 0, 1);
    let _ = fixture.append(10);
    fixture.now = at_second(12);
    let proposal = fixture.replica.decide_shrink(fixture.now).proposal;
    let _ = fixture.commit_proposal(&proposal.expect("broker 2 lags"));
    let reported = fixture.replica.partition_epoch().0;
    fixture.change_settings(|settings| settings.min_in_sync = 2);
    fixture.assign(&[1], 1, 5, reported);
    assert_eq!(fixture.high_watermark(), 0);
}

#[test]
fn idle_follower_at_log_end_stays_in_isr() {
    let mut fixture = Fixture::leader(&[1, 2], 0, 1);
    let _ = fixture.fetch(2, 0);
    fixture.now = at_second(100);
    assert_eq!(fixture.replica.decide_shrink(fixture.now).proposal, None);
}

#[test]
fn lag_of_idle_follower_is_measured_from_next_append() {
    let mut fixture = Fixture::leader(&[1, 2], 0, 1);
    let _ = fixture.fetch(2, 0);
    fixture.now = at_second(1000);
    let _ = fixture.append(10);
    assert_eq!(fixture.replica.decide_shrink(fixture.now).proposal, None);
    fixture.now = at_second(1011);
    assert!(
        fixture
            .replica
            .decide_shrink(fixture.now)
            .proposal
            .is_some()
    );
}

#[test]
fn preferred_read_replica_is_nearby_isr_member_that_has_the_offset() {
    let mut fixture = Fixture::leader(&[1, 2], 10, 1);
    let preferred = |fixture: &Fixture, offset, near: &[i32]| {
        let near = broker_ids(near);
        let reader = fixture
            .replica
            .preferred_read_replica(Offset(offset), &|id| near.contains(&id));
        reader.map(|id| id.0)
    };
    assert_eq!(preferred(&fixture, 5, &[2]), None, "it has not fetched yet");
    let _ = fixture.fetch(2, 10);
    let _ = fixture.append(20);
    assert_eq!(preferred(&fixture, 5, &[2]), Some(2));
    assert_eq!(
        preferred(&fixture, 11, &[2]),
        None,
        "broker 2 does not have the offset"
    );
    assert_eq!(
        preferred(&fixture, 5, &[1, 2]),
        None,
        "the leader is nearby too"
    );
    let _ = fixture.fetch(3, 5);
    assert_eq!(preferred(&fixture, 5, &[3]), None, "not in sync");
    fixture.assign(&[1, 2, 3], 1, 5, 21);
    assert_eq!(preferred(&fixture, 5, &[3]), Some(3));
    assert_eq!(
        preferred(&fixture, 5, &[2, 3]),
        Some(2),
        "broker 2 has the higher log end offset"
    );
    fixture.assign(&[1, 2, 3], 2, 6, 22);
    assert_eq!(
        preferred(&fixture, 5, &[2]),
        None,
        "only the leader selects a replica"
    );
}

#[test]
fn only_one_isr_change_is_pending_at_a_time() {
    let mut fixture = Fixture::leader(&[1], 0, 1);
    let first = fixture.fetch(2, 0).and_then(|c| c.proposal).expect("joins");
    assert_eq!(fixture.fetch(3, 0).and_then(|c| c.proposal), None);
    let next = fixture
        .commit_proposal(&first)
        .proposal
        .expect("the other joins");
    let members: Vec<_> = next.members.iter().map(|(id, _)| *id).collect();
    assert_eq!(members, broker_ids(&[1, 2, 3]));
}

#[test]
fn caught_up_follower_joins_isr_as_soon_as_it_is_unfenced() {
    let mut fixture = Fixture::leader(&[1], 0, 2);
    let epoch = fixture.live_brokers.remove(&BrokerId(2)).expect("alive");
    assert_eq!(fixture.fetch(2, 0).and_then(|c| c.proposal), None);
    let join = |fixture: &mut Fixture| {
        let alive = fixture.live_brokers.clone();
        let eligible = |id| alive.get(&id).copied();
        fixture.replica.decide_join(fixture.now, &eligible).proposal
    };
    assert_eq!(join(&mut fixture), None, "still fenced");
    fixture.live_brokers.insert(BrokerId(2), epoch);
    let proposal = join(&mut fixture).expect("joins without another fetch");
    let rejected = fixture.resolve_proposal(&proposal, ProposalOutcome::Rejected);
    assert_eq!(rejected.proposal, None);
    assert!(join(&mut fixture).is_some(), "a rejected change is retried");

    let _ = fixture.resolve_proposal(&proposal, ProposalOutcome::Rejected);
    let _ = fixture.append(10);
    fixture.now = at_second(12);
    assert_eq!(join(&mut fixture), None, "broker 2 has stopped fetching");
}

#[test]
fn write_commits_after_replica_is_fenced_while_joining_isr() {
    let mut fixture = Fixture::leader(&[1], 0, 1);
    let proposal = fixture.fetch(2, 0).and_then(|c| c.proposal).expect("joins");
    let _ = fixture.append(10);
    let _ = fixture.resolve_proposal(&proposal, ProposalOutcome::Rejected);
    assert_eq!(fixture.high_watermark(), 0, "broker 2 may still join");
    let _ = fixture.replica.decide_join(fixture.now, &|_| None);
    assert_eq!(fixture.high_watermark(), 10);
}

/// An AlterPartition response can deliver a partition state before the metadata log does.
#[test]
fn repeated_metadata_does_not_discard_pending_proposal() {
    let mut fixture = Fixture::leader(&[1], 0, 2);
    let _ = fixture.append(10);
    let first = fixture.fetch(2, 4).and_then(|c| c.proposal).expect("joins");
    let _ = fixture.commit_proposal(&first);
    assert_eq!(fixture.high_watermark(), 4);
    let pending = fixture.fetch(3, 4).and_then(|c| c.proposal).expect("joins");
    fixture.assign(&[1, 2], 1, 5, 21);
    let in_sync = fixture.replica.leader().unwrap().in_sync();
    assert_eq!(in_sync.proposal(), Some(&pending));
    let _ = fixture.fetch(2, 10);
    assert_eq!(
        fixture.high_watermark(),
        4,
        "broker 3 may be in sync by now"
    );
    let _ = fixture.fetch(3, 10);
    assert_eq!(fixture.high_watermark(), 10);
    fixture.assign(&[1, 2, 3], 1, 5, 22);
    let in_sync = fixture.replica.leader().unwrap().in_sync();
    assert_eq!(in_sync.proposal(), None);
}

/// The follower's records below the leader's log start offset were never validated, and it would
/// serve them if it became the leader.
#[test]
fn follower_joins_isr_only_after_adopting_log_start_offset() {
    let mut fixture = Fixture::leader(&[1], 10, 1);
    let _ = fixture.append(12);
    let _ = fixture.replica.advance_log_start(Offset(11));
    let rejected = fixture.fetch_with_log_start(2, 12, 3).expect("counts");
    assert_eq!(rejected.proposal, None);
    let joins = fixture.fetch_with_log_start(2, 12, 11).expect("counts");
    assert!(joins.proposal.is_some());
}

#[test]
fn last_stable_offset_is_never_below_log_start_offset() {
    let mut fixture = Fixture::leader(&[1], 10, 1);
    let _ = fixture.append(12);
    let stable = |fixture: &Fixture, first| fixture.replica.last_stable_offset(Some(Offset(first)));
    assert_eq!(stable(&fixture, 5), Offset(5));
    let _ = fixture.replica.advance_log_start(Offset(7));
    assert_eq!(stable(&fixture, 5), Offset(7));
    assert_eq!(stable(&fixture, 8), Offset(8));
    assert_eq!(
        stable(&fixture, 20),
        fixture.replica.offsets().high_watermark
    );
}

#[test]
fn delete_records_completes_when_all_isr_members_have_deleted() {
    let mut fixture = Fixture::leader(&[1, 2], 0, 1);
    let _ = fixture.append(10);
    let _ = fixture.fetch(2, 10);
    let _ = fixture.replica.advance_log_start(Offset(7));
    let outcome = |fixture: &Fixture| {
        let condition = AckCondition::Deleted;
        fixture
            .replica
            .ack_outcome(condition, Offset(7), LeaderEpoch(5))
    };
    assert_eq!(outcome(&fixture), AckOutcome::Waiting);
    let _ = fixture.fetch_with_log_start(2, 10, 6);
    assert_eq!(outcome(&fixture), AckOutcome::Waiting);
    let _ = fixture.fetch_with_log_start(2, 10, 7);
    assert_eq!(
        outcome(&fixture),
        AckOutcome::Done,
        "broker 3 is not in sync"
    );
    fixture.assign(&[1, 2], 3, 6, 30);
    assert_eq!(outcome(&fixture), AckOutcome::LeadershipEnded);
}

#[test]
fn pending_append_survives_epoch_bump_without_leader_change() {
    let mut fixture = Fixture::leader(&[1, 2, 3], 0, 1);
    let _ = fixture.append(10);
    let outcome = |fixture: &Fixture, condition| {
        let write_epoch = LeaderEpoch(5);
        fixture
            .replica
            .ack_outcome(condition, Offset(10), write_epoch)
    };
    fixture.assign(&[1, 2], 1, 6, 30);
    assert_eq!(
        outcome(&fixture, AckCondition::Committed),
        AckOutcome::Waiting
    );
    assert_eq!(outcome(&fixture, AckCondition::Written), AckOutcome::Done);
    let _ = fixture.fetch(2, 10);
    assert_eq!(outcome(&fixture, AckCondition::Committed), AckOutcome::Done);
    fixture.assign(&[1, 2], 2, 7, 31);
    fixture.assign(&[1, 2], 1, 8, 32);
    let ended = AckOutcome::LeadershipEnded;
    assert_eq!(
        outcome(&fixture, AckCondition::Committed),
        ended,
        "broker 2 was the leader in between"
    );
}

#[test]
fn isr_proposal_with_unknown_outcome_is_resent() {
    let mut fixture = Fixture::leader(&[1], 0, 1);
    let proposal = fixture.fetch(2, 0).and_then(|c| c.proposal).expect("joins");
    let resent = fixture
        .resolve_proposal(&proposal, ProposalOutcome::Unknown)
        .proposal;
    assert_eq!(resent.as_ref(), Some(&proposal));
    fixture.assign(&[1, 2], 1, 6, 30);
    let before = fixture.replica.leader().unwrap().in_sync().clone();
    let _ = fixture.commit_proposal(&proposal);
    assert_eq!(fixture.replica.leader().unwrap().in_sync(), &before);
}

#[test]
fn fetch_with_stale_broker_epoch_is_ignored() {
    let mut fixture = Fixture::leader(&[1, 2], 0, 1);
    let _ = fixture.append(10);
    assert_eq!(fixture.fetch_with_epoch(2, 10, 3), None, "KIP-903");
    assert_eq!(fixture.high_watermark(), 0);
}

#[test]
fn fenced_or_restarted_broker_is_not_proposed_for_isr() {
    let mut fixture = Fixture::leader(&[1], 0, 1);
    fixture.live_brokers.remove(&BrokerId(2));
    assert_eq!(
        fixture.fetch(2, 0).and_then(|c| c.proposal),
        None,
        "KIP-841"
    );
    assert_eq!(
        fixture.fetch_with_epoch(3, 0, 99).and_then(|c| c.proposal),
        None,
        "metadata is behind"
    );
}

#[test]
fn append_is_acknowledged_only_by_leader_that_wrote_it() {
    let mut fixture = Fixture::leader(&[1, 2], 0, 1);
    let _ = fixture.append(10);
    let outcome = |fixture: &Fixture| {
        fixture
            .replica
            .ack_outcome(AckCondition::Committed, Offset(10), LeaderEpoch(5))
    };
    assert_eq!(outcome(&fixture), AckOutcome::Waiting);
    let _ = fixture.fetch(2, 10);
    assert_eq!(outcome(&fixture), AckOutcome::Done);
    fixture.assign(&[1, 2], 2, 6, 30);
    assert_eq!(outcome(&fixture), AckOutcome::LeadershipEnded);
}

#[test]
fn flushed_durability_commits_only_flushed_records() {
    let mut fixture = Fixture::leader(&[1], 0, 1);
    fixture.change_settings(|settings| settings.durability = Durability::Flushed);
    let _ = fixture.append(10);
    assert_eq!(fixture.high_watermark(), 0);
    assert_eq!(
        fixture.replica.decide_append(Acks::Leader),
        Ok(AckCondition::Flushed)
    );
    let none = |_: BrokerId| None;
    let flushed = fixture.replica.on_flushed(fixture.now, Offset(10), &none);
    assert_eq!(flushed.high_watermark, Some(Offset(10)));
}

#[test]
fn new_leader_reports_latest_offset_only_after_reaching_epoch_start() {
    let mut fixture = Fixture::leader(&[1, 2], 10, 1);
    assert!(!fixture.replica.may_report_latest_offset());
    let _ = fixture.fetch(2, 10);
    assert!(fixture.replica.may_report_latest_offset());
}

#[test]
fn older_metadata_is_ignored() {
    let mut fixture = Fixture::leader(&[1, 2], 0, 1);
    fixture.assign(&[1], 2, 4, 19);
    assert!(fixture.replica.leader().is_some());
    assert_eq!(fixture.replica.leader_epoch(), LeaderEpoch(5));
}

#[test]
fn commit_delay_limit_never_shrinks_isr_below_min_isr() {
    for (min_in_sync, leaves) in [(2, true), (3, false)] {
        let mut fixture = Fixture::leader(&[1, 2, 3], 0, min_in_sync);
        fixture.change_settings(|settings| settings.commit_delay_max = LAG_MAX / 2);
        fixture.fetch(3, 0);
        let _ = fixture.append(10);
        fixture.now = fixture.now + LAG_MAX * 3 / 4;
        fixture.fetch(2, 10);
        let proposal = fixture.replica.decide_shrink(fixture.now).proposal;
        assert_eq!(proposal.is_some(), leaves);
        if let Some(proposal) = proposal {
            let committed = fixture.commit_proposal(&proposal);
            let fetched = fixture.fetch(3, 0).expect("a follower");
            assert_eq!((committed.proposal, fetched.proposal), (None, None));
            fixture.assign(&[1, 2], 1, 5, 21);
            fixture.fetch(3, 0);
            assert_eq!(fixture.high_watermark(), 10);
        }
    }
}
