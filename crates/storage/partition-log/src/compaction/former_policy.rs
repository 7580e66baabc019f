//! Remembers that a topic was compacted after its `cleanup.policy` has changed.
//!
//! Its replicas and remote segments then differ in size although nothing is lost. A replica that
//! has missed that time, such as a new copy, learns this from its leader. But a leader reports only
//! a policy from the metadata, because its own default may have been a mistake.

use types::Offset;

use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::FORMER_COMPACTION_MARKER;

/// Whether a topic is known to have had the `compact` policy.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum CompactionHistory {
    Unknown,
    /// It had on this broker.
    Local,
    /// It had on all brokers.
    Shared,
    /// Like `Shared`, and the marker file exists.
    Marked,
}

impl PartitionLog {
    /// Returns whether compaction may explain a difference between this log and another copy.
    #[must_use]
    pub fn topic_was_compacted(&self) -> bool {
        self.config.compacted
            || self.config.compacted_by_default
            || self.compaction_history != CompactionHistory::Unknown
    }

    /// Returns whether the topic was compacted on all brokers, and no longer is.
    #[must_use]
    pub fn has_shared_compaction(&self) -> bool {
        !self.config.compacted && self.compaction_history >= CompactionHistory::Shared
    }

    /// Records that the topic was compacted on all brokers. The marker file is not flushed, and is
    /// needed only once the policy has changed.
    pub fn record_shared_compaction(&mut self) -> Result<(), LogError> {
        if self.compaction_history != CompactionHistory::Marked {
            self.compaction_history = CompactionHistory::Shared;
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

    /// Records that this broker may have compacted the log alone, which a comparison then reveals.
    pub(crate) fn record_local_compaction(&mut self) -> Result<(), LogError> {
        self.compaction_history = self.compaction_history.max(CompactionHistory::Local);
        let is_doubtful = self.compaction_history == CompactionHistory::Local;
        match is_doubtful && !self.config.compacted && self.cleaned_end() > Offset::ZERO {
            true => self.request_comparison(),
            false => Ok(()),
        }
    }
}
