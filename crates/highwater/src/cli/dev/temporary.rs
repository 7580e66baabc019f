//! Creates the temporary directory of `highwater dev`, and removes those abandoned by earlier runs.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::io::FdFlags;

const PREFIX: &str = "highwater-dev-";
/// A file that stays locked while the process or any of its children is running.
const LOCK_FILE: &str = "lock";

/// A locked temporary directory.
#[derive(Debug)]
pub(super) struct TemporaryDirectory {
    path: PathBuf,
    _lock: File,
}

impl TemporaryDirectory {
    /// Removes abandoned directories, and creates one for this process.
    pub(super) fn create(parent: &Path) -> io::Result<Self> {
        remove_abandoned(parent);
        let process = std::process::id();
        let mut path = parent.join(format!("{PREFIX}{process}"));
        let mut suffix = 1;
        // A process in another container may have the same process ID.
        while let Err(error) = fs::create_dir(&path) {
            if error.kind() != io::ErrorKind::AlreadyExists {
                return Err(error);
            }
            suffix += 1;
            path = parent.join(format!("{PREFIX}{process}-{suffix}"));
        }
        // Lock the file before renaming it, so that no other process can see it unlocked.
        let staging = path.join("lock.new");
        let lock = File::create_new(&staging)?;
        lock.lock()?;
        rustix::io::fcntl_setfd(&lock, FdFlags::empty())?;
        fs::rename(staging, path.join(LOCK_FILE))?;
        Ok(Self { path, _lock: lock })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn remove(&self) {
        // On failure, the next run removes the directory.
        let _ = fs::remove_dir_all(&self.path);
    }
}

fn remove_abandoned(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let has_prefix = entry.file_name().to_string_lossy().starts_with(PREFIX);
        if has_prefix && is_abandoned(&entry.path()) {
            // A leftover directory is harmless.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

/// Returns whether the directory belongs to this user and its lock is no longer held.
fn is_abandoned(path: &Path) -> bool {
    let user_id = rustix::process::geteuid().as_raw();
    let is_own = |path: &Path| fs::symlink_metadata(path).is_ok_and(|it| it.uid() == user_id);
    let lock = path.join(LOCK_FILE);
    let is_unlocked = || File::open(&lock).is_ok_and(|lock| lock.try_lock().is_ok());
    is_own(path) && is_own(&lock) && is_unlocked()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_abandoned_directories_are_removed() {
        let parent = tempfile::tempdir().expect("a directory");
        let running = TemporaryDirectory::create(parent.path()).expect("a directory");
        let abandoned = TemporaryDirectory::create(parent.path()).expect("another name");
        let (abandoned, lock) = (abandoned.path.clone(), abandoned._lock);
        assert!(running.path != abandoned);
        // A directory without a lock file is kept, because it may still be in use.
        let other = parent.path().join("highwater-dev-data");
        fs::create_dir(&other).expect("made");
        drop(lock);
        let last = TemporaryDirectory::create(parent.path()).expect("a directory");
        assert!(running.path().exists() && other.exists());
        // The abandoned directory was removed, so its name is reused.
        assert_eq!(last.path(), abandoned);
        assert!(!abandoned.join("broker-1").exists());
        last.remove();
        assert!(!last.path().exists());
    }
}
