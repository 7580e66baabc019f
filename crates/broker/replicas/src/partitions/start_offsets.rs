//! Tracks a compact-only follower whose log start offset differs from its leader's.
//!
//! Such a follower does not adopt a higher offset, because the leader may have lost records.

use types::Offset;

use super::{FetchedData, PartitionState};

impl PartitionState {
    /// Returns whether this follower deletes its records below the leader's log start offset.
    pub(super) fn adopts_log_start(&self, fetched: &FetchedData) -> bool {
        fetched.starts_after_purge || !self.log.keeps_start_offset()
    }

    /// Records the leader's log start offset if it differs from the local one and is not adopted.
    pub(super) fn compare_start_offsets(&mut self, fetched: &FetchedData) {
        let (own, leader) = (self.log.log_start_offset(), fetched.log_start);
        if leader < Offset::ZERO {
            return;
        }
        let is_ignored = leader > own && !self.adopts_log_start(fetched);
        if is_ignored && self.ignored_log_start().is_none() {
            tracing::warn!(
                name: "a leader lacks records", partition = %self.log.partition(),
                from = %own, below = %leader,
                "the leader of a compacted partition starts later than this replica: keeping the \
                 records below its start"
            );
        }
        let lacks_records = leader < own && self.log.config().only_compacted;
        self.differing_log_start = (is_ignored || lacks_records).then_some(leader);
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
