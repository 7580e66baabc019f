//! Keeps a running node out of a directory that has replaced one of its own.
//!
//! A backup or a volume can appear at the path of an open log directory. The node's state in memory
//! does not describe it, so any write could destroy its data. It may have the same `directory.id`,
//! but its files are other files. The node therefore remembers two of them, and accepts the
//! directory while either is in place: an operator may rewrite `meta.properties`, or remove a file
//! that Kafka does not have.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use environment::{Disk, File, FileId, OpenMode};
use fail_stop::Mutex;

use crate::directory::identity::META_PROPERTIES_FILE;
use crate::error::FrozenLog;

/// A file that is never replaced. It is not hidden, so that `rm -r DIR/*` removes it.
pub(crate) const GUARD_FILE: &str = "highwater-guard";

/// The files that identify a log directory.
type KnownFiles = Arc<[KnownFile]>;

#[derive(Debug)]
struct KnownFile {
    path: PathBuf,
    id: FileId,
    /// Unless the node still holds the file open, a later one may reuse its inode number.
    handle: Option<Weak<dyn File>>,
}

impl KnownFile {
    fn matches(&self, found: FileId) -> bool {
        let is_open = (self.handle.as_ref()).is_some_and(|it| it.strong_count() > 0);
        found.may_be_same_file(self.id) && (is_open || found.created_at == self.id.created_at)
    }
}

/// The directories that need a check before each access. Both locks are leaf locks, and are never
/// held during I/O.
#[derive(Debug, Default)]
pub(crate) struct DirectoryGuards {
    /// The log directories. One that has failed or was closed stays, because jobs may still run.
    opened: Mutex<BTreeMap<PathBuf, KnownFiles>>,
    /// The directories of [frozen](crate::freezing) logs.
    frozen: Mutex<BTreeSet<PathBuf>>,
}

impl DirectoryGuards {
    /// Starts to guard a formatted log directory. While the returned file is open, the file system
    /// does not reuse its ID.
    pub(crate) fn add(&self, disk: &dyn Disk, directory: &Path) -> io::Result<Arc<dyn File>> {
        let paths = [GUARD_FILE, META_PROPERTIES_FILE].map(|it| directory.join(it));
        let open = |index: usize, mode| disk.open(&paths[index], mode).map(|it| (index, it));
        let (open_index, file) = open(0, OpenMode::Read)
            .or_else(|_| open(0, OpenMode::Create))
            // A full disk must not prevent startup.
            .or_else(|_| open(1, OpenMode::Read))?;
        let mut known = Vec::new();
        for (index, path) in paths.into_iter().enumerate() {
            let handle = (index == open_index).then(|| Arc::downgrade(&file));
            known.extend(file_id_if_present(disk, &path)?.map(|id| KnownFile { path, id, handle }));
        }
        self.opened
            .lock()
            .insert(directory.to_owned(), known.into());
        Ok(file)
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
        let Some((directory, known)) = self.find(path) else {
            return Ok(());
        };
        let mut change = "removed";
        for file in known.iter() {
            match file_id_if_present(disk, &file.path)? {
                Some(found) if file.matches(found) => return Ok(()),
                Some(_) => change = "replaced",
                None => {}
            }
        }
        Err(io::Error::other(format!(
            "{} was {change} while the node was running. If a volume was mounted or restored \
             there, the node only needs a restart",
            directory.join(META_PROPERTIES_FILE).display()
        )))
    }

    /// Returns the innermost log directory that contains `path`, and its files.
    fn find<'a>(&self, path: &'a Path) -> Option<(&'a Path, KnownFiles)> {
        let opened = self.opened.lock();
        path.ancestors()
            .find_map(|it| Some((it, Arc::clone(opened.get(it)?))))
    }
}

fn file_id_if_present(disk: &dyn Disk, path: &Path) -> io::Result<Option<FileId>> {
    match disk.file_id(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        id => id.map(Some),
    }
}
