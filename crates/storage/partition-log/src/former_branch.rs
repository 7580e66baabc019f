//! Recognizes a log that has records which its partition has since replaced.
//!
//! An operator may have put it in the place of the later log, whose checkpoints remain in the log
//! directory. Beyond the fork, they would delete its records, or report them as corrupt.

use types::{LogBranches, LogVersion, Offset};

use crate::error::LogError;
use crate::log::PartitionLog;
use crate::readable_batches::ReadableBatches;

impl PartitionLog {
    /// Returns whether the checkpoints may be those of another branch. Call this when only the
    /// segments are loaded.
    pub(crate) fn is_former_branch(
        &self,
        branches: Option<&LogBranches>,
    ) -> Result<bool, LogError> {
        let Some(branches) = branches.filter(|it| !it.is_empty()) else {
            return Ok(false);
        };
        let checkpointed = self.files.environment.log_offsets(self.partition());
        let epochs = self.read_epoch_checkpoint()?.unwrap_or_default();
        let fork_of = |epoch| branches.fork(LogVersion::at(epoch));
        let stored_epoch = epochs.latest().map(|it| it.epoch);
        if checkpointed.log_start.max(checkpointed.recovery_point)
            <= Some(fork_of(stored_epoch.unwrap_or_default()))
        {
            return Ok(false);
        }
        // After a crash, the stored epochs may be behind.
        let last = self.segments.iter().rposition(|it| it.size > 0);
        let ReadableBatches { epoch, end, .. } = self.readable_batches(last.unwrap_or(0))?;
        let fork = epoch.max(stored_epoch).map_or(Offset::MAX, fork_of);
        Ok(end > fork)
    }
}
