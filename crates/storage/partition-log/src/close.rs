//! Closes a log, or frees its memory, after writing the state that exists only in memory.
//!
//! Creating a file costs more than reading a small log. When many logs are closed together, the
//! small ones therefore get no indexes and no producer snapshot. A missing index makes the next
//! start, and Kafka, derive both from the segment. The leader epoch checkpoint is always written,
//! because no checksum covers the epochs in the batches.

use std::sync::Arc;

use environment::File;

use crate::environment::LogState;
use crate::error::{IoContext, LogError};
use crate::log::{FlushState, PartitionLog};
use crate::names::{FileKind, LEADER_EPOCHS_FILE, file_name};

/// Maximum size of a log that is scanned at startup instead of having its derived files written.
const SMALL_LOG_BYTES_MAX: u64 = 64 << 10;

impl PartitionLog {
    /// Writes all in-memory state, flushes the log (blocking) and closes its files. If the log is
    /// used afterwards, it must be closed again.
    ///
    /// After an error, the log does not count as cleanly closed.
    pub fn close_clean(&mut self) -> Result<(), LogError> {
        if self.exists && self.has_unflushed_state() {
            self.flush_blocking()?;
        }
        self.finish_close();
        Ok(())
    }

    /// Writes all in-memory state without flushing. The caller must then flush the whole volume and
    /// call [`PartitionLog::finish_close`], with no appends in between.
    pub fn begin_close(&mut self) -> Result<(), LogError> {
        if !self.exists || !self.has_unflushed_state() {
            return Ok(());
        }
        self.prepare_epoch_checkpoint()?;
        if self.is_small_and_unindexed() {
            self.remove_stale_files()?;
            self.save_epochs()?;
        } else {
            self.write_in_memory_state()?;
        }
        self.release_files();
        Ok(())
    }

    /// Returns whether the log is one small segment without index entries on disk, from which all
    /// of its state can be derived.
    pub(crate) fn is_small_and_unindexed(&self) -> bool {
        let [segment] = self.segments.as_slice() else {
            return false;
        };
        let is_derivable = segment.base == self.log_start
            && self.corrupt_ranges.is_empty()
            && !segment.has_transaction_index;
        (1..=SMALL_LOG_BYTES_MAX).contains(&segment.size)
            && !segment.offset_index.has_saved_entries()
            && !segment.time_index.has_saved_entries()
            && is_derivable
            && !self.was_cleaned()
    }

    /// Removes the files of a small log that the next start would otherwise trust.
    fn remove_stale_files(&mut self) -> Result<(), LogError> {
        self.release_reserved()?;
        let base = self.active_segment_base();
        for kind in [FileKind::OffsetIndex, FileKind::TimeIndex] {
            self.files.remove(&file_name(base, kind))?;
        }
        Ok(())
    }

    /// Removes the leader epoch checkpoint if it has to be written again, because ext4 flushes a
    /// file that is renamed over another. After a crash in between, the epochs are rebuilt from the
    /// batches.
    fn prepare_epoch_checkpoint(&mut self) -> Result<(), LogError> {
        let Some(epochs) = self.epochs.as_deref().filter(|_| self.epochs_unsaved) else {
            return Ok(());
        };
        // The next start would discard an epoch without batches, so it is no reason to write.
        let mut with_batches = epochs.clone();
        with_batches.truncate_from_end(self.log_end);
        if self.read_epoch_checkpoint()? == Some(with_batches) {
            self.epochs_unsaved = false;
            return Ok(());
        }
        self.files.remove(LEADER_EPOCHS_FILE)
    }

    /// Marks the log as flushed and closes its files.
    pub fn finish_close(&mut self) {
        if !self.exists {
            return;
        }
        self.recovery_point = self.log_end;
        self.flush_state = FlushState {
            startup_end_offset: self.flush_state.startup_end_offset,
            ..FlushState::default()
        };
        self.release_files();
        self.unload_state();
        self.publish_state(LogState::Closed);
    }

    /// Returns whether any data or state may not be durable yet.
    fn has_unflushed_state(&self) -> bool {
        let has_unflushed_metadata = self.epochs_unsaved
            || self.flush_state.epochs_unflushed
            || self.flush_state.topic_id_unflushed;
        self.writer.is_some() || self.log_end > self.recovery_point || has_unflushed_metadata
    }

    /// Writes the state that exists only in memory. Returns the active segment's index files.
    fn write_in_memory_state(&mut self) -> Result<Vec<Arc<dyn File>>, LogError> {
        let mut files = Vec::new();
        if self.writer.is_some() {
            self.seal()?;
            for segment in &mut self.segments {
                segment.save_indexes(&self.files)?;
            }
            self.write_snapshot()?;
            for kind in [FileKind::OffsetIndex, FileKind::TimeIndex] {
                let base = self.active_segment_base();
                files.push(self.files.create(base, kind)?);
            }
            self.flush_state.directory_changed = true;
        }
        self.save_epochs()?;
        Ok(files)
    }

    fn flush_blocking(&mut self) -> Result<(), LogError> {
        let mut files = self.write_in_memory_state()?;
        files.extend(self.files_to_flush(self.log_end)?);
        for kind in [FileKind::Snapshot, FileKind::Window] {
            let path = self.files.path(&file_name(self.log_end, kind));
            files.extend(
                self.files
                    .disk()
                    .open(&path, environment::OpenMode::ReadWrite)
                    .ok(),
            );
        }
        for file in files {
            file.sync_data()
                .context(|| format!("flushing {}", self.path().display()))?;
        }
        Ok(())
    }

    /// Frees the state of an idle log that can be reloaded from disk, writing it first if
    /// necessary.
    pub fn release_memory(&mut self) -> Result<(), LogError> {
        if self.writer.is_some() {
            for segment in &mut self.segments {
                segment.save_indexes(&self.files)?;
            }
            if self
                .producers
                .as_ref()
                .is_some_and(|producers| !producers.is_empty())
            {
                self.write_snapshot()?;
            }
            self.save_epochs()?;
            self.release_reserved()?;
        }
        self.unload_state();
        Ok(())
    }

    fn unload_state(&mut self) {
        self.writer = None;
        self.producers = None;
        if !self.epochs_unsaved {
            self.epochs = None;
        }
        self.position_cache.clear();
        self.segments.shrink_to_fit();
    }
}
