//! The errors that stop a quorum member, or prevent it from starting.

use std::io;
use std::path::PathBuf;

use partition_log::LogError;
use types::Offset;

#[derive(Debug, thiserror::Error)]
pub enum EmbeddedError {
    #[error("the metadata log: {0}")]
    Log(LogError),
    /// I/O on a snapshot or state file failed.
    #[error("the metadata log: {0}")]
    Io(io::Error),
    /// The log contains unreadable data.
    #[error("the metadata log: {0}")]
    Corrupt(String),
    /// There is a gap between the latest snapshot and the log start offset.
    #[error(
        "{} lacks a snapshot: its log begins at offset {log_start}, but its newest snapshot ends \
         before offset {snapshot_end}. Restore the missing .checkpoint file, or move the directory \
         away, so that this controller copies the metadata from the others",
        directory.display()
    )]
    MissingSnapshot {
        directory: PathBuf,
        log_start: Offset,
        /// End offset of the latest snapshot.
        snapshot_end: Offset,
    },
    /// The metadata log of an existing cluster is missing, and there is no other voter to copy it
    /// from.
    #[error(
        "{} has no metadata log, but log.dirs has partitions, such as {}: the metadata of this \
         cluster is lost. Nothing was changed. Restore the directory from a backup. To start a new \
         cluster instead, move the directories of all partitions out of log.dirs first",
        directory.display(),
        partition.display()
    )]
    LogLost {
        directory: PathBuf,
        /// A partition directory, which shows that the cluster is not new.
        partition: PathBuf,
    },
    /// The directory belongs to another cluster.
    #[error(
        "{} belongs to cluster {found}, but this node belongs to cluster {expected}. Correct \
         metadata.log.dir (or log.dirs)",
        directory.display()
    )]
    ClusterIdMismatch {
        directory: PathBuf,
        /// Cluster ID stored in the directory.
        found: String,
        /// Cluster ID of this node.
        expected: String,
    },
    /// The leader sent records that are corrupt or do not continue the log.
    #[error("the metadata log: {0}")]
    InvalidRecords(String),
}

impl From<LogError> for EmbeddedError {
    fn from(error: LogError) -> Self {
        Self::Log(error)
    }
}

impl From<io::Error> for EmbeddedError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}
