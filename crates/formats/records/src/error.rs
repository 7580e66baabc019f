//! Errors in record batches.

use std::fmt;

/// The category of a [`BatchError`]. The request handler maps it to a wire error code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BatchErrorKind {
    /// The bytes are corrupt (`CORRUPT_MESSAGE`).
    Corrupt,
    /// The bytes are intact but violate a rule (`INVALID_RECORD`).
    Invalid,
    /// A timestamp is outside the topic's bounds (`INVALID_TIMESTAMP`).
    InvalidTimestamp,
    /// The batch exceeds `max.message.bytes` or another size limit (`MESSAGE_TOO_LARGE`).
    TooLarge,
    /// The codec is unknown (`UNSUPPORTED_COMPRESSION_TYPE`).
    UnsupportedCompression,
}

/// A record that violates the topic's settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RejectedRecord {
    /// Zero-based index in the batch.
    pub index: i32,
    pub reason: RejectionReason,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RejectionReason {
    /// A compacted topic requires a key.
    MissingKey,
    /// The record's timestamp is outside `message.timestamp.before.max.ms` and
    /// `message.timestamp.after.max.ms`.
    TimestampOutOfRange {
        timestamp: i64,
        earliest: i64,
        latest: i64,
    },
}

impl fmt::Display for RejectedRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let index = self.index;
        match self.reason {
            RejectionReason::MissingKey => write!(
                f,
                "record {index} of the batch has no key, which a topic with \
                 cleanup.policy=compact requires"
            ),
            RejectionReason::TimestampOutOfRange {
                timestamp,
                earliest,
                latest,
            } => write!(
                f,
                "record {index} of the batch has the timestamp {timestamp}, outside [{earliest}, \
                 {latest}] as set by message.timestamp.before.max.ms and \
                 message.timestamp.after.max.ms"
            ),
        }
    }
}

/// An error in a batch or its records.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BatchError {
    /// The buffer ends in the middle of the batch.
    #[error("the record batch needs {needed} bytes, but only {available} are available")]
    Truncated {
        /// Declared size of the batch, or the header size if the header is incomplete.
        needed: u64,
        available: u64,
    },
    /// The length field is negative or too small for a header.
    #[error("the record batch's length field is {0}, below the minimum of 49 bytes")]
    BadLength(i32),
    /// The message format is not v2.
    #[error("the record batch has magic {0}; only message format v2 (magic 2) is accepted")]
    UnsupportedMagic(i8),
    #[error("the record batch's checksum is {computed:#010x}, but its header says {stored:#010x}")]
    CrcMismatch { stored: u32, computed: u32 },
    /// The attributes name a codec that does not exist.
    #[error(
        "the record batch names compression codec {0}; 0 to 4 exist (none, gzip, snappy, lz4, \
         zstd)"
    )]
    UnknownCompression(u8),
    /// The batch is larger than the topic allows.
    #[error(
        "the record batch of {bytes} bytes is above the limit of {bytes_max} bytes; send smaller \
         batches or raise the topic's max.message.bytes"
    )]
    TooLarge {
        bytes: usize,
        /// The topic's `max.message.bytes`.
        bytes_max: usize,
    },
    /// The batch would exceed the topic's limit after recompression with the topic's codec.
    #[error(
        "the record batch takes more than the limit of {bytes_max} bytes when it is stored with \
         the topic's compression.type ({codec}); send smaller batches, or raise max.message.bytes \
         or change compression.type of the topic"
    )]
    RecompressedTooLarge {
        /// The topic's codec.
        codec: &'static str,
        /// The topic's `max.message.bytes`.
        bytes_max: usize,
    },
    /// The batch is larger than a segment.
    #[error(
        "the record batch of {bytes} bytes is larger than a segment of {segment_bytes} bytes; \
         send smaller batches or raise the topic's segment.bytes"
    )]
    LargerThanSegment {
        /// Size of the batch as it would be stored.
        bytes: usize,
        /// The topic's `segment.bytes`.
        segment_bytes: u64,
    },
    /// A producer's batch must have base offset 0.
    #[error("the base offset of a producer's record batch should be 0, but it is {0}")]
    BaseOffsetNotZero(i64),
    /// The number of records in the header is not positive.
    #[error("the record batch claims {0} records")]
    BadRecordCount(i32),
    /// The last offset delta in the header is negative or does not match the number of records.
    #[error(
        "the record batch's last offset delta {last_offset_delta} does not match its \
         {record_count} records"
    )]
    BadOffsetRange {
        last_offset_delta: i32,
        record_count: i32,
    },
    /// Only brokers may write control batches.
    #[error("clients may not write control batches")]
    ControlFromClient,
    /// The batch has a producer ID but no base sequence.
    #[error("the record batch has a producer id and the base sequence {0}, which is negative")]
    BadSequence(i32),
    /// The producer set `LogAppendTime`, which is invalid if the topic also uses `LogAppendTime` or
    /// the batch has no timestamp.
    #[error("the record batch claims log-append time, which only a broker may set")]
    LogAppendTimeFromClient,
    #[error("the {codec} data does not inflate: {reason}")]
    Inflate { codec: &'static str, reason: String },
    /// The decompressed records exceed the limit.
    #[error(
        "the records inflate to more than the limit of {bytes_max} bytes; send smaller batches"
    )]
    InflatedTooLarge { bytes_max: u64 },
    /// A decompressed record exceeds the topic's limit.
    #[error(
        "record {index} of the batch inflates to {bytes} bytes, above the limit of {bytes_max}; \
         send smaller records or raise the topic's max.decompressed.message.bytes"
    )]
    RecordTooLarge {
        /// Zero-based index in the batch.
        index: i32,
        bytes: u32,
        /// The topic's `max.decompressed.message.bytes`.
        bytes_max: u32,
    },
    /// The batch has fewer records than its header declares, or trailing bytes.
    #[error("the records do not fill the batch exactly: {reason}")]
    RecordCountMismatch { reason: &'static str },
    /// A record is malformed.
    #[error("record {index} of the batch is malformed: {reason}")]
    BadRecord {
        /// Zero-based index in the batch.
        index: i32,
        reason: &'static str,
    },
    /// A record's offset delta differs from its index in the batch.
    #[error("record {index} of the batch has the offset delta {offset_delta}")]
    OffsetDeltaMismatch {
        /// Zero-based index in the batch.
        index: i32,
        offset_delta: i32,
    },
    /// The batch is well-formed, but these records violate the topic's settings. The list is
    /// non-empty and in batch order.
    #[error("{}", describe_rejected(.0))]
    RecordsRejected(Vec<RejectedRecord>),
}

impl BatchError {
    #[must_use]
    pub fn kind(&self) -> BatchErrorKind {
        match self {
            Self::BadLength(_) | Self::CrcMismatch { .. } => BatchErrorKind::Corrupt,
            Self::UnsupportedMagic(magic) if !(0..2).contains(magic) => BatchErrorKind::Corrupt,
            Self::UnknownCompression(_) => BatchErrorKind::UnsupportedCompression,
            // On this error, the Java producer splits the batch and retries.
            Self::TooLarge { .. }
            | Self::RecompressedTooLarge { .. }
            | Self::InflatedTooLarge { .. }
            | Self::LargerThanSegment { .. } => BatchErrorKind::TooLarge,
            Self::LogAppendTimeFromClient => BatchErrorKind::InvalidTimestamp,
            // As in Kafka, one invalid timestamp determines the error for the whole batch.
            Self::RecordsRejected(records)
                if records
                    .iter()
                    .any(|record| record.reason != RejectionReason::MissingKey) =>
            {
                BatchErrorKind::InvalidTimestamp
            }
            Self::Truncated { .. }
            | Self::UnsupportedMagic(_)
            | Self::BaseOffsetNotZero(_)
            | Self::BadRecordCount(_)
            | Self::BadOffsetRange { .. }
            | Self::ControlFromClient
            | Self::BadSequence(_)
            | Self::Inflate { .. }
            | Self::RecordTooLarge { .. }
            | Self::RecordCountMismatch { .. }
            | Self::BadRecord { .. }
            | Self::OffsetDeltaMismatch { .. }
            | Self::RecordsRejected(_) => BatchErrorKind::Invalid,
        }
    }

    /// Returns the records that violate the topic's settings. Empty for all other errors.
    #[must_use]
    pub fn rejected_records(&self) -> &[RejectedRecord] {
        match self {
            Self::RecordsRejected(records) => records,
            _ => &[],
        }
    }
}

/// Describes the first rejected record, and gives the total if there are several.
fn describe_rejected(records: &[RejectedRecord]) -> String {
    match records {
        [] => String::new(),
        [only] => only.to_string(),
        [first, ..] => format!(
            "{first}; {} records of the batch are rejected",
            records.len()
        ),
    }
}
