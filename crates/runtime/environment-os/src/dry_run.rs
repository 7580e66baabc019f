//! A file system for dry runs, which checks changes and keeps them in memory without touching the
//! disk.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use codec::External;
use environment::{Disk, DiskUsage, Entry, File, OpenMode};
use fail_stop::{Mutex, MutexGuard};
use rustix::fs::{Access, AtFlags, CWD};

use crate::OsDisk;
use crate::locks::{find_lock_holder, lock_held_error};

/// An in-memory overlay on the local file system. A change fails if the process lacks permission
/// for it or the volume is full.
#[derive(Debug, Default)]
pub struct DryRunDisk {
    changes: Mutex<BTreeMap<PathBuf, OverlayEntry>>,
    ignores_locks: bool,
    /// IDs of the processes whose locks were ignored.
    lock_holders: Mutex<BTreeSet<u32>>,
}

/// The overlay's entry for a path.
#[derive(Clone, Debug)]
enum OverlayEntry {
    Removed,
    Directory,
    File(Arc<DryRunFile>),
}

impl DryRunDisk {
    /// Creates an overlay that can lock a directory even if another process holds its lock.
    #[must_use]
    pub fn ignoring_locks() -> Self {
        Self {
            ignores_locks: true,
            ..Self::default()
        }
    }

    pub fn lock_holders(&self) -> BTreeSet<u32> {
        self.lock_holders.lock().clone()
    }

    fn changes(&self) -> MutexGuard<'_, BTreeMap<PathBuf, OverlayEntry>> {
        self.changes.lock()
    }

    fn record_change(&self, path: &Path, change: OverlayEntry) {
        self.changes().insert(path.to_owned(), change);
    }

    /// Returns the overlay's entry for `path`, or `None` if the path is unchanged.
    fn change_at(&self, path: &Path) -> Option<OverlayEntry> {
        let changes = self.changes();
        let is_removed = |parent| matches!(changes.get(parent), Some(OverlayEntry::Removed));
        let change = changes.get(path).cloned();
        change.or_else(|| {
            let mut parents = path.ancestors().skip(1);
            parents.any(is_removed).then_some(OverlayEntry::Removed)
        })
    }

    fn is_dir(&self, path: &Path) -> bool {
        match self.change_at(path) {
            Some(change) => matches!(change, OverlayEntry::Directory),
            None => or_current_dir(path).is_dir(),
        }
    }

    /// Checks that this process may create and remove files in the directory of `path`, and that
    /// the volume has space.
    fn check_writable(&self, path: &Path) -> io::Result<()> {
        let directory = path.parent().unwrap_or(path);
        match self.change_at(directory) {
            Some(OverlayEntry::Directory) => return Ok(()),
            Some(OverlayEntry::Removed) => return Err(io::ErrorKind::NotFound.into()),
            Some(OverlayEntry::File(_)) => return Err(io::ErrorKind::NotADirectory.into()),
            None => {}
        }
        check_access(
            or_current_dir(directory),
            Access::WRITE_OK | Access::EXEC_OK,
        )?;
        match is_full(or_current_dir(directory))? {
            true => Err(io::ErrorKind::StorageFull.into()),
            false => Ok(()),
        }
    }
}

/// Returns whether a volume has no space left for this process. The last blocks are reserved for
/// root. A file system that reports no size is never full.
fn is_full(path: &Path) -> io::Result<bool> {
    let volume = rustix::fs::statvfs(path)?;
    let free = match rustix::process::geteuid().is_root() {
        true => volume.f_bfree,
        false => volume.f_bavail,
    };
    Ok(volume.f_blocks > 0 && free == 0)
}

fn or_current_dir(path: &Path) -> &Path {
    match path.as_os_str().is_empty() {
        true => Path::new("."),
        false => path,
    }
}

fn check_access(path: &Path, access: Access) -> io::Result<()> {
    Ok(rustix::fs::accessat(CWD, path, access, AtFlags::EACCESS)?)
}

impl Disk for DryRunDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let creates = matches!(mode, OpenMode::Create | OpenMode::Truncate);
        let file = match self.change_at(path) {
            Some(OverlayEntry::File(file)) => file,
            Some(OverlayEntry::Directory) => return Err(io::ErrorKind::IsADirectory.into()),
            None if path.exists() => {
                let file = OsDisk.open(path, OpenMode::Read)?;
                if mode == OpenMode::Read {
                    return Ok(file);
                }
                check_access(path, Access::WRITE_OK)?;
                let len = file.len()?;
                Arc::new(DryRunFile(Mutex::new(Content::Stored { file, len })))
            }
            _ if creates => {
                self.check_writable(path)?;
                Arc::new(DryRunFile(Mutex::new(Content::Written(Vec::new()))))
            }
            _ => return Err(io::ErrorKind::NotFound.into()),
        };
        if mode == OpenMode::Truncate {
            file.set_len(0)?;
        }
        self.record_change(path, OverlayEntry::File(Arc::clone(&file)));
        Ok(file)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        let stored = match self.change_at(path) {
            Some(OverlayEntry::Removed) => return Err(io::ErrorKind::NotFound.into()),
            Some(OverlayEntry::File(_)) => return Err(io::ErrorKind::NotADirectory.into()),
            Some(OverlayEntry::Directory) => Vec::new(),
            None => OsDisk.list(path)?,
        };
        let by_name = |entry: Entry| (entry.name.clone(), entry);
        let mut entries: BTreeMap<String, Entry> = stored.into_iter().map(by_name).collect();
        for (changed, change) in self.changes().iter() {
            let Some(name) = changed
                .file_name()
                .filter(|_| changed.parent() == Some(path))
            else {
                continue;
            };
            let name = name.to_string_lossy().into_owned();
            let (is_dir, len) = match change {
                OverlayEntry::Removed => {
                    entries.remove(&name);
                    continue;
                }
                OverlayEntry::Directory => (true, 0),
                OverlayEntry::File(file) => (false, file.len()?),
            };
            let entry = Entry {
                name: name.clone(),
                is_dir,
                len,
            };
            entries.insert(name, entry);
        }
        Ok(entries.into_values().collect())
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        let mut missing = Vec::new();
        for directory in path.ancestors() {
            if self.is_dir(directory) {
                break;
            }
            if self.exists(directory) {
                return Err(io::ErrorKind::NotADirectory.into());
            }
            missing.push(directory);
        }
        for directory in missing.into_iter().rev() {
            self.check_writable(directory)?;
            self.record_change(directory, OverlayEntry::Directory);
        }
        Ok(())
    }

    /// Renames a file. A dry run does not move directories.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        if self.is_dir(from) {
            return Err(io::ErrorKind::Unsupported.into());
        }
        self.open(from, OpenMode::ReadWrite)?;
        self.check_writable(from)?;
        self.check_writable(to)?;
        let mut changes = self.changes();
        if let Some(file) = changes.insert(from.to_owned(), OverlayEntry::Removed) {
            changes.insert(to.to_owned(), file);
        }
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        if !self.exists(path) {
            return Err(io::ErrorKind::NotFound.into());
        }
        self.check_writable(path)?;
        self.record_change(path, OverlayEntry::Removed);
        Ok(())
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.remove_file(path)?;
        self.changes()
            .retain(|changed, _| changed == path || !changed.starts_with(path));
        Ok(())
    }

    fn exists(&self, path: &Path) -> bool {
        match self.change_at(path) {
            Some(change) => !matches!(change, OverlayEntry::Removed),
            None => path.exists(),
        }
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        match self.is_dir(path) {
            true => Ok(()),
            false => Err(io::ErrorKind::NotFound.into()),
        }
    }

    fn usage(&self, path: &Path) -> io::Result<DiskUsage> {
        let stored = path.ancestors().find(|path| or_current_dir(path).exists());
        OsDisk.usage(or_current_dir(stored.unwrap_or(path)))
    }

    fn boot_and_mount_id(&self, path: &Path) -> io::Result<String> {
        OsDisk.boot_and_mount_id(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send + Sync>> {
        match fs::metadata(path) {
            Ok(file) => {
                check_access(path, Access::WRITE_OK)?;
                match find_lock_holder(&file) {
                    Some(process) if self.ignores_locks => {
                        self.lock_holders.lock().insert(process);
                    }
                    Some(process) => return Err(lock_held_error(Some(process))),
                    None => {}
                }
            }
            Err(_) => self.check_writable(path)?,
        }
        Ok(Box::new(()))
    }
}

/// A file whose changes are kept in memory.
#[derive(Debug)]
struct DryRunFile(Mutex<Content>);

#[derive(Debug)]
enum Content {
    /// The first `len` bytes of a real file that has not been written to.
    Stored {
        file: Arc<dyn File>,
        len: u64,
    },
    Written(Vec<u8>),
}

impl Content {
    fn make_writable(&mut self) -> io::Result<&mut Vec<u8>> {
        if let Self::Stored { file, len } = self {
            let mut bytes = vec![0; to_usize(*len)?];
            file.read_exact_at(&mut bytes, 0)?;
            *self = Self::Written(bytes);
        }
        match self {
            Self::Written(bytes) => Ok(bytes),
            Self::Stored { .. } => unreachable!("it has just been read"),
        }
    }
}

fn to_usize(len: u64) -> io::Result<usize> {
    usize::try_from(len).map_err(io::Error::other)
}

impl DryRunFile {
    fn content(&self) -> MutexGuard<'_, Content> {
        self.0.lock()
    }
}

impl External for DryRunFile {
    fn read_exact_at(&self, buffer: &mut [u8], position: u64) -> io::Result<()> {
        let end = position + buffer.len() as u64;
        match &*self.content() {
            Content::Stored { file, len } if end <= *len => file.read_exact_at(buffer, position),
            Content::Written(bytes) if end <= bytes.len() as u64 => {
                buffer.copy_from_slice(&bytes[to_usize(position)?..to_usize(end)?]);
                Ok(())
            }
            _ => Err(io::ErrorKind::UnexpectedEof.into()),
        }
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}

impl File for DryRunFile {
    fn len(&self) -> io::Result<u64> {
        match &*self.content() {
            Content::Stored { len, .. } => Ok(*len),
            Content::Written(bytes) => Ok(bytes.len() as u64),
        }
    }

    fn write_all_at(&self, parts: &[&[u8]], position: u64) -> io::Result<()> {
        let (mut content, start) = (self.content(), to_usize(position)?);
        let bytes = content.make_writable()?;
        let parts = parts.concat();
        let end = start + parts.len();
        if bytes.len() < end {
            bytes.resize(end, 0);
        }
        bytes[start..end].copy_from_slice(&parts);
        Ok(())
    }

    fn set_len(&self, new_len: u64) -> io::Result<()> {
        let mut content = self.content();
        match &mut *content {
            Content::Stored { len, .. } if new_len <= *len => *len = new_len,
            _ => content.make_writable()?.resize(to_usize(new_len)?, 0),
        }
        Ok(())
    }

    fn reserve(&self, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn as_external(self: Arc<Self>) -> Arc<dyn External> {
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Applies every kind of change to a directory that contains `a/old` and `a/kept`.
    fn apply_changes(disk: &dyn Disk, dir: &Path) -> io::Result<()> {
        let (old, new) = (dir.join("a/old"), dir.join("b/c/new"));
        disk.write_atomically(&old, b"changed")?;
        disk.create_dir_all(&dir.join("b/c"))?;
        let file = disk.open(&new, OpenMode::Create)?;
        file.write_all_at(&[b"one", b"two"], 1)?;
        file.set_len(5)?;
        disk.rename(&new, &dir.join("b/renamed"))?;
        disk.create_dir_all(&dir.join("d/e"))?;
        disk.remove_dir_all(&dir.join("d"))?;
        let kept = disk.open(&dir.join("a/kept"), OpenMode::ReadWrite)?;
        kept.set_len(3)
    }

    /// Returns the paths and contents of everything under a directory.
    fn read_tree(disk: &dyn Disk, dir: &Path) -> Vec<(PathBuf, Vec<u8>)> {
        let mut files = Vec::new();
        for entry in disk.list(dir).expect("listed") {
            let path = dir.join(&entry.name);
            if entry.is_dir {
                files.push((path.clone(), Vec::new()));
                files.extend(read_tree(disk, &path));
            } else {
                let content = disk.read(&path).expect("read");
                assert_eq!(content.len() as u64, entry.len);
                files.push((path, content));
            }
        }
        files
    }

    #[test]
    fn dry_run_changes_exist_only_in_memory() {
        let dir = tempfile::tempdir().expect("a folder");
        let dir = dir.path();
        fs::create_dir(dir.join("a")).expect("created");
        fs::write(dir.join("a/old"), "old").expect("written");
        fs::write(dir.join("a/kept"), "kept").expect("written");
        let before = read_tree(&OsDisk, dir);
        let dry = DryRunDisk::default();
        apply_changes(&dry, dir).expect("allowed");
        assert_eq!(read_tree(&OsDisk, dir), before);
        let expected = read_tree(&dry, dir);
        apply_changes(&OsDisk, dir).expect("allowed");
        assert_eq!(read_tree(&OsDisk, dir), expected);
    }

    #[test]
    fn dry_run_fails_with_same_errors_as_real_disk() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join("file");
        fs::write(&file, "").expect("written");
        let dry = DryRunDisk::default();
        for disk in [&dry as &dyn Disk, &OsDisk] {
            let kind = |result: io::Result<()>| result.expect_err("impossible").kind();
            let below = file.join("below");
            assert_eq!(
                kind(disk.create_dir_all(&below)),
                io::ErrorKind::NotADirectory
            );
            let missing = dir.path().join("missing");
            assert_eq!(kind(disk.remove_file(&missing)), io::ErrorKind::NotFound);
            let opened = disk.open(&missing, OpenMode::ReadWrite).map(drop);
            assert_eq!(kind(opened), io::ErrorKind::NotFound);
        }
        let path = dir.path().join(".lock");
        let guard = OsDisk.lock(&path).expect("free");
        let message = dry.lock(&path).err().expect("held").to_string();
        assert!(
            message.contains(&std::process::id().to_string()),
            "{message}"
        );
        let ignoring = DryRunDisk::ignoring_locks();
        assert!(ignoring.lock(&path).is_ok());
        assert_eq!(ignoring.lock_holders(), [std::process::id()].into());
        drop(guard);
        assert!(dry.lock(&path).is_ok());
    }
}
