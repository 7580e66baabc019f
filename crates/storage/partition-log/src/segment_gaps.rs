//! Finds the gaps between two segments that neither a leftover file nor compaction explains.

use std::ops::ControlFlow;

use types::{BrokerId, Offset};

use crate::error::LogError;
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::names::FileKind;

impl PartitionLog {
    /// Marks the missing offsets between the segments of a log that is being opened as corrupt
    /// (blocking). Those that Kafka may have left are [imported gaps](crate::imported_gaps), which
    /// are compared with `sources`. The gaps at `crash_gaps` may be lost tails, even in a compacted
    /// log.
    pub(crate) fn mark_gaps(
        &mut self,
        listing: &DirectoryListing,
        crash_gaps: &[Offset],
        sources: &[BrokerId],
    ) -> Result<(), LogError> {
        let known = self.corrupt_ranges.clone();
        self.mark_lost_segments(listing)?;
        let was_compacted = self.may_have_gaps();
        let contiguous_start = match was_compacted {
            true => self.load_contiguous_start(listing)?,
            false => (!self.files.is_metadata_log()).then_some(Offset::ZERO),
        };
        let gaps = self.find_gaps(listing, contiguous_start.unwrap_or(Offset::MAX))?;
        let unexplained = gaps.iter().filter(|_| !was_compacted).chain(crash_gaps);
        let compacted_end = self.detect_compaction(unexplained.min().copied())?;
        let is_imported = !was_compacted && self.may_have_imported_gaps(listing);
        for start in gaps {
            match self.segment_index_for(start) {
                Some(_) if !was_compacted && start < compacted_end => {}
                Some(_) if is_imported => self.mark_imported_gap(start, false, sources),
                Some(index) => self.mark_gap_as_lost(index, start),
                None => {}
            }
        }
        for &start in crash_gaps {
            self.mark_imported_gap(start, start < compacted_end, sources);
        }
        match self.corrupt_ranges == known {
            true => Ok(()),
            false => self.save_corrupt_ranges(),
        }
    }

    /// Returns whether the offsets from `start` to the end of the segment at `index` are missing,
    /// and are neither deleted nor known to be corrupt.
    pub(crate) fn is_new_gap(&self, index: usize, start: Offset) -> bool {
        let start = start.max(self.log_start);
        start < self.segment_end(index) && self.corrupt_range_at(start).is_none()
    }

    /// Returns the start of each new gap after a segment with a base offset of at least `from`.
    /// Reads the end of each such segment that the list does not confirm.
    fn find_gaps(
        &mut self,
        listing: &DirectoryListing,
        from: Offset,
    ) -> Result<Vec<Offset>, LogError> {
        let mut gaps = Vec::new();
        for index in 0..self.segments.len().saturating_sub(1) {
            let base = self.segment_base(index);
            if base >= from && !listing.listed.confirmed.contains(&base) {
                let end = self.inspect_segment(index, |log| log.find_segment_end(index))?;
                let next = self.segment_end(index);
                gaps.extend(
                    end.filter(|it| self.is_new_gap(index, *it) && !self.is_skipped(&(*it..next))),
                );
            }
        }
        Ok(gaps)
    }

    /// Marks the log as compacted if compaction has visibly changed a segment from `first_gap` on,
    /// because Kafka records nothing when it copies such a log. Returns the end of the last such
    /// segment, or zero. Reads all batch headers after it.
    fn detect_compaction(&mut self, first_gap: Option<Offset>) -> Result<Offset, LogError> {
        let first = first_gap.and_then(|it| self.segment_index_for(it));
        for index in (first.unwrap_or(usize::MAX)..self.segments.len()).rev() {
            if self.inspect_segment(index, |log| log.lacks_records(index))? == Some(true) {
                self.mark_compacted()?;
                return Ok(self.segment_end(index));
            }
        }
        Ok(Offset::ZERO)
    }

    /// Returns whether offsets before the end of a segment's last batch have no record.
    fn lacks_records(&mut self, index: usize) -> Result<bool, LogError> {
        let (base, end) = (self.segment_base(index), self.segment_end(index));
        let resumed_at = Vec::from_iter(self.corrupt_ranges.iter().map(|it| it.offsets.end));
        let (mut expected, mut lacks_records) = (base, false);
        self.for_each_header(base, end, |_, header| {
            if resumed_at.contains(&header.base_offset) {
                expected = header.base_offset;
            }
            lacks_records = header.next_offset() - expected > i64::from(header.record_count);
            expected = header.next_offset();
            Ok(match lacks_records {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            })
        })?;
        Ok(lacks_records)
    }

    /// Reads a segment, and closes its files. Returns `None` for corrupt bytes, which scrubbing
    /// reports.
    pub(crate) fn inspect_segment<T>(
        &mut self,
        index: usize,
        read: impl FnOnce(&mut Self) -> Result<T, LogError>,
    ) -> Result<Option<T>, LogError> {
        let result = read(self);
        for kind in FileKind::ALL {
            self.files.release(self.segment_base(index), kind);
        }
        match result {
            Err(error) if !error.is_disk_failure() => Ok(None),
            result => result.map(Some),
        }
    }
}
