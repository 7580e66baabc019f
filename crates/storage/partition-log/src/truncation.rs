//! Truncates the end of a log, and advances its start.

use std::ops::ControlFlow;

use log_state::Producers;
use types::{Now, Offset, Timestamp};

use crate::active_marker::ActiveMarker;
use crate::corruption::CorruptRange;
use crate::deletion::DeletionCause;
use crate::environment::LogState;
use crate::error::LogError;
use crate::log::{AppendState, HeldStart, PartitionLog};
use crate::names::{FileKind, file_name};
use crate::segment::MaxTimestamp;

/// The point at which a log is truncated, and the resulting state.
struct TruncationPlan {
    /// Index of the segment that becomes the active one. Its file is truncated to `position`.
    segment_index: usize,
    position: u64,
    end: Offset,
    /// Largest timestamp that remains in that segment.
    max_timestamp: MaxTimestamp,
    producers: Producers,
    /// Whether only a failed append is removed. Like a partial write, it needs no flush.
    is_rollback: bool,
}

impl PartitionLog {
    /// Removes all records and leader epochs from `offset` on, including an empty epoch at the log
    /// end offset.
    ///
    /// If `offset` is inside a batch, the whole batch is removed. If it is inside a corrupt range,
    /// the range keeps all its bytes until it is repaired, because its batch boundaries are
    /// unknown. If the log becomes empty, the records below the log start offset are removed too,
    /// because their epoch could be higher than that of the next appended batch.
    ///
    /// A checkpointed recovery point above `offset` is lowered first (blocking). After an error the
    /// log may have been truncated anyway, so check its offsets.
    pub fn truncate_to(&mut self, offset: Offset, now: Now) -> Result<(), LogError> {
        self.truncate_with_cleaned_end(offset, self.cleaned_end(), now)
    }

    /// Returns a number that changes whenever the log loses records at its end.
    #[must_use]
    pub fn truncation_count(&self) -> u64 {
        self.truncation_count
    }

    /// Removes the offsets from `end` on, whose records are missing. The others stay even if they
    /// are compacted, because there may be no leader to fetch them from.
    pub(crate) fn truncate_missing_suffix(
        &mut self,
        end: Offset,
        now: Now,
    ) -> Result<(), LogError> {
        self.truncate_with_cleaned_end(end.max(self.log_start), Offset::ZERO, now)
    }

    fn truncate_with_cleaned_end(
        &mut self,
        offset: Offset,
        cleaned_end: Offset,
        now: Now,
    ) -> Result<(), LogError> {
        let start = self.log_start_offset();
        if offset >= self.log_end {
            let is_truncated = self.truncate_epochs(offset)?;
            let has_bytes = self.segments.iter().any(|segment| segment.size > 0);
            return match is_truncated && has_bytes && start == self.log_end {
                true => self.truncate_fully_and_start_at(start, now),
                false => Ok(()),
            };
        }
        if offset < self.log_start || self.segment_index_for(offset).is_none() {
            // Remote segments cannot be truncated, so the state before them must be rebuilt.
            return self.truncate_fully_and_start_at(start.min(offset), now);
        }
        if offset < cleaned_end {
            // The truncated records may have superseded older ones that compaction has already
            // removed. To get those back, the whole log must be fetched again.
            return self.truncate_fully_and_start_at(start, now);
        }
        let plan = self.begin_truncation(offset)?;
        if plan.end <= start || plan.end < cleaned_end {
            return self.truncate_fully_and_start_at(start, now);
        }
        self.apply_truncation(plan)
    }

    /// Removes the batches of a failed append, which start at `offset`. The segment is kept even if
    /// the log becomes empty, because replacing it needs disk space.
    pub(crate) fn truncate_failed_append(
        &mut self,
        offset: Offset,
        now: Now,
    ) -> Result<(), LogError> {
        if offset >= self.log_start && self.segment_index_for(offset).is_some() {
            let mut plan = self.begin_truncation(offset)?;
            if plan.end == offset {
                plan.is_rollback = true;
                return self.apply_truncation(plan);
            }
        }
        self.truncate_to(offset, now)
    }

    fn begin_truncation(&mut self, offset: Offset) -> Result<TruncationPlan, LogError> {
        self.ensure_writer()?;
        self.flush_swap()?;
        self.truncation_count += 1;
        self.replacement_count += 1;
        let plan = self.retry_skipping_corruption(|log| log.plan_truncation(offset))?;
        let end = plan.end;
        assert!(end <= offset, "a truncation to {offset} ends at {end}");
        Ok(plan)
    }

    fn apply_truncation(&mut self, plan: TruncationPlan) -> Result<(), LogError> {
        let (end, position) = (plan.end, plan.position);
        if !plan.is_rollback {
            self.protect_segments(plan.segment_index..self.segments.len())?;
        }
        // Do everything that needs disk space first, and truncate the epochs last. A follower whose
        // truncation failed must keep reporting the epoch of its last batch, or the leader would
        // miss the divergence.
        self.epochs()?;
        let base = self.segment_base(plan.segment_index);
        self.move_slot.note_rewrite(base, position);
        self.lower_recovery_point(end)?;
        if self.is_tiered() && !plan.is_rollback {
            self.unlist_remote_segments(|_, offsets| *offsets.end() >= end)?;
        }
        self.remove_snapshots_from(end.next())?;
        let removes_segments = self.segments.len() > plan.segment_index + 1;
        if removes_segments {
            self.remove_segment_list()?;
        }
        let is_outdated = |it: ActiveMarker| it.base > base || it.names_batch_from(base, position);
        let removes_marker = self.remove_active_marker_if(is_outdated)?;
        // Remove segments from the end, so that a crash leaves no gap.
        while self.segments.len() > plan.segment_index + 1
            && let Some(segment) = self.segments.pop()
        {
            self.remove_segment(segment.base)?;
        }
        self.position_cache.clear();
        self.truncate_segment(&plan)?;
        self.log_end = end;
        let is_last = |it: &CorruptRange| it.offsets.start < end && it.offsets.end >= end;
        self.must_roll = self.corrupt_ranges.iter().any(is_last);
        self.truncate_epochs(end)?;
        self.set_producers(plan.producers);
        self.flush_state.directory_changed = true;
        self.assert_invariants();
        self.publish_state(LogState::Open);
        // No file names a batch of an append that has failed.
        if (removes_segments || removes_marker || position == 0) && !plan.is_rollback {
            self.retract_first_batches()?;
        }
        self.trim_corrupt_ranges()
    }

    /// Reads everything that a truncation needs, before anything is changed.
    fn plan_truncation(&mut self, offset: Offset) -> Result<TruncationPlan, LogError> {
        let location = match self.corrupt_range_at(offset) {
            Some(_) => self.locate_in_corrupt_range(offset),
            None => self.locate(offset)?,
        };
        let containing_index = self.segment_index_for(offset).unwrap_or(0);
        let last = self.segments.len().saturating_sub(1);
        let is_between_segments = location.map_or(last, |it| it.segment) > containing_index
            && self.corrupt_range_at(offset).is_none();
        let (index, position, end) = match location {
            _ if is_between_segments => {
                let size = self.segments[containing_index].size;
                let end = self.find_segment_end(containing_index)?;
                (containing_index, size, end.min(offset))
            }
            Some(location) => {
                // The header is unreadable only within a corrupt range.
                let base = self
                    .header_of(&location)
                    .map_or(offset, |header| header.base_offset);
                // A gap may be due to a corrupt base offset, or to compaction by truncated records.
                let may_follow_gap = base > offset || self.may_have_gaps();
                let end = match may_follow_gap && self.corrupt_range_at(offset).is_none() {
                    true => self.find_end_before_gap(&location, base, offset)?,
                    false => base,
                };
                (location.segment, location.position, end.min(offset))
            }
            None => {
                let size = self.segments.last().map_or(0, |segment| segment.size);
                (last, size, offset)
            }
        };
        Ok(TruncationPlan {
            segment_index: index,
            position,
            end,
            max_timestamp: self.max_timestamp_below(index, end)?,
            producers: self.read_producers(end)?,
            is_rollback: false,
        })
    }

    /// Returns the end of the batch before `location`, whose own batch starts at `base`.
    fn find_end_before_gap(
        &mut self,
        location: &crate::read::BatchLocation,
        base: Offset,
        offset: Offset,
    ) -> Result<Offset, LogError> {
        let bound = offset
            .min(Offset(base.0 - 1))
            .max(self.segment_base(location.segment));
        match self.find_end_before(location.segment, location.position, bound) {
            // Scrubbing reports the corrupt bytes.
            Err(LogError::Inconsistent(_)) if base <= offset => Ok(base),
            end => end,
        }
    }

    /// Returns the truncation position for an offset in a corrupt range: the start of the range if
    /// the range begins at `offset`, and otherwise its end.
    fn locate_in_corrupt_range(&self, offset: Offset) -> Option<crate::read::BatchLocation> {
        let range = self.corrupt_range_at(offset)?;
        let (segment, _) = self.segment_at(range.segment)?;
        let position = if range.offsets.start < offset {
            range.bytes.end
        } else {
            range.bytes.start
        };
        Some(crate::read::BatchLocation {
            segment,
            position,
            header: None,
        })
    }

    fn truncate_segment(&mut self, plan: &TruncationPlan) -> Result<(), LogError> {
        let TruncationPlan {
            segment_index: index,
            position,
            end,
            ..
        } = *plan;
        self.check_for_hole();
        self.ensure_index(index)?;
        match plan.is_rollback {
            true => drop(self.shorten_log_file(index, position)?),
            false => self.truncate_log_file(index, position, end)?,
        }
        let Some(segment) = self.segments.get_mut(index) else {
            return Ok(());
        };
        segment.truncate(&self.files, position, end)?;
        segment.max_timestamp = Some(plan.max_timestamp);
        self.writer = Some(AppendState::default());
        self.truncate_transaction_index(index, end)
    }

    /// Returns a segment's largest timestamp below `end`, using the time index and the batches
    /// after its last remaining entry.
    fn max_timestamp_below(&mut self, index: usize, end: Offset) -> Result<MaxTimestamp, LogError> {
        self.ensure_index(index)?;
        let Some(segment) = self.segments.get(index) else {
            return Err(LogError::Inconsistent(
                "no segment contains the offset to truncate to".into(),
            ));
        };
        let (base, relative) = (segment.base, segment.relative_offset(end));
        let file = || self.files.open(base, FileKind::TimeIndex);
        let (_, entry) = segment
            .time_index
            .partition_point(|entry| entry.relative_offset < relative, file)?;
        let mut largest = MaxTimestamp {
            timestamp: entry.map_or(Timestamp::NONE, |entry| Timestamp(entry.timestamp)),
            offset: base + entry.map_or(0, |entry| i64::from(entry.relative_offset)),
        };
        self.for_each_header(largest.offset.max(base), end, |_, header| {
            if header.max_timestamp > largest.timestamp {
                largest = MaxTimestamp {
                    timestamp: header.max_timestamp,
                    offset: header.last_offset(),
                };
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(largest)
    }

    fn truncate_epochs(&mut self, offset: Offset) -> Result<bool, LogError> {
        let is_truncated = self.epochs_mut()?.truncate_from_end(offset);
        self.epochs_unsaved |= is_truncated;
        Ok(is_truncated)
    }

    fn lower_recovery_point(&mut self, offset: Offset) -> Result<(), LogError> {
        if offset == Offset::ZERO && self.log_end > offset {
            self.unlist_as_recent();
        }
        self.files
            .environment
            .lower_recovery_point(&self.files.partition, offset)?;
        self.files
            .environment
            .lower_high_watermark(&self.files.partition, offset)?;
        self.recovery_point = self.recovery_point.min(offset);
        // A flush in flight must not advance the recovery point past the truncation.
        self.flush_state.in_flight = self.flush_state.in_flight.map(|end| end.min(offset));
        Ok(())
    }

    /// Deletes all segments and restarts the log at `offset`. The new log start offset stays in
    /// effect even if deleted segments reappear after a crash. The files are removed after
    /// `file.delete.delay.ms`.
    pub fn truncate_fully_and_start_at(
        &mut self,
        offset: Offset,
        now: Now,
    ) -> Result<(), LogError> {
        self.reset_log(offset, Offset::ZERO, now)
    }

    /// As [`PartitionLog::truncate_fully_and_start_at`], but segments that begin below `keep_below`
    /// are kept as previous segments.
    pub(crate) fn reset_log(
        &mut self,
        offset: Offset,
        keep_below: Offset,
        now: Now,
    ) -> Result<(), LogError> {
        if offset < Offset::ZERO {
            return Err(LogError::OutOfRange {
                offset,
                log_start_offset: self.log_start_offset(),
                log_end_offset: self.log_end,
            });
        }
        self.protect_segments(0..self.segments.len())?;
        self.flush_swap()?;
        self.truncation_count += 1;
        self.replacement_count += 1;
        self.move_slot.note_rewrite(Offset::ZERO, 0);
        self.cleaner_claim.revoke();
        self.cleaned_end = Offset::ZERO;
        if offset > Offset::ZERO {
            // A log without a directory would start at zero after a restart.
            self.ensure_directory()?;
        }
        if self.exists {
            self.lower_recovery_point(offset)?;
            self.lower_cleaned_end(Offset::ZERO)?;
            if offset > self.marked_start {
                self.move_start_marker(offset)?;
                self.files.sync_directory()?;
            }
            let environment = &self.files.environment;
            environment.set_log_start(&self.files.partition, offset)?;
            self.remove_snapshots_from(Offset::ZERO)?;
            self.clear_epoch_checkpoint()?;
            self.move_start_marker(offset)?;
            self.remove_segment_list()?;
            self.forget_remote_segments()?;
            self.remove_active_marker_if(|_| true)?;
        }
        let had_records = self.segment_base(0) < self.log_end;
        while let Some(segment) = self.segments.pop() {
            // An operator may have put a missing file back.
            let path = self.files.path(&file_name(segment.base, FileKind::Log));
            let has_bytes = || self.files.disk().file_len(&path).is_ok_and(|it| it > 0);
            if segment.base < keep_below && (segment.size > 0 || has_bytes()) {
                self.keep_as_previous(segment.base)?;
            }
            self.schedule_segment_removal(segment.base, &FileKind::ALL, now)?;
        }
        self.position_cache.clear();
        self.writer = None;
        self.must_roll = false;
        self.log_start = offset;
        self.remote_start = None;
        self.log_end = offset;
        self.recovery_point = offset;
        self.flush_state.in_flight = self.flush_state.in_flight.map(|end| end.min(offset));
        self.flush_state.oldest_unflushed_at = None;
        self.flush_state.held_start = None;
        self.epochs = Some(Box::default());
        self.epochs_unsaved = self.exists;
        self.producers = Some(Box::default());
        if self.exists {
            self.flush_state.directory_changed = true;
            self.trim_corrupt_ranges()?;
            // An empty segment records the offset. Without it, the log would start at zero after a
            // restart.
            self.roll(offset, now)?;
            if had_records {
                self.retract_first_batches()?;
            }
        }
        self.assert_invariants();
        self.publish_state(LogState::Open);
        Ok(())
    }

    /// Raises the log start offset, for `DeleteRecords` or to follow the leader. Segments entirely
    /// below it are deleted, once any cleaning in progress has ended. Those of a tiered log, or of
    /// one that must flush first, stay until [`PartitionLog::delete_segments_below_start`].
    ///
    /// Fails with [`LogError::OutOfRange`] if `offset` is above the log end offset.
    pub fn advance_log_start(&mut self, offset: Offset, now: Now) -> Result<(), LogError> {
        if offset > self.log_end {
            return Err(self.out_of_range(offset));
        }
        if offset <= self.log_start_offset() {
            return Ok(());
        }
        if self.config.flushes_before_deletion {
            self.flush_state.held_start = Some(HeldStart {
                offset: self.durable_start(),
                until: self.log_end,
            });
        }
        self.remote_start = (offset < self.log_start).then_some(offset);
        self.log_start = self.log_start.max(offset);
        if !self.is_being_cleaned() && !self.is_tiered() && !self.is_start_held() {
            self.drop_segments_below_start(now)?;
        }
        self.on_log_start_advanced()
    }

    /// Drops the segments that end at or below the log start offset.
    pub(crate) fn drop_segments_below_start(&mut self, now: Now) -> Result<(), LogError> {
        let start = self.log_start;
        while self.segments.get(1).is_some_and(|next| next.base <= start) {
            self.delete_first_segment(DeletionCause::LogStart(start), now)?;
        }
        Ok(())
    }

    /// Deletes the first segment, which must not be the active one, and returns its size.
    pub(crate) fn delete_first_segment(
        &mut self,
        cause: DeletionCause,
        now: Now,
    ) -> Result<u64, LogError> {
        assert!(self.segments.len() > 1, "cannot delete the active segment");
        self.protect_segments(0..1)?;
        self.list_gap_after_first_segment()?;
        match cause {
            DeletionCause::LocalRetention => self.remove_segment_list()?,
            _ => self.raise_start_marker(self.segment_end(0))?,
        }
        let segment = self.segments.remove(0);
        let offsets = segment.base..self.segments.first().map_or(self.log_end, |next| next.base);
        self.record_deletion(cause, segment.size, offsets);
        self.schedule_segment_removal(segment.base, &FileKind::ALL, now)?;
        Ok(segment.size)
    }

    /// Marks files of a segment as deleted, and schedules their removal after
    /// `file.delete.delay.ms`.
    pub(crate) fn schedule_segment_removal(
        &mut self,
        base: Offset,
        kinds: &[FileKind],
        now: Now,
    ) -> Result<(), LogError> {
        self.files.mark_deleted(base, kinds)?;
        // An earlier segment with the same base offset may still be queued.
        self.segments_pending_removal
            .retain(|(_, dropped)| *dropped != base);
        self.segments_pending_removal
            .push_back((now.instant + self.config.file_delete_delay_ms, base));
        self.flush_state.directory_changed = true;
        Ok(())
    }

    pub(crate) fn on_log_start_advanced(&mut self) -> Result<(), LogError> {
        self.assert_invariants();
        let start = self.log_start_offset();
        self.raise_start_marker(start)?;
        if self.epochs_mut()?.truncate_from_start(start) {
            self.epochs_unsaved = true;
        }
        if let Some(producers) = &mut self.producers {
            producers.on_log_start(start);
        }
        self.trim_corrupt_ranges()?;
        self.publish_state(LogState::Open);
        self.remove_obsolete_remote_marker()?;
        self.unlist_deleted_segments()?;
        if self.config.is_delete_policy_shared || self.config.discards_remote {
            self.record_purge()?;
        }
        self.record_start_advanced()
    }
}
