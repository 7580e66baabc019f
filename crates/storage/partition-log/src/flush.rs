//! Flushing a log.
//!
//! `begin_flush` collects the files to flush, the caller flushes them outside the partition lock,
//! and `finish_flush` advances the recovery point.

use std::any::Any;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use codec::External;
use environment::{Disk, File};
use types::{Instant, Offset};

use crate::environment::LogState;
use crate::error::{IoContext, LogError};
use crate::log::{Flush, FlushScope, PartitionLog};
use crate::names::{FileKind, LEADER_EPOCHS_FILE, PARTITION_METADATA};

/// Adapts a directory to the `File` trait, so that it can be flushed along with files.
#[derive(Debug)]
pub(crate) struct DirectoryFile {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) path: PathBuf,
}

fn not_a_file() -> io::Error {
    io::Error::from(io::ErrorKind::IsADirectory)
}

impl External for DirectoryFile {
    fn read_exact_at(&self, _: &mut [u8], _: u64) -> io::Result<()> {
        Err(not_a_file())
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}

impl File for DirectoryFile {
    fn len(&self) -> io::Result<u64> {
        Err(not_a_file())
    }

    fn write_all_at(&self, _: &[&[u8]], _: u64) -> io::Result<()> {
        Err(not_a_file())
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Err(not_a_file())
    }

    fn reserve(&self, _: u64) -> io::Result<()> {
        Err(not_a_file())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.disk.sync_dir(&self.path)
    }

    fn as_external(self: Arc<Self>) -> Arc<dyn External> {
        self
    }
}

impl PartitionLog {
    /// Returns the scope of the flush that is due because of `flush.messages`, `flush.ms` or a
    /// rolled segment. Returns `None` while a flush is in flight.
    #[must_use]
    pub fn flush_due(&self, now: Instant) -> Option<FlushScope> {
        if self.flush_state.in_flight.is_some() || self.log_end <= self.recovery_point {
            return None;
        }
        if self.move_slot.holds_flushes() {
            return None;
        }
        let unflushed = u64::try_from(self.log_end - self.recovery_point).unwrap_or(0);
        let by_count = self
            .config
            .flush_messages
            .is_some_and(|limit| unflushed >= limit);
        let by_time = self
            .flush_deadline()
            .is_some_and(|deadline| deadline <= now);
        if by_count || by_time || self.is_start_held() || self.has_unflushed_suspects() {
            return Some(FlushScope::All);
        }
        (self.sealed_end() > self.recovery_point).then_some(FlushScope::Sealed)
    }

    /// Returns whether a flush is due, or can become due without further appends.
    #[must_use]
    pub fn has_pending_flush(&self) -> bool {
        self.log_end > self.recovery_point
            && (self.config.flush_ms.is_some()
                || self.config.flush_messages.is_some()
                || self.is_start_held()
                || self.has_unflushed_suspects()
                || self.sealed_end() > self.recovery_point)
    }

    /// Makes a flush due if suspect records are unflushed, because a scrub would skip them. Returns
    /// whether the scrub can start now.
    pub fn prepare_scrub(&mut self) -> bool {
        self.flush_state.suspect_end.get_or_insert(self.log_end);
        let is_ready = !self.has_unflushed_suspects();
        self.flush_state.suspect_end.take_if(|_| is_ready).is_some()
    }

    /// Returns whether the log may be corrupt, and awaits [`Self::prepare_scrub`].
    #[must_use]
    pub fn is_suspect(&self) -> bool {
        self.flush_state.suspect_end.is_some()
    }

    fn has_unflushed_suspects(&self) -> bool {
        self.flush_state
            .suspect_end
            .is_some_and(|it| it.min(self.log_end) > self.recovery_point)
    }

    /// Returns the time at which `flush.ms` requires a flush.
    #[must_use]
    pub fn flush_deadline(&self) -> Option<Instant> {
        Some(self.flush_state.oldest_unflushed_at? + self.config.flush_ms?)
    }

    fn sealed_end(&self) -> Offset {
        if self.segments.len() > 1 {
            self.active_segment_base()
        } else {
            Offset::ZERO
        }
    }

    /// Starts a flush and returns the files to flush. Returns `None` if there is nothing to do or a
    /// flush is already in flight; the next flush then covers the new records.
    ///
    /// May write the leader epoch checkpoint and indexes, and therefore fails if the disk is full.
    pub fn begin_flush(&mut self, scope: FlushScope) -> Result<Option<Flush>, LogError> {
        let up_to = match scope {
            FlushScope::All => self.log_end,
            FlushScope::Sealed => self.sealed_end(),
        };
        if self.flush_state.in_flight.is_some() || up_to <= self.recovery_point {
            return Ok(None);
        }
        let files = self.files_to_flush(up_to)?;
        self.flush_state.in_flight = Some(up_to);
        if up_to == self.log_end {
            self.flush_state.oldest_unflushed_at = None;
        }
        Ok(Some(Flush { files, up_to }))
    }

    pub(crate) fn files_to_flush(&mut self, up_to: Offset) -> Result<Vec<Arc<dyn File>>, LogError> {
        let mut files = Vec::new();
        let first = self.segment_index_for(self.recovery_point).unwrap_or(0);
        let last = self.segments.len().saturating_sub(1);
        let mut next = first;
        for (index, segment) in self.segments.iter_mut().enumerate().skip(first) {
            // Include an empty last segment: it may result from a truncation, which must be durable
            // too.
            if segment.base >= up_to && segment.base < self.log_end {
                break;
            }
            files.push(self.files.open(segment.base, FileKind::Log)?);
            if index < last {
                // Flush the indexes of sealed segments, because recovery does not rebuild indexes
                // below the recovery point unless they turn out to be invalid.
                segment.save_indexes(&self.files)?;
                if segment.offset_index.len() > 0 {
                    files.push(self.files.open(segment.base, FileKind::OffsetIndex)?);
                }
                if segment.time_index.len() > 0 {
                    files.push(self.files.open(segment.base, FileKind::TimeIndex)?);
                }
            }
            // Always flush the transaction index. The next roll may leave this whole segment below
            // the recovery point, where recovery would not notice a missing entry.
            if segment.has_unflushed_aborts {
                files.push(self.files.open(segment.base, FileKind::TransactionIndex)?);
            }
            next = index + 1;
        }
        files.extend(self.save_segment_list()?);
        self.save_epochs()?;
        if self.flush_state.epochs_unflushed {
            let path = self.files.path(LEADER_EPOCHS_FILE);
            let file = self
                .files
                .disk()
                .open(&path, environment::OpenMode::ReadWrite);
            files.push(file.context(|| format!("opening {}", path.display()))?);
            self.flush_state.epochs_unflushed = false;
        }
        for segment in self.segments.iter_mut().take(next).skip(first) {
            segment.has_unflushed_aborts = false;
        }
        if std::mem::take(&mut self.flush_state.topic_id_unflushed) {
            let path = self.files.path(PARTITION_METADATA);
            let file = self
                .files
                .disk()
                .open(&path, environment::OpenMode::ReadWrite);
            files.push(file.context(|| format!("opening {}", path.display()))?);
            self.flush_state.directory_changed = true;
        }
        let changed = std::mem::take(&mut self.flush_state.directory_changed);
        let parent = std::mem::take(&mut self.flush_state.parent_changed);
        if changed {
            files.push(self.directory_file(self.files.directory()));
        }
        if parent {
            files.push(self.directory_file(self.files.environment.path.clone()));
        }
        Ok(files)
    }

    fn directory_file(&self, path: PathBuf) -> Arc<dyn File> {
        Arc::new(DirectoryFile {
            disk: Arc::clone(self.files.environment.file_cache.disk()),
            path,
        })
    }

    /// Advances the recovery point after all files from [`PartitionLog::begin_flush`] were flushed,
    /// but not past a concurrent truncation. Do not call this after a failed flush; the directory
    /// goes offline instead.
    pub fn finish_flush(&mut self, up_to: Offset) {
        let Some(in_flight) = self.flush_state.in_flight.take() else {
            return;
        };
        let flushed = in_flight.min(up_to);
        if flushed > self.recovery_point {
            self.recovery_point = flushed;
            self.publish_state(LogState::Open);
        }
    }
}
