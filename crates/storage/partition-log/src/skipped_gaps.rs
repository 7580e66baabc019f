//! The [imported gaps](crate::imported_gaps) that reads skip.
//!
//! Their records may still return on one replica, from a backup or on a disk that was absent. The
//! log therefore lists these gaps and keeps each between two segments, where it can be filled. A
//! follower does the same with the gaps that its leader lists. The batches alone cannot tell those
//! from the gaps of compaction, which must never be filled.
//!
//! The list is only a hint. The segments are checked before a gap is reopened.

use std::ops::{ControlFlow, Range};

use types::Offset;

use crate::error::{LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::SKIPPED_GAPS_FILE;
use crate::segment_list::flush_list;

impl PartitionLog {
    /// Returns the skipped gaps that can still be filled, in ascending order. After compaction,
    /// their records could bring back deleted keys.
    #[must_use]
    pub fn skipped_gaps(&self) -> Vec<Range<Offset>> {
        let can_be_filled = |gap: &Range<Offset>| {
            !self.config.compacted
                && self.cleaned_end() <= gap.start
                && self.log_start < gap.end
                && gap.end <= self.active_segment_base()
        };
        let gaps = self.skipped_gaps.iter().filter(|it| can_be_filled(it));
        gaps.map(|it| it.start.max(self.log_start)..it.end)
            .collect()
    }

    /// Turns `gap` into an imported gap again, because a replica has some of its records
    /// (blocking). No replica has to respond before it is accepted again, so reads do not depend on
    /// that one. Returns `false` if it is no longer a skipped gap.
    ///
    /// Fails with [`LogError::Corrupt`] if the segment before the gap must be repaired first.
    pub fn reopen_skipped_gap(&mut self, gap: &Range<Offset>) -> Result<bool, LogError> {
        if self.files.is_closed() {
            return Err(LogError::Closed);
        }
        let index = self.segment_index_for(gap.start);
        let Some(index) = index.filter(|_| self.skipped_gaps().contains(gap)) else {
            return Ok(false);
        };
        let (base, end) = (self.segment_base(index), self.segment_end(index));
        if let Some(corrupt) = self.next_corrupt_range(base, 0) {
            return Err(corrupt.error());
        }
        let (kept_end, kept_bytes) = self.end_before_markers(index)?;
        let is_reopened = kept_end <= gap.start && gap.end <= end;
        if is_reopened {
            self.remove_markers(index, kept_bytes)?;
            self.mark_imported_gap(kept_end, false, &[]);
            self.save_corrupt_ranges()?;
            flush_list(self.rewrite_segment_list()?)?;
        }
        self.skipped_gaps
            .retain(|it| it.end <= base || end <= it.start);
        self.save_skipped_gaps()?;
        Ok(is_reopened)
    }

    /// Returns whether a record in `offsets` is missing outside the listed gaps (blocking).
    pub fn has_unlisted_gap(&mut self, offsets: Range<Offset>) -> Result<bool, LogError> {
        let (mut expected, mut gaps) = (offsets.start, Vec::new());
        self.for_each_header(offsets.start, offsets.end, |_, header| {
            gaps.extend(Some(expected..header.base_offset).filter(|it| !it.is_empty()));
            expected = header.next_offset();
            Ok(ControlFlow::Continue(()))
        })?;
        gaps.push(expected..offsets.end);
        Ok(gaps.iter().any(|it| !it.is_empty() && !self.is_skipped(it)))
    }

    /// Returns whether all of `offsets` are listed.
    pub(crate) fn is_skipped(&self, offsets: &Range<Offset>) -> bool {
        (self.skipped_gaps.iter()).any(|it| it.start <= offsets.start && offsets.end <= it.end)
    }

    /// Returns whether a listed gap ends at `offset`, where a new segment must therefore start.
    pub(crate) fn follows_skipped_gap(&self, offset: Offset) -> bool {
        self.skipped_gaps.iter().any(|it| it.end == offset)
    }

    /// Adds a gap to the list, and marks the log as compacted (blocking).
    pub(crate) fn add_skipped_gap(&mut self, gap: Range<Offset>) -> Result<(), LogError> {
        let before = self.skipped_gaps.clone();
        self.skipped_gaps.push(gap);
        self.skipped_gaps.sort_by_key(|it| it.start);
        self.skipped_gaps.dedup_by(|next, previous| {
            let is_adjacent = next.start <= previous.end;
            if is_adjacent {
                previous.end = previous.end.max(next.end);
            }
            is_adjacent
        });
        if let Err(error) = self.save_skipped_gaps() {
            self.skipped_gaps = before;
            return Err(error);
        }
        self.mark_compacted()
    }

    /// Notes that the leader skips the offsets from the log end offset to `end`, where the next
    /// batch starts (blocking).
    pub fn copy_skipped_gap(&mut self, end: Offset) -> Result<(), LogError> {
        let gap = self.log_end..end;
        match gap.is_empty() || self.log_start == self.log_end || self.is_skipped(&gap) {
            true => Ok(()),
            false => self.add_skipped_gap(gap),
        }
    }

    pub(crate) fn load_skipped_gaps(&mut self) -> Result<(), LogError> {
        let parse = |line: &str| {
            let (start, end) = line.split_once(' ')?;
            let gap = Offset(start.parse().ok()?)..Offset(end.parse().ok()?);
            (!gap.is_empty()).then_some(gap)
        };
        let content = self.read_list(SKIPPED_GAPS_FILE)?;
        let content = String::from_utf8_lossy(&content);
        self.skipped_gaps = content.lines().filter_map(parse).collect();
        Ok(())
    }

    /// Reduces the list of a log that is being opened to the offsets that are still missing
    /// (blocking).
    pub(crate) fn trim_skipped_gaps(&mut self) -> Result<(), LogError> {
        let mut remaining = Vec::new();
        for gap in self.skipped_gaps.clone() {
            if gap.end > self.log_end {
                // A follower has yet to copy the records after it.
                remaining.push(gap);
                continue;
            }
            let first = self.segment_index_for(gap.start).unwrap_or(0);
            for index in first..self.segments.partition_point(|it| it.base < gap.end) {
                let end = self.inspect_segment(index, |log| log.find_segment_end(index))?;
                let start = end.map_or(gap.start, |it| it.max(gap.start));
                let rest = start..gap.end.min(self.segment_end(index));
                if !rest.is_empty() {
                    remaining.push(rest);
                }
            }
        }
        if remaining != self.skipped_gaps {
            self.skipped_gaps = remaining;
            allow_shortage(self.save_skipped_gaps())?;
        }
        Ok(())
    }

    fn save_skipped_gaps(&self) -> Result<(), LogError> {
        if self.skipped_gaps.is_empty() {
            return self.files.remove(SKIPPED_GAPS_FILE);
        }
        let lines = (self.skipped_gaps.iter()).map(|it| format!("{} {}\n", it.start, it.end));
        let text = String::from_iter(lines);
        self.files
            .write_atomically(SKIPPED_GAPS_FILE, text.as_bytes())
    }
}
