//! Validates a client's batch before the leader appends it.
//!
//! The header and checksum are always checked. [`Validation::Records`] also scans every record in
//! one pass without allocating per record: in place for uncompressed batches, and through a small
//! window for compressed ones.
//!
//! This differs from Kafka in two ways. If the offset deltas are not 0, 1, 2 …, Kafka repairs a
//! compressed batch and stores an uncompressed one unchanged; Highwater rejects both, because wrong
//! offsets would mislead consumers. Highwater also limits the decompressed size.

use types::Timestamp;

use crate::batch::Batch;
use crate::compression::Compression;
use crate::error::{BatchError, RejectedRecord, RejectionReason};
use crate::header::{BatchHeader, TimestampType};
use crate::lz4;
use crate::source::{InflateSource, SliceSource, Source};
use crate::walk::walk_record;

/// Minimum size of an encoded record.
const RECORD_BYTES_MIN: usize = 7;
/// An error lists at most this many rejected records, plus the number of records that would fit in
/// an uncompressed batch of the same size. Without a limit, a tiny batch that decompresses to
/// millions of records would cause a huge response.
const REPORTED_REJECTIONS_BASE: usize = 1000;

/// How thoroughly a batch is validated. The checksum is always verified.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Validation {
    /// Checks only the header, and trusts its maximum timestamp.
    HeaderOnly,
    /// Also checks each record's format, offset, timestamp and, if required, key.
    #[default]
    Records,
}

/// The topic settings and other inputs that validation needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AppendLimits {
    pub validation: Validation,
    /// `max.message.bytes`: maximum size of the batch as sent, including its header.
    pub batch_bytes_max: usize,
    /// Maximum decompressed size of the records.
    pub inflated_bytes_max: u64,
    /// `max.decompressed.message.bytes`: maximum size of a record in a compressed batch, excluding
    /// its length prefix.
    pub inflated_record_bytes_max: u32,
    /// Whether every record must have a key (`cleanup.policy=compact`).
    pub keys_required: bool,
    /// Whether a batch with a producer ID must have a sequence number. Batches that a coordinator
    /// writes on behalf of a producer have none.
    pub sequence_required: bool,
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    pub now: Timestamp,
    /// `message.timestamp.before.max.ms`: how far a timestamp may be in the past.
    pub timestamp_before_ms_max: i64,
    /// `message.timestamp.after.max.ms`: how far a timestamp may be in the future.
    pub timestamp_after_ms_max: i64,
}

impl AppendLimits {
    /// Default limit on the decompressed size of a batch.
    pub const INFLATED_BYTES_MAX: u64 = 256 << 20;

    /// Returns Kafka's topic defaults, with `now` as the current time.
    #[must_use]
    pub fn at(now: Timestamp) -> Self {
        Self {
            validation: Validation::Records,
            batch_bytes_max: 1_048_588,
            inflated_bytes_max: Self::INFLATED_BYTES_MAX,
            inflated_record_bytes_max: u32::MAX,
            keys_required: false,
            sequence_required: true,
            timestamp_type: TimestampType::CreateTime,
            now,
            timestamp_before_ms_max: i64::MAX,
            timestamp_after_ms_max: 3_600_000,
        }
    }

    /// Returns the earliest and latest allowed timestamps.
    fn timestamp_range(&self) -> (i64, i64) {
        (
            self.now.0.saturating_sub(self.timestamp_before_ms_max),
            self.now.0.saturating_add(self.timestamp_after_ms_max),
        )
    }

    /// Returns why the topic's settings reject a record, or `None` if they allow it.
    #[inline]
    fn rejection_reason(&self, has_key: bool, timestamp: i64) -> Option<RejectionReason> {
        if self.keys_required && !has_key {
            return Some(RejectionReason::MissingKey);
        }
        let (earliest, latest) = self.timestamp_range();
        let is_allowed = self.timestamp_type == TimestampType::LogAppendTime
            || timestamp == Timestamp::NONE.0
            || (earliest..=latest).contains(&timestamp);
        (!is_allowed).then_some(RejectionReason::TimestampOutOfRange {
            timestamp,
            earliest,
            latest,
        })
    }
}

/// The timestamp with which a valid batch must be appended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Validated {
    /// The largest record timestamp, or the current time for `LogAppendTime`. It can differ from
    /// the timestamp in the header, so build the stored header with
    /// [`Batch::header_with_timestamp`].
    pub max_timestamp: Timestamp,
    pub timestamp_type: TimestampType,
}

pub(crate) fn validate_for_append(
    batch: &Batch,
    limits: &AppendLimits,
) -> Result<Validated, BatchError> {
    let header = batch.header();
    if batch.bytes().len() > limits.batch_bytes_max {
        let bytes = batch.bytes().len();
        return Err(BatchError::TooLarge {
            bytes,
            bytes_max: limits.batch_bytes_max,
        });
    }
    batch.verify_crc()?;
    check_header(header, limits)?;
    check_timestamp_type(header, limits)?;
    let codec = header.compression()?;
    let record_max_timestamp = match (limits.validation, codec) {
        (Validation::HeaderOnly, _) => {
            let reason = limits.rejection_reason(true, header.max_timestamp.0);
            let rejected = reason.map(|reason| RejectedRecord { index: 0, reason });
            fail_if_rejected(rejected.into_iter().collect(), header.max_timestamp)?
        }
        (Validation::Records, Compression::None) => {
            let mut source = SliceSource::new(batch.body_slice());
            validate_records(&mut source, header, limits, u32::MAX)?
        }
        (Validation::Records, codec) => {
            let body = batch.body_slice();
            if codec == Compression::Lz4 {
                lz4::check_frame(body).map_err(|error| codec.inflate_error(&error))?;
            }
            let mut source = InflateSource::new(codec, body, limits.inflated_bytes_max)?;
            validate_records(
                &mut source,
                header,
                limits,
                limits.inflated_record_bytes_max,
            )?
        }
    };
    let max_timestamp = match limits.timestamp_type {
        TimestampType::CreateTime => record_max_timestamp,
        TimestampType::LogAppendTime => limits.now,
    };
    Ok(Validated {
        max_timestamp,
        timestamp_type: limits.timestamp_type,
    })
}

fn check_header(header: &BatchHeader, limits: &AppendLimits) -> Result<(), BatchError> {
    if header.base_offset.0 != 0 {
        return Err(BatchError::BaseOffsetNotZero(header.base_offset.0));
    }
    if header.record_count <= 0 {
        return Err(BatchError::BadRecordCount(header.record_count));
    }
    if i64::from(header.last_offset_delta) + 1 != i64::from(header.record_count) {
        return Err(BatchError::BadOffsetRange {
            last_offset_delta: header.last_offset_delta,
            record_count: header.record_count,
        });
    }
    if header.is_control() {
        return Err(BatchError::ControlFromClient);
    }
    if limits.sequence_required && header.has_producer() && header.base_sequence < 0 {
        return Err(BatchError::BadSequence(header.base_sequence));
    }
    Ok(())
}

/// Rejects a batch that the producer marked as `LogAppendTime` if the topic uses `LogAppendTime` or
/// the batch has no timestamp. Otherwise, as in Kafka, every record gets the batch's timestamp.
fn check_timestamp_type(header: &BatchHeader, limits: &AppendLimits) -> Result<(), BatchError> {
    let batch_uses_append_time = header.timestamp_type() == TimestampType::LogAppendTime;
    let topic_uses_append_time = limits.timestamp_type == TimestampType::LogAppendTime;
    if batch_uses_append_time && (topic_uses_append_time || header.max_timestamp == Timestamp::NONE)
    {
        return Err(BatchError::LogAppendTimeFromClient);
    }
    Ok(())
}

/// Returns `latest`, or an error if any record was rejected.
fn fail_if_rejected(
    rejected: Vec<RejectedRecord>,
    latest: Timestamp,
) -> Result<Timestamp, BatchError> {
    if rejected.is_empty() {
        Ok(latest)
    } else {
        Err(BatchError::RecordsRejected(rejected))
    }
}

/// Validates all records and returns their largest timestamp.
fn validate_records<S: Source>(
    source: &mut S,
    header: &BatchHeader,
    limits: &AppendLimits,
    record_bytes_max: u32,
) -> Result<Timestamp, BatchError> {
    let mut latest = Timestamp::NONE.0;
    let mut rejected = Vec::new();
    let rejected_max = REPORTED_REJECTIONS_BASE + header.size_in_bytes() / RECORD_BYTES_MIN;
    for index in 0..header.record_count {
        if source.is_at_end()? {
            return Err(BatchError::RecordCountMismatch {
                reason: "fewer records than the header says",
            });
        }
        let record = walk_record(source, index)?;
        if record.bytes > record_bytes_max {
            return Err(BatchError::RecordTooLarge {
                index,
                bytes: record.bytes,
                bytes_max: record_bytes_max,
            });
        }
        if record.offset_delta != index {
            return Err(BatchError::OffsetDeltaMismatch {
                index,
                offset_delta: record.offset_delta,
            });
        }
        let timestamp = match header.timestamp_type() {
            TimestampType::CreateTime => {
                header.base_timestamp.0.wrapping_add(record.timestamp_delta)
            }
            TimestampType::LogAppendTime => header.max_timestamp.0,
        };
        if let Some(reason) = limits.rejection_reason(record.has_key, timestamp)
            && rejected.len() < rejected_max
        {
            rejected.push(RejectedRecord { index, reason });
        }
        latest = latest.max(timestamp);
    }
    if source.is_at_end()? {
        fail_if_rejected(rejected, Timestamp(latest))
    } else {
        Err(BatchError::RecordCountMismatch {
            reason: "bytes follow the last record",
        })
    }
}
