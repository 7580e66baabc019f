//! Confines the effect of files that were removed from a log, shortened or replaced by hand.
//!
//! A missing segment is replaced by an empty one whose offsets form a corrupt range. The offsets of
//! the log therefore stay as they are, reads of the range fail, and the usual repair fetches the
//! records from another replica. In particular, the log start offset does not rise, which would
//! make the other replicas delete their copies.

use std::collections::BTreeMap;
use std::ops::Range;

use types::{Now, Offset};

use crate::corruption::CorruptRange;
use crate::error::{LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::{FileKind, LEADER_EPOCHS_FILE, PARTITION_METADATA, file_name};
use crate::readable_batches::ReadableBatches;
use crate::recovery::Recovery;
use crate::scan::BatchScan;
use crate::segment::Segment;
use crate::tail_copy::{Piece, SetAsideOptions};

impl PartitionLog {
    /// Compares an open log with its directory, replaces the missing files (blocking), and returns
    /// the offsets that were in them.
    ///
    /// Fails with a disk failure if the log directory itself is gone.
    pub fn isolate_missing_files(&mut self, now: Now) -> Result<Vec<Range<Offset>>, LogError> {
        if self.files.is_closed() {
            return Ok(Vec::new());
        }
        self.files.environment.verify_path()?;
        if !self.exists {
            return Ok(Vec::new());
        }
        let sizes = self.files.sizes_on_disk()?;
        self.protect_files(&sizes)?;
        self.replace_directory_files(&sizes)?;
        self.insert_segments_of_missing_ranges(self.log_start..self.log_end, now);
        let (mut lost, mut lacks_aborts) = (Vec::new(), false);
        let active_bytes = |log: &Self| log.segments.last().map(|it| it.size);
        let bytes_before = active_bytes(self);
        for index in 0..self.segments.len() {
            let base = self.segment_base(index);
            let lacks = |kind| !sizes.contains_key(&file_name(base, kind));
            let size = |kind| sizes.get(&file_name(base, kind)).copied().unwrap_or(0);
            if lacks(FileKind::Log) {
                lost.extend(self.replace_missing_segment(index)?);
                continue;
            }
            let is_older = self.record_if_older(index, size(FileKind::Log))?;
            let segment = &mut self.segments[index];
            if is_older || size(FileKind::Log) < segment.size {
                self.mark_dirty_from(base)?;
                lost.extend(self.keep_start_of_segment(index, size(FileKind::Log))?);
                continue;
            }
            if size(FileKind::TransactionIndex) < segment.transaction_index_bytes {
                self.files.release(base, FileKind::TransactionIndex);
                (segment.has_unflushed_aborts, lacks_aborts) = (false, true);
            }
            if size(FileKind::OffsetIndex) < segment.offset_index.saved_bytes()
                || size(FileKind::TimeIndex) < segment.time_index.saved_bytes()
            {
                segment.needs_index_rebuild = true;
                // Flushes and appends use the indexes without rebuilding them.
                if self.segment_end(index) >= self.recovery_point {
                    self.ensure_index(index)?;
                }
            }
        }
        if active_bytes(self) < bytes_before || lost.last().is_some_and(|it| it.end == self.log_end)
        {
            // The name of the next segment preserves the log end offset across a restart.
            self.roll(self.log_end, now)?;
        }
        if lacks_aborts {
            self.try_rebuild_indexes()?;
        }
        Ok(lost)
    }

    /// Recreates the directory and the files that belong to no segment, unless they are in `sizes`.
    fn replace_directory_files(&mut self, sizes: &BTreeMap<String, u64>) -> Result<(), LogError> {
        if !sizes.contains_key(PARTITION_METADATA) {
            self.files.create_directory()?;
            self.flush_state.parent_changed = true;
            self.write_topic_id()?;
            self.ensure_owner_marker(&[])?;
        }
        if !sizes.contains_key(LEADER_EPOCHS_FILE) && self.epochs.is_some() {
            self.epochs_unsaved = true;
            self.save_epochs()?;
        }
        Ok(())
    }

    /// Adds an empty segment for each missing range that overlaps `offsets` and has lost that
    /// segment too. Returns their base offsets.
    pub(crate) fn insert_segments_of_missing_ranges(
        &mut self,
        offsets: Range<Offset>,
        now: Now,
    ) -> Vec<Offset> {
        let mut inserted = Vec::new();
        for range in &self.corrupt_ranges {
            if range.bytes == (0..0)
                && range.offsets.end > offsets.start
                && (Offset::ZERO..offsets.end).contains(&range.segment)
                && let Err(index) = self
                    .segments
                    .binary_search_by_key(&range.segment, |it| it.base)
            {
                self.segments
                    .insert(index, Segment::new(range.segment, now));
                inserted.push(range.segment);
            }
        }
        inserted
    }

    /// Empties a segment and marks its offsets as corrupt. Returns them, unless there are none.
    pub(crate) fn replace_missing_segment(
        &mut self,
        index: usize,
    ) -> Result<Option<Range<Offset>>, LogError> {
        let base = self.segment_base(index);
        let offsets = self.mark_rest_missing(index, 0, base);
        if self.segments[index].has_transaction_index() {
            self.note_former_aborts(base)?;
        }
        // The files are the evidence of the loss, so they change only after it is recorded.
        let replaced = self.save_corrupt_ranges().and_then(|()| {
            self.segments[index].reset_indexes(&self.files)?;
            self.files.create(base, FileKind::Log)
        });
        match replaced {
            // Operators often delete files because the disk is full. The repair tries again.
            Ok(_) | Err(LogError::DiskFull { .. }) => Ok(offsets),
            Err(error) => Err(error),
        }
    }

    /// Keeps the whole batches of a file that now has `len` bytes, and marks the rest of the
    /// segment as corrupt. Returns those offsets, unless there are none.
    fn keep_start_of_segment(
        &mut self,
        index: usize,
        len: u64,
    ) -> Result<Option<Range<Offset>>, LogError> {
        let base = self.segment_base(index);
        let ReadableBatches {
            bytes: position,
            end,
            ..
        } = self.readable_batches_within(base, len, self.segment_end(index))?;
        let before = self.segments[index].clone();
        let offsets = self.mark_rest_missing(index, position, end);
        let segment = &mut self.segments[index];
        segment.transaction_index_bytes = before.transaction_index_bytes;
        segment.has_unflushed_aborts = before.has_unflushed_aborts;
        segment.needs_index_rebuild = true;
        // A shorter file stays as it is, because an operator may still be writing it.
        if len > before.size {
            self.shorten_log_file(index, position)?;
        }
        allow_shortage(
            self.save_corrupt_ranges()
                .and_then(|()| self.ensure_index(index)),
        )?;
        Ok(offsets)
    }

    /// Records in memory that a segment lacks the bytes from `position` on, and with them the
    /// offsets from `from` on. Returns those offsets, unless there are none.
    fn mark_rest_missing(
        &mut self,
        index: usize,
        position: u64,
        from: Offset,
    ) -> Option<Range<Offset>> {
        let base = self.segment_base(index);
        let offsets = from.max(self.log_start)..self.segment_end(index);
        let offsets = Some(offsets).filter(|it| !it.is_empty());
        let fingerprint = self.segments[index].fingerprint();
        self.missing_fingerprints
            .extend(fingerprint.map(|it| (base, it)));
        self.segments[index] = Segment::new(base, self.segments[index].last_append);
        self.segments[index].size = position;
        for kind in FileKind::ALL {
            self.files.release(base, kind);
        }
        if index + 1 == self.segments.len() {
            (self.writer, self.must_roll) = (None, from < self.log_end);
        }
        self.truncation_count += 1;
        self.replacement_count += 1;
        self.move_slot.note_lost_segment();
        self.position_cache.clear();
        self.open_transaction_cache.clear();
        self.flush_state.directory_changed = true;
        self.corrupt_ranges
            .retain(|it| it.segment != base || it.offsets.end <= from);
        self.corrupt_ranges
            .extend(offsets.clone().map(|offsets| CorruptRange {
                offsets,
                segment: base,
                bytes: position..position,
            }));
        self.corrupt_ranges.sort_by_key(|it| it.offsets.start);
        offsets
    }

    /// Returns the offset up to which the oldest records are missing, or the log start offset
    /// if none are.
    #[must_use]
    pub fn missing_prefix_end(&self) -> Offset {
        let missing = self.corrupt_ranges.iter().filter(|it| it.bytes.is_empty());
        missing.fold(self.log_start_offset(), |end, it| {
            match it.offsets.contains(&end) {
                true => it.offsets.end,
                false => end,
            }
        })
    }

    /// Returns whether the file with `offset` is missing or ends before it.
    #[must_use]
    pub fn is_missing(&self, offset: Offset) -> bool {
        (self.corrupt_range_at(offset)).is_some_and(|it| it.bytes.is_empty())
    }

    /// Returns the offset from which the newest records are missing, or the log end offset if none
    /// are.
    pub(crate) fn missing_suffix_start(&self) -> Offset {
        let missing = self.corrupt_ranges.iter().filter(|it| it.bytes.is_empty());
        missing.rfold(self.log_end, |start, it| match it.offsets.end == start {
            true => it.offsets.start,
            false => start,
        })
    }

    /// Like [`Self::missing_suffix_start`], but includes invalid bytes before the missing records,
    /// if there is space to set them aside.
    pub(crate) fn set_torn_suffix_aside(
        &mut self,
        percent_max: u32,
        recovery: &mut Recovery,
        now: Now,
    ) -> Result<Offset, LogError> {
        let end = self.missing_suffix_start();
        let Some(range) = self.corrupt_ranges.iter().rfind(|it| it.offsets.end == end) else {
            return Ok(end);
        };
        let file = self.files.open(range.segment, FileKind::Log)?;
        let mut scan = BatchScan::new(file, range.bytes.start, range.bytes.end);
        if let Some(Ok(_)) = scan.next(range.segment, range.segment)? {
            return Ok(end);
        }
        let base = range.offsets.start;
        let piece = Piece {
            segment: range.segment,
            base,
            bytes: range.bytes.clone(),
            copied: 0,
        };
        let options = SetAsideOptions::precaution(percent_max);
        let kept =
            allow_shortage(self.set_aside_blocking([piece].into(), end, options, now))?.flatten();
        let is_released = kept.is_some() || percent_max == 0;
        recovery.set_aside.extend(kept);
        Ok(if is_released { base } else { end })
    }

    /// Returns whether a range without bytes reaches from the end of a file to the next segment.
    /// Recovery cannot always tell such a range from compaction or an unflushed tail.
    pub(crate) fn is_between_segments(&self, range: &CorruptRange) -> bool {
        let is_gap = |(index, segment): (usize, &Segment)| {
            let next = self.segments.get(index + 1).map(|it| it.base);
            range.bytes == (segment.size..segment.size) && next == Some(range.offsets.end)
        };
        !self.files.is_metadata_log() && self.segment_at(range.segment).is_some_and(is_gap)
    }

    /// Returns whether the segment at `index` stands in for a missing one.
    pub(crate) fn is_segment_missing(&self, index: usize) -> bool {
        let empty = self.segments.get(index).filter(|it| it.size == 0);
        empty.is_some_and(|empty| {
            self.corrupt_ranges
                .iter()
                .any(|it| it.segment == empty.base)
        })
    }
}
