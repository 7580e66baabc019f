//! Closes a log, or frees its memory, after writing the state that exists only in memory.
//!
//! Creating a file costs more than reading a small log. When many logs are closed together, the
//! small ones therefore get no indexes and no producer snapshot. A missing index makes the next
//! start, and Kafka, derive both from the segment. The leader epoch checkpoint is always written,
//! because no checksum covers the epochs in the batches.

use std::sync::Arc;

use environment::{File, OpenMode};

use crate::directory::read_if_present;
use crate::environment::LogState;
use crate::error::{IoContext, LogError};
use crate::log::{FlushState, PartitionLog};
use crate::names::{FileKind, LEADER_EPOCHS_FILE, file_name};
use crate::segment_list::flush_list;

/// Maximum size of a log that is scanned at startup instead of having its derived files written.
const SMALL_LOG_BYTES_MAX: u64 = 64 << 10;

/// Returns whether the leader epoch checkpoint `new` only adds entries to `old`, and leaves them at
/// the same positions. No mixture of the two is then a valid checkpoint with a wrong entry.
fn can_overwrite(old: &[u8], new: &[u8]) -> bool {
    // The entries follow the lines with the version and the count.
    let old_entries = old.splitn(3, |byte| *byte == b'\n').nth(2);
    let new_entries = new.splitn(3, |byte| *byte == b'\n').nth(2);
    old_entries.zip(new_entries).is_some_and(|(before, after)| {
        after.starts_with(before) && old.len() - before.len() == new.len() - after.len()
    })
}

impl PartitionLog {
    /// Writes all in-memory state, flushes the log (blocking) and closes its files. If the log is
    /// used afterwards, it must be closed again.
    ///
    /// After an error, the log does not count as cleanly closed.
    pub fn close_clean(&mut self) -> Result<(), LogError> {
        self.flush_all_state()?;
        self.finish_close();
        Ok(())
    }

    /// Writes all in-memory state, and flushes the log (blocking).
    pub(crate) fn flush_all_state(&mut self) -> Result<(), LogError> {
        self.prepare_close()?;
        flush_list(self.save_final_segment_list()?)?;
        if self.exists && self.has_unflushed_state() {
            self.flush_blocking()?;
        }
        Ok(())
    }

    /// Writes all in-memory state without flushing. The caller must then flush the whole volume and
    /// call [`PartitionLog::finish_close`], with no appends in between.
    pub fn begin_close(&mut self) -> Result<(), LogError> {
        self.prepare_close()?;
        self.save_final_segment_list()?;
        if !self.exists || !self.has_unflushed_state() {
            return Ok(());
        }
        self.save_segment_list()?;
        self.save_epochs_in_place()?;
        if self.is_small_and_unindexed() {
            self.remove_stale_files()?;
        } else {
            self.write_in_memory_state()?;
        }
        self.release_files();
        Ok(())
    }

    /// Stores what is known only in memory: a torn write, holes, and whether the log was cleaned.
    fn prepare_close(&mut self) -> Result<(), LogError> {
        self.protect_active_segment()?;
        self.remove_torn_write()?;
        self.isolate_holes()?;
        self.mark_if_cleaned()
    }

    /// Returns whether the log is one small segment without index entries on disk, from which all
    /// of its state can be derived.
    pub(crate) fn is_small_and_unindexed(&self) -> bool {
        let [segment] = self.segments.as_slice() else {
            return false;
        };
        let is_derivable = segment.base == self.log_start_offset()
            && self.corrupt_ranges.is_empty()
            && !segment.has_transaction_index();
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
        for kind in FileKind::INDEXES {
            self.files.remove(&file_name(base, kind))?;
        }
        Ok(())
    }

    /// Writes the leader epoch checkpoint without the temporary file, which costs several times as
    /// much as the write. A crash leaves the old checkpoint, the new one or an invalid one, and
    /// recovery rebuilds an invalid one from the batches.
    fn save_epochs_in_place(&mut self) -> Result<(), LogError> {
        if !self.epochs_unsaved {
            return Ok(());
        }
        let mut epochs = self.epochs()?.clone();
        // The next start would discard an epoch without batches.
        epochs.truncate_from_end(self.log_end);
        let text = epochs.encode();
        let path = self.files.path(LEADER_EPOCHS_FILE);
        if let Some(saved) = read_if_present(self.files.disk(), &path)? {
            if saved == text.as_bytes() {
                self.epochs_unsaved = false;
                return Ok(());
            }
            if !can_overwrite(&saved, text.as_bytes()) {
                self.files.remove(LEADER_EPOCHS_FILE)?;
            }
        }
        let file = self.files.disk().open(&path, OpenMode::Create);
        file.and_then(|file| file.write_all_at(&[text.as_bytes()], 0))
            .context(|| format!("writing {}", path.display()))?;
        self.mark_epochs_written();
        Ok(())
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

    pub(crate) fn flush_blocking(&mut self) -> Result<(), LogError> {
        let mut files = self.write_in_memory_state()?;
        files.extend(self.files_to_flush(self.log_end)?);
        for kind in [FileKind::Snapshot, FileKind::Window] {
            let path = self.files.path(&file_name(self.log_end, kind));
            files.extend(self.files.disk().open(&path, OpenMode::ReadWrite).ok());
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
        // Reloading the snapshot would reopen a partly deleted transaction at its old first offset.
        self.producers.take_if(|it| !it.has_deleted_transaction());
        if !self.epochs_unsaved {
            self.unloaded_last_epoch = self.known_last_epoch();
            self.epochs = None;
        }
        self.position_cache.clear();
        self.segments.shrink_to_fit();
    }
}

impl Drop for PartitionLog {
    /// Closes the files of a log that was not closed, as after a failed recovery. They would keep
    /// their space when a later instance deletes them.
    fn drop(&mut self) {
        self.release_files();
    }
}
