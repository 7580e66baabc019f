//! Remembers that a topic was compacted after its `cleanup.policy` has changed.
//!
//! Its replicas and remote segments then differ in size although nothing is lost. A replica that
//! has not run its own cleaner, such as a new copy, learns this from its leader.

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

    /// Records that the topic was compacted. The marker file is not flushed, and is needed only
    /// once the policy has changed.
    pub fn record_compaction(&mut self) -> Result<(), LogError> {
        if self.compaction_history != CompactionHistory::Marked {
            self.compaction_history = CompactionHistory::Compacted;
            if self.exists
                && !self.config.compacted
                && self.create_empty_marker(FORMER_COMPACTION_MARKER)?
            {
                self.compaction_history = CompactionHistory::Marked;
                self.cancel_comparison()?;
            }
        }
        Ok(())
    }
}
