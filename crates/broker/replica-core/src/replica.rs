//! The state of a replica, its role changes, and the operations common to all roles.

use std::time::Duration;

use types::{BrokerId, Instant, LeaderEpoch, Offset, PartitionEpoch};

use crate::{Assignment, BrokerView, Durability, Follower, IsrProposal, Leader, ReplicaOffsets};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ReplicaSettings {
    /// `min.insync.replicas`; at least 1.
    pub min_in_sync: usize,
    /// `replica.lag.time.max.ms`.
    pub lag_max: Duration,
    /// Maximum time that a follower may delay commits before it is removed from the ISR, provided
    /// that enough members remain. Never exceeds `lag_max`.
    pub commit_delay_max: Duration,
    pub durability: Durability,
}

/// This broker's role in the partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Role {
    /// The partition has no leader.
    Leaderless,
    Leader(Leader),
    Follower(Follower),
}

/// The results of a state change that the caller must act on after releasing the partition lock.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[must_use]
pub struct ReplicaEffects {
    /// The new high watermark, if it has changed.
    pub high_watermark: Option<Offset>,
    /// An ISR change to send to the controller.
    pub proposal: Option<IsrProposal>,
}

/// Determines which records a fetch may return.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Isolation {
    /// All records up to the effective end offset. Used for followers.
    Replica,
    /// Records below the high watermark.
    ReadUncommitted,
    /// Records below the last stable offset.
    ReadCommitted,
}

/// The result of comparing a request's leader epoch with the replica's (KIP-320).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EpochCheck {
    /// The epochs are equal, or the request has none.
    Current,
    /// The request has an older epoch and must be fenced.
    RequesterBehind,
    /// The request has a newer epoch than this replica knows. The sender should retry.
    RequesterAhead,
}

/// The replication state of one partition on this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Replica {
    pub(crate) local_id: BrokerId,
    pub(crate) offsets: ReplicaOffsets,
    pub(crate) settings: ReplicaSettings,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) partition_epoch: PartitionEpoch,
    pub(crate) role: Role,
    /// Whether the metadata lists this replica in the ISR.
    is_in_isr: bool,
    /// See [`Replica::set_lost_contact`].
    pub(crate) has_lost_contact: bool,
}

impl Replica {
    /// Creates a leaderless replica for a log that has just been opened. The high watermark is only
    /// a hint from a checkpoint, and is clamped to the log's range.
    #[must_use]
    pub fn new(local: BrokerId, offsets: ReplicaOffsets, settings: ReplicaSettings) -> Self {
        let high_watermark = offsets
            .high_watermark
            .clamp(offsets.log_start, offsets.log_end);
        let offsets = ReplicaOffsets {
            high_watermark,
            flushed_end: offsets.flushed_end.min(offsets.log_end),
            ..offsets
        };
        offsets.assert_ordered();
        let (leader_epoch, partition_epoch) = (LeaderEpoch::NONE, PartitionEpoch::NONE);
        Self {
            local_id: local,
            offsets,
            settings,
            leader_epoch,
            partition_epoch,
            role: Role::Leaderless,
            is_in_isr: false,
            has_lost_contact: false,
        }
    }

    #[must_use]
    pub fn offsets(&self) -> ReplicaOffsets {
        self.offsets
    }

    /// See [`ReplicaOffsets::effective_end`].
    #[must_use]
    pub fn effective_end(&self) -> Offset {
        self.offsets.effective_end(self.settings.durability)
    }

    #[must_use]
    pub fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    #[must_use]
    pub fn partition_epoch(&self) -> PartitionEpoch {
        self.partition_epoch
    }

    #[must_use]
    pub fn role(&self) -> &Role {
        &self.role
    }

    #[must_use]
    pub fn leader(&self) -> Option<&Leader> {
        match &self.role {
            Role::Leader(leader) => Some(leader),
            Role::Leaderless | Role::Follower(_) => None,
        }
    }

    #[must_use]
    pub fn follower(&self) -> Option<&Follower> {
        match &self.role {
            Role::Follower(follower) => Some(follower),
            Role::Leaderless | Role::Leader(_) => None,
        }
    }

    /// Records whether this replica has lost contact: a follower with its leader, or a leader with
    /// both the controllers and its followers. A new leader epoch clears the flag.
    pub fn set_lost_contact(&mut self, has_lost_contact: bool) {
        self.has_lost_contact = has_lost_contact;
    }

    /// Returns whether this is a leader whose successor could not advance the high watermark,
    /// because the ISR would be below `min.insync.replicas` without this replica.
    #[must_use]
    pub fn leads_minimum_isr(&self) -> bool {
        self.leader().is_some_and(|leader| {
            let members = leader.in_sync().committed().members();
            members.len() <= leader.effective_min_in_sync(self.settings.min_in_sync)
        })
    }

    /// Returns whether records could be committed without this replica learning of them.
    #[must_use]
    pub fn may_be_stale(&self) -> bool {
        self.has_lost_contact || (self.follower().is_some() && !self.is_in_isr)
    }

    #[must_use]
    pub fn settings(&self) -> ReplicaSettings {
        self.settings
    }

    /// Applies new settings. Lowering `min.insync.replicas` can advance the high watermark.
    pub fn apply_settings(
        &mut self,
        now: Instant,
        settings: ReplicaSettings,
        brokers: &dyn BrokerView,
    ) -> ReplicaEffects {
        self.settings = settings;
        self.advance_high_watermark(now, brokers)
    }

    /// Applies committed partition metadata. Outdated metadata is ignored, and applying the same
    /// metadata twice is harmless.
    ///
    /// If this replica becomes the leader, the caller must add the epoch to the log's leader epoch
    /// cache at [`Leader::epoch_start`] *before* serving any request (KAFKA-7415). It must also
    /// complete the requests that were waiting for the partition.
    pub fn apply_assignment(
        &mut self,
        now: Instant,
        assignment: &Assignment,
        brokers: &dyn BrokerView,
    ) -> ReplicaEffects {
        // A rollback of the metadata raises only the leader epoch.
        if (assignment.leader_epoch, assignment.partition_epoch)
            < (self.leader_epoch, self.partition_epoch)
        {
            return ReplicaEffects::default();
        }
        let new_leadership = assignment.leader_epoch > self.leader_epoch;
        let is_state_known = !new_leadership && assignment.partition_epoch == self.partition_epoch;
        self.leader_epoch = assignment.leader_epoch;
        self.partition_epoch = assignment.partition_epoch;
        self.is_in_isr = assignment.in_sync.contains(&self.local_id);
        self.has_lost_contact &= !new_leadership;
        match assignment.leader {
            Some(leader) if leader == self.local_id => {
                self.become_leader(now, assignment, new_leadership, is_state_known)
            }
            Some(leader) => self.become_follower(leader, new_leadership),
            None => self.role = Role::Leaderless,
        }
        let effects = self.advance_high_watermark(now, brokers);
        ReplicaEffects {
            proposal: self.decide_join(now, brokers).proposal,
            ..effects
        }
    }

    fn become_leader(
        &mut self,
        now: Instant,
        assignment: &Assignment,
        is_new_epoch: bool,
        is_state_known: bool,
    ) {
        match &mut self.role {
            Role::Leader(leader) => {
                leader.apply(now, self.local_id, assignment, is_new_epoch, is_state_known);
            }
            Role::Leaderless | Role::Follower(_) => {
                self.role = Role::Leader(Leader::new(
                    now,
                    self.local_id,
                    assignment,
                    self.offsets.log_end,
                ));
            }
        }
    }

    fn become_follower(&mut self, leader: BrokerId, is_new_epoch: bool) {
        let is_unchanged =
            matches!(&self.role, Role::Follower(f) if f.leader() == leader && !is_new_epoch);
        if !is_unchanged {
            self.role = Role::Follower(Follower::new(leader));
        }
    }

    /// Compares the leader epoch in a request with this replica's.
    #[must_use]
    pub fn check_epoch(&self, requested: LeaderEpoch) -> EpochCheck {
        match requested {
            LeaderEpoch::NONE => EpochCheck::Current,
            epoch if epoch < self.leader_epoch => EpochCheck::RequesterBehind,
            epoch if epoch > self.leader_epoch => EpochCheck::RequesterAhead,
            _ => EpochCheck::Current,
        }
    }

    /// Returns the exclusive upper bound for reads. `first_unstable` is the first offset of the
    /// oldest open transaction.
    #[must_use]
    pub fn readable_end(&self, isolation: Isolation, first_unstable: Option<Offset>) -> Offset {
        match isolation {
            Isolation::Replica => self.effective_end(),
            Isolation::ReadUncommitted => self.offsets.high_watermark,
            Isolation::ReadCommitted => self.last_stable_offset(first_unstable),
        }
    }

    /// Returns the first offset of the oldest open transaction or the high watermark, whichever is
    /// lower, but at least the log start offset.
    #[must_use]
    pub fn last_stable_offset(&self, first_unstable: Option<Offset>) -> Offset {
        first_unstable.map_or(self.offsets.high_watermark, |first| {
            let readable = first.max(self.offsets.log_start);
            readable.min(self.offsets.high_watermark)
        })
    }

    /// Returns whether the latest offset may be reported to clients. Until a new leader's high
    /// watermark reaches the start of its epoch, it can be lower than the one that the previous
    /// leader reported.
    #[must_use]
    pub fn may_report_latest_offset(&self) -> bool {
        self.leader()
            .is_some_and(|leader| self.offsets.high_watermark >= leader.epoch_start())
    }

    /// Records that an append has moved the log end offset to `log_end`.
    pub fn on_appended(
        &mut self,
        now: Instant,
        log_end: Offset,
        brokers: &dyn BrokerView,
    ) -> ReplicaEffects {
        assert!(
            log_end >= self.offsets.log_end,
            "an append cannot shorten the log"
        );
        self.advance_end(now, |offsets| offsets.log_end = log_end);
        self.advance_high_watermark(now, brokers)
    }

    /// Applies `change` to the offsets. If the effective end offset advances, followers that had
    /// reached the previous end offset count as caught up at `now`. Otherwise the time that the
    /// partition was idle would count as their lag.
    fn advance_end(&mut self, now: Instant, change: impl FnOnce(&mut ReplicaOffsets)) {
        let before = self.effective_end();
        change(&mut self.offsets);
        if self.effective_end() > before
            && let Role::Leader(leader) = &mut self.role
        {
            leader.note_caught_up(now, before);
        }
    }

    /// Records that all offsets below `flushed_end` have been flushed.
    pub fn on_flushed(
        &mut self,
        now: Instant,
        flushed_end: Offset,
        brokers: &dyn BrokerView,
    ) -> ReplicaEffects {
        self.advance_end(now, |offsets| {
            offsets.flushed_end = offsets.flushed_end.max(flushed_end.min(offsets.log_end));
        });
        self.advance_high_watermark(now, brokers)
    }

    /// Records the deletion of offsets below `log_start`, and returns the resulting log start
    /// offset.
    pub fn advance_log_start(&mut self, log_start: Offset) -> Offset {
        self.offsets.log_start = self
            .offsets
            .log_start
            .max(log_start.min(self.offsets.log_end));
        self.offsets.high_watermark = self.offsets.high_watermark.max(self.offsets.log_start);
        self.offsets.flushed_end = self.offsets.flushed_end.max(self.offsets.log_start);
        self.offsets.assert_ordered();
        self.offsets.log_start
    }

    /// Records that the log was truncated and now spans `log_start..log_end`.
    ///
    /// # Panics
    /// If this replica is the leader.
    pub fn on_truncated(&mut self, log_start: Offset, log_end: Offset) {
        assert!(self.leader().is_none(), "a leader never truncates its log");
        self.offsets.log_start = log_start;
        self.offsets.log_end = log_end;
        self.offsets.flushed_end = self.offsets.flushed_end.clamp(log_start, log_end);
        self.offsets.high_watermark = self.offsets.high_watermark.clamp(log_start, log_end);
        self.offsets.assert_ordered();
    }

    /// Records that a leader's log has no records from `end` on. Only a leader that has served no
    /// client or follower in its epoch may remove any.
    pub fn on_unserved_tail_removed(&mut self, end: Offset) {
        let offsets = &mut self.offsets;
        offsets.log_start = offsets.log_start.min(end);
        offsets.log_end = offsets.log_end.min(end);
        offsets.flushed_end = offsets.flushed_end.min(end);
        offsets.high_watermark = offsets.high_watermark.min(end);
        if let Role::Leader(leader) = &mut self.role {
            leader.limit_epoch_start(end);
        }
    }

    /// Advances a leader's high watermark if possible. Called after every event that can move it.
    pub(crate) fn advance_high_watermark(
        &mut self,
        now: Instant,
        brokers: &dyn BrokerView,
    ) -> ReplicaEffects {
        let local_end = self.effective_end();
        let Role::Leader(leader) = &self.role else {
            return ReplicaEffects::default();
        };
        let Some(offset) = leader.committed_end(now, local_end, self.settings, brokers) else {
            return ReplicaEffects::default();
        };
        if offset <= self.offsets.high_watermark {
            return ReplicaEffects::default();
        }
        self.offsets.high_watermark = offset;
        self.offsets.assert_ordered();
        ReplicaEffects {
            high_watermark: Some(offset),
            proposal: None,
        }
    }
}
