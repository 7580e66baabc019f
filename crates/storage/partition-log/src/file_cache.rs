//! The open files of all logs: a process may have only so many.

mod sparing;

use std::collections::{HashMap, HashSet, VecDeque};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use environment::{Disk, File, OpenMode};
use types::Offset;

use crate::names::FileKind;
use sparing::SparingDisk;

/// Names a file for as long as a log is open, whatever its directory is called meanwhile.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct FileKey {
    pub(crate) log: u64,
    pub(crate) base: Offset,
    pub(crate) kind: FileKind,
}

/// Files that are kept open, shared by all logs of a process; the one unused longest makes space
/// (second chance).
///
/// Its lock is a leaf: nothing is called under it. A file that is pushed out while a reader holds
/// it stays open until the reader is done.
#[derive(Debug)]
pub struct FileCache {
    disk: Arc<dyn Disk>,
    capacity: usize,
    cached: Arc<Cached>,
}

/// What is open. Its lock is a leaf.
#[derive(Debug, Default)]
struct Cached(Mutex<Open>);

impl Cached {
    fn lock(&self) -> MutexGuard<'_, Open> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Closes the half that was opened first; false where nothing is open.
    fn close_half(&self) -> bool {
        let mut open = self.lock();
        let wanted = open.files.len().div_ceil(2);
        let mut closed = Vec::with_capacity(wanted);
        while closed.len() < wanted
            && let Some(oldest) = open.order.pop_front()
        {
            closed.extend(open.files.remove(&oldest));
        }
        open.note_evicted(&closed);
        // Closed after the lock is released: closing a file is a system call.
        drop(open);
        !closed.is_empty()
    }
}

#[derive(Debug, Default)]
struct Open {
    files: HashMap<FileKey, Slot>,
    /// Keys in the order in which they may have to go; holds every key of `files` once, and some
    /// that are gone.
    order: VecDeque<FileKey>,
    /// Files that were in use when they were evicted. Some may be closed by now.
    evicted: Vec<Weak<dyn File>>,
    next_log: u64,
}

impl Open {
    fn note_evicted(&mut self, slots: &[Slot]) {
        if self.evicted.len() == self.evicted.capacity() {
            self.forget_closed();
        }
        let files = slots.iter().map(|slot| &slot.file);
        let in_use = files.filter(|file| Arc::strong_count(file) > 1);
        self.evicted.extend(in_use.map(Arc::downgrade));
    }

    fn forget_closed(&mut self) {
        self.evicted.retain(|file| file.strong_count() > 0);
    }
}

#[derive(Debug)]
struct Slot {
    file: Arc<dyn File>,
    used: bool,
}

impl FileCache {
    /// Opens files of `disk` and keeps at most `capacity` of them.
    #[must_use]
    pub fn new(disk: Arc<dyn Disk>, capacity: usize) -> Self {
        let cached = Arc::<Cached>::default();
        Self {
            disk: Arc::new(SparingDisk {
                disk,
                cached: Arc::clone(&cached),
            }),
            capacity: capacity.max(1),
            cached,
        }
    }

    /// The disk whose files these are. Where an operation needs a file descriptor and the process has none left, cached files are
    /// closed for it.
    #[must_use]
    pub fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    /// How many files are open.
    #[must_use]
    pub fn open_count(&self) -> usize {
        self.lock().files.len()
    }

    /// How many evicted files readers still keep open.
    #[must_use]
    pub fn evicted_in_use(&self) -> usize {
        let mut open = self.lock();
        open.forget_closed();
        open.evicted.len()
    }

    fn lock(&self) -> MutexGuard<'_, Open> {
        self.cached.lock()
    }

    /// A number for a log that no other log of this process has.
    pub(crate) fn register_log(&self) -> u64 {
        let mut open = self.lock();
        open.next_log += 1;
        open.next_log
    }

    /// The open file of `key`, opened now if it is not.
    pub(crate) fn get(
        &self,
        key: FileKey,
        path: impl FnOnce() -> PathBuf,
        mode: OpenMode,
    ) -> io::Result<Arc<dyn File>> {
        if let Some(slot) = self.lock().files.get_mut(&key) {
            slot.used = true;
            return Ok(Arc::clone(&slot.file));
        }
        let file = self.disk.open(&path(), mode)?;
        self.insert(key, Arc::clone(&file));
        Ok(file)
    }

    /// Lets go of a file that is renamed away or removed.
    pub(crate) fn remove(&self, key: FileKey) {
        // Dropped after the lock: closing a file is a system call.
        let _closed = self.lock().files.remove(&key);
    }

    fn insert(&self, key: FileKey, file: Arc<dyn File>) {
        let mut closed = Vec::new();
        let mut open = self.lock();
        if open.files.insert(key, Slot { file, used: true }).is_none() {
            open.order.push_back(key);
        }
        // A key goes round once for each use since its last turn, so this ends: nothing is used
        // meanwhile.
        while open.files.len() > self.capacity
            && let Some(oldest) = open.order.pop_front()
        {
            let Some(slot) = open.files.get_mut(&oldest) else {
                continue;
            };
            if std::mem::take(&mut slot.used) {
                open.order.push_back(oldest);
            } else {
                closed.extend(open.files.remove(&oldest));
            }
        }
        open.note_evicted(&closed);
        let Open { files, order, .. } = &mut *open;
        if order.len() > 2 * files.len() + 64 {
            let mut seen = HashSet::with_capacity(files.len());
            order.retain(|key| files.contains_key(key) && seen.insert(*key));
        }
        drop(open);
        // Closed after the lock is released: closing a file is a system call.
        drop(closed);
    }
}
