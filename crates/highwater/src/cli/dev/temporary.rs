//! Temporary directories of `highwater dev`, and those that an earlier one could not remove.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::io::FdFlags;

const PREFIX: &str = "highwater-dev-";
/// A file that the process, and all that it starts, keep locked while they run.
const LOCK: &str = "lock";

/// A directory that is removed at the end.
#[derive(Debug)]
pub(super) struct Temporary {
    path: PathBuf,
    _lock: File,
}

impl Temporary {
    /// Removes what processes that are gone have left behind, and makes a directory for this one.
    pub(super) fn make(parent: &Path) -> io::Result<Self> {
        remove_abandoned(parent);
        let process = std::process::id();
        let mut path = parent.join(format!("{PREFIX}{process}"));
        let mut more = 1;
        // A process in another container may have the same number.
        while let Err(error) = fs::create_dir(&path) {
            if error.kind() != io::ErrorKind::AlreadyExists {
                return Err(error);
            }
            more += 1;
            path = parent.join(format!("{PREFIX}{process}-{more}"));
        }
        // A process that finds the file under its name finds it locked.
        let unnamed = path.join("lock.new");
        let lock = File::create_new(&unnamed)?;
        lock.lock()?;
        rustix::io::fcntl_setfd(&lock, FdFlags::empty())?;
        fs::rename(unnamed, path.join(LOCK))?;
        Ok(Self { path, _lock: lock })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn remove(&self) {
        // The next start tries again.
        let _ = fs::remove_dir_all(&self.path);
    }
}

fn remove_abandoned(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let is_named = entry.file_name().to_string_lossy().starts_with(PREFIX);
        if is_named && is_abandoned(&entry.path()) {
            // What cannot be removed does no harm.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

/// Whether a directory is this user's and was made by a `highwater dev` of which no process is left.
fn is_abandoned(path: &Path) -> bool {
    let own = rustix::process::geteuid().as_raw();
    let is_own = |path: &Path| fs::symlink_metadata(path).is_ok_and(|it| it.uid() == own);
    let lock = path.join(LOCK);
    let is_unlocked = || File::open(&lock).is_ok_and(|lock| lock.try_lock().is_ok());
    is_own(path) && is_own(&lock) && is_unlocked()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_directories_whose_process_is_gone_are_removed() {
        let parent = tempfile::tempdir().expect("a directory");
        let running = Temporary::make(parent.path()).expect("a directory");
        let gone = Temporary::make(parent.path()).expect("another name");
        let (gone, lock) = (gone.path.clone(), gone._lock);
        assert!(running.path != gone);
        // Not known to be that of a process that is gone.
        let other = parent.path().join("highwater-dev-data");
        fs::create_dir(&other).expect("made");
        drop(lock);
        let last = Temporary::make(parent.path()).expect("a directory");
        assert!(running.path().exists() && other.exists());
        // The name is free again.
        assert_eq!(last.path(), gone);
        assert!(!gone.join("broker-1").exists());
        last.remove();
        assert!(!last.path().exists());
    }
}
