//! Describes the part of a log that a consumer has not read: its first batch, and how soon
//! retention deletes it. Only batch headers are read.

use std::ops::ControlFlow;
use std::time::Duration;

use records::{BatchHeader, TimestampType};
use types::{Now, Offset, Timestamp};

use crate::error::LogError;
use crate::log::PartitionLog;
use crate::segment::FUTURE_TIMESTAMP_TOLERANCE_MS;

/// Maximum number of consecutive batches without records that one search skips.
const SKIPPED_BATCHES_MAX: usize = 256;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct UnreadBatch {
    /// The first unread offset in the batch.
    pub offset: Offset,
    /// [`Timestamp::NONE`] if it is unknown.
    pub timestamp: Timestamp,
}

/// What remains until retention may delete an offset. `None` stands for no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RetentionHeadroom {
    /// Time until `retention.ms` is exceeded. Appends to the offset's segment extend it.
    pub time: Option<Duration>,
    /// Estimated number of appended records until `retention.bytes` is exceeded.
    pub records: Option<u64>,
}

impl PartitionLog {
    /// Returns the first batch with records in `from..end`. Skips transaction markers and batches
    /// that compaction has emptied, but reports an unknown timestamp if there are very many.
    pub fn first_unread_batch(
        &mut self,
        from: Offset,
        end: Offset,
    ) -> Result<Option<UnreadBatch>, LogError> {
        let first_base = self.segments.first().map_or(end, |segment| segment.base);
        let from = from.max(self.log_start).max(first_base);
        if from >= end {
            return Ok(None);
        }
        let (mut found, mut skipped) = (None, 0);
        self.for_each_header(from, end, |_, header| {
            let timestamp = if !header.is_control() && header.record_count > 0 {
                first_timestamp(header)
            } else if skipped < SKIPPED_BATCHES_MAX {
                skipped += 1;
                return Ok(ControlFlow::Continue(()));
            } else {
                Timestamp::NONE
            };
            let offset = header.base_offset.max(from);
            found = Some(UnreadBatch { offset, timestamp });
            Ok(ControlFlow::Break(()))
        })?;
        Ok(found)
    }

    /// Returns what remains until retention may delete the segment that contains `offset`.
    pub fn retention_headroom(
        &mut self,
        offset: Offset,
        now: Now,
    ) -> Result<RetentionHeadroom, LogError> {
        let Some(index) = self.segment_index_for(offset) else {
            return Ok(RetentionHeadroom::default());
        };
        Ok(RetentionHeadroom {
            time: self.time_until_expiry(index, now)?,
            records: self.records_until_size_limit(index),
        })
    }

    fn time_until_expiry(&mut self, index: usize, now: Now) -> Result<Option<Duration>, LogError> {
        let Some(retention) = self.config.retention_ms else {
            return Ok(None);
        };
        // Segments are deleted in order, so a first segment with later timestamps protects this
        // one. Those in between are not read, which can only make the result too short.
        let first = self.retention_timestamp(0, FUTURE_TIMESTAMP_TOLERANCE_MS)?;
        let own = self.retention_timestamp(index, FUTURE_TIMESTAMP_TOLERANCE_MS)?;
        let age_ms = now.wall.0.saturating_sub(first.max(own).0);
        let distance = Duration::from_millis(age_ms.unsigned_abs());
        Ok(Some(if age_ms < 0 {
            retention.saturating_add(distance)
        } else {
            retention.saturating_sub(distance)
        }))
    }

    /// A segment is deleted once the segments after it hold `retention.bytes`.
    fn records_until_size_limit(&self, index: usize) -> Option<u64> {
        let limit = self.config.retention_bytes?;
        let (own, later) = self.segments.get(index..)?.split_first()?;
        let bytes_left = if later.is_empty() {
            // The active segment has to fill up before any bytes come after it.
            limit.saturating_add(self.config.segment_bytes.saturating_sub(own.size))
        } else {
            limit.saturating_sub(later.iter().map(|segment| segment.size).sum())
        };
        // The active segment alone may be too small a sample of the record size.
        let recent = &self.segments[self.segments.len().saturating_sub(2)..];
        let recent_bytes: u64 = recent.iter().map(|segment| segment.size).sum();
        let recent_records = u128::try_from(self.log_end - recent.first()?.base).ok()?;
        let records = (u128::from(bytes_left) * recent_records).checked_div(recent_bytes.into())?;
        u64::try_from(records).ok()
    }
}

/// Returns the timestamp of a batch's first record, or its largest timestamp if the header lacks
/// that: log append time leaves the producer's value there, and compaction its delete horizon.
fn first_timestamp(header: &BatchHeader) -> Timestamp {
    let is_create_time = header.timestamp_type() == TimestampType::CreateTime;
    if is_create_time && header.delete_horizon().is_none() {
        header.base_timestamp
    } else {
        header.max_timestamp
    }
}
