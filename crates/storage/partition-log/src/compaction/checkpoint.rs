//! Kafka's `cleaner-offset-checkpoint`, which stores the first dirty offset of each log in a
//! directory.

use types::{Offset, TopicPartition};

use super::claim::CleanerClaim;
use crate::environment::DirectoryState;
use crate::error::LogError;

impl DirectoryState {
    /// Durably records the offset below which a log is clean, unless the cleaner's claim on the log
    /// was revoked.
    ///
    /// A log revokes the claim before it resets its checkpoint entry. So either the reset is
    /// applied after this write, or this write sees the revocation and is skipped.
    pub(super) fn set_cleaner_offset(
        &self,
        partition: &TopicPartition,
        offset: Offset,
        claim: &CleanerClaim,
    ) -> Result<(), LogError> {
        self.cleaner_offsets.update(self, partition, |cleaned| {
            if claim.is_revoked() {
                cleaned
            } else {
                Some(offset)
            }
        })
    }

    /// Adds a checkpoint entry for a log that has none, without marking any record as clean.
    pub(super) fn ensure_cleaner_entry(&self, partition: &TopicPartition) -> Result<(), LogError> {
        self.cleaner_offsets
            .update(self, partition, |cleaned| cleaned.or(Some(Offset::ZERO)))
    }

    /// Lowers a log's entry to `offset` after a truncation.
    pub(crate) fn lower_cleaner_offset(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), LogError> {
        self.cleaner_offsets
            .update(self, partition, |cleaned| cleaned.min(Some(offset)))
    }

    /// Removes a log's entry, so that a new log of the same name does not inherit it.
    pub(crate) fn remove_cleaner_offset(&self, partition: &TopicPartition) -> Result<(), LogError> {
        self.cleaner_offsets.update(self, partition, |_| None)
    }
}
