//! Remembers that a topic was compacted after its `cleanup.policy` has changed.
//!
//! Its replicas and remote segments then differ in size although nothing is lost. A new copy learns
//! this from its leader. A complete replica does not take the leader's word for it, because that
//! broker alone may have had the wrong default policy.

use types::Offset;

use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::FORMER_COMPACTION_MARKER;

/// Whether a topic is known to have had the `compact` policy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum CompactionHistory {
    Unknown,
    Compacted,
    /// The marker file exists too.
    Marked,
}

impl PartitionLog {
    /// Returns whether the topic is compacted, or is known to have been.
    #[must_use]
    pub fn topic_was_compacted(&self) -> bool {
        self.config.compacted || self.compaction_history != CompactionHistory::Unknown
    }

    /// Handles a leader's report that the topic was compacted. `is_new` means that all records of
    /// this log come from that leader.
    pub fn adopt_compaction(&mut self, is_new: bool) -> Result<(), LogError> {
        let is_imported = self.differences.is_some();
        if self.topic_was_compacted() || is_new || is_imported || self.was_cleaned() {
            self.record_compaction()?;
            self.cancel_comparison()?;
        }
        Ok(())
    }

    /// Records that the topic was compacted. The marker file is not flushed, and is needed only
    /// once the policy has changed.
    pub(crate) fn record_compaction(&mut self) -> Result<(), LogError> {
        if self.compaction_history != CompactionHistory::Marked {
            self.compaction_history = CompactionHistory::Compacted;
            if self.exists
                && !self.config.compacted
                && self.create_empty_marker(FORMER_COMPACTION_MARKER)?
            {
                self.compaction_history = CompactionHistory::Marked;
                // The other replicas may never have had that policy.
                if self.cleaned_end() > Offset::ZERO {
                    self.request_comparison()?;
                }
            }
        }
        Ok(())
    }
}
