//! The `.highwater-history` file, which identifies the latest metadata that was applied to the logs
//! of a directory. The caller encodes this *stamp*.

use std::path::{Path, PathBuf};

use environment::Disk;
use fail_stop::Mutex;

use super::controller_epoch::CONTROLLER_EPOCH_FILE;
use super::strays::cancel_deletions;
use super::{
    DirectoryHandle, LOCK_FILE, LogDirectory, lock_error, parse_listed_directory, read_if_present,
};
use crate::active_marker::ActiveMarker;
use crate::environment::DirectoryState;
use crate::error::{IoContext, LogError};
use crate::files::allow_missing;
use crate::names::DirectoryKind;
use crate::text_files::{find_property, write_properties};

pub(super) const HISTORY_FILE: &str = ".highwater-history";

#[derive(Debug, Default)]
pub(crate) struct StampFile {
    /// The stamp that the file had at startup.
    initial: Option<String>,
    /// A leaf lock.
    latest: Mutex<Option<String>>,
    /// The stamp in the file. The lock is held while the file is written.
    stored: Mutex<Option<String>>,
}

impl StampFile {
    pub(super) fn load(disk: &dyn Disk, directory: &Path) -> Result<Self, LogError> {
        let stamp = read_stamp(disk, directory)?;
        Ok(Self {
            initial: stamp.clone(),
            latest: Mutex::new(stamp.clone()),
            stored: Mutex::new(stamp),
        })
    }
}

impl DirectoryState {
    /// Writes the latest stamp if it has changed (blocking).
    pub(crate) fn write_stamp(&self) -> Result<(), LogError> {
        let mut stored = self.stamp.stored.lock();
        let latest = self.stamp.latest.lock().clone();
        if let Some(stamp) = latest.filter(|it| Some(it) != stored.as_ref()) {
            write_stamp(&**self.file_cache.disk(), &self.path, &stamp)?;
            *stored = Some(stamp);
        }
        Ok(())
    }
}

impl DirectoryHandle {
    /// Sets the stamp that the next checkpoint or clean shutdown writes.
    pub fn set_history_stamp(&self, stamp: String) {
        *self.environment.stamp.latest.lock() = Some(stamp);
    }
}

impl LogDirectory {
    /// Returns the stamp that the directory had at startup.
    #[must_use]
    pub fn initial_history_stamp(&self) -> Option<&str> {
        self.environment.stamp.initial.as_deref()
    }

    /// Returns a log in the directory at `path` that has the files of two copies, because one was
    /// copied over the other.
    #[must_use]
    pub fn find_merged_log(disk: &dyn Disk, path: &Path) -> Option<PathBuf> {
        let entries = disk.list(path).ok()?;
        let listed = entries.iter().filter_map(parse_listed_directory);
        let logs = listed.filter(|it| it.kind == DirectoryKind::Log);
        logs.map(|it| path.join(it.name)).find(|log| {
            let files = disk.list(log).unwrap_or_default();
            files.iter().filter_map(ActiveMarker::parse).count() > 1
        })
    }

    /// Replaces the stamp in a directory that was restored, keeps its removed logs, and lets its
    /// broker follow older controllers. Fails if a process is using the directory.
    pub fn reset_history(
        disk: &dyn Disk,
        path: &Path,
        replace_stamp: impl FnOnce(Option<String>) -> String,
    ) -> Result<(), LogError> {
        let lock = disk.lock(&path.join(LOCK_FILE));
        let _lock = lock.map_err(|error| lock_error(path, error))?;
        write_stamp(disk, path, &replace_stamp(read_stamp(disk, path)?))?;
        cancel_deletions(disk, path)?;
        super::pending_registration::remove(disk, path);
        let epoch = path.join(CONTROLLER_EPOCH_FILE);
        let removed = allow_missing(disk.remove_file(&epoch)).and_then(|()| disk.sync_dir(path));
        removed.context(|| format!("deleting {}", epoch.display()))
    }
}

fn checksum(stamp: &str) -> String {
    crc32c::crc32c(stamp.as_bytes()).to_string()
}

/// Returns `None` if the file is missing or corrupt. A wrong stamp would look like a rollback.
pub(super) fn read_stamp(disk: &dyn Disk, directory: &Path) -> Result<Option<String>, LogError> {
    let content = read_if_present(disk, &directory.join(HISTORY_FILE))?.unwrap_or_default();
    let text = String::from_utf8_lossy(&content);
    let is_intact = |stamp: &&str| find_property(&text, "crc") == Some(&*checksum(stamp));
    Ok(find_property(&text, "stamp")
        .filter(is_intact)
        .map(str::to_owned))
}

fn write_stamp(disk: &dyn Disk, directory: &Path, stamp: &str) -> Result<(), LogError> {
    let path = directory.join(HISTORY_FILE);
    let content = write_properties(&[
        ("version", "1"),
        ("stamp", stamp),
        ("crc", &checksum(stamp)),
    ]);
    (disk.write_atomically(&path, &content)).context(|| format!("writing {}", path.display()))
}
