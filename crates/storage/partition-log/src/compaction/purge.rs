//! The `purged.OFFSET` marker, which records a deliberate deletion from a compacted log.
//!
//! An operator purges a compacted topic by temporarily setting the `delete` policy. A follower that
//! was offline must delete the same records. The marker distinguishes a purge from data loss, and
//! from a deletion under one broker's own policy.

use environment::Entry;
use types::Offset;

use crate::error::LogError;
use crate::log::PartitionLog;

const PREFIX: &str = "purged.";

fn marker_name(offset: Offset) -> String {
    format!("{PREFIX}{offset}")
}

impl PartitionLog {
    /// Returns whether a policy of the whole cluster has deleted the records before this log.
    #[must_use]
    pub fn starts_after_purge(&self) -> bool {
        self.purged_end == Some(self.log_start_offset())
    }

    pub(crate) fn load_purge_marker(&mut self, entries: &[Entry]) {
        let offsets = entries
            .iter()
            .filter_map(|it| it.name.strip_prefix(PREFIX)?.parse().ok());
        self.purged_end = offsets.max().map(Offset);
    }

    /// Records a new start offset if a policy of the whole cluster allows it. The marker is not
    /// flushed, because followers only keep more records without it.
    pub(crate) fn record_purge(&mut self) -> Result<(), LogError> {
        if self.exists && self.config.is_delete_policy_shared && self.may_have_gaps() {
            let (old, new) = (self.purged_end.unwrap_or_default(), self.log_start_offset());
            if old != new && self.move_empty_marker(&marker_name(old), &marker_name(new))? {
                self.purged_end = Some(new);
            }
        }
        Ok(())
    }
}
