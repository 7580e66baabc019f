//! Kafka's file `cleaner-offset-checkpoint`: below which offset each log of a directory was cleaned.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use types::{Offset, TopicPartition};

use super::claim::Claim;
use crate::environment::{CLEANER_OFFSETS, Environment};
use crate::error::LogError;

/// What the file says. Its lock is a leaf; the file is written under it.
#[derive(Debug, Default)]
pub(crate) struct CleanerOffsets {
    offsets: Mutex<BTreeMap<TopicPartition, Offset>>,
}

impl CleanerOffsets {
    pub(crate) fn new(offsets: Vec<(TopicPartition, Offset)>) -> Self {
        Self {
            offsets: Mutex::new(offsets.into_iter().collect()),
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<TopicPartition, Offset>> {
        self.offsets.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn get(&self, partition: &TopicPartition) -> Option<Offset> {
        self.lock().get(partition).copied()
    }
}

impl Environment {
    /// Durably records the offset below which a log is clean, unless the claim was revoked.
    ///
    /// A log revokes the claim before it resets its entry, and both happen under the lock of the
    /// file, so a late cleaning cannot overwrite the reset.
    pub(super) fn set_cleaned(
        &self,
        partition: &TopicPartition,
        offset: Offset,
        claim: &Claim,
    ) -> Result<(), LogError> {
        let mut offsets = self.cleaned.lock();
        if claim.is_revoked() {
            return Ok(());
        }
        self.write_entry(CLEANER_OFFSETS, &mut offsets, partition, Some(offset))
    }

    /// Gives a log an entry if it has none, without marking any record as clean.
    pub(super) fn note_compacted(&self, partition: &TopicPartition) -> Result<(), LogError> {
        let mut offsets = self.cleaned.lock();
        let cleaned = offsets.get(partition).copied().unwrap_or(Offset::ZERO);
        self.write_entry(CLEANER_OFFSETS, &mut offsets, partition, Some(cleaned))
    }

    /// Notes that a log was truncated: what is written from `offset` on was not cleaned.
    pub(crate) fn lower_cleaned(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), LogError> {
        let mut offsets = self.cleaned.lock();
        match offsets.get(partition) {
            Some(cleaned) if *cleaned > offset => {
                self.write_entry(CLEANER_OFFSETS, &mut offsets, partition, Some(offset))
            }
            _ => Ok(()),
        }
    }

    /// Forgets a log, so that a new one of its name does not inherit what was cleaned.
    pub(crate) fn forget_cleaned(&self, partition: &TopicPartition) -> Result<(), LogError> {
        self.write_entry(CLEANER_OFFSETS, &mut self.cleaned.lock(), partition, None)
    }
}
