//! Keeps a running node out of a directory that has replaced one of its own.
//!
//! A backup or a volume can appear at the path of an open log directory. It may have the same
//! `directory.id`, but its `meta.properties` is another file. The node's state in memory does not
//! describe it, so any write could destroy its data.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use environment::{Disk, File, FileId, OpenMode};
use fail_stop::Mutex;

use crate::directory::identity::META_PROPERTIES_FILE;
use crate::error::FrozenLog;

/// The directories that need a check before each access. Both locks are leaf locks, and are never
/// held during I/O.
#[derive(Debug, Default)]
pub(crate) struct DirectoryGuards {
    /// The log directories. One that has failed or was closed stays, because jobs may still run.
    opened: Mutex<Vec<Arc<Guard>>>,
    /// The directories of [frozen](crate::freezing) logs.
    frozen: Mutex<BTreeSet<PathBuf>>,
}

#[derive(Debug)]
struct Guard {
    directory: PathBuf,
    file: PathBuf,
    id: FileId,
}

impl DirectoryGuards {
    /// Starts to guard `directory`. The caller must keep the returned file open, so that the file
    /// system does not reuse its ID.
    pub(super) fn add(&self, disk: &dyn Disk, directory: &Path) -> io::Result<Arc<dyn File>> {
        let (directory, file) = (directory.to_owned(), directory.join(META_PROPERTIES_FILE));
        let (handle, id) = (disk.open(&file, OpenMode::Read)?, disk.file_id(&file)?);
        self.opened.lock().push(Arc::new(Guard {
            directory,
            file,
            id,
        }));
        Ok(handle)
    }

    pub(super) fn remove(&self, directory: &Path) {
        self.opened.lock().retain(|it| it.directory != directory);
    }

    pub(crate) fn freeze(&self, directory: PathBuf) {
        self.frozen.lock().insert(directory);
    }

    /// Frees the path of a frozen log that is no longer hosted.
    pub(crate) fn unfreeze(&self, directory: &Path) {
        self.frozen.lock().remove(directory);
    }

    pub(crate) fn check_not_frozen(&self, directory: &Path) -> Result<(), FrozenLog> {
        match self.frozen.lock().contains(directory) {
            true => Err(FrozenLog(directory.to_owned())),
            false => Ok(()),
        }
    }

    /// Fails if `path` is a file of a frozen log. Fails like a broken disk if it is in a log
    /// directory that was replaced or removed.
    pub(super) fn check(&self, disk: &dyn Disk, path: &Path) -> io::Result<()> {
        self.check_not_frozen(path.parent().unwrap_or(path))
            .map_err(io::Error::other)?;
        let Some(guard) = self.find(path) else {
            return Ok(());
        };
        let change = match disk.file_id(&guard.file) {
            Ok(id) if id.is_same_file(guard.id) => return Ok(()),
            // Another thread is rewriting the file.
            _ if !self.opened.lock().iter().any(|it| Arc::ptr_eq(it, &guard)) => return Ok(()),
            Ok(_) => "replaced",
            Err(error) if error.kind() == io::ErrorKind::NotFound => "removed",
            Err(error) => return Err(error),
        };
        Err(io::Error::other(format!(
            "{} was {change} while the node was running. If a volume was mounted or restored \
             there, the node only needs a restart",
            guard.file.display()
        )))
    }

    /// Returns the guard of the innermost directory that contains `path`.
    fn find(&self, path: &Path) -> Option<Arc<Guard>> {
        let guards = self.opened.lock();
        let containing = guards.iter().filter(|it| path.starts_with(&it.directory));
        containing
            .max_by_key(|it| it.directory.as_os_str().len())
            .cloned()
    }
}
