//! Deletes the segments of an abandoned copy once a later copy has their records.
//!
//! Until then they may be the only intact copy of these records, because the restored
//! [previous log](crate::previous_log) may be corrupt or outdated.

use std::ops::Range;

use types::{Instant, LeaderEpoch, Offset};

use super::{Stray, StrayTail, TailCause};
use crate::error::LogError;
use crate::log::PartitionLog;

impl PartitionLog {
    /// Schedules the removal of the abandoned copies that the current copy has passed.
    pub fn delete_redundant_copies(&mut self) -> Result<(), LogError> {
        if !self.is_incomplete {
            return Ok(());
        }
        for copy in self.abandoned_copies() {
            if let Some(tail) = copy.tail
                && let TailCause::AbandonedCopy(epoch) = tail.cause
                && self.has_records_of(tail.offsets, epoch)?
            {
                let environment = &self.files.environment;
                environment.strays.forget(&copy.path);
                environment.removals.schedule(copy.path, Instant(0));
            }
        }
        Ok(())
    }

    /// Keeps the abandoned copies that overlap `lost` like a previous log, because no later
    /// copy will have these offsets (blocking).
    pub fn keep_abandoned_copies(&self, lost: &Range<Offset>) -> Result<(), LogError> {
        for mut copy in self.abandoned_copies() {
            if let Some(tail) = &mut copy.tail
                && tail.offsets.start < lost.end
                && lost.start < tail.offsets.end
            {
                tail.cause = TailCause::PreviousLog;
                (self.files.environment.strays).store(self.files.disk(), copy)?;
            }
        }
        Ok(())
    }

    fn abandoned_copies(&self) -> Vec<Stray> {
        let is_copy = |it: &StrayTail| matches!(it.cause, TailCause::AbandonedCopy(_));
        (self.files.environment.strays).find(self.files.disk(), |it| {
            it.tail.as_ref().is_some_and(is_copy)
                && (it.topic_id, it.name.partition) == (self.topic_id, self.partition().partition)
        })
    }

    /// Returns whether the log has all `offsets` that are not deleted, and the last one in `epoch`.
    /// Two logs that have an offset in the same epoch have the same history up to it.
    fn has_records_of(
        &mut self,
        offsets: Range<Offset>,
        epoch: LeaderEpoch,
    ) -> Result<bool, LogError> {
        Ok(self.corrupt_ranges.is_empty()
            && (self.log_start_offset() <= offsets.start || self.starts_after_deletion())
            && offsets.end <= self.log_end
            && self.epochs()?.epoch_for_offset(Offset(offsets.end.0 - 1)) == Some(epoch))
    }
}
