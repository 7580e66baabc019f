//! The file system interface: positional I/O, explicit flushes and atomic renames.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;

use codec::External;

/// Returns whether the process or the system has run out of file descriptors. Such an error is not
/// a disk failure, and the operation can be retried.
#[must_use]
pub fn is_out_of_descriptors(error: &io::Error) -> bool {
    const ENFILE: i32 = 23;
    const EMFILE: i32 = 24;
    matches!(error.raw_os_error(), Some(ENFILE | EMFILE))
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OpenMode {
    /// Opens an existing file for reading.
    Read,
    /// Opens an existing file for reading and writing.
    ReadWrite,
    /// Opens a file for reading and writing, creating it if necessary.
    Create,
    /// Like `Create`, but truncates an existing file.
    Truncate,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Entry {
    /// The file name, without the path.
    pub name: String,
    pub is_dir: bool,
    /// Size in bytes; zero for a directory.
    pub len: u64,
}

/// See [`Disk::file_id`].
#[derive(Clone, Copy, Debug, Default)]
pub struct FileId {
    pub device: u64,
    pub inode: u64,
    /// The creation time, if the file system has one. Its resolution is one clock tick.
    pub created_at: Option<SystemTime>,
    /// The time of the last status change, which no copy preserves.
    pub changed_at: Option<SystemTime>,
}

impl FileId {
    /// Returns whether anything suggests that both IDs refer to one file. Some shared file systems
    /// change the inode number of a file that is not open, and an overlay changes the creation time
    /// when it copies a file up.
    #[must_use]
    pub fn may_be_same_file(self, other: Self) -> bool {
        self.device == other.device
            && (self.inode == other.inode
                || self.created_at.is_some() && self.created_at == other.created_at
                || self.changed_at.is_some() && self.changed_at == other.changed_at)
    }
}

/// The size of a volume, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct DiskUsage {
    pub total: u64,
    /// Free space that this process can use.
    pub available: u64,
}

/// The numbers of logs from which a broker handles them in bulk. A simulated disk lowers them, so
/// that small clusters cover the same code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BulkThresholds {
    /// From this number on, startup does not wait for the logs that can be opened later.
    pub deferred_opening: usize,
    /// From this number on, shutdown uses [`Disk::sync_volume`] instead of flushing each file. That
    /// also flushes other processes' writes.
    pub volume_flush: usize,
}

impl Default for BulkThresholds {
    fn default() -> Self {
        Self {
            deferred_opening: 5000,
            volume_flush: 100,
        }
    }
}

/// A file system. Written data survives a process crash; only flushed data survives a machine
/// crash.
pub trait Disk: Send + Sync + fmt::Debug {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>>;

    /// Lists a directory, sorted by name. Fails with `NotFound` if it does not exist.
    fn list(&self, path: &Path) -> io::Result<Vec<Entry>>;

    /// Creates a directory and any missing parents. Succeeds if it already exists.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;

    /// Renames a file or directory, atomically replacing an existing file at `to`.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    fn remove_file(&self, path: &Path) -> io::Result<()>;

    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;

    fn exists(&self, path: &Path) -> bool;

    /// Returns the length of the file that is now at `path`.
    fn file_len(&self, path: &Path) -> io::Result<u64> {
        self.open(path, OpenMode::Read)?.len()
    }

    /// Identifies the file that is now at `path`. No other file has that ID while this one is open.
    /// By default, all files have the same ID.
    fn file_id(&self, _path: &Path) -> io::Result<FileId> {
        Ok(FileId::default())
    }

    /// Makes the creations, renames and removals in a directory durable.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;

    /// Flushes the entire volume that holds `path`. Fails with `Unsupported` if that is not
    /// possible, in which case the caller must flush each file.
    fn sync_volume(&self, _path: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn bulk_thresholds(&self) -> BulkThresholds {
        BulkThresholds::default()
    }

    fn usage(&self, path: &Path) -> io::Result<DiskUsage>;

    /// Returns an ID for the current boot, the mount that holds `path`, and that file or directory.
    /// A rename keeps the ID, but a copy has another. If the ID is unchanged after a process crash,
    /// all written data is still there, flushed or not (a *warm* restart).
    ///
    /// The first word of the ID identifies the boot. If the system cannot distinguish this mount
    /// from an earlier mount of the same volume, the rest of the ID differs on every call. A last
    /// word that starts with `created-` has the creation time, which outlasts boots and mounts.
    fn boot_and_mount_id(&self, path: &Path) -> io::Result<String>;

    /// Locks the file at `path` until the returned guard is dropped. Fails with `WouldBlock` if it
    /// is already locked.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send + Sync>>;

    /// Runs `work` once on each of up to `threads` threads, and waits for all of them. A simulated
    /// disk runs it only on the calling thread. See [`map_in_parallel`].
    fn run_on_threads(&self, _threads: usize, work: &(dyn Fn() + Sync)) {
        work();
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = self.open(path, OpenMode::Read)?;
        let mut content = vec![0; usize::try_from(file.len()?).map_err(io::Error::other)?];
        file.read_exact_at(&mut content, 0)?;
        Ok(content)
    }

    /// Replaces a small file so that a crash leaves either the old or the new content. Writes,
    /// flushes and renames a temporary file, then flushes the directory.
    fn write_atomically(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        let mut name = path.as_os_str().to_owned();
        name.push(".tmp");
        let temporary = PathBuf::from(name);
        let file = self.open(&temporary, OpenMode::Truncate)?;
        file.write_all_at(&[content], 0)?;
        file.sync_data()?;
        self.rename(&temporary, path)?;
        path.parent().map_or(Ok(()), |parent| self.sync_dir(parent))
    }
}

/// Applies a function that does file I/O to all items, on up to `threads` threads. Returns the
/// results in the order of the items.
pub fn map_in_parallel<T: Sync, R: Send + Sync>(
    disk: &dyn Disk,
    threads: usize,
    items: &[T],
    map: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let results: Vec<OnceLock<R>> = items.iter().map(|_| OnceLock::new()).collect();
    let next = AtomicUsize::new(0);
    disk.run_on_threads(threads.min(items.len()), &|| {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(item) = items.get(index) else { break };
            results[index].get_or_init(|| map(item));
        }
    });
    let results = results.into_iter().map(OnceLock::into_inner);
    let results =
        results.map(|result| result.unwrap_or_else(|| unreachable!("an item was skipped")));
    results.collect()
}

/// Long-running file I/O, such as verifying part of a log. It runs on a thread dedicated to the
/// disk that holds the files.
pub trait Job: Send + Sync + fmt::Debug {
    /// Returns one of the job's files, so that the driver can tell which disk the job uses. Jobs on
    /// the same disk run one at a time. Jobs that return `None` run in a separate per-node thread
    /// pool.
    fn file(&self) -> Option<&Arc<dyn File>>;

    /// Runs the job. If it fails for lack of file descriptors ([`is_out_of_descriptors`]), it is
    /// run again from the start.
    fn run(&self) -> io::Result<()>;
}

/// An open file. All access is positional; there is no cursor.
pub trait File: External {
    /// Returns the length in bytes.
    fn len(&self) -> io::Result<u64>;

    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Writes `parts` consecutively at `position`, with a single `pwritev` if possible. After an
    /// error, any part of the data may have been written.
    fn write_all_at(&self, parts: &[&[u8]], position: u64) -> io::Result<()>;

    /// Truncates the file or extends it with zeros.
    fn set_len(&self, len: u64) -> io::Result<()>;

    /// Preallocates `len` bytes without changing the file length. Does nothing if the file system
    /// does not support it. Fails with `StorageFull` if there is not enough space.
    fn reserve(&self, len: u64) -> io::Result<()>;

    /// Flushes the content and the length.
    ///
    /// After an error the state of the disk is unknown, so the caller must take the disk offline
    /// instead of retrying. The exception is a lack of file descriptors
    /// ([`is_out_of_descriptors`]), which means that the flush was not attempted.
    fn sync_data(&self) -> io::Result<()>;

    /// Returns the disk error of an earlier read of this file, if any. The driver reads file ranges
    /// after the node has built its response, so it cannot return such an error to the node
    /// directly.
    fn read_failure(&self) -> Option<io::Error> {
        None
    }

    /// Returns this file as a source of file ranges in a response.
    fn as_external(self: Arc<Self>) -> Arc<dyn External>;
}
