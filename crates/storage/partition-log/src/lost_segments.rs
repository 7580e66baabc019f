//! Detects segment files that disappeared while the broker was stopped.
//!
//! An offset gap alone does not prove a loss, because compaction and retention leave gaps too. A
//! segment counts as lost if its index exists but its `.log` file is missing or empty, and was not
//! renamed for deletion.

use std::collections::BTreeSet;
use std::ops::Range;

use environment::Entry;
use types::Offset;

use crate::corruption::CorruptRange;
use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::{DELETED_SUFFIX, FileKind, parse_file_name};
use crate::segment::Segment;

/// Returns the base offsets of the segments that have a time index but no records.
pub(crate) fn find_possibly_lost_segments(entries: &[Entry]) -> BTreeSet<Offset> {
    let base_of = |name: &str, kind: FileKind| {
        parse_file_name(name).and_then(|(base, parsed_kind)| (parsed_kind == kind).then_some(base))
    };
    let indexes = entries.iter().filter(|entry| entry.len > 0);
    let mut lost_candidates: BTreeSet<Offset> = indexes
        .filter_map(|entry| base_of(&entry.name, FileKind::TimeIndex))
        .collect();
    for entry in entries {
        let name = entry.name.strip_suffix(DELETED_SUFFIX);
        let name = name.or((entry.len > 0).then_some(entry.name.as_str()));
        if let Some(base) = name.and_then(|name| base_of(name, FileKind::Log)) {
            lost_candidates.remove(&base);
        }
    }
    lost_candidates
}

impl PartitionLog {
    /// Returns the offsets of any segments that were lost before the first remaining segment.
    /// `recorded_start` is the log start offset in the checkpoint.
    pub(crate) fn find_lost_prefix(
        &self,
        lost_candidates: &BTreeSet<Offset>,
        recorded_start: Offset,
    ) -> Option<Range<Offset>> {
        let lost = recorded_start.max(*lost_candidates.first()?)..self.log_start;
        (!lost.is_empty()).then_some(lost)
    }

    /// Marks the offsets of segments lost from the middle of the log as corrupt, so that reads stop
    /// there and the records are repaired from another replica.
    pub(crate) fn mark_lost_segments(
        &mut self,
        lost_candidates: &BTreeSet<Offset>,
    ) -> Result<(), LogError> {
        for &base in lost_candidates {
            let Some(index) = self.segment_index_for(base) else {
                continue;
            };
            let Some([segment, next]) = self.segments.get(index..index + 2) else {
                continue;
            };
            let (segment, size, next) = (segment.base, segment.size, next.base);
            if next <= self.log_start || self.corrupt_range_at(base).is_some() {
                continue;
            }
            let end = match self.find_segment_end(index) {
                // Scrubbing reports the corrupt bytes.
                Err(LogError::Inconsistent(_)) => base,
                end => end?,
            };
            // The segment was lost only if the preceding one ends at its base offset. Otherwise the
            // index was left behind by a truncation or by compaction.
            if end == base {
                self.corrupt_ranges.push(CorruptRange {
                    offsets: base..next,
                    segment,
                    bytes: size..size,
                });
                self.corrupt_ranges.sort_by_key(|range| range.offsets.start);
                self.save_corrupt_ranges()?;
            }
        }
        Ok(())
    }

    /// Prepares to repair the range of a lost segment. If `len` more bytes do not fit into the
    /// preceding segment, moves the range into a new, empty segment.
    pub(crate) fn make_room_for_repair(
        &mut self,
        range: CorruptRange,
        len: u64,
    ) -> Result<CorruptRange, LogError> {
        let Some((index, previous)) = self.segment_at(range.segment) else {
            return Ok(range);
        };
        let base = range.offsets.start;
        let is_lost = range.bytes == (previous.size..previous.size) && base > previous.base;
        let fits = previous.size + len <= self.config.segment_bytes;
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
