//! Writes the checkpoint files of a log directory, directly or as a disk job.

use std::fmt;
use std::io;
use std::sync::Arc;

use environment::{File, Job};
use types::Offset;

use super::LogDirectory;
use crate::environment::DirectoryState;
use crate::error::LogError;
use crate::log::PartitionLog;

/// A disk job that checkpoints the current high watermarks, recovery points and log start offsets.
/// It does nothing after its directory has been closed or dropped.
pub struct CheckpointJob {
    environment: Arc<DirectoryState>,
    file: Arc<dyn File>,
}

impl CheckpointJob {
    /// Recovers the [`LogError`] from an error of [`Job::run`]. Not every error is a disk failure.
    #[must_use]
    pub fn log_error(error: io::Error) -> LogError {
        let other = |error| LogError::storage("writing the checkpoint files", error);
        error.downcast().unwrap_or_else(other)
    }
}

impl fmt::Debug for CheckpointJob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.environment.path;
        f.debug_tuple("Checkpoint").field(path).finish()
    }
}

impl Job for CheckpointJob {
    fn file(&self) -> Option<&Arc<dyn File>> {
        Some(&self.file)
    }

    fn run(&self) -> io::Result<()> {
        let written = self.environment.write_periodic_checkpoints();
        written.map_err(io::Error::other)
    }
}

impl LogDirectory {
    /// Creates the job for a periodic checkpoint.
    #[must_use]
    pub fn begin_checkpoint(&self) -> CheckpointJob {
        CheckpointJob {
            environment: Arc::clone(&self.environment),
            file: self.handle().disk_handle(),
        }
    }

    /// Writes the recovery points and log start offsets of all logs (blocking).
    pub fn write_checkpoints(&self) -> Result<(), LogError> {
        self.environment.write_checkpoints()
    }

    /// Writes the offsets from [`PartitionLog::record_high_watermark`] (blocking).
    pub fn write_high_watermarks(&self) -> Result<(), LogError> {
        self.environment.write_high_watermarks()
    }
}

impl Drop for LogDirectory {
    /// Cancels pending checkpoint jobs, because another process may lock the directory from now on.
    fn drop(&mut self) {
        self.environment.checkpoints.cancel_periodic_writes();
    }
}

impl PartitionLog {
    /// Records the high watermark for the next checkpoint. A truncation lowers it again.
    pub fn record_high_watermark(&self, offset: Offset) {
        if self.exists {
            let environment = &self.files.environment;
            environment.record_high_watermark(&self.files.partition, offset);
        }
    }
}
