//! Log compaction: of each key the newest record stays.
//!
//! A [`Cleaning`] is a row of steps. The log chooses the segments and creates the files of new ones under the partition's lock
//! ([`PartitionLog::begin_cleaning`], [`PartitionLog::continue_cleaning`]); reading, deciding and writing are jobs off the lock.
//! First the newest offset of each key in the segments that were not cleaned yet goes into an [`offset_map::OffsetMap`], then all
//! segments are copied without the records that it has outdated.

mod checkpoint;
mod claim;
mod cleaning;
mod copying;
mod filter;
mod lag;
mod offset_map;
mod selection;
mod swap;
mod transactions;

use std::time::Duration;

use types::{Now, Offset};

pub(crate) use claim::ClaimSlot;
pub use cleaning::{Cleaned, Cleaning, CleaningProgress};
pub use selection::Cleanable;

use crate::error::LogError;
use crate::log::PartitionLog;

/// What a cleaning may use.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct CleaningTerms {
    /// Memory for keys (`log.cleaner.dedupe.buffer.size`).
    pub keys_bytes_max: u64,
    /// How full that may get (`log.cleaner.io.buffer.load.factor`).
    pub load_factor: f64,
    /// A secret, so that nobody can choose keys whose hashes are equal.
    pub hash_key: [u8; 16],
    /// Whether tombstones and transaction markers stay beyond `delete.retention.ms`, because a
    /// replica may not have them yet.
    pub keeps_tombstones: bool,
}

impl PartitionLog {
    /// What could be cleaned now: nothing at or above `stable_end`, which is the last stable offset, nor what is not flushed, nor
    /// the segment that is appended to. None where there is nothing.
    ///
    /// # Errors
    /// The disk failed.
    pub fn cleanable(
        &mut self,
        stable_end: Offset,
        now: Now,
    ) -> Result<Option<Cleanable>, LogError> {
        let wall = self.files.environment.bounded_wall(now);
        let active = self.active_segment_base();
        let from = self.first_dirty();
        if !self.config.compacted || self.segments.len() < 2 {
            return Ok(None);
        }
        let mut end = stable_end.min(self.recovery_point).min(active);
        let dirty = self.segment_of(from).unwrap_or(0)..self.segments.len() - 1;
        if let Some(young) = self.first_too_young(dirty.clone(), wall)? {
            end = end.min(young);
        }
        let is_overdue = self.is_overdue(dirty, wall)?;
        let has_expired_tombstones = self.config.max_compaction_lag_ms.is_some()
            && from > self.log_start
            && self.next_delete_horizon.is_some_and(|at| at <= wall);
        let sizes = self.segments.iter().map(|it| (it.base, it.size));
        let found = selection::cleanable(from, end, active, sizes.clone()).or_else(|| {
            // Nothing is dirty, so the last clean segment is read again to find the tombstones.
            let mut bases = self.segments.iter().rev().map(|segment| segment.base);
            let again = bases.find(|base| has_expired_tombstones && *base < from)?;
            let found = selection::cleanable(again, end, active, sizes)?;
            Some(Cleanable {
                clean_bytes: found.clean_bytes + found.dirty_bytes,
                dirty_bytes: 0,
                ..found
            })
        });
        Ok(found.map(|found| Cleanable {
            is_overdue,
            has_expired_tombstones,
            ..found
        }))
    }

    /// Whether a cleaning is reading the segments, so that none may be dropped.
    pub(crate) fn is_being_cleaned(&self) -> bool {
        self.config.compacted && self.cleaning.is_active()
    }

    /// Durably records that the log has gaps from compaction, before a follower appends after one.
    /// Recovery and repair accept them from then on, whatever `cleanup.policy` is.
    pub(crate) fn note_gap(&mut self) -> Result<(), LogError> {
        self.ensure_directory()?;
        self.files.environment.note_compacted(&self.files.partition)
    }

    /// Where the part begins that was not cleaned yet. A checkpoint outside of the log is of no use.
    fn first_dirty(&self) -> Offset {
        let environment = &self.files.environment;
        let cleaned = environment.cleaned.get(&self.files.partition);
        let inside = cleaned.filter(|offset| (self.log_start..=self.log_end).contains(offset));
        inside.unwrap_or(self.log_start)
    }

    /// Up to where records were deleted for the sake of newer ones.
    pub(crate) fn cleaned_end(&self) -> Offset {
        let environment = &self.files.environment;
        let written = environment.cleaned.get(&self.files.partition);
        written.map_or(self.cleaned_end, |written| written.max(self.cleaned_end))
    }

    /// Has replaced segments outlive a crash, before one of them is truncated.
    pub(crate) fn flush_swap(&mut self) -> Result<(), LogError> {
        if std::mem::take(&mut self.unflushed_swap) {
            self.files.sync_directory()?;
        }
        Ok(())
    }

    /// Whether it was ever cleaned, here or by a Kafka.
    #[must_use]
    pub fn was_cleaned(&self) -> bool {
        let environment = &self.files.environment;
        environment.cleaned.get(&self.files.partition).is_some()
    }

    /// Whether offsets may be missing because they were compacted away: `cleanup.policy` has `compact`, or had it when the log was
    /// cleaned here or on the replica that it was copied from.
    #[must_use]
    pub fn may_have_holes(&self) -> bool {
        self.config.compacted || self.was_cleaned()
    }

    /// Whether all offsets of a range lie in what was cleaned, so that a hole there is no loss.
    pub(crate) fn is_cleaned_to(&self, end: Offset) -> bool {
        let environment = &self.files.environment;
        let cleaned = environment.cleaned.get(&self.files.partition);
        cleaned.is_some_and(|cleaned| end <= cleaned)
    }
}

fn milliseconds(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}
