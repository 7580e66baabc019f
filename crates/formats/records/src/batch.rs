//! A zero-copy view of a record batch.

use bytes::Bytes;
use types::{LeaderEpoch, Offset, Timestamp};

use crate::error::BatchError;
use crate::header::{
    ATTRIBUTES_POSITION, BATCH_PREFIX, BatchHeader, CRC_START, HEADER_LEN, LOG_APPEND_TIME,
    TimestampType,
};
use crate::old_format::{self, OldRecords};
use crate::record::RecordIter;
use crate::validate::{AppendLimits, Validated, validate_for_append};

/// A complete batch: its parsed header and its bytes, which share the source buffer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Batch {
    header: BatchHeader,
    bytes: Bytes,
}

impl Batch {
    /// Parses the first batch in `records`. Fails if its header is invalid or the batch is
    /// truncated.
    pub fn parse_first(records: &Bytes) -> Result<Self, BatchError> {
        let header = BatchHeader::parse(records)?;
        let needed = header.size_in_bytes();
        if needed > records.len() {
            let available = records.len() as u64;
            return Err(BatchError::Truncated {
                needed: needed as u64,
                available,
            });
        }
        Ok(Self {
            header,
            bytes: records.slice(..needed),
        })
    }

    /// Like [`Batch::parse_first`], but also accepts a v0 or v1 message, which Kafka wrote to logs
    /// before 0.11. Such a message gets an equivalent batch header.
    pub fn parse_stored(records: &Bytes) -> Result<Self, BatchError> {
        if !old_format::starts_with_old_message(records) {
            return Self::parse_first(records);
        }
        let (header, bytes) = old_format::parse_first(records)?;
        Ok(Self { header, bytes })
    }

    /// Returns whether this is a v0 or v1 message.
    #[must_use]
    pub fn is_old_format(&self) -> bool {
        old_format::starts_with_old_message(&self.bytes)
    }

    /// Iterates over the batches of a produce request. A trailing partial batch is an error.
    #[must_use]
    pub fn split(records: Bytes) -> Batches {
        Batches {
            rest: records,
            lenient: false,
            accepts_old_format: false,
        }
    }

    /// Iterates over the batches of a fetch response, ignoring a trailing partial batch.
    #[must_use]
    pub fn split_lenient(records: Bytes) -> Batches {
        Batches {
            rest: records,
            lenient: true,
            accepts_old_format: false,
        }
    }

    /// Like [`Batch::split_lenient`], but also accepts v0 and v1 messages. Use it for data read
    /// from a log.
    #[must_use]
    pub fn split_stored(records: Bytes) -> Batches {
        Batches {
            rest: records,
            lenient: true,
            accepts_old_format: true,
        }
    }

    #[must_use]
    pub fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// Returns the bytes of the batch, including the header.
    #[must_use]
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// Returns the bytes after the header, without decompressing them.
    #[must_use]
    pub fn body(&self) -> Bytes {
        self.bytes.slice(HEADER_LEN..)
    }

    pub(crate) fn body_slice(&self) -> &[u8] {
        self.bytes.get(HEADER_LEN..).unwrap_or_default()
    }

    pub fn verify_crc(&self) -> Result<(), BatchError> {
        let computed = match self.is_old_format() {
            true => old_format::checksum(&self.bytes),
            false => crc32c::crc32c(self.bytes.get(CRC_START..).unwrap_or_default()),
        };
        if computed == self.header.crc {
            Ok(())
        } else {
            Err(BatchError::CrcMismatch {
                stored: self.header.crc,
                computed,
            })
        }
    }

    /// Runs all checks that a leader must make before it appends a client's batch.
    pub fn validate_for_append(&self, limits: &AppendLimits) -> Result<Validated, BatchError> {
        validate_for_append(self, limits)
    }

    /// Returns the header with the base offset and leader epoch that the leader assigned. The
    /// checksum covers neither, so the caller can write this header followed by the unchanged
    /// [`Batch::body`].
    #[must_use]
    pub fn header_for_append(&self, base_offset: Offset, leader_epoch: LeaderEpoch) -> BatchHeader {
        BatchHeader {
            base_offset,
            leader_epoch,
            ..self.header
        }
    }

    /// Like [`Batch::header_for_append`], but also sets the timestamp type and maximum timestamp.
    /// Updates the checksum without reading the records.
    #[must_use]
    pub fn header_with_timestamp(
        &self,
        base_offset: Offset,
        leader_epoch: LeaderEpoch,
        timestamp_type: TimestampType,
        max_timestamp: Timestamp,
    ) -> BatchHeader {
        let mut header = self.header_for_append(base_offset, leader_epoch);
        if header.timestamp_type() == timestamp_type && header.max_timestamp == max_timestamp {
            return header;
        }
        header.max_timestamp = max_timestamp;
        header.attributes = match timestamp_type {
            TimestampType::CreateTime => header.attributes & !LOG_APPEND_TIME,
            TimestampType::LogAppendTime => header.attributes | LOG_APPEND_TIME,
        };
        // CRCs are linear, so the checksum can be updated from the XOR of the old and new header
        // CRCs, without reading the records.
        let old = crc32c::crc32c(&self.header.to_bytes()[ATTRIBUTES_POSITION..]);
        let new = crc32c::crc32c(&header.to_bytes()[ATTRIBUTES_POSITION..]);
        let records = self.bytes.len() - HEADER_LEN;
        header.crc = crc32c::crc32c_combine(old ^ new, self.header.crc, records);
        header
    }

    /// Returns a copy of the batch with a different header.
    #[must_use]
    pub fn with_header(&self, header: BatchHeader) -> Self {
        assert_eq!(
            header.length, self.header.length,
            "a header of another batch"
        );
        let mut bytes = Vec::with_capacity(self.bytes.len());
        bytes.extend_from_slice(&header.to_bytes());
        bytes.extend_from_slice(self.body_slice());
        Self {
            header,
            bytes: bytes.into(),
        }
    }

    /// Builds a batch from `bytes`, which hold space for the header followed by the records.
    /// Computes the length and checksum.
    pub(crate) fn from_header_and_records(
        mut header: BatchHeader,
        mut bytes: Vec<u8>,
    ) -> Result<Self, BatchError> {
        let length = bytes.len() - BATCH_PREFIX;
        header.length = i32::try_from(length).map_err(|_| BatchError::TooLarge {
            bytes: bytes.len(),
            bytes_max: i32::MAX as usize,
        })?;
        bytes[..HEADER_LEN].copy_from_slice(&header.to_bytes());
        header.crc = crc32c::crc32c(&bytes[ATTRIBUTES_POSITION..]);
        bytes[..HEADER_LEN].copy_from_slice(&header.to_bytes());
        Ok(Self {
            header,
            bytes: bytes.into(),
        })
    }

    /// Iterates over the records, decompressing them first to at most `inflated_bytes_max` bytes.
    /// Fails if the codec is unknown or decompression fails.
    pub fn records(&self, inflated_bytes_max: u64) -> Result<RecordIter, BatchError> {
        if self.is_old_format() {
            let old = OldRecords::new(&self.header, &self.bytes, inflated_bytes_max)?;
            return Ok(RecordIter::from_old_format(self.header, old));
        }
        let records = self
            .header
            .compression()?
            .inflate(&self.body(), inflated_bytes_max)?;
        Ok(RecordIter::new(self.header, records))
    }
}

/// An iterator over the batches in a buffer. It ends after the first error.
#[derive(Clone, Debug)]
pub struct Batches {
    rest: Bytes,
    lenient: bool,
    accepts_old_format: bool,
}

impl Batches {
    /// Returns the bytes that have not been consumed yet.
    #[must_use]
    pub fn rest(&self) -> &Bytes {
        &self.rest
    }

    /// Returns whether the buffer ends in the middle of the next batch.
    fn is_truncated(&self) -> bool {
        let length = self
            .rest
            .get(8..BATCH_PREFIX)
            .and_then(|bytes| bytes.first_chunk());
        length.is_none_or(|length| {
            let needed =
                u64::try_from(i32::from_be_bytes(*length)).unwrap_or(0) + BATCH_PREFIX as u64;
            needed > self.rest.len() as u64
        })
    }
}

impl Iterator for Batches {
    type Item = Result<Batch, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        if self.lenient && self.is_truncated() {
            self.rest = Bytes::new();
            return None;
        }
        let batch = match self.accepts_old_format {
            true => Batch::parse_stored(&self.rest),
            false => Batch::parse_first(&self.rest),
        };
        let consumed = batch
            .as_ref()
            .map_or(self.rest.len(), |batch| batch.bytes.len());
        self.rest = self.rest.slice(consumed..);
        Some(batch)
    }
}
