//! Detects segment files that disappeared while the broker was stopped.
//!
//! An offset gap alone does not prove a loss, because compaction and retention leave gaps too. A
//! segment counts as lost if its index exists or the segment list has it, but its `.log` file is
//! missing or empty. The oldest segments also count as lost unless the log start checkpoint, the
//! start marker or the leader epoch checkpoint shows that they were deleted.
//!
//! A `.log.deleted` file may be that of an earlier segment with the same offsets. It shows a
//! deletion only if a crash may have interrupted that, and never outweighs the segment list.

use std::collections::BTreeSet;
use std::ops::Range;

use environment::Entry;
use records::Batch;
use types::{Now, Offset};

use crate::corruption::CorruptRange;
use crate::error::LogError;
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::lost_markers::is_replacement_marker;
use crate::names::{
    DELETED_SUFFIX, FileKind, SEGMENT_LIST_FILE, parse_file_name, parse_metadata_snapshot_end,
};
use crate::segment::Segment;

/// Returns the base offsets of the segments that have a time index but no records.
pub(crate) fn find_possibly_lost_segments(entries: &[Entry]) -> BTreeSet<Offset> {
    let bases_of = |kind: FileKind| {
        let files = entries.iter().filter(|it| it.len > 0);
        let files = files.filter_map(|it| parse_file_name(&it.name));
        BTreeSet::from_iter(files.filter(|it| it.1 == kind).map(|(base, _)| base))
    };
    &bases_of(FileKind::TimeIndex) - &bases_of(FileKind::Log)
}

/// Returns the base offsets of the files of one kind that were renamed for deletion.
pub(crate) fn find_deleted_files(entries: &[Entry], kind: FileKind) -> BTreeSet<Offset> {
    let names = entries
        .iter()
        .filter_map(|it| it.name.strip_suffix(DELETED_SUFFIX));
    names
        .filter_map(parse_file_name)
        .filter_map(|it| (it.1 == kind).then_some(it.0))
        .collect()
}

impl PartitionLog {
    /// Sets the start offsets of a log that is being opened. If its oldest segments are lost, the
    /// log still starts with their offsets, which are returned.
    pub(crate) fn load_start_offset(
        &mut self,
        checkpointed: Offset,
        listing: &DirectoryListing,
        now: Now,
    ) -> Result<Option<Range<Offset>>, LogError> {
        let first = self.segment_base(0);
        self.log_start = checkpointed.max(first);
        if self.files.is_metadata_log() {
            // Without a snapshot that covers it, the offset is not that of this copy of the log.
            let is_own = listing
                .entries
                .iter()
                .any(|it| parse_metadata_snapshot_end(&it.name) >= Some(checkpointed));
            let start = if is_own {
                checkpointed
            } else {
                checkpointed.min(first)
            };
            self.log_start = start.max(first);
            return Ok(self.find_lost_prefix(&listing.possibly_lost_segments, start));
        }
        let start = checkpointed.max(self.marked_start.min(first));
        let mut lost = self.find_lost_prefix(&listing.possibly_lost_segments, start);
        let mut missing = Vec::new();
        if self.may_start_remotely() {
            self.remote_start = Some(start).filter(|start| *start < first);
            lost = self
                .find_lost_prefix(&listing.listed.missing, start)
                .or(lost);
        } else if start < first && !self.has_remote_marker {
            // Kafka checkpoints only a start offset above its first segment's base offset.
            let oldest = match self.read_epoch_checkpoint()? {
                Some(epochs) => epochs.earliest().map(|it| it.start_offset),
                None => Some(start),
            };
            let missing_from = |from| {
                oldest
                    .map(|it| it.max(from)..first)
                    .filter(|it| !it.is_empty())
            };
            if let Some(deleted_end) = listing.unmarked_deletion_end {
                // An operator may have renamed the file, so a leader must confirm the deletion.
                self.has_unconfirmed_start |= missing_from(start).is_some();
                lost = (self.find_lost_prefix(&listing.listed.missing, start))
                    .or(lost)
                    .or(missing_from(start.max(deleted_end)));
            } else {
                lost = missing_from(start).or(lost);
            }
            if let Some(lost) = &lost {
                self.log_start = lost.start;
                self.corrupt_ranges.retain(|it| it.segment >= first);
                self.segments.insert(0, Segment::new(lost.start, now));
                missing.push(lost.start);
            }
        }
        let sealed = self.log_start..self.active_segment_base();
        missing.extend(self.insert_segments_of_missing_ranges(sealed, now));
        for base in missing {
            self.replace_missing_segment(self.segment_index_for(base).unwrap_or(0))?;
        }
        // An operator may have put files back. A repair must not write their offsets again.
        for range in self
            .corrupt_ranges
            .iter_mut()
            .filter(|it| it.bytes.is_empty())
        {
            if let Some(next) = self
                .segments
                .iter()
                .find(|it| it.base > range.offsets.start)
            {
                range.offsets.end = range.offsets.end.min(next.base);
            }
        }
        Ok(lost)
    }

    /// Returns the offsets of any segments that were lost before the first remaining segment.
    /// `recorded_start` is the log start offset in the checkpoint.
    fn find_lost_prefix(
        &self,
        lost_candidates: &BTreeSet<Offset>,
        recorded_start: Offset,
    ) -> Option<Range<Offset>> {
        let lost = recorded_start.max(*lost_candidates.first()?)..self.log_start;
        (!lost.is_empty()).then_some(lost)
    }

    /// Marks the offsets of segments lost from the middle of the log as corrupt, so that reads stop
    /// there and the records are repaired from another replica. The caller saves the ranges.
    pub(crate) fn mark_lost_segments(
        &mut self,
        listing: &DirectoryListing,
    ) -> Result<(), LogError> {
        let mut lost_candidates = listing.possibly_lost_segments.clone();
        let listed = &listing.listed.missing;
        lost_candidates.extend(listed);
        // Indexes are not flushed, so a machine crash may have emptied that of a lost segment.
        for entry in listing.entries.iter().filter(|it| it.len == 0) {
            if let Some((base, FileKind::TimeIndex)) = parse_file_name(&entry.name)
                && self.segment_at(base).is_none()
                && !listing.deleted_segments.contains(&base)
                && !self.files.is_metadata_log()
            {
                lost_candidates.insert(base);
            }
        }
        // If the list was emptied along with all segments, compaction does not explain them.
        if self.size_bytes() == 0
            && listing
                .entries
                .iter()
                .any(|it| it.name == SEGMENT_LIST_FILE && it.len == 0)
        {
            lost_candidates.extend(self.segments.iter().map(|it| it.base));
        }
        for base in lost_candidates {
            let Some(index) = self.segment_index_for(base) else {
                continue;
            };
            let Some(next) = self.segments.get(index + 1).map(|it| it.base) else {
                continue;
            };
            if next <= self.log_start || self.corrupt_range_at(base.max(self.log_start)).is_some() {
                continue;
            }
            let end = match self.find_segment_end(index) {
                // Scrubbing reports the corrupt bytes.
                Err(LogError::Inconsistent(_)) => base,
                end => end?,
            };
            // Evidence may be left from before a truncation. An index may also be left from
            // compaction, unless the preceding segment ends at its base offset.
            if end == base || end < base && listed.contains(&base) {
                self.mark_gap_as_lost(index, end);
            }
        }
        Ok(())
    }

    /// Marks the offsets from `start`, where the segment at `index` ends, to the next segment as
    /// corrupt.
    pub(crate) fn mark_gap_as_lost(&mut self, index: usize, start: Offset) {
        let offsets = start..self.segment_end(index);
        let Segment { base, size, .. } = self.segments[index];
        self.corrupt_ranges
            .retain(|it| !offsets.contains(&it.offsets.start));
        self.corrupt_ranges.push(CorruptRange {
            offsets,
            segment: base,
            bytes: size..size,
        });
        self.corrupt_ranges.sort_by_key(|range| range.offsets.start);
        self.position_cache.clear();
    }

    /// Prepares to repair the range of a lost segment. If `batches`, which have `len` bytes, do not
    /// fit into the preceding segment or follow a skipped gap, moves the range into a new, empty
    /// segment.
    pub(crate) fn make_room_for_repair(
        &mut self,
        range: CorruptRange,
        batches: &[&Batch],
        len: u64,
    ) -> Result<CorruptRange, LogError> {
        let Some((index, previous)) = self.segment_at(range.segment) else {
            return Ok(range);
        };
        let base = range.offsets.start;
        let is_lost = range.bytes == (previous.size..previous.size) && base > previous.base;
        // A new segment would take the name of the lost one, which may still be put back.
        let fits = previous.size + len <= self.config.segment_bytes
            && !self.follows_skipped_gap(base)
            || batches.iter().copied().all(is_replacement_marker);
        let created = previous.created_at;
        let Some(next) = self.segments.get(index + 1).map(|next| next.base) else {
            return Ok(range);
        };
        // The new segment already exists if a crash occurred before the move was recorded.
        if !is_lost || (fits && next != base) {
            return Ok(range);
        }
        if next != base {
            self.files.create(base, FileKind::Log)?;
            self.files.sync_directory()?;
            self.segments.insert(index + 1, Segment::new(base, created));
            self.truncation_count += 1;
            self.position_cache.clear();
        }
        let moved = CorruptRange {
            offsets: range.offsets.clone(),
            segment: base,
            bytes: 0..0,
        };
        for existing in self
            .corrupt_ranges
            .iter_mut()
            .filter(|existing| **existing == range)
        {
            existing.clone_from(&moved);
        }
        self.save_corrupt_ranges()?;
        Ok(moved)
    }
}
