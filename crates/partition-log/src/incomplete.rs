//! A log that was emptied in order to be copied from the leader again.

use types::{Now, Offset};

use crate::error::{Doing as _, LogError};
use crate::log::PartitionLog;
use crate::names::INCOMPLETE;

impl PartitionLog {
    /// Deletes all records, and marks the log as incomplete until [`PartitionLog::finish_copy`].
    /// The mark is durable before the first record is deleted.
    ///
    /// # Errors
    /// As [`PartitionLog::truncate_to`].
    pub fn begin_copy(&mut self, now: Now) -> Result<(), LogError> {
        self.ensure_directory()?;
        let path = self.files.path(INCOMPLETE);
        let written = self.files.disk().write_atomically(&path, b"0\n");
        written.doing(|| format!("writing {}", path.display()))?;
        self.is_incomplete = true;
        self.truncate_fully_and_start_at(Offset::ZERO, now)
    }

    /// Records that the log has all committed records again.
    ///
    /// # Errors
    /// The disk failed.
    pub fn finish_copy(&mut self) -> Result<(), LogError> {
        self.files.remove(INCOMPLETE)?;
        self.is_incomplete = false;
        Ok(())
    }

    /// Whether the log was emptied and has not caught up yet. Such a replica must not lead.
    #[must_use]
    pub fn is_incomplete(&self) -> bool {
        self.is_incomplete
    }
}
