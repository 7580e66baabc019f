//! Looks up records by timestamp.
//!
//! The time index has no checksum, yet it determines `ListOffsets` responses and retention. An
//! entry is therefore trusted only if the batch that it points to confirms it.

use std::cmp::Reverse;
use std::ops::ControlFlow;

use records::{Batch, BatchError, BatchHeader, TimestampType};
use types::{Offset, Timestamp};

use crate::error::LogError;
use crate::log::{PartitionLog, TimestampAndOffset};
use crate::names::FileKind;
use crate::read::BatchLocation;
use crate::scan::HeaderScan;
use crate::segment::MaxTimestamp;

/// Maximum decompressed size of a batch during a lookup.
const DECOMPRESSED_BYTES_MAX: u64 = 256 << 20;

impl PartitionLog {
    /// Returns the first record, in offset order, whose timestamp is at least `timestamp`.
    pub fn offset_for_timestamp(
        &mut self,
        timestamp: Timestamp,
    ) -> Result<Option<TimestampAndOffset>, LogError> {
        let first = self.segment_index_for(self.log_start).unwrap_or(0);
        for index in first..self.segments.len() {
            if index + 1 == self.segments.len() {
                self.ensure_writer()?;
            }
            if self.max_timestamp_in(index)?.timestamp < timestamp {
                continue;
            }
            let from = self.floor_offset_for_timestamp(index, timestamp)?;
            if let Some(found) = self.scan_for_timestamp(from.max(self.log_start), timestamp)? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// Returns a segment's largest timestamp. Rebuilds the time index if its last entry is wrong,
    /// because a crash may have zeroed or truncated it.
    pub(crate) fn max_timestamp_in(&mut self, index: usize) -> Result<MaxTimestamp, LogError> {
        for is_retry in [false, true] {
            self.ensure_index(index)?;
            let Some(segment) = self.segments.get_mut(index) else {
                break;
            };
            let is_cached = segment.max_timestamp.is_some();
            let largest = segment.load_max_timestamp(&self.files)?;
            if is_cached || is_retry || self.verify_max_timestamp(index, largest)? {
                return Ok(largest);
            }
            self.invalidate_index(index);
        }
        Ok(MaxTimestamp {
            timestamp: Timestamp::NONE,
            offset: self.log_end,
        })
    }

    /// Returns whether the batch at `latest.offset` has that timestamp, and no later batch in the
    /// segment has a larger one.
    fn verify_max_timestamp(
        &mut self,
        index: usize,
        latest: MaxTimestamp,
    ) -> Result<bool, LogError> {
        let Some(location) = self.locate_indexed_batch(index, latest)? else {
            return Ok(false);
        };
        self.is_max_timestamp_from(index, location.position, latest)
    }

    /// Loads the largest timestamp of the active segment. An append is waiting, so only the last
    /// batches are compared with it.
    pub(crate) fn load_active_max_timestamp(&mut self) -> Result<(), LogError> {
        let index = self.segments.len().saturating_sub(1);
        if self
            .segments
            .last()
            .is_none_or(|it| it.max_timestamp.is_some())
        {
            return Ok(());
        }
        let position = self.floor_position(index, Offset::MAX)?;
        let largest = self.segments[index].load_max_timestamp(&self.files)?;
        if !self.is_max_timestamp_from(index, position, largest)? {
            self.invalidate_index(index);
        }
        self.ensure_index(index)
    }

    /// Returns whether no batch of a segment from `position` on has a larger timestamp.
    fn is_max_timestamp_from(
        &self,
        index: usize,
        mut position: u64,
        latest: MaxTimestamp,
    ) -> Result<bool, LogError> {
        let Some(segment) = self.segments.get(index) else {
            return Ok(true);
        };
        let (base, size) = (segment.base, segment.size);
        let mut scan = HeaderScan::new(self.files.open(base, FileKind::Log)?, size);
        let mut expected = base;
        while position < size {
            if let Some(range) = self.next_corrupt_range(base, position)
                && range.bytes.contains(&position)
            {
                (position, expected) = (range.bytes.end, range.offsets.end);
                continue;
            }
            // Rebuilding the index would stop at this unknown corruption too.
            let Ok(header) = scan.read_at(position, base, expected)? else {
                break;
            };
            if header.max_timestamp > latest.timestamp {
                return Ok(false);
            }
            position += header.size_in_bytes() as u64;
            expected = header.next_offset();
        }
        Ok(true)
    }

    /// Returns an offset in the segment below which all timestamps are less than `timestamp`.
    fn floor_offset_for_timestamp(
        &mut self,
        index: usize,
        timestamp: Timestamp,
    ) -> Result<Offset, LogError> {
        for is_retry in [false, true] {
            self.ensure_index(index)?;
            let Some(segment) = self.segments.get(index) else {
                break;
            };
            let base = segment.base;
            let file = || self.files.open(base, FileKind::TimeIndex);
            let (_, entry) = segment
                .time_index
                .partition_point(|entry| entry.timestamp < timestamp.0, file)?;
            let Some(entry) = entry else {
                return Ok(base);
            };
            let indexed = MaxTimestamp {
                timestamp: Timestamp(entry.timestamp),
                offset: base + i64::from(entry.relative_offset),
            };
            if is_retry || self.locate_indexed_batch(index, indexed)?.is_some() {
                return Ok(indexed.offset);
            }
            self.invalidate_index(index);
        }
        Ok(self.log_start)
    }

    /// Returns the batch that a time index entry points to, or `None` if it is missing, corrupt or
    /// has another timestamp.
    fn locate_indexed_batch(
        &mut self,
        index: usize,
        indexed: MaxTimestamp,
    ) -> Result<Option<BatchLocation>, LogError> {
        let location = match self.locate_in_segment(index, indexed.offset) {
            Err(LogError::Corrupt { .. }) => None,
            other => other?,
        };
        Ok(location.filter(|location| {
            location.header.is_some_and(|header| {
                header.base_offset <= indexed.offset && header.max_timestamp == indexed.timestamp
            })
        }))
    }

    fn invalidate_index(&mut self, index: usize) {
        if let Some(segment) = self.segments.get_mut(index) {
            segment.needs_index_rebuild = segment.size > 0;
            segment.max_timestamp = segment
                .max_timestamp
                .filter(|_| !segment.needs_index_rebuild);
        }
    }

    fn scan_for_timestamp(
        &mut self,
        from: Offset,
        timestamp: Timestamp,
    ) -> Result<Option<TimestampAndOffset>, LogError> {
        let (start, end) = (self.log_start, self.log_end);
        let mut found = None;
        self.for_each_header(from, end, |load_batch, header| {
            if header.max_timestamp >= timestamp {
                let is_match = |at: Timestamp, offset: Offset| at >= timestamp && offset >= start;
                found = find_record(&load_batch()?, header, is_match)?;
            }
            Ok(if found.is_some() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            })
        })?;
        Ok(found)
    }

    /// Returns the first record with the largest timestamp at or above the log start offset, or
    /// `None` if no record has a timestamp.
    pub fn offset_of_max_timestamp(&mut self) -> Result<Option<TimestampAndOffset>, LogError> {
        let mut segments = Vec::new();
        for index in self.segment_index_for(self.log_start).unwrap_or(0)..self.segments.len() {
            if index + 1 == self.segments.len() {
                self.ensure_writer()?;
            }
            segments.push((index, self.max_timestamp_in(index)?));
        }
        // The sort is stable, so the earlier segment wins a tie.
        segments.sort_by_key(|(_, largest)| Reverse(largest.timestamp));
        let mut latest: Option<TimestampAndOffset> = None;
        for (index, largest) in segments {
            let cannot_improve = latest.is_some_and(|latest| latest.timestamp >= largest.timestamp);
            if cannot_improve || largest.timestamp.0 < 0 {
                break;
            }
            let found = self.max_timestamp_record_in(index, largest)?;
            let is_later = |found: &TimestampAndOffset| {
                latest.is_none_or(|latest| found.timestamp > latest.timestamp)
            };
            latest = found.filter(is_later).or(latest);
        }
        Ok(latest)
    }

    /// Returns the record with the largest timestamp in a segment. Falls back to reading all
    /// headers if the indexed record is below the log start offset or was removed by compaction (an
    /// emptied batch keeps its timestamp).
    fn max_timestamp_record_in(
        &mut self,
        index: usize,
        largest: MaxTimestamp,
    ) -> Result<Option<TimestampAndOffset>, LogError> {
        let start = self.log_start;
        if largest.offset >= start {
            let found = self.find_record_with_timestamp(largest)?;
            if found.is_some() {
                return Ok(found);
            }
        }
        let base = self
            .segments
            .get(index)
            .map_or(start, |segment| segment.base);
        let mut latest: Option<MaxTimestamp> = None;
        self.for_each_header(
            base.max(start),
            self.segment_end(index),
            |load_batch, header| {
                let timestamp = match header.base_offset < start {
                    true => max_timestamp_from(&load_batch()?, header, start)?,
                    false if header.record_count == 0 => Timestamp::NONE,
                    false => header.max_timestamp,
                };
                if timestamp.0 >= 0 && latest.is_none_or(|latest| timestamp > latest.timestamp) {
                    let offset = header.last_offset();
                    latest = Some(MaxTimestamp { timestamp, offset });
                }
                Ok(ControlFlow::Continue(()))
            },
        )?;
        latest.map_or(Ok(None), |latest| self.find_record_with_timestamp(latest))
    }

    /// Returns the first record with the given timestamp in the batch at the given offset, unless
    /// it was deleted.
    fn find_record_with_timestamp(
        &mut self,
        latest: MaxTimestamp,
    ) -> Result<Option<TimestampAndOffset>, LogError> {
        let Some(location) = self.locate(latest.offset)? else {
            return Ok(None);
        };
        let header = self.header_of(&location)?;
        if header.record_count == 0 {
            return Ok(None);
        }
        let batch = self.read_batch_at(&location, &header)?;
        let start = self.log_start;
        find_record(&batch, &header, |at, offset| {
            at >= latest.timestamp && offset >= start
        })
    }

    fn read_batch_at(
        &self,
        location: &crate::read::BatchLocation,
        header: &BatchHeader,
    ) -> Result<Batch, LogError> {
        let base = self
            .segments
            .get(location.segment)
            .map_or(Offset::ZERO, |segment| segment.base);
        let file = self.files.open(base, FileKind::Log)?;
        crate::state::read_batch(&*file, location.position, header.size_in_bytes())
    }
}

/// Returns the first record in a batch that satisfies `is_match`.
fn find_record(
    batch: &Batch,
    header: &BatchHeader,
    is_match: impl Fn(Timestamp, Offset) -> bool,
) -> Result<Option<TimestampAndOffset>, LogError> {
    let found = |timestamp, offset| TimestampAndOffset {
        timestamp,
        offset,
        leader_epoch: header.leader_epoch,
    };
    if header.timestamp_type() == TimestampType::LogAppendTime
        && is_match(header.max_timestamp, header.base_offset)
    {
        return Ok(Some(found(header.max_timestamp, header.base_offset)));
    }
    let to_log_error = |error: BatchError| corrupt_batch_error(header, &error);
    for record in batch
        .records(DECOMPRESSED_BYTES_MAX)
        .map_err(to_log_error)?
    {
        let record = record.map_err(to_log_error)?;
        if is_match(record.timestamp, record.offset) {
            return Ok(Some(found(record.timestamp, record.offset)));
        }
    }
    Ok(None)
}

/// Returns the largest timestamp of a batch's records at or above offset `start`.
fn max_timestamp_from(
    batch: &Batch,
    header: &BatchHeader,
    start: Offset,
) -> Result<Timestamp, LogError> {
    let to_log_error = |error: BatchError| corrupt_batch_error(header, &error);
    let mut latest = Timestamp::NONE;
    for record in batch
        .records(DECOMPRESSED_BYTES_MAX)
        .map_err(to_log_error)?
    {
        let record = record.map_err(to_log_error)?;
        if record.offset >= start {
            latest = latest.max(record.timestamp);
        }
    }
    Ok(latest)
}

fn corrupt_batch_error(header: &BatchHeader, error: &BatchError) -> LogError {
    LogError::Corrupt {
        offsets: header.base_offset..header.next_offset(),
        reason: error.to_string(),
    }
}
