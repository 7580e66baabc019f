//! Open files on a simulated disk.

use std::any::Any;
use std::fmt;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use codec::External;
use environment::File;

use super::content::Snapshot;
use super::{DiskOperation, State};

pub struct SimFile {
    state: Arc<Mutex<State>>,
    file: usize,
    path: String,
    /// The first injected error of a read.
    read_failure: OnceLock<io::ErrorKind>,
}

#[derive(Debug)]
pub(crate) struct PendingFlush {
    snapshot: Snapshot,
}

impl fmt::Debug for SimFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SimFile({})", self.path)
    }
}

impl SimFile {
    pub(super) fn new(state: Arc<Mutex<State>>, file: usize, path: String) -> Self {
        Self {
            state,
            file,
            path,
            read_failure: OnceLock::new(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the path under which the file was opened.
    #[must_use]
    pub fn path(&self) -> &str {
        &self.path
    }

    pub(crate) fn begin_flush(&self) -> PendingFlush {
        PendingFlush {
            snapshot: self.state().contents[self.file].begin_flush(),
        }
    }

    pub(crate) fn end_flush(&self, flushing: PendingFlush) -> io::Result<()> {
        let mut state = self.state();
        let checked = state.apply_faults(DiskOperation::Flush, &self.path);
        let content = &mut state.contents[self.file];
        match &checked {
            Ok(()) => content.end_flush(flushing.snapshot),
            Err(_) => content.fail_flush(),
        }
        checked
    }

    /// Simulates a torn write by writing a random prefix of `parts`.
    fn write_torn(&self, state: &mut State, parts: &[&[u8]], mut position: u64) {
        let all = parts.iter().map(|part| part.len() as u64).sum::<u64>();
        let mut remaining = state.random.below(all + 1);
        for part in parts {
            let len = remaining.min(part.len() as u64);
            let prefix = usize::try_from(len).ok().and_then(|len| part.get(..len));
            let written = prefix.map(|prefix| state.contents[self.file].write(prefix, position));
            debug_assert!(matches!(written, Some(Ok(()))), "it fits in memory");
            position += len;
            remaining -= len;
        }
        state.update_used_bytes();
    }

    fn check_space(state: &State, file: usize, end: u64) -> io::Result<()> {
        let growth = end.saturating_sub(state.contents[file].len());
        if state.used_bytes + growth > state.capacity {
            Err(io::ErrorKind::StorageFull.into())
        } else {
            Ok(())
        }
    }
}

impl External for SimFile {
    fn read_exact_at(&self, buffer: &mut [u8], position: u64) -> io::Result<()> {
        let mut state = self.state();
        state
            .apply_faults(DiskOperation::Read, &self.path)
            .inspect_err(|error| {
                self.read_failure.get_or_init(|| error.kind());
            })?;
        state.contents[self.file].read(buffer, position)
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}

impl File for SimFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.state().contents[self.file].len())
    }

    fn write_all_at(&self, parts: &[&[u8]], mut position: u64) -> io::Result<()> {
        let mut state = self.state();
        if let Err(error) = state.apply_faults(DiskOperation::Write, &self.path) {
            self.write_torn(&mut state, parts, position);
            return Err(error);
        }
        for part in parts {
            let before = state.contents[self.file].len();
            Self::check_space(&state, self.file, position + part.len() as u64)?;
            state.contents[self.file].write(part, position)?;
            position += part.len() as u64;
            let after = state.contents[self.file].len();
            state.used_bytes += after - before;
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        let mut state = self.state();
        state.apply_faults(DiskOperation::Write, &self.path)?;
        Self::check_space(&state, self.file, len)?;
        if len < state.contents[self.file].len() {
            state.record_truncation(Path::new(&self.path));
        }
        state.contents[self.file].set_len(usize::try_from(len).map_err(io::Error::other)?);
        state.update_used_bytes();
        Ok(())
    }

    fn reserve(&self, len: u64) -> io::Result<()> {
        let mut state = self.state();
        state.apply_faults(DiskOperation::Write, &self.path)?;
        state.max_preallocation = state.max_preallocation.max(len);
        Self::check_space(&state, self.file, len)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.state().record_flush(&self.path);
        let flushing = self.begin_flush();
        self.end_flush(flushing)
    }

    fn read_failure(&self) -> Option<io::Error> {
        self.read_failure.get().copied().map(io::Error::from)
    }

    fn as_external(self: Arc<Self>) -> Arc<dyn External> {
        self
    }
}
