//! The lock file of a log directory, and the process that holds it.
//!
//! Kafka locks the file with `fcntl`, and earlier Highwater releases with `flock`. On a local file
//! system the two kinds ignore each other, so both are taken.

use std::collections::BTreeSet;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use fail_stop::{Mutex, MutexGuard};
use rustix::fs::FlockOperation::{NonBlockingLockExclusive, Unlock};
use rustix::fs::{fcntl_lock, flock, major, minor};
use rustix::io::Errno;

/// The device and inode of a file.
type FileId = (u64, u64);

/// The files that this process has locked. They must not be opened again, because closing any
/// descriptor of a file releases the process's `fcntl` lock on it.
static LOCKED_FILES: Mutex<BTreeSet<FileId>> = Mutex::new(BTreeSet::new());

fn locked_files() -> MutexGuard<'static, BTreeSet<FileId>> {
    LOCKED_FILES.lock()
}

fn file_id(file: &Metadata) -> FileId {
    (file.dev(), file.ino())
}

/// An exclusive lock on a file, released on drop.
pub(crate) struct FileLock {
    file: Option<File>,
    id: FileId,
}

impl FileLock {
    /// Creates the file if necessary and locks it. Fails with `WouldBlock` if it is already locked.
    pub(crate) fn acquire(path: &Path) -> io::Result<Self> {
        let mut locked = locked_files();
        if fs::metadata(path).is_ok_and(|file| locked.contains(&file_id(&file))) {
            return Err(lock_held_error(Some(std::process::id())));
        }
        let file = fs::OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(false)
            .open(path)?;
        let metadata = file.metadata()?;
        if !lock_both(&file)? {
            drop(file);
            return Err(lock_held_error(find_lock_holder(&metadata)));
        }
        let (file, id) = (Some(file), file_id(&metadata));
        locked.insert(id);
        Ok(Self { file, id })
    }
}

impl Drop for FileLock {
    fn drop(&mut self) {
        // Close the file before another thread may lock it.
        let mut locked = locked_files();
        self.file = None;
        locked.remove(&self.id);
    }
}

/// Takes both an `flock` and an `fcntl` lock on the file. Returns `false` if another process holds
/// either.
fn lock_both(file: &File) -> io::Result<bool> {
    if !is_granted(flock(file, NonBlockingLockExclusive))? {
        return Ok(false);
    }
    if is_granted(fcntl_lock(file, NonBlockingLockExclusive))? {
        return Ok(true);
    }
    // NFS and SMB implement `flock` as a byte-range lock, so `fcntl` may have conflicted with the
    // `flock` just taken. On those file systems, the `fcntl` lock alone excludes both kinds.
    flock(file, Unlock)?;
    if !is_granted(fcntl_lock(file, NonBlockingLockExclusive))? {
        return Ok(false);
    }
    // On a local file system, the other process has just exited, so retake the `flock`.
    is_granted(flock(file, NonBlockingLockExclusive))?;
    Ok(true)
}

fn is_granted(result: Result<(), Errno>) -> io::Result<bool> {
    match result {
        Ok(()) => Ok(true),
        Err(Errno::AGAIN | Errno::ACCESS) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Returns the ID of the process that has locked the file. `None` if there is none, or if it is not
/// visible, for example from another container.
pub(crate) fn find_lock_holder(file: &Metadata) -> Option<u32> {
    let locks = fs::read_to_string("/proc/locks").unwrap_or_default();
    let device = file.dev();
    let file_key = format!("{:02x}:{:02x}:{}", major(device), minor(device), file.ino());
    locks.lines().find_map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            [_, "FLOCK" | "POSIX", _, _, process, file, ..] if *file == file_key => {
                process.parse().ok()
            }
            _ => None,
        }
    })
}

pub(crate) fn lock_held_error(process: Option<u32>) -> io::Error {
    let holder = process.map_or_else(
        || "another process".to_owned(),
        |process| format!("process {process}"),
    );
    io::Error::new(io::ErrorKind::WouldBlock, holder)
}
