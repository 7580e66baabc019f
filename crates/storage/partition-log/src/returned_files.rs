//! Recognizes the segments that an operator has put in place of missing or corrupt ones.

use types::Offset;

use crate::corruption::CorruptRange;
use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::FileKind;
use crate::scan::{BatchScan, HeaderScan};

impl PartitionLog {
    /// Removes the empty segment that stands in for the oldest records, if they are back in an
    /// earlier file. It is named after the log start offset, so that file has not replaced it.
    pub(crate) fn remove_covered_placeholder(&mut self) -> Result<Option<Offset>, LogError> {
        let Some(base) = self
            .corrupt_ranges
            .first()
            .filter(|it| it.bytes == (0..0))
            .map(|it| it.segment)
        else {
            return Ok(None);
        };
        let Some(previous) = self.segments.iter().rposition(|it| it.base < base) else {
            return Ok(None);
        };
        if self.segment_at(base).is_some_and(|(_, it)| it.size > 0)
            || self.readable_batches(previous)?.end <= base
        {
            return Ok(None);
        }
        self.corrupt_ranges[0].segment = self.segment_base(previous);
        self.segments.retain(|it| it.base != base);
        self.remove_segment(base)?;
        Ok(Some(base))
    }

    /// Returns the segments that have records which are listed as corrupt or skipped: an operator
    /// has put the file back, or a crash has undone the update of the list after a repair.
    pub(crate) fn segments_with_returned_records(&self) -> Vec<Offset> {
        let mut bases = Vec::new();
        for range in &self.corrupt_ranges {
            let base = range.segment;
            // A range that cannot be read stays corrupt.
            if self.has_new_content(range).unwrap_or(false) {
                bases.push(base);
            }
            // A segment that was missing at startup is listed as the end of the preceding one.
            let returned = self
                .segments
                .iter()
                .filter(|it| it.base > base && it.size > 0 && range.offsets.contains(&it.base));
            bases.extend(returned.flat_map(|it| [base, it.base]));
        }
        for gap in &self.skipped_gaps {
            let returned = self.segments.iter().filter(|it| gap.contains(&it.base));
            bases.extend(returned.filter(|it| it.size > 0).map(|it| it.base));
        }
        bases
    }

    /// Returns whether `range` starts with a batch that fits into the log.
    pub(crate) fn has_new_content(&self, range: &CorruptRange) -> Result<bool, LogError> {
        let (base, position) = (range.segment, range.bytes.start);
        let Some((index, segment)) = self.segment_at(base) else {
            return Ok(false);
        };
        if segment.size <= position {
            // A compacted segment can have more offsets than a longer, older version of it.
            return Ok(
                self.was_cleaned() && self.readable_batches(index)?.end > range.offsets.start
            );
        }
        let file = self.files.open(base, FileKind::Log)?;
        if range.bytes.is_empty() {
            let header = HeaderScan::new(file, segment.size).read_at(position, base, base)?;
            return Ok(header.map_or(true, |it| it.base_offset < range.offsets.end));
        }
        let mut scan = BatchScan::new(file, position, segment.size);
        let Some(Ok(batch)) = scan.next(base, range.offsets.start)? else {
            return Ok(false);
        };
        // The checksum covers neither the offset nor the leader epoch.
        let header = batch.header();
        let epochs = self.read_epoch_checkpoint()?;
        let limit = self
            .segments
            .get(index + 1)
            .map_or(Offset::MAX, |it| it.base);
        let continues_log = header.base_offset == range.offsets.start || self.was_cleaned();
        Ok(continues_log
            && header.next_offset() <= limit
            && epochs.is_none_or(|it| {
                it.epoch_for_offset(header.last_offset()) == Some(header.leader_epoch)
            }))
    }
}
