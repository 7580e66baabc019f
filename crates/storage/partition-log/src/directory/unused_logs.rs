//! Logs that the broker does not open, and the checkpoint entries of those that are gone.

use types::TopicPartition;

use super::LogDirectory;
use crate::error::{IoContext as _, LogError};
use crate::names::{DirectoryKind, NEEDS_RECOVERY_MARKER};

impl LogDirectory {
    /// Returns the logs from startup that were not opened, and whose recovery is not postponed.
    pub fn unrecovered_logs(&self) -> impl Iterator<Item = &TopicPartition> {
        let listed = self.listed_directories.iter();
        let logs = listed.filter(|it| it.kind == DirectoryKind::Log && !self.restart.is_clean());
        logs.map(|it| &it.partition).filter(|it| {
            !self.environment.is_opened(it)
                && self.has_log(it)
                && !self.disk().exists(&self.recovery_marker(it))
        })
    }

    /// Makes the next open of a log recover it, so that the directory can be closed cleanly without
    /// opening it (blocking).
    pub fn postpone_recovery(&self, partition: &TopicPartition) -> Result<(), LogError> {
        let path = self.recovery_marker(partition);
        self.disk()
            .write_atomically(&path, b"")
            .context(|| format!("writing {}", path.display()))
    }

    fn recovery_marker(&self, partition: &TopicPartition) -> std::path::PathBuf {
        self.path()
            .join(partition.to_string())
            .join(NEEDS_RECOVERY_MARKER)
    }

    /// Drops the checkpoint entries of the logs that were not here at startup, so that they cannot
    /// apply to a later topic of the same name (blocking). Call this once all replicas are open.
    pub fn forget_absent_logs(&self) -> Result<(), LogError> {
        self.environment
            .forget_unopened_logs(|it| !self.had_log(it))
    }
}
