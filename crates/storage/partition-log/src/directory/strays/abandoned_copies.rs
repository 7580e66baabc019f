//! Deletes the segments of an abandoned copy once a later copy has their records.
//!
//! Until then they may be the only intact copy of these records. The
//! [old log](crate::previous_log) is no substitute, because it may be corrupt or outdated.

use types::{Instant, Offset};

use super::Stray;
use crate::error::LogError;
use crate::log::PartitionLog;

impl PartitionLog {
    /// Schedules the removal of the abandoned copies that the current copy has passed.
    pub fn delete_redundant_copies(&mut self) -> Result<(), LogError> {
        if !self.is_incomplete {
            return Ok(());
        }
        let copies = (self.files.environment.strays).find(self.files.disk(), |it| {
            it.copy_epoch.is_some()
                && (it.topic_id, it.name.partition) == (self.topic_id, self.partition().partition)
        });
        for copy in copies {
            if self.has_records_of(&copy)? {
                let environment = &self.files.environment;
                environment.strays.forget(&copy.path);
                environment.removals.schedule(copy.path, Instant(0));
            }
        }
        Ok(())
    }

    /// Returns whether the log has the offsets of `copy` from the same history, except for deleted
    /// ones. Two logs that have an offset in the same epoch have the same history up to it.
    fn has_records_of(&mut self, copy: &Stray) -> Result<bool, LogError> {
        let Some(offsets) = copy.tail.as_ref().map(|it| &it.offsets) else {
            return Ok(false);
        };
        Ok(self.corrupt_ranges.is_empty()
            && (self.log_start_offset() <= offsets.start || self.starts_after_deletion())
            && offsets.end <= self.log_end
            && self.epochs()?.epoch_for_offset(Offset(offsets.end.0 - 1)) == copy.copy_epoch)
    }

    /// Returns whether a follower deletes its records below this log's start offset.
    #[must_use]
    pub fn starts_after_deletion(&self) -> bool {
        !self.config.only_compacted || self.starts_after_purge()
    }
}
