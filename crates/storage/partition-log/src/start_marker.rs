//! The `OFFSET.start` marker, which shows that the records below an offset were deleted on purpose.
//!
//! The log start offset is checkpointed only periodically. After a crash, the checkpoint alone
//! could not distinguish deleted segments from missing or remote ones. The marker is an empty file
//! that is renamed before the segments in the same directory are, so it needs no flush.

use environment::Entry;
use types::Offset;

use crate::error::LogError;
use crate::log::PartitionLog;

const SUFFIX: &str = ".start";

fn marker_name(offset: Offset) -> String {
    format!("{:020}{SUFFIX}", offset.0)
}

impl PartitionLog {
    /// Loads the highest marker, and removes any others that a restored backup has added.
    pub(crate) fn load_start_marker(&mut self, entries: &[Entry]) -> Result<(), LogError> {
        for entry in entries {
            if let Some(offset) = entry
                .name
                .strip_suffix(SUFFIX)
                .and_then(|it| it.parse().ok())
            {
                self.remove_start_marker()?;
                self.marked_start = Offset(offset);
            }
        }
        Ok(())
    }

    /// Records that the records below `offset` are deleted. A lack of space or file descriptors is
    /// not an error, because it must not block the deletion.
    pub(crate) fn move_start_marker(&mut self, offset: Offset) -> Result<(), LogError> {
        if offset == self.marked_start || self.files.is_metadata_log() {
            return Ok(());
        }
        if self.move_empty_marker(&marker_name(self.marked_start), &marker_name(offset))? {
            self.marked_start = offset;
        }
        Ok(())
    }

    pub(crate) fn remove_start_marker(&mut self) -> Result<(), LogError> {
        if self.marked_start > Offset::ZERO {
            self.files.remove(&marker_name(self.marked_start))?;
            self.marked_start = Offset::ZERO;
        }
        Ok(())
    }
}
