//! Size and time span of an offset range, computed from batch headers.

use std::ops::{ControlFlow, Range};

use types::{Offset, Timestamp};

use crate::error::LogError;
use crate::log::PartitionLog;

/// Statistics of the batches that overlap an offset range.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RangeStats {
    /// Total size of the batches.
    pub bytes: u64,
    /// Number of offsets in these batches that lie within the range.
    pub records: u64,
    /// Smallest base timestamp, or [`Timestamp::NONE`] if there are no batches.
    pub first_timestamp: Timestamp,
    /// Largest record timestamp.
    pub last_timestamp: Timestamp,
}

impl PartitionLog {
    /// Returns the size of the local batches in `offsets`. Unless the topic was compacted, every
    /// complete copy has that size. Reads only a few headers.
    ///
    /// Fails with [`LogError::Corrupt`] if any part of the log is corrupt.
    pub fn bytes_in(&mut self, offsets: Range<Offset>) -> Result<u64, LogError> {
        if let Some(corrupt) = self.corrupt_ranges.first() {
            return Err(corrupt.error());
        }
        let [start, end] = [offsets.start, offsets.end].map(|it| it.max(self.log_start));
        Ok((self.bytes_before(end)?).saturating_sub(self.bytes_before(start)?))
    }

    /// Divides `offsets` at segment boundaries into at most `count_max` ranges.
    #[must_use]
    pub fn split_at_segments(
        &self,
        offsets: Range<Offset>,
        count_max: usize,
    ) -> Vec<Range<Offset>> {
        let step = self.segments.len().div_ceil(count_max).max(1);
        let bases = self.segments.iter().step_by(step).skip(1).map(|it| it.base);
        let inner = bases.filter(|it| offsets.start < *it && *it < offsets.end);
        let bounds = Vec::from_iter(
            [offsets.start]
                .into_iter()
                .chain(inner)
                .chain([offsets.end]),
        );
        Vec::from_iter(bounds.array_windows().map(|&[start, end]| start..end))
    }

    fn bytes_before(&mut self, offset: Offset) -> Result<u64, LogError> {
        let (index, position) = match self.segment_at(offset) {
            Some((index, _)) => (index, 0),
            None => (self.locate(offset)?)
                .map_or((self.segments.len(), 0), |it| (it.segment, it.position)),
        };
        Ok(position + self.segments[..index].iter().map(|it| it.size).sum::<u64>())
    }

    /// Reads the batch headers in `range` from disk and summarizes them. Fails on corruption that
    /// was not known before.
    pub fn range_stats(&mut self, range: Range<Offset>) -> Result<RangeStats, LogError> {
        let mut extent = RangeStats {
            bytes: 0,
            records: 0,
            first_timestamp: Timestamp::NONE,
            last_timestamp: Timestamp::NONE,
        };
        self.for_each_header(range.start, range.end, |_, header| {
            let first = header.base_offset.max(range.start);
            let end = header.next_offset().min(range.end);
            extent.bytes += header.size_in_bytes() as u64;
            extent.records += u64::try_from(end - first).unwrap_or(0);
            // If a batch has a delete horizon, it is stored in place of the base timestamp.
            let earliest = match header.delete_horizon() {
                Some(_) => header.max_timestamp,
                None => header.base_timestamp,
            };
            if extent.first_timestamp == Timestamp::NONE {
                extent.first_timestamp = earliest;
            }
            extent.first_timestamp = extent.first_timestamp.min(earliest);
            extent.last_timestamp = extent.last_timestamp.max(header.max_timestamp);
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(extent)
    }
}
