//! Implements [`Disk`] and [`File`] on the local file system.

mod mount_id;

use std::any::Any;
use std::fs;
use std::io::{self, IoSlice, IoSliceMut};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use codec::External;
use environment::{Disk, DiskUsage, Entry, File, FileId, OpenMode};
use rustix::fs::FallocateFlags;
use rustix::io::{Errno, ReadWriteFlags};

use crate::data_threads::run_blocking;
use crate::locks::FileLock;

/// Maximum number of slices per `pwritev`. The kernel's limit is 1024.
const SLICES_MAX: usize = 64;

/// Read errors that indicate a storage failure, as opposed to a socket error or a lack of
/// resources.
const STORAGE_ERRORS: [Errno; 7] = [
    Errno::IO,
    Errno::BADMSG,
    Errno::UCLEAN,
    Errno::NODATA,
    Errno::NXIO,
    Errno::REMOTEIO,
    Errno::STALE,
];

#[derive(Clone, Copy, Debug, Default)]
pub struct OsDisk;

fn status_change_time(file: &fs::Metadata) -> Option<SystemTime> {
    let (seconds, nanos) = (file.ctime().try_into(), file.ctime_nsec().try_into());
    UNIX_EPOCH.checked_add(Duration::new(seconds.ok()?, nanos.ok()?))
}

impl Disk for OsDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let mut options = fs::OpenOptions::new();
        options.read(true);
        match mode {
            OpenMode::Read => {}
            OpenMode::ReadWrite => {
                options.write(true);
            }
            OpenMode::Create => {
                options.write(true).create(true).truncate(false);
            }
            OpenMode::Truncate => {
                options.write(true).create(true).truncate(true);
            }
        }
        let file = options.open(path)?;
        Ok(Arc::new(OsFile {
            file,
            device: OnceLock::new(),
            written_end: AtomicU64::new(0),
            read_failure: OnceLock::new(),
        }))
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            let is_dir = entry.file_type()?.is_dir();
            let len = if is_dir {
                0
            } else {
                let metadata = match entry.metadata() {
                    Ok(link) if link.is_symlink() => fs::metadata(entry.path()).or(Ok(link)),
                    metadata => metadata,
                };
                match metadata {
                    Ok(metadata) => metadata.len(),
                    // The file was removed after it was listed.
                    Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                    Err(error) => return Err(error),
                }
            };
            entries.push(Entry {
                name: entry.file_name().to_string_lossy().into_owned(),
                is_dir,
                len,
            });
        }
        entries.sort();
        Ok(entries)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir_all(path)
    }

    fn exists(&self, path: &Path) -> bool {
        path.exists()
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        Ok(fs::metadata(path)?.len())
    }

    fn file_id(&self, path: &Path) -> io::Result<FileId> {
        let file = fs::metadata(path)?;
        Ok(FileId {
            device: file.dev(),
            inode: file.ino(),
            created_at: file.created().ok(),
            changed_at: status_change_time(&file),
        })
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let path = if path.as_os_str().is_empty() {
            Path::new(".")
        } else {
            path
        };
        let directory = fs::File::open(path)?;
        run_blocking(|| directory.sync_all())
    }

    fn sync_volume(&self, path: &Path) -> io::Result<()> {
        Ok(rustix::fs::syncfs(fs::File::open(path)?)?)
    }

    fn usage(&self, path: &Path) -> io::Result<DiskUsage> {
        let volume = rustix::fs::statvfs(path)?;
        Ok(DiskUsage {
            total: volume.f_blocks.saturating_mul(volume.f_frsize),
            available: volume.f_bavail.saturating_mul(volume.f_frsize),
        })
    }

    fn boot_and_mount_id(&self, path: &Path) -> io::Result<String> {
        mount_id::read_boot_and_mount_id(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send + Sync>> {
        Ok(Box::new(FileLock::acquire(path)?))
    }

    fn run_on_threads(&self, threads: usize, work: &(dyn Fn() + Sync)) {
        std::thread::scope(|scope| {
            for _ in 1..threads {
                // If a thread cannot be created, the others do its share.
                let _ = std::thread::Builder::new()
                    .name("recovery".into())
                    .spawn_scoped(scope, work);
            }
            work();
        });
    }
}

#[derive(Debug)]
pub struct OsFile {
    file: fs::File,
    /// The device number. Flush parallelism is limited per device.
    device: OnceLock<u64>,
    /// The highest end position written through this handle.
    written_end: AtomicU64,
    /// The first storage error of a read.
    read_failure: OnceLock<Errno>,
}

/// Data within this many bytes of the last written position is assumed to be in the page cache.
const RECENT_BYTES: u64 = 16 << 20;
/// The smallest unit of the page cache.
const PAGE_BYTES: u64 = 4096;

impl OsFile {
    /// Returns whether `position` is within the last [`RECENT_BYTES`] written through this handle.
    fn is_recent(&self, position: u64) -> bool {
        let written_end = self.written_end.load(Ordering::Relaxed);
        position < written_end && position + RECENT_BYTES >= written_end
    }

    /// Returns whether the range is in the page cache, judging by its first and last byte.
    pub(crate) fn is_in_memory(&self, position: u64, len: u64) -> bool {
        if self.is_recent(position) {
            return true;
        }
        let last = position + len.saturating_sub(1);
        let spans_pages = position / PAGE_BYTES != last / PAGE_BYTES;
        std::iter::once(position)
            .chain(spans_pages.then_some(last))
            .all(|position| {
                let mut byte = [0];
                let mut slices = [IoSliceMut::new(&mut byte)];
                let read =
                    rustix::io::preadv2(&self.file, &mut slices, position, ReadWriteFlags::NOWAIT);
                // If the file system does not support `RWF_NOWAIT`, send the range and risk
                // blocking.
                !matches!(read, Err(Errno::AGAIN))
            })
    }

    /// Records and logs the error of a read or of `sendfile`, if it is the first storage error.
    pub(crate) fn record_read_error(&self, error: &io::Error) {
        let errno = Errno::from_io_error(error).filter(|errno| STORAGE_ERRORS.contains(errno));
        if errno.is_some_and(|errno| self.read_failure.set(errno).is_ok()) {
            let link = format!("/proc/self/fd/{}", self.file.as_raw_fd());
            let path = fs::read_link(link).unwrap_or_default();
            tracing::error!(path = %path.display(), %error, "cannot read a file: check its disk");
        }
    }

    pub(crate) fn device(&self) -> u64 {
        // If `fstat` fails, the next operation on the file will report the error.
        *self
            .device
            .get_or_init(|| self.file.metadata().map_or(0, |metadata| metadata.dev()))
    }
}

impl AsFd for OsFile {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }
}

impl External for OsFile {
    fn read_exact_at(&self, buffer: &mut [u8], position: u64) -> io::Result<()> {
        let read = self.file.read_exact_at(buffer, position);
        read.inspect_err(|error| self.record_read_error(error))
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}

impl File for OsFile {
    fn len(&self) -> io::Result<u64> {
        // A leader calls this for every append. Unlike `fstat`, it reads no timestamps, which would
        // make the next write update them. All other operations ignore the file position.
        Ok(rustix::fs::seek(&self.file, rustix::fs::SeekFrom::End(0))?)
    }

    fn write_all_at(&self, parts: &[&[u8]], mut position: u64) -> io::Result<()> {
        let len: usize = parts.iter().map(|part| part.len()).sum();
        self.written_end
            .fetch_max(position + len as u64, Ordering::Relaxed);
        if let [part] = parts {
            return self.file.write_all_at(part, position);
        }
        for parts in parts.chunks(SLICES_MAX) {
            let mut slices = [IoSlice::new(&[]); SLICES_MAX];
            for (slice, part) in slices.iter_mut().zip(parts) {
                *slice = IoSlice::new(part);
            }
            let mut rest = slices.get_mut(..parts.len()).unwrap_or_default();
            IoSlice::advance_slices(&mut rest, 0);
            while !rest.is_empty() {
                match rustix::io::pwritev(&self.file, rest, position) {
                    Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                    Ok(written) => {
                        position += written as u64;
                        IoSlice::advance_slices(&mut rest, written);
                    }
                    Err(Errno::INTR) => {}
                    Err(error) => return Err(error.into()),
                }
            }
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn reserve(&self, len: u64) -> io::Result<()> {
        match rustix::fs::fallocate(&self.file, FallocateFlags::KEEP_SIZE, 0, len) {
            Ok(()) | Err(Errno::OPNOTSUPP | Errno::NOSYS) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    fn sync_data(&self) -> io::Result<()> {
        run_blocking(|| self.file.sync_data())
    }

    fn read_failure(&self) -> Option<io::Error> {
        self.read_failure.get().copied().map(io::Error::from)
    }

    fn as_external(self: Arc<Self>) -> Arc<dyn External> {
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn vectored_write_to_preallocated_file_round_trips() {
        let dir = tempfile::tempdir().expect("a directory");
        let disk = OsDisk;
        let path = dir.path().join("a/b");
        disk.create_dir_all(&path).expect("made");
        let file = disk
            .open(&path.join("f"), OpenMode::Create)
            .expect("opened");
        file.reserve(1 << 20).expect("reserved");
        assert!(file.is_empty().expect("known"));
        let parts: Vec<Vec<u8>> = (0..150_u8).map(|n| vec![n; usize::from(n)]).collect();
        let slices: Vec<&[u8]> = parts.iter().map(Vec::as_slice).collect();
        file.write_all_at(&slices, 3).expect("written");
        let mut expected = vec![0; 3];
        expected.extend(parts.concat());
        assert_eq!(disk.read(&path.join("f")).expect("read"), expected);
        file.sync_data().expect("flushed");
        disk.sync_dir(&path).expect("flushed");
        disk.sync_volume(&path).expect("flushed");
        assert_eq!(
            disk.list(&path).expect("listed"),
            [Entry {
                name: "f".into(),
                is_dir: false,
                len: expected.len() as u64
            }]
        );
        disk.write_atomically(&path.join("f"), b"new")
            .expect("replaced");
        assert_eq!(disk.read(&path.join("f")).expect("read"), b"new");
    }

    #[test]
    fn file_id_survives_changes_that_leave_one_of_its_properties() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let id = OsDisk.file_id(file.path()).expect("known");
        let created_at = file.as_file().metadata().and_then(|it| it.created()).ok();
        assert_eq!(id.created_at, created_at);
        let other = FileId {
            device: id.device,
            inode: id.inode + 1,
            created_at: Some(UNIX_EPOCH),
            changed_at: Some(UNIX_EPOCH),
        };
        assert!(!id.may_be_same_file(other));
        let (inode, changed_at) = (id.inode, id.changed_at);
        assert!(id.may_be_same_file(FileId { inode, ..other }));
        assert!(id.may_be_same_file(FileId {
            changed_at,
            ..other
        }));
        let has_same_time = id.may_be_same_file(FileId {
            created_at,
            ..other
        });
        assert_eq!(has_same_time, created_at.is_some());
    }

    #[test]
    fn symbolic_link_is_listed_with_length_of_its_target() {
        let dir = tempfile::tempdir().expect("a directory");
        fs::write(dir.path().join("target"), b"abc").expect("written");
        std::os::unix::fs::symlink("target", dir.path().join("link")).expect("linked");
        assert_eq!(OsDisk.list(dir.path()).expect("listed")[0].len, 3);
    }

    #[test]
    fn only_storage_errors_are_remembered_as_read_failures() {
        // Reading the unmapped address zero fails with EIO.
        let memory = OsDisk.open(Path::new("/proc/self/mem"), OpenMode::Read);
        let memory = memory.expect("the file opens");
        let file = memory.as_any().downcast_ref::<OsFile>().expect("a file");
        file.record_read_error(&Errno::PIPE.into());
        file.record_read_error(&io::ErrorKind::UnexpectedEof.into());
        assert!(file.read_failure().is_none());
        file.read_exact_at(&mut [0], 0).expect_err("not mapped");
        let failure = file.read_failure().expect("a recorded failure");
        assert_eq!(Errno::from_io_error(&failure), Some(Errno::IO));
    }

    #[test]
    fn lock_is_exclusive_until_dropped() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join(".lock");
        let guard = OsDisk.lock(&path).expect("free");
        let error = OsDisk.lock(&path).err().expect("held");
        assert_eq!(error.kind(), io::ErrorKind::WouldBlock);
        drop(guard);
        OsDisk.lock(&path).expect("free again");
    }

    #[test]
    fn boot_id_and_usage_are_available() {
        let dir = tempfile::tempdir().expect("a directory");
        let id = OsDisk.boot_and_mount_id(dir.path()).expect("known");
        assert!(id.len() > 36, "{id}");
        assert!(OsDisk.usage(dir.path()).expect("known").total > 0);
    }
}
