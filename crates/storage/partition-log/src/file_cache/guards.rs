//! Keeps a running node out of a directory that has replaced one of its own.
//!
//! A backup or a volume can appear at the path of an open log directory. It may have the same
//! `directory.id`, but its `meta.properties` is another file. The node's state in memory does not
//! describe it, so any write could destroy its data.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use environment::{Disk, File, FileId, OpenMode};
use fail_stop::Mutex;

use crate::directory::identity::META_PROPERTIES_FILE;

/// The directories that a node has opened. A leaf lock, never held during I/O.
///
/// A directory stays guarded after it has failed or was closed, because jobs may still be running.
#[derive(Debug, Default)]
pub(super) struct DirectoryGuards(Mutex<Vec<Arc<Guard>>>);

#[derive(PartialEq, Eq, Debug)]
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
        self.0.lock().push(Arc::new(Guard {
            directory,
            file,
            id,
        }));
        Ok(handle)
    }

    pub(super) fn remove(&self, directory: &Path) {
        self.0.lock().retain(|it| it.directory != directory);
    }

    /// Fails like a broken disk if `path` is in a directory that was replaced or removed.
    pub(super) fn check(&self, disk: &dyn Disk, path: &Path) -> io::Result<()> {
        let Some(guard) = self.find(path) else {
            return Ok(());
        };
        let change = match disk.file_id(&guard.file) {
            Ok(id) if id == guard.id => return Ok(()),
            // Another thread is rewriting the file.
            _ if !self.0.lock().contains(&guard) => return Ok(()),
            Ok(_) => "replaced",
            Err(error) if error.kind() == io::ErrorKind::NotFound => "removed",
            Err(error) => return Err(error),
        };
        Err(io::Error::other(format!(
            "{} was {change} while the node was running. Restart the node once the right volume \
             or files are in place",
            guard.file.display()
        )))
    }

    /// Returns the guard of the innermost directory that contains `path`.
    fn find(&self, path: &Path) -> Option<Arc<Guard>> {
        let guards = self.0.lock();
        let containing = guards.iter().filter(|it| path.starts_with(&it.directory));
        containing
            .max_by_key(|it| it.directory.as_os_str().len())
            .cloned()
    }
}
