//! The disk through which a node uses its log directories.

use std::io;
use std::path::Path;
use std::sync::Arc;

use environment::{
    BulkThresholds, Disk, DiskUsage, Entry, File, FileId, OpenMode, is_out_of_descriptors,
};

use super::SharedEntries;
use super::guards::DirectoryGuards;

/// Wraps a disk. An operation that runs out of file descriptors is retried after closing half of
/// the cached files, until the cache is empty. No file is opened, renamed or removed in a
/// directory that was [replaced](super::guards).
#[derive(Debug)]
pub(super) struct LogDisk {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) cache_entries: Arc<SharedEntries>,
    pub(super) guards: Arc<DirectoryGuards>,
}

impl LogDisk {
    fn retry_with_eviction<T>(
        &self,
        operation: impl Fn(&dyn Disk) -> io::Result<T>,
    ) -> io::Result<T> {
        loop {
            match operation(&*self.disk) {
                Err(error)
                    if is_out_of_descriptors(&error) && self.cache_entries.evict_older_half() => {}
                result => return result,
            }
        }
    }
}

impl Disk for LogDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        self.guards.check(&*self.disk, path)?;
        self.retry_with_eviction(|disk| disk.open(path, mode))
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        self.retry_with_eviction(|disk| disk.list(path))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.guards.check(&*self.disk, path)?;
        self.disk.create_dir_all(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.guards.check(&*self.disk, from)?;
        self.disk.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.guards.check(&*self.disk, path)?;
        self.disk.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.guards.check(&*self.disk, path)?;
        self.retry_with_eviction(|disk| disk.remove_dir_all(path))
    }

    fn exists(&self, path: &Path) -> bool {
        self.disk.exists(path)
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        self.retry_with_eviction(|disk| disk.file_len(path))
    }

    fn file_id(&self, path: &Path) -> io::Result<FileId> {
        self.disk.file_id(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.retry_with_eviction(|disk| disk.sync_dir(path))
    }

    fn sync_volume(&self, path: &Path) -> io::Result<()> {
        self.retry_with_eviction(|disk| disk.sync_volume(path))
    }

    fn bulk_thresholds(&self) -> BulkThresholds {
        self.disk.bulk_thresholds()
    }

    fn usage(&self, path: &Path) -> io::Result<DiskUsage> {
        self.disk.usage(path)
    }

    fn boot_and_mount_id(&self, path: &Path) -> io::Result<String> {
        self.retry_with_eviction(|disk| disk.boot_and_mount_id(path))
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send + Sync>> {
        self.retry_with_eviction(|disk| disk.lock(path))
    }

    fn run_on_threads(&self, threads: usize, work: &(dyn Fn() + Sync)) {
        self.disk.run_on_threads(threads, work);
    }
}
