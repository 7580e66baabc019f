//! Log compaction, which retains the latest record for each key.
//!
//! A [`Cleaning`] makes two passes. The first builds an [`offset_map::OffsetMap`] with the latest
//! offset of each key in the dirty segments. The second copies all segments, omitting superseded
//! records.
//!
//! Choosing segments and creating and swapping files happens under the partition lock
//! ([`PartitionLog::begin_cleaning`], [`PartitionLog::continue_cleaning`]). Reading, filtering and
//! writing run as disk jobs outside the lock.

mod checkpoint;
mod claim;
mod cleaning;
pub(crate) mod contiguity;
mod copying;
mod filter;
pub(crate) mod former_policy;
mod lag;
pub(crate) mod marker;
mod offset_map;
pub(crate) mod purge;
mod selection;
mod swap;
mod transactions;

use std::time::Duration;

use types::{Now, Offset};

pub(crate) use claim::ClaimSlot;
pub use cleaning::{Cleaning, CleaningProgress, CleaningStats};
pub use selection::CleanableRange;

use crate::error::LogError;
use crate::log::PartitionLog;

/// Resource limits and options for one cleaning.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct CleaningOptions {
    /// Maximum size of the offset map in bytes (`log.cleaner.dedupe.buffer.size`).
    pub offset_map_bytes_max: u64,
    /// Maximum load factor of the offset map (`log.cleaner.io.buffer.load.factor`).
    pub load_factor: f64,
    /// Secret hash key, which prevents clients from crafting colliding record keys.
    pub hash_key: [u8; 16],
    /// Whether to retain tombstones and transaction markers beyond `delete.retention.ms`, because a
    /// replica may not have fetched them yet.
    pub keeps_tombstones: bool,
}

impl PartitionLog {
    /// Returns the part of the log that can be cleaned now, if any. It excludes the active segment,
    /// unflushed records, and offsets at or above the last stable offset `stable_end`.
    pub fn cleanable(
        &mut self,
        stable_end: Offset,
        now: Now,
    ) -> Result<Option<CleanableRange>, LogError> {
        let wall = self.clock().read(now).earliest;
        let active = self.active_segment_base();
        let from = self.first_dirty_offset();
        if !self.config.compacted || self.segments.len() < 2 || self.move_slot.is_copying() {
            return Ok(None);
        }
        if self.is_tiered() {
            // Removing a tombstone would bring back the remote value of its key.
            return Ok(None);
        }
        let mut end = stable_end.min(self.recovery_point).min(active);
        let dirty = self.segment_index_for(from).unwrap_or(0)..self.segments.len() - 1;
        if let Some(protected_from) = self.first_segment_within_min_lag(dirty.clone(), now)? {
            end = end.min(protected_from);
        }
        let is_overdue = self.is_overdue(dirty, wall)?;
        let has_expired_tombstones = self.config.max_compaction_lag_ms.is_some()
            && from > self.log_start
            && self.next_delete_horizon.is_some_and(|at| at <= wall);
        let sizes = self.segments.iter().map(|it| (it.base, it.size));
        let candidate = selection::cleanable(from, end, active, sizes.clone()).or_else(|| {
            // Nothing is dirty. If tombstones have expired, clean from the last clean segment.
            let mut bases = self.segments.iter().rev().map(|segment| segment.base);
            let last_clean_base = bases.find(|base| has_expired_tombstones && *base < from)?;
            let candidate = selection::cleanable(last_clean_base, end, active, sizes)?;
            Some(CleanableRange {
                clean_bytes: candidate.clean_bytes + candidate.dirty_bytes,
                dirty_bytes: 0,
                ..candidate
            })
        });
        Ok(candidate.map(|candidate| CleanableRange {
            is_overdue,
            has_expired_tombstones,
            ..candidate
        }))
    }

    /// Returns whether the cleaner is reading the segments. If so, no segment may be deleted.
    pub(crate) fn is_being_cleaned(&self) -> bool {
        self.config.compacted && self.cleaner_claim.is_active()
    }

    /// Durably records that the log has offset gaps from compaction. A follower calls this before
    /// it appends a batch that leaves a gap. Recovery and repair then accept gaps regardless of
    /// `cleanup.policy`.
    pub(crate) fn mark_compacted(&mut self) -> Result<(), LogError> {
        self.ensure_directory()?;
        self.files
            .environment
            .ensure_cleaner_entry(&self.files.partition)
    }

    /// Returns the first dirty offset. A checkpoint outside the log is ignored.
    fn first_dirty_offset(&self) -> Offset {
        let environment = &self.files.environment;
        let cleaned = environment.cleaner_offsets.get(&self.files.partition);
        let inside = cleaned
            .min(self.marked_cleaned_end)
            .filter(|offset| (self.log_start..=self.log_end).contains(offset));
        inside.unwrap_or(self.log_start)
    }

    /// Returns the offset below which compaction has removed records.
    #[must_use]
    pub fn cleaned_end(&self) -> Offset {
        let environment = &self.files.environment;
        let checkpointed = environment.cleaner_offsets.get(&self.files.partition);
        self.cleaned_end.max(
            checkpointed
                .max(self.marked_cleaned_end)
                .unwrap_or_default(),
        )
    }

    /// Makes segment replacements durable, which is required before truncating a new segment.
    pub(crate) fn flush_swap(&mut self) -> Result<(), LogError> {
        if std::mem::take(&mut self.unflushed_swap) {
            self.files.sync_directory()?;
        }
        Ok(())
    }

    /// Returns whether the log was ever cleaned, by Highwater or by Kafka.
    #[must_use]
    pub fn was_cleaned(&self) -> bool {
        let environment = &self.files.environment;
        self.marked_cleaned_end.is_some()
            || environment
                .cleaner_offsets
                .get(&self.files.partition)
                .is_some()
    }

    /// Returns whether compaction may have left offset gaps. That is the case if `cleanup.policy`
    /// includes `compact`, or if this log or the replica it was copied from has ever been cleaned.
    #[must_use]
    pub fn may_have_gaps(&self) -> bool {
        self.config.compacted || self.was_cleaned()
    }

    /// Returns whether the log was cleaned up to `end`, so that a gap below it is not data loss.
    pub(crate) fn is_cleaned_to(&self, end: Offset) -> bool {
        let environment = &self.files.environment;
        let cleaned = environment.cleaner_offsets.get(&self.files.partition);
        cleaned.is_some_and(|cleaned| end <= cleaned)
    }
}

fn to_millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}
