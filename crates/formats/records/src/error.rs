//! What can be wrong with a batch.

use std::fmt;

/// Which of Kafka's answers an error deserves; the wire code is chosen by the layer that speaks the wire.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BatchErrorKind {
    /// The bytes are damaged: Kafka's `CORRUPT_MESSAGE`.
    Corrupt,
    /// The bytes are whole, but break a rule: Kafka's `INVALID_RECORD`.
    Invalid,
    /// A timestamp is outside the topic's bounds: Kafka's `INVALID_TIMESTAMP`.
    InvalidTimestamp,
    /// The batch is above the topic's `max.message.bytes`, or inflates to too much: Kafka's `MESSAGE_TOO_LARGE`.
    TooLarge,
    /// A codec that nobody has defined: Kafka's `UNSUPPORTED_COMPRESSION_TYPE`.
    UnsupportedCompression,
}

/// A record that a rule of the topic refuses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RefusedRecord {
    /// Its place in the batch, from zero.
    pub index: i32,
    /// The rule.
    pub refusal: RecordRefusal,
}

/// Why a topic takes no such record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecordRefusal {
    /// A compacted topic takes no records without a key.
    MissingKey,
    /// The record's timestamp is outside `message.timestamp.before.max.ms` and `message.timestamp.after.max.ms`.
    TimestampOutOfRange {
        /// What it says.
        timestamp: i64,
        /// The earliest that is taken.
        earliest: i64,
        /// The latest that is taken.
        latest: i64,
    },
}

impl fmt::Display for RefusedRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let index = self.index;
        match self.refusal {
            RecordRefusal::MissingKey => write!(
                f,
                "record {index} of the batch has no key, which a topic with cleanup.policy=compact requires"
            ),
            RecordRefusal::TimestampOutOfRange {
                timestamp,
                earliest,
                latest,
            } => write!(
                f,
                "record {index} of the batch has the timestamp {timestamp}, outside [{earliest}, {latest}] as set by \
                message.timestamp.before.max.ms and message.timestamp.after.max.ms"
            ),
        }
    }
}

/// What is wrong with a batch, or with records of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BatchError {
    /// The buffer ends before the batch does.
    Truncated {
        /// Bytes that the batch says it has, or that its header takes.
        needed: u64,
        /// Bytes that are there.
        available: u64,
    },
    /// The length field is below what a header takes, or negative.
    BadLength(i32),
    /// Not format v2.
    UnsupportedMagic(i8),
    /// The checksum does not match.
    CrcMismatch {
        /// In the header.
        stored: u32,
        /// Of the bytes.
        computed: u32,
    },
    /// The attributes name a codec that does not exist.
    UnknownCompression(u8),
    /// The batch is larger than the topic allows.
    TooLarge {
        /// The batch.
        bytes: usize,
        /// The topic's `max.message.bytes`.
        bytes_max: usize,
    },
    /// The batch would be larger than the topic allows when it is stored under the topic's codec.
    GrownTooLarge {
        /// The topic's codec.
        codec: &'static str,
        /// The topic's `max.message.bytes`.
        bytes_max: usize,
    },
    /// The batch is larger than a segment.
    AboveSegment {
        /// The batch, as it would be stored.
        bytes: usize,
        /// The topic's `segment.bytes`.
        segment_bytes: u64,
    },
    /// A producer's batch must be numbered from zero.
    BaseOffsetNotZero(i64),
    /// The number of records in the header is not positive.
    BadRecordCount(i32),
    /// The last offset delta in the header is negative or does not match the number of records.
    BadOffsetRange {
        /// In the header.
        last_offset_delta: i32,
        /// In the header.
        record_count: i32,
    },
    /// Only brokers write control batches.
    ControlFromClient,
    /// A producer id without a base sequence.
    BadSequence(i32),
    /// A producer claims log-append time, and the topic has it or the batch has no time.
    LogAppendTimeFromClient,
    /// The compressed bytes do not inflate.
    Inflate {
        /// The codec.
        codec: &'static str,
        /// What the codec said.
        reason: String,
    },
    /// The records inflate to more than the cap.
    InflatedTooLarge {
        /// The cap.
        bytes_max: u64,
    },
    /// One record inflates to more than the topic allows.
    RecordTooLarge {
        /// Its place in the batch, from zero.
        index: i32,
        /// The record.
        bytes: u32,
        /// The topic's `max.decompressed.message.bytes`.
        bytes_max: u32,
    },
    /// The records end early, or bytes follow the last one.
    RecordsDoNotFill {
        /// What was found.
        reason: &'static str,
    },
    /// One record breaks the format.
    BadRecord {
        /// Its place in the batch, from zero.
        index: i32,
        /// What is wrong.
        reason: &'static str,
    },
    /// A record's offset is not its place in the batch.
    LyingOffset {
        /// Its place in the batch, from zero.
        index: i32,
        /// What it says.
        offset_delta: i32,
    },
    /// Rules of the topic refuse records of a batch that is in order: at least one, by their places in the batch.
    Refused(Vec<RefusedRecord>),
}

impl BatchError {
    /// Which of Kafka's answers it deserves.
    #[must_use]
    pub fn kind(&self) -> BatchErrorKind {
        match self {
            Self::BadLength(_) | Self::CrcMismatch { .. } => BatchErrorKind::Corrupt,
            Self::UnsupportedMagic(magic) if !(0..2).contains(magic) => BatchErrorKind::Corrupt,
            Self::UnknownCompression(_) => BatchErrorKind::UnsupportedCompression,
            // Java's producer splits a batch that is too large and sends its parts.
            Self::TooLarge { .. }
            | Self::GrownTooLarge { .. }
            | Self::InflatedTooLarge { .. }
            | Self::AboveSegment { .. } => BatchErrorKind::TooLarge,
            Self::LogAppendTimeFromClient => BatchErrorKind::InvalidTimestamp,
            // As in Kafka, one record with a wrong time decides for all.
            Self::Refused(records)
                if records
                    .iter()
                    .any(|record| record.refusal != RecordRefusal::MissingKey) =>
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
            | Self::RecordsDoNotFill { .. }
            | Self::BadRecord { .. }
            | Self::LyingOffset { .. }
            | Self::Refused(_) => BatchErrorKind::Invalid,
        }
    }

    /// The records that are to blame, where rules of the topic refuse records of a batch that is in order.
    #[must_use]
    pub fn refused_records(&self) -> &[RefusedRecord] {
        match self {
            Self::Refused(records) => records,
            _ => &[],
        }
    }
}

impl fmt::Display for BatchError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Truncated { needed, available } => {
                write!(
                    f,
                    "the record batch takes {needed} bytes, but only {available} are there"
                )
            }
            Self::BadLength(length) => {
                write!(
                    f,
                    "the record batch's length field is {length}, below the 49 bytes that follow it in any batch"
                )
            }
            Self::UnsupportedMagic(magic) => {
                write!(
                    f,
                    "the record batch has magic {magic}; only message format v2 (magic 2) is taken"
                )
            }
            Self::CrcMismatch { stored, computed } => {
                write!(
                    f,
                    "the record batch's checksum is {computed:#010x}, but its header says {stored:#010x}"
                )
            }
            Self::UnknownCompression(codec) => {
                write!(
                    f,
                    "the record batch names compression codec {codec}; 0 to 4 exist (none, gzip, snappy, lz4, zstd)"
                )
            }
            Self::BaseOffsetNotZero(offset) => {
                write!(
                    f,
                    "the base offset of a producer's record batch should be 0, but it is {offset}"
                )
            }
            Self::BadRecordCount(count) => write!(f, "the record batch claims {count} records"),
            Self::BadOffsetRange {
                last_offset_delta,
                record_count,
            } => {
                write!(
                    f,
                    "the record batch's last offset delta {last_offset_delta} does not match its {record_count} records"
                )
            }
            Self::TooLarge { .. }
            | Self::GrownTooLarge { .. }
            | Self::AboveSegment { .. }
            | Self::InflatedTooLarge { .. }
            | Self::RecordTooLarge { .. } => self.fmt_size(f),
            Self::ControlFromClient
            | Self::BadSequence(_)
            | Self::LogAppendTimeFromClient
            | Self::Inflate { .. }
            | Self::RecordsDoNotFill { .. }
            | Self::BadRecord { .. }
            | Self::LyingOffset { .. }
            | Self::Refused(_) => self.fmt_records(f),
        }
    }
}

impl BatchError {
    /// Which limit the batch is above.
    fn fmt_size(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooLarge { bytes, bytes_max } => {
                write!(
                    f,
                    "the record batch of {bytes} bytes is above the limit of {bytes_max} bytes; send smaller batches or raise \
                    the topic's max.message.bytes"
                )
            }
            Self::GrownTooLarge { codec, bytes_max } => {
                write!(
                    f,
                    "the record batch takes more than the limit of {bytes_max} bytes when it is stored with the topic's \
                    compression.type ({codec}); send smaller batches, or raise max.message.bytes or change compression.type of \
                    the topic"
                )
            }
            Self::AboveSegment {
                bytes,
                segment_bytes,
            } => {
                write!(
                    f,
                    "the record batch of {bytes} bytes is larger than a segment of {segment_bytes} bytes; send smaller batches \
                    or raise the topic's segment.bytes"
                )
            }
            Self::InflatedTooLarge { bytes_max } => {
                write!(
                    f,
                    "the records inflate to more than the limit of {bytes_max} bytes; send smaller batches"
                )
            }
            Self::RecordTooLarge {
                index,
                bytes,
                bytes_max,
            } => {
                write!(
                    f,
                    "record {index} of the batch inflates to {bytes} bytes, above the limit of {bytes_max}; send smaller records \
                    or raise the topic's max.decompressed.message.bytes"
                )
            }
            _ => f.write_str("the record batch is too large"),
        }
    }

    /// What is wrong with the producer or the records rather than with the form of the header.
    fn fmt_records(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ControlFromClient => f.write_str("clients may not write control batches"),
            Self::BadSequence(sequence) => {
                write!(
                    f,
                    "the record batch has a producer id and the base sequence {sequence}, which is negative"
                )
            }
            Self::LogAppendTimeFromClient => {
                f.write_str("the record batch claims log-append time, which only a broker may set")
            }
            Self::Inflate { codec, reason } => {
                write!(f, "the {codec} data does not inflate: {reason}")
            }
            Self::RecordsDoNotFill { reason } => {
                write!(f, "the records do not fill the batch exactly: {reason}")
            }
            Self::BadRecord { index, reason } => {
                write!(f, "record {index} of the batch is malformed: {reason}")
            }
            Self::LyingOffset {
                index,
                offset_delta,
            } => {
                write!(
                    f,
                    "record {index} of the batch has the offset delta {offset_delta}"
                )
            }
            Self::Refused(records) => {
                if let Some(first) = records.first() {
                    write!(f, "{first}")?;
                }
                match records.len() {
                    0 | 1 => Ok(()),
                    count => write!(f, "; {count} records of the batch are refused"),
                }
            }
            _ => f.write_str("the record batch is malformed"),
        }
    }
}

impl std::error::Error for BatchError {}
