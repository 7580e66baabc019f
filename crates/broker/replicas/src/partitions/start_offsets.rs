//! Decides whether a follower adopts its leader's log start offset.
//!
//! If the topic is only compacted, the follower does so only if the leader reports a purge.
//! Otherwise the leader may have lost the records, or have deleted them by the wrong policy. The
//! follower then keeps them, and sets them aside if it must empty its log.

use partition_log::LogError;
use types::{Now, Offset};

use super::PartitionState;

/// The log start offset of a leader.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeaderStart {
    /// Negative if unknown.
    pub(crate) offset: Offset,
    /// See [`partition_log::PartitionLog::starts_after_purge`]. Kafka never reports a purge.
    pub(crate) is_purge: bool,
}

impl PartitionState {
    /// Returns whether this follower deletes its records below the leader's log start offset.
    pub(super) fn adopts_log_start(&self, leader: LeaderStart) -> bool {
        self.log.trusts_log_start(leader.is_purge)
    }

    /// Records the leader's log start offset if it differs from the local one and is not adopted.
    pub(super) fn compare_start_offsets(&mut self, leader: LeaderStart) {
        let own = self.log.log_start_offset();
        if leader.offset < Offset::ZERO {
            return;
        }
        let has_records_below = own < leader.offset.min(self.log.log_end_offset());
        let is_ignored = has_records_below && !self.adopts_log_start(leader);
        if is_ignored && self.ignored_log_start().is_none() {
            tracing::warn!(
                name: "a leader lacks records", partition = %self.log.partition(),
                from = %own, below = %leader.offset,
                "the leader of a compacted partition starts later than this replica: keeping the \
                 records below its start"
            );
        }
        let lacks_records = leader.offset < own && self.log.config().only_compacted;
        self.differing_log_start = (is_ignored || lacks_records).then_some(leader.offset);
    }

    /// Deletes the records below the replica's log start offset. If that comes from a purge, this
    /// replica reports it too once it leads.
    pub(super) fn apply_log_start(
        &mut self,
        leader: LeaderStart,
        now: Now,
    ) -> Result<(), LogError> {
        self.log
            .advance_log_start(self.replica.offsets().log_start, now)?;
        match leader.is_purge && leader.offset == self.log.log_start_offset() {
            true => self.log.record_purge(),
            false => Ok(()),
        }
    }

    /// Adopts an ignored log start offset once the policy allows it. The leader may have applied
    /// the policy first, and sends no further response for an idle partition.
    pub(super) fn reconsider_log_start(&mut self, now: Now) -> Result<(), LogError> {
        let is_allowed = self.log.config().is_delete_policy_shared;
        let Some(start) = self.ignored_log_start().filter(|_| is_allowed) else {
            return Ok(());
        };
        let committed = self.replica.offsets().high_watermark;
        let start = self.replica.advance_log_start(start.min(committed));
        self.log.advance_log_start(start, now)
    }

    /// Returns the leader's log start offset, if this follower keeps records below it.
    pub(crate) fn ignored_log_start(&self) -> Option<Offset> {
        (self.replica.follower().and(self.differing_log_start))
            .filter(|it| *it > self.log.log_start_offset())
    }

    /// Returns whether this follower's compact-only log starts after its leader's.
    pub(crate) fn starts_after_leader(&self) -> bool {
        (self.replica.follower().and(self.differing_log_start))
            .is_some_and(|it| it < self.log.log_start_offset())
    }
}
