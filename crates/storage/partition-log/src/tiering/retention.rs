//! Retention of the local segments of a tiered log.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use environment::{File, OpenMode};
use types::{Now, Offset};

use crate::deletion::DeletionCause;
use crate::error::{IoContext as _, LogError};
use crate::flush::DirectoryFile;
use crate::log::{PartitionLog, RetentionOutcome};
use crate::names::{FileKind, file_name};
use crate::retention::EXPIRED_SEGMENTS_PER_PASS_MAX;

/// Limits on the age and the size of a log. `None` stands for no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Retention {
    pub time: Option<Duration>,
    pub bytes: Option<u64>,
}

impl PartitionLog {
    /// Returns the size of the segments that are not entirely below the log start offset.
    fn live_bytes(&self) -> u64 {
        let live = self.segments.iter().skip(self.first_live_segment());
        live.map(|segment| segment.size).sum()
    }

    /// Returns the size from the local start offset on. If that is inside a segment, the segment's
    /// records are assumed to have equal sizes.
    #[must_use]
    pub fn retained_local_bytes(&self) -> u64 {
        let index = self.first_live_segment();
        let Some(first) = self.segments.get(index) else {
            return 0;
        };
        let count_below = |end| u128::try_from(end - self.segment_base(index)).unwrap_or(0);
        let deleted = u128::from(first.size) * count_below(self.log_start)
            / count_below(self.segment_end(index)).max(1);
        (self.live_bytes()).saturating_sub(u64::try_from(deleted).unwrap_or(u64::MAX))
    }

    /// Applies the total retention as far as the local segments alone can tell, so that it works
    /// without the catalogue of remote segments. The age of a remote part is unknown here.
    pub(crate) fn advance_start_by_retention(
        &mut self,
        high_watermark: Offset,
        now: Now,
    ) -> Result<RetentionOutcome, LogError> {
        let mut outcome = RetentionOutcome::default();
        while outcome.dropped_segments < EXPIRED_SEGMENTS_PER_PASS_MAX {
            let limits = Retention {
                time: self
                    .config
                    .retention_ms
                    .filter(|_| self.remote_start.is_none()),
                bytes: self.config.retention_bytes,
            };
            let index = self.first_live_segment();
            let end = self.segment_end(index);
            if end > high_watermark || !self.exceeds(index, limits, now)? {
                break;
            }
            self.roll_if_active(index, now)?;
            outcome.dropped_segments += 1;
            outcome.dropped_bytes += self.segments[index].size;
            self.advance_log_start(end, now)?;
        }
        Ok(outcome)
    }

    /// Returns whether the first live segment, which has this index, is outside `limits`.
    fn exceeds(&mut self, index: usize, limits: Retention, now: Now) -> Result<bool, LogError> {
        let is_active = index + 1 == self.segments.len();
        let size = self.segments.get(index).map(|segment| segment.size);
        let Some(size) = size.filter(|size| *size > 0 || !is_active) else {
            return Ok(false);
        };
        if (limits.bytes).is_some_and(|limit| self.live_bytes() - size >= limit) {
            return Ok(true);
        }
        let Some(limit) = limits.time else {
            return Ok(false);
        };
        let age = self.segment_age_ms(index, now)?;
        Ok(age > i64::try_from(limit.as_millis()).unwrap_or(i64::MAX))
    }

    /// Rolls the active segment if it has the record at `offset`, so that it can be copied.
    pub fn seal_segment_at(&mut self, offset: Offset, now: Now) -> Result<(), LogError> {
        match self.segment_index_for(offset) {
            Some(index) if offset < self.log_end => self.roll_if_active(index, now),
            _ => Ok(()),
        }
    }

    pub(crate) fn roll_if_active(&mut self, index: usize, now: Now) -> Result<(), LogError> {
        if index + 1 < self.segments.len() {
            return Ok(());
        }
        self.ensure_writer()?;
        self.roll(self.log_end, now)
    }

    /// Returns whether segments are entirely below the log start offset. A tiered log keeps them
    /// for a while, also if tiering is disabled meanwhile.
    #[must_use]
    pub fn has_segments_below_start(&self) -> bool {
        self.first_live_segment() > 0
    }

    /// Deletes the segments that are entirely below the log start offset, as far as the periodic
    /// checkpoint has recorded that offset.
    pub fn delete_segments_below_start(&mut self, now: Now) -> Result<(), LogError> {
        while self.has_segments_below_start() && !self.is_being_cleaned() && !self.is_start_held() {
            let (environment, end) = (&self.files.environment, self.segment_end(0));
            let is_checkpointed = environment.is_log_start_checkpointed(&self.files.partition, end);
            if !is_checkpointed && !environment.is_too_full_for_checkpoints() {
                break;
            }
            self.delete_first_segment(DeletionCause::LogStart(self.log_start), now)?;
            if !is_checkpointed {
                // The next checkpoint needs this space, so the files are removed without a delay.
                let pending = self.segments_pending_removal.iter_mut();
                pending.for_each(|(due, _)| *due = now.instant);
            }
        }
        Ok(())
    }

    /// Returns the end of the first segment if it exceeds the local retention and is flushed. An
    /// active segment that exceeds the retention is rolled, so that it can be copied.
    pub fn first_excess_segment_end(
        &mut self,
        limits: Retention,
        now: Now,
    ) -> Result<Option<Offset>, LogError> {
        assert!(self.config.tiered, "{} is not tiered", self.partition());
        self.delete_segments_below_start(now)?;
        if self.is_being_cleaned()
            || self.has_segments_below_start()
            || !self.exceeds(0, limits, now)?
        {
            return Ok(None);
        }
        self.roll_if_active(0, now)?;
        // The leader epochs of the segment are durable only below the recovery point.
        Ok(Some(self.segment_end(0)).filter(|end| *end <= self.recovery_point))
    }

    /// Deletes the [first excess segment](Self::first_excess_segment_end) if it ends at or below
    /// `copied_end`, up to which the log is in remote storage.
    ///
    /// Returns the files that the caller must flush before it calls again, or none if nothing is
    /// left to do. Before a deletion these are the producer snapshot after the segment, which
    /// recovery could not rebuild. After it they are the directory, or a crash could restore some
    /// of the segments and leave a gap after them.
    pub fn delete_copied_segment(
        &mut self,
        copied_end: Offset,
        limits: Retention,
        now: Now,
    ) -> Result<Vec<Arc<dyn File>>, LogError> {
        let end = self.first_excess_segment_end(limits, now)?;
        let Some(end) = end.filter(|end| *end <= copied_end) else {
            return Ok(Vec::new());
        };
        self.create_remote_marker()?;
        let mut files = Vec::new();
        if self.flushed_snapshot == (end, self.truncation_count) {
            self.delete_first_segment(DeletionCause::LocalRetention, now)?;
            self.remote_start = Some(self.log_start_offset()).filter(|start| *start < end);
            self.log_start = end;
            self.assert_invariants();
            self.trim_corrupt_ranges()?;
            files.extend(self.save_segment_list()?);
        } else {
            files = self.open_snapshot(end)?;
            self.flushed_snapshot = (end, self.truncation_count);
        }
        files.push(Arc::new(DirectoryFile {
            disk: Arc::clone(self.files.environment.file_cache.disk()),
            path: self.files.directory(),
        }));
        Ok(files)
    }

    /// Returns the files of the producer snapshot at `offset`. If it is missing or corrupt, writes
    /// it durably instead (blocking).
    fn open_snapshot(&mut self, offset: Offset) -> Result<Vec<Arc<dyn File>>, LogError> {
        let [snapshot, window] =
            [FileKind::Snapshot, FileKind::Window].map(|it| file_name(offset, it));
        if self.read_snapshot(offset)?.is_some() {
            let paths = [snapshot, window].map(|name| self.files.path(&name));
            let existing = paths.iter().filter(|path| self.files.disk().exists(path));
            let open = |path: &PathBuf| {
                let file = self.files.disk().open(path, OpenMode::ReadWrite);
                file.context(|| format!("opening {}", path.display()))
            };
            return existing.map(open).collect();
        }
        let producers = self.retry_skipping_corruption(|log| log.read_producers(offset))?;
        if !producers.is_empty() {
            self.startup_snapshots = None;
            self.move_slot.note_rewrite(offset, u64::MAX);
            self.files
                .write_atomically(&window, &producers.encode_windows())?;
            self.files
                .write_atomically(&snapshot, &producers.encode_snapshot())?;
        }
        Ok(Vec::new())
    }
}
