//! Kafka's `cleaner-offset-checkpoint`, which stores the first dirty offset of each log in a
//! directory.

use types::{Offset, TopicPartition};

use super::claim::Claim;
use crate::environment::DirectoryState;
use crate::error::LogError;

impl DirectoryState {
    /// Durably records the offset below which a log is clean, unless the cleaner's claim on the log
    /// was revoked.
    ///
    /// A log revokes the claim before it resets its checkpoint entry. So either the reset is
    /// applied after this write, or this write sees the revocation and is skipped.
    // RENAME set_cleaned set_cleaner_offset
    pub(super) fn set_cleaned(
        &self,
        partition: &TopicPartition,
        offset: Offset,
        claim: &Claim,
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
    // RENAME lower_cleaned lower_cleaner_offset
    pub(crate) fn lower_cleaned(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), LogError> {
        self.cleaner_offsets
            .update(self, partition, |cleaned| cleaned.min(Some(offset)))
    }

    /// Removes a log's entry, so that a new log of the same name does not inherit it.
    // RENAME forget_cleaned remove_cleaner_offset
    pub(crate) fn forget_cleaned(&self, partition: &TopicPartition) -> Result<(), LogError> {
        self.cleaner_offsets.update(self, partition, |_| None)
    }
}
