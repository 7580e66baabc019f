//! Log recovery: scans the segments from the recovery point on, truncates a torn tail and records
//! corrupt ranges.

mod discarding;
mod gaps;
mod header_checks;
mod invalid_bytes;
mod report;
mod state;

use std::sync::Arc;

use log_state::{LeaderEpochs, Producers};
use records::{Batch, BatchHeader};
use types::{LeaderEpoch, Now, Offset};

use crate::config::LogConfig;
use crate::corruption::CorruptRange;
use crate::directory::Restart;
use crate::error::{IoContext, LogError};
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
use crate::scan::BatchScan;
use crate::segment::Segment;
use crate::state::{parse_marker, update_epochs, update_producers};
use crate::tail_copy::SetAsideOptions;
pub use report::Recovery;
use state::RecoveryState;

enum ScanEnd {
    /// The segment was scanned to its end.
    Complete,
    /// The log ends in this segment, and the rest was discarded.
    Truncated,
}

impl PartitionLog {
    pub(crate) fn recover(
        &mut self,
        recovery_point: Offset,
        restart: Restart,
        listing: &DirectoryListing,
        set_aside: SetAsideOptions,
        now: Now,
    ) -> Result<Recovery, LogError> {
        self.recovery_point = recovery_point;
        let listed = &listing.listed;
        // Every flush updates the list, so a crash cannot make a flushed segment suspect.
        let after_suspect = listed
            .suspect
            .first()
            .and_then(|base| self.segments.iter().find(|it| it.base > *base));
        self.has_replaced_files = after_suspect.is_some_and(|it| it.base < recovery_point);
        let complete_end = self.end_of_complete_writes(restart);
        self.corrupt_ranges
            .retain(|it| !listed.restored.contains(&it.segment));
        let (first, mut state) = self.begin_scan(
            listed.scan_start(recovery_point, self.cleaned_end()),
            set_aside,
            now,
        )?;
        state.is_imported = self.may_have_imported_gaps(listing);
        state.listed_end = listed.end;
        let mut index = first;
        while index < self.segments.len() {
            if index > first {
                self.write_snapshot_at_base(index, &state.producers)?;
            }
            let mut end = self.scan_segment(index, restart.is_warm(), complete_end, &mut state)?;
            let is_known_gap = (self.corrupt_range_at(self.log_end.max(self.log_start)))
                .is_some_and(|it| {
                    it.segment == self.segment_base(index) && self.is_between_segments(it)
                });
            if !is_known_gap && matches!(end, ScanEnd::Complete) {
                end = self.check_segment_gap(index, restart, listing, &mut state.recovery);
                if matches!(end, ScanEnd::Truncated) {
                    self.discard_segments_from(index + 1, &mut state)?;
                }
            }
            // Missing records keep their epochs, by which their copies are recognized.
            let next = (self.segments.get(index + 1)).map_or(recovery_point, |it| it.base);
            if is_known_gap || matches!(end, ScanEnd::Complete) && !self.is_cleaned_to(next) {
                state.restore_epochs_within(&(self.log_end..next), LeaderEpoch(i32::MAX));
            }
            let is_last = index + 1 >= self.segments.len();
            if let Some(sealed) = self.segments.get_mut(index).filter(|_| !is_last) {
                sealed.index_max_timestamp();
                sealed.save_indexes(&self.files)?;
            }
            index += 1;
        }
        self.release_stale_reservation()?;
        self.mark_lost_tail();
        if !self.corrupt_ranges.is_empty() {
            self.corrupt_ranges
                .retain(|it| !it.bytes.is_empty() || it.offsets.end <= self.log_end);
            self.corrupt_ranges.sort_by_key(|it| it.offsets.start);
            self.save_corrupt_ranges()?;
        }
        self.finish_recovery(state)
    }

    /// Returns the offset below which no write can be torn, whatever the recovery point is.
    fn end_of_complete_writes(&self, restart: Restart) -> Offset {
        match restart {
            // Rolling and closing both flush the log, and closing leaves a producer snapshot.
            Restart::Replaced { may_have_crashed } if may_have_crashed => {
                let snapshots = self.startup_snapshots.iter().flatten().copied();
                snapshots
                    .chain(self.segments.last().map(|it| it.base))
                    .max()
                    .unwrap_or_default()
            }
            Restart::Unclean | Restart::Copied => Offset::ZERO,
            _ => Offset::MAX,
        }
    }

    /// Returns the index of the segment with the offset `from`, where the scan starts, and the
    /// state derived from the segments before it.
    ///
    /// Deriving that state may read batches below the recovery point. If one is corrupt, its
    /// segment is scanned too, because only a scan can find where the corruption ends.
    fn begin_scan(
        &mut self,
        from: Offset,
        set_aside: SetAsideOptions,
        now: Now,
    ) -> Result<(usize, RecoveryState), LogError> {
        let mut first = self.segment_index_for(from).unwrap_or(0);
        loop {
            let segment = self.segments.get(first);
            let base = segment.map_or(self.log_start, |segment| segment.base);
            self.log_end = base;
            // The scan detects the other corrupt ranges in these segments again.
            let mut ranges = std::mem::take(&mut self.corrupt_ranges);
            ranges.retain(|range| range.segment < base || self.is_between_segments(range));
            self.corrupt_ranges = ranges;
            match self.load_state_below(base, set_aside, now) {
                Ok(state) => {
                    self.remove_snapshots_from(base.next())?;
                    return Ok((first, state));
                }
                Err(LogError::Corrupt { offsets, .. }) if first > 0 => {
                    let corrupt_index = self.segment_index_for(offsets.start).unwrap_or(0);
                    first = corrupt_index.min(first - 1);
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Loads the leader epochs and the producer state as of offset `base`.
    fn load_state_below(
        &mut self,
        base: Offset,
        set_aside: SetAsideOptions,
        now: Now,
    ) -> Result<RecoveryState, LogError> {
        let checkpointed = self.read_epoch_checkpoint()?;
        let epochs = self.derive_epochs(checkpointed.as_ref(), base)?;
        let producers = self.read_producers(base)?;
        let recovery = Recovery {
            scanned: true,
            ..Recovery::default()
        };
        Ok(RecoveryState {
            epochs,
            checkpointed_epochs: checkpointed.unwrap_or_default(),
            producers,
            gap: None,
            is_imported: false,
            listed_end: None,
            set_aside,
            now,
            recovery,
        })
    }

    fn write_snapshot_at_base(
        &mut self,
        index: usize,
        producers: &Producers,
    ) -> Result<(), LogError> {
        let base = self
            .segments
            .get(index)
            .map_or(self.log_end, |segment| segment.base);
        if self.log_end == base {
            self.producers = Some(Box::new(producers.clone()));
            let result = self.write_snapshot();
            self.producers = None;
            result?;
        }
        Ok(())
    }

    fn scan_segment(
        &mut self,
        index: usize,
        warm: bool,
        complete_end: Offset,
        state: &mut RecoveryState,
    ) -> Result<ScanEnd, LogError> {
        let config = Arc::clone(&self.config);
        let Some(segment) = self.segments.get(index) else {
            return Ok(ScanEnd::Complete);
        };
        let base = segment.base;
        if base < self.log_end {
            return Err(LogError::Inconsistent(format!(
                "{} begins below offset {}, where the segment before it ends: move the file away \
                 and start again",
                self.segment_name(index),
                self.log_end
            )));
        }
        if segment.has_transaction_index() {
            self.note_former_aborts(base)?;
        }
        self.segments[index].reset_indexes(&self.files)?;
        self.log_end = base;
        state.gap = None;
        let file = self.files.open(base, FileKind::Log)?;
        let len = file.len().context(|| "reading a segment".into())?;
        let mut scan = BatchScan::new(file, 0, len);
        while let Some(next) = scan.next(base, self.log_end)? {
            let checked = match next {
                Ok(batch) => self.check_header(index, batch, &scan, warm, state)?,
                invalid => invalid,
            };
            let batch = match checked {
                Ok(batch) => batch,
                Err(invalid) => {
                    scan.seek(invalid.position);
                    if let Some(end) = self.handle_invalid_bytes(
                        index,
                        &invalid,
                        &mut scan,
                        len,
                        self.log_end < complete_end,
                        state,
                    )? {
                        return Ok(end);
                    }
                    continue;
                }
            };
            let header = batch.header();
            let position = self.segments.get(index).map_or(0, |segment| segment.size);
            // Legacy messages have no leader epoch.
            let is_stale = !batch.is_old_format() && self.is_stale_batch(header, &state.epochs);
            if !warm && is_stale {
                self.discard_rest_of_log(index, position, state)?;
                return Ok(ScanEnd::Truncated);
            }
            if self.overlaps_next_segment(index, header) {
                // A crash undid part of a truncation. The higher epoch identifies the newer data.
                if self.first_epoch_at(self.segment_base(index + 1))? > Some(header.leader_epoch) {
                    self.discard_rest_of_segment(index, position, state)?;
                    return Ok(ScanEnd::Complete);
                }
                self.discard_segments_from(index + 1, state)?;
            }
            self.apply_recovered_batch(index, &batch, &config, state)?;
        }
        Ok(ScanEnd::Complete)
    }

    /// Updates the indexes, leader epochs and producer state for a valid batch.
    fn apply_recovered_batch(
        &mut self,
        index: usize,
        batch: &Batch,
        config: &LogConfig,
        state: &mut RecoveryState,
    ) -> Result<(), LogError> {
        let header = batch.header();
        let has_gap = header.base_offset > self.log_end;
        if has_gap && state.is_imported {
            self.mark_compacted()?;
        }
        let is_compaction_gap = has_gap && self.may_have_gaps();
        if is_compaction_gap {
            // Only the checkpoint knows about epochs whose batches were all removed by compaction.
            state.restore_epochs_within(&(self.log_end..header.base_offset), header.leader_epoch);
        }
        if let Some(segment) = self.segments.get_mut(index) {
            if has_gap && !is_compaction_gap {
                state.gap.get_or_insert(CorruptRange {
                    offsets: self.log_end..header.base_offset,
                    segment: segment.base,
                    bytes: segment.size..segment.size,
                });
            }
            segment.index_batch(header, config);
        }
        update_epochs(&mut state.epochs, header);
        self.log_end = header.next_offset();
        if header.has_producer() {
            let marker = if header.is_control() {
                parse_marker(batch)
            } else {
                None
            };
            if let Some(aborted) = update_producers(&mut state.producers, header, marker) {
                self.append_aborted_transaction(&aborted)?;
            }
        }
        Ok(())
    }

    /// Returns whether a valid batch was truncated before a crash and has reappeared because the
    /// truncation was not flushed. Such a batch has a lower leader epoch than the preceding
    /// batches.
    fn is_stale_batch(&self, header: &BatchHeader, epochs: &LeaderEpochs) -> bool {
        let latest = epochs
            .latest()
            .map_or(LeaderEpoch::NONE, |latest| latest.epoch);
        header.base_offset >= self.recovery_point && header.leader_epoch < latest
    }

    fn overlaps_next_segment(&self, index: usize, header: &BatchHeader) -> bool {
        self.segments
            .get(index + 1)
            .is_some_and(|next| header.last_offset() >= next.base)
    }

    /// Returns a segment's base offset, or the log end offset if `index` is out of range.
    pub(crate) fn segment_base(&self, index: usize) -> Offset {
        let segment = self.segments.get(index);
        segment.map_or(self.log_end, |segment| segment.base)
    }

    /// Records a corrupt range if the files end below the recovery point, which means that flushed
    /// records were lost.
    fn mark_lost_tail(&mut self) {
        if self.log_end.max(self.log_start) < self.recovery_point {
            let last = self.segments.last();
            let (segment, size) =
                last.map_or((self.log_end, 0), |last: &Segment| (last.base, last.size));
            let offsets = self.log_end.max(self.log_start)..self.recovery_point;
            self.corrupt_ranges.push(CorruptRange {
                offsets,
                segment,
                bytes: size..size,
            });
            self.log_end = self.recovery_point;
            self.must_roll = true;
        }
    }

    /// Removes the files of a segment immediately.
    pub(crate) fn remove_segment(&self, base: Offset) -> Result<(), LogError> {
        for kind in FileKind::ALL {
            self.files.release(base, kind);
            self.files.remove(&file_name(base, kind))?;
        }
        Ok(())
    }

    /// Flushes the rebuilt transaction indexes. A later flush might skip them, because their
    /// segments may already be entirely below the recovery point.
    fn flush_transaction_indexes(&mut self) -> Result<(), LogError> {
        let mut has_flushed = false;
        for segment in &mut self.segments {
            if std::mem::take(&mut segment.has_unflushed_aborts) {
                let file = self.files.open(segment.base, FileKind::TransactionIndex)?;
                file.sync_data()
                    .context(|| "flushing a transaction index".into())?;
                has_flushed = true;
            }
        }
        if has_flushed {
            self.files.sync_directory()?;
        }
        Ok(())
    }

    fn finish_recovery(&mut self, mut state: RecoveryState) -> Result<Recovery, LogError> {
        self.flush_transaction_indexes()?;
        state.epochs.truncate_from_start(self.log_start_offset());
        if self.size_bytes() == 0 {
            // The deleted records may have had a later epoch than the checkpoint. The leader would
            // take the earlier one for a divergence.
            state.epochs.truncate_from_end(self.log_end);
        }
        self.epochs = Some(Box::new(state.epochs));
        self.epochs_unsaved = true;
        self.set_producers(state.producers);
        self.recovery_point = self.recovery_point.min(self.log_end);
        self.flush_state.directory_changed = true;
        Ok(state.recovery)
    }
}
