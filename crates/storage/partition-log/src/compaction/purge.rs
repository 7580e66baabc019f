//! The `purged.OFFSET` marker, which records that the records before a log were deleted on purpose.
//!
//! An operator purges a compacted topic by temporarily setting the `delete` policy, or compacts a
//! topic that had this policy. A follower that has missed a deletion must then delete the same
//! records. The marker distinguishes such a deletion from data loss, and from one under a single
//! broker's own policy.

use environment::Entry;
use types::Offset;

use crate::error::LogError;
use crate::log::PartitionLog;

pub(crate) const PREFIX: &str = "purged.";

fn marker_name(offset: Offset) -> String {
    format!("{PREFIX}{offset}")
}

impl PartitionLog {
    /// Returns whether a policy of the whole cluster has deleted the records before this log.
    #[must_use]
    pub fn starts_after_purge(&self) -> bool {
        self.purged_end == Some(self.log_start_offset())
    }

    /// Returns whether the records below another replica's log start offset count as deleted,
    /// rather than lost. `is_purge` is that replica's [`Self::starts_after_purge`].
    #[must_use]
    pub fn trusts_log_start(&self, is_purge: bool) -> bool {
        is_purge || !self.config.only_compacted
    }

    /// Returns whether the records below this log's start offset count as deleted.
    pub(crate) fn starts_after_deletion(&self) -> bool {
        self.trusts_log_start(self.starts_after_purge())
    }

    pub(crate) fn load_purge_marker(&mut self, entries: &[Entry]) {
        let offsets = entries
            .iter()
            .filter_map(|it| it.name.strip_prefix(PREFIX)?.parse().ok());
        self.purged_end = offsets.max().map(Offset);
    }

    /// Records that a policy of the whole cluster has deleted the records before this log. The
    /// marker is not flushed, because followers only keep more records without it.
    pub fn record_purge(&mut self) -> Result<(), LogError> {
        let (old, new) = (self.purged_end.unwrap_or_default(), self.log_start_offset());
        if self.exists
            && old != new
            && self.move_empty_marker(&marker_name(old), &marker_name(new))?
        {
            self.purged_end = Some(new);
        }
        Ok(())
    }
}
