//! Whether a log may have other gaps than its leader's.
//!
//! A follower of Kafka copies a lost segment as a gap inside a segment. Only a scan of the whole
//! log could find that gap, but the sizes of two replicas reveal it.

use crate::error::LogError;
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::names::DIFFERENCE_MARKER;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LeaderComparison {
    Unneeded,
    /// The log was imported, has got other files, or is no longer compacted.
    Due,
    /// The last comparison has found a difference.
    Differs,
}

impl PartitionLog {
    #[must_use]
    pub fn leader_comparison(&self) -> LeaderComparison {
        match self.config.compacted {
            true => LeaderComparison::Unneeded,
            false => self.leader_comparison,
        }
    }

    /// Records the result of a comparison, without flushing it.
    pub fn record_leader_comparison(&mut self, differs: bool) -> Result<(), LogError> {
        if self.files.is_closed() || !self.exists {
            return Ok(());
        }
        if differs {
            self.leader_comparison = LeaderComparison::Differs;
            return self.create_empty_marker(DIFFERENCE_MARKER).map(drop);
        }
        if self.leader_comparison == LeaderComparison::Differs {
            self.files.remove(DIFFERENCE_MARKER)?;
        }
        self.leader_comparison = LeaderComparison::Unneeded;
        Ok(())
    }

    /// Decides whether a log that is being opened must be compared.
    pub(crate) fn plan_leader_comparison(&mut self, listing: &DirectoryListing) {
        let listed = &listing.listed;
        let has_new_files = listed.first_grown.is_some() || !listed.displaced_successors.is_empty();
        if listing.has(DIFFERENCE_MARKER) {
            self.leader_comparison = LeaderComparison::Differs;
        } else if self.size_bytes() > 0 && (has_new_files || self.may_have_imported_gaps(listing)) {
            self.leader_comparison = match self.topic_was_compacted() {
                true => LeaderComparison::Unneeded,
                false => LeaderComparison::Due,
            };
        }
    }
}
