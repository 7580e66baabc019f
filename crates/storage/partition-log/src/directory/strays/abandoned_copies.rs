//! Decides how long the segments of an unfinished copy stay, after the replica has returned to its
//! [old log](crate::previous_log). They may be the only intact copy of their records, even if the
//! leader comes back.

use types::{Instant, Offset};

use super::Stray;
use crate::error::{LogError, allow_shortage};
use crate::log::PartitionLog;

impl PartitionLog {
    fn abandoned_copies(&self) -> Vec<Stray> {
        (self.files.environment.strays).find(self.files.disk(), |it| {
            it.copy_epoch.is_some()
                && (it.topic_id, it.name.partition) == (self.topic_id, self.partition().partition)
        })
    }

    /// Schedules the removal of the abandoned copies whose records the log has again.
    pub fn delete_redundant_copies(&mut self) -> Result<(), LogError> {
        // An old log has not been compared with a leader's yet.
        if self.has_lost_files() && !self.is_incomplete {
            return Ok(());
        }
        for copy in self.abandoned_copies() {
            if self.has_records_of(&copy)? {
                let environment = &self.files.environment;
                environment.strays.forget(&copy.path);
                environment.removals.schedule(copy.path, Instant(0));
            }
        }
        Ok(())
    }

    /// Returns whether the log has all offsets of `copy`, intact and from the same history. Two
    /// logs that have an offset in the same epoch have the same history up to it.
    fn has_records_of(&mut self, copy: &Stray) -> Result<bool, LogError> {
        let Some(offsets) = copy.tail.as_ref().map(|it| &it.offsets) else {
            return Ok(false);
        };
        let is_intact = (self.corrupt_ranges.iter()).all(|it| it.offsets.start >= offsets.end);
        Ok(is_intact
            && self.log_start_offset() <= offsets.start
            && offsets.end <= self.log_end
            && self.epochs()?.epoch_for_offset(Offset(offsets.end.0 - 1)) == copy.copy_epoch)
    }

    /// Cancels the expiry of the abandoned copies (blocking).
    pub fn keep_abandoned_copies(&self) -> Result<(), LogError> {
        let (strays, disk) = (&self.files.environment.strays, self.files.disk());
        let mut expiring = self.abandoned_copies().into_iter().filter(|it| it.expires);
        expiring.try_for_each(|mut copy| {
            copy.expires = false;
            allow_shortage(strays.store_once(disk, copy)).map(drop)
        })
    }
}
