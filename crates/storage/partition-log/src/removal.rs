//! Removes the files of dropped segments once `file.delete.delay.ms` has passed.

use types::{Instant, Offset};

use crate::error::LogError;
use crate::files::LogFiles;
use crate::log::PartitionLog;

/// Deleted segments whose files are due for removal. Removing many files is slow, so it runs
/// outside the partition lock.
#[derive(Debug)]
pub struct SegmentRemoval {
    files: LogFiles,
    base_offsets: Vec<Offset>,
    next_due: Option<Instant>,
}

impl SegmentRemoval {
    /// Removes the files, and returns when the log's next removal is due. After an error, the
    /// remaining files are removed when the log is next opened.
    pub fn run(self) -> Result<Option<Instant>, LogError> {
        for base in self.base_offsets {
            self.files.remove_deleted(base)?;
        }
        Ok(self.next_due)
    }
}

impl PartitionLog {
    /// Takes the dropped segments whose delay has passed.
    pub fn take_removal(&mut self, now: Instant) -> SegmentRemoval {
        let count = self
            .segments_pending_removal
            .iter()
            .take_while(|it| it.0 <= now)
            .count();
        SegmentRemoval {
            files: self.files.clone(),
            base_offsets: self
                .segments_pending_removal
                .drain(..count)
                .map(|(_, base)| base)
                .collect(),
            next_due: self.segments_pending_removal.front().map(|(due, _)| *due),
        }
    }
}
