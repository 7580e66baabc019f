//! Opening all log directories of a node: one that its disk fails is offline, and the others go on.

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
    /// Where it is.
    pub path: PathBuf,
    /// What failed, as the operating system reports it.
    pub why: String,
}

/// The log directories of a node, in the order of `log.dirs`.
#[derive(Debug)]
pub struct OpenedDirectories {
    /// Those that can be used.
    pub open: Vec<LogDirectory>,
    /// Those whose disk failed. What was in them is not lost: it may come back with the disk.
    pub offline: Vec<OfflineDirectory>,
}

impl OpenedDirectories {
    /// Opens the directories at `paths`. One whose disk fails is offline; the others go on without it, as in Kafka.
    ///
    /// # Errors
    /// No directory can be used; one belongs to another node or cluster, is in use, or is a copy of another.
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
                Err(error) => opened.give_up(path, error)?,
            }
        }
        opened.check_identities()?;
        opened.check_any()?;
        Ok(opened)
    }

    /// The open directory at `path`.
    ///
    /// # Errors
    /// It is offline or none of them; the message says why.
    pub fn at(&self, path: &Path) -> Result<&LogDirectory, LogError> {
        if let Some(found) = self.open.iter().find(|directory| directory.path() == path) {
            return Ok(found);
        }
        let offline = self.offline.iter().find(|offline| offline.path == path);
        let why = offline.map_or("it is not opened", |offline| offline.why.as_str());
        Err(LogError::Inconsistent(format!(
            "the metadata log directory {} cannot be used, and a controller needs it: {why}",
            path.display()
        )))
    }

    fn give_up(&mut self, path: &Path, error: LogError) -> Result<(), LogError> {
        let Some(remedy) = remedy(&error) else {
            return Err(error);
        };
        self.offline.push(OfflineDirectory {
            path: path.to_owned(),
            why: format!("{error}. {remedy}"),
        });
        Ok(())
    }

    fn check_identities(&self) -> Result<(), LogError> {
        let mut seen = BTreeMap::new();
        for directory in &self.open {
            if let Some(other) = seen.insert(directory.id(), directory) {
                return Err(LogError::Inconsistent(format!(
                    "{} and {} have the same directory.id={}: one is a copy of the other, and only one may be in log.dirs; to \
                     use the other as a new directory, empty it",
                    other.path().display(),
                    directory.path().display(),
                    directory.id()
                )));
            }
        }
        Ok(())
    }

    fn check_any(&self) -> Result<(), LogError> {
        if !self.open.is_empty() {
            return Ok(());
        }
        let all: Vec<&str> = self.offline.iter().map(|it| it.why.as_str()).collect();
        Err(LogError::Inconsistent(format!(
            "none of log.dirs can be used: {}",
            all.join("; ")
        )))
    }
}

/// What to do about a directory whose disk failed; none for other errors.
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
