//! Opens all log directories of a node. A directory whose disk fails goes offline, and the others
//! stay usable.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use environment::Entropy;

use super::{ClusterIdentity, LogDirectory};
use crate::error::LogError;
use crate::file_cache::FileCache;

/// A log directory that cannot be used.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OfflineDirectory {
    pub path: PathBuf,
    /// The error and its remedy.
    pub reason: String,
}

/// The log directories of a node, in the order of `log.dirs`.
#[derive(Debug)]
pub struct OpenedDirectories {
    pub open: Vec<LogDirectory>,
    /// The directories whose disk failed. Their data may become available again.
    pub offline: Vec<OfflineDirectory>,
}

impl OpenedDirectories {
    /// Opens the directories at `paths`. As in Kafka, a disk failure only takes that directory
    /// offline.
    ///
    /// Fails if no directory is usable, or if one is locked, belongs to another node or cluster, or
    /// has a duplicate directory ID.
    pub fn open(
        files: &Arc<FileCache>,
        entropy: &dyn Entropy,
        paths: &[PathBuf],
        identity: &ClusterIdentity,
    ) -> Result<Self, LogError> {
        let mut opened = Self {
            open: Vec::with_capacity(paths.len()),
            offline: Vec::new(),
        };
        for path in paths {
            match LogDirectory::open(Arc::clone(files), entropy, path, identity) {
                Ok(directory) => opened.open.push(directory),
                Err(error) => opened.mark_offline(path, error)?,
            }
        }
        opened.check_unique_ids()?;
        opened.check_any_online()?;
        LogDirectory::share_kafka_run(&mut opened.open);
        Ok(opened)
    }

    /// Returns the open directory at `path`, or an error that explains why it is unavailable.
    pub fn directory_at(&self, path: &Path) -> Result<&LogDirectory, LogError> {
        if let Some(found) = self.open.iter().find(|directory| directory.path() == path) {
            return Ok(found);
        }
        let offline = self.offline.iter().find(|offline| offline.path == path);
        let reason = offline.map_or("it is not opened", |offline| offline.reason.as_str());
        Err(LogError::Inconsistent(format!(
            "the metadata log directory {} cannot be used, and a controller needs it: {reason}",
            path.display()
        )))
    }

    fn mark_offline(&mut self, path: &Path, error: LogError) -> Result<(), LogError> {
        let Some(remedy) = remedy(&error) else {
            return Err(error);
        };
        self.offline.push(OfflineDirectory {
            path: path.to_owned(),
            reason: format!("{error}. {remedy}"),
        });
        Ok(())
    }

    fn check_unique_ids(&self) -> Result<(), LogError> {
        let mut seen = BTreeMap::new();
        for directory in &self.open {
            if let Some(other) = seen.insert(directory.id(), directory) {
                return Err(LogError::Inconsistent(format!(
                    "{} and {} have the same directory.id={}: one is a copy of the other, or a \
                     link or second mount of it. Remove one of them from log.dirs",
                    other.path().display(),
                    directory.path().display(),
                    directory.id()
                )));
            }
        }
        Ok(())
    }

    fn check_any_online(&self) -> Result<(), LogError> {
        if !self.open.is_empty() {
            return Ok(());
        }
        let all: Vec<&str> = self.offline.iter().map(|it| it.reason.as_str()).collect();
        Err(LogError::Inconsistent(format!(
            "none of log.dirs can be used: {}",
            all.join("; ")
        )))
    }
}

/// Returns advice for the operator after a disk error, or `None` for other errors.
fn remedy(error: &LogError) -> Option<&'static str> {
    let remedy = match error {
        LogError::DiskFull { .. } => "Free space on the volume, or enlarge it",
        LogError::Storage { source, .. } => match source.kind() {
            ErrorKind::PermissionDenied => {
                "Give the user that runs Highwater read and write access"
            }
            ErrorKind::ReadOnlyFilesystem => "Mount the volume with write access",
            ErrorKind::NotADirectory | ErrorKind::AlreadyExists => "Set log.dirs to a directory",
            _ => "Replace the disk, or remove the directory from log.dirs",
        },
        _ => return None,
    };
    Some(remedy)
}
