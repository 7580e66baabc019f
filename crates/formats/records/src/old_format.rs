//! Read-only support for message formats v0 and v1, which Kafka wrote before 0.11.
//!
//! A message takes the place of a batch in the log. It consists of the offset, length, CRC-32,
//! magic, attributes, timestamp (v1 only), key and value. A compressed message set is the value of
//! a wrapper message, which has the offset of the last inner message. Inner offsets are relative in
//! v1 and absolute in v0.

use bytes::Bytes;
use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::compression::Compression;
use crate::error::BatchError;
use crate::header::{
    BATCH_PREFIX, BatchHeader, COMPRESSION_MASK, LOG_APPEND_TIME, NO_SEQUENCE, TimestampType,
};
use crate::record::Record;
use crate::source::{InflateSource, Source as _};

/// Start of the checksummed bytes.
const CRC_START: usize = 16;
/// Decompression limit when scanning a wrapper message for its inner offsets.
const INFLATED_BYTES_MAX: u64 = 1 << 30;

/// A parsed v0 or v1 message.
struct Message {
    offset: i64,
    length: i32,
    crc: u32,
    magic: i8,
    attributes: i16,
    timestamp: Timestamp,
    key: Option<Bytes>,
    value: Option<Bytes>,
}

/// Consumes the first `N` bytes.
fn take<const N: usize>(rest: &mut Bytes) -> Result<[u8; N], BatchError> {
    let Some(field) = rest.first_chunk::<N>().copied() else {
        return Err(malformed_error("it is truncated"));
    };
    *rest = rest.slice(N..);
    Ok(field)
}

fn take_nullable(rest: &mut Bytes) -> Result<Option<Bytes>, BatchError> {
    let Ok(len) = usize::try_from(i32::from_be_bytes(take(rest)?)) else {
        return Ok(None);
    };
    if len > rest.len() {
        return Err(malformed_error("it is truncated"));
    }
    Ok(Some(rest.split_to(len)))
}

fn malformed_error(reason: &'static str) -> BatchError {
    BatchError::BadRecord { index: 0, reason }
}

impl Message {
    /// Parses the first message and advances `bytes` past it.
    fn take(bytes: &mut Bytes) -> Result<Self, BatchError> {
        let offset = i64::from_be_bytes(take(bytes)?);
        let length = i32::from_be_bytes(take(bytes)?);
        let needed = usize::try_from(length).map_err(|_| BatchError::BadLength(length))?;
        if needed > bytes.len() {
            return Err(BatchError::Truncated {
                needed: (needed + BATCH_PREFIX) as u64,
                available: (bytes.len() + BATCH_PREFIX) as u64,
            });
        }
        let mut rest = bytes.split_to(needed);
        let crc = u32::from_be_bytes(take(&mut rest)?);
        let [magic, attributes] = take(&mut rest)?;
        let (timestamp, attribute_mask) = match magic {
            0 => (Timestamp::NONE, COMPRESSION_MASK),
            1 => {
                let timestamp = Timestamp(i64::from_be_bytes(take(&mut rest)?));
                (timestamp, COMPRESSION_MASK | LOG_APPEND_TIME)
            }
            _ => return Err(BatchError::UnsupportedMagic(i8::from_be_bytes([magic]))),
        };
        let (key, value) = (take_nullable(&mut rest)?, take_nullable(&mut rest)?);
        if !rest.is_empty() {
            return Err(malformed_error(
                "its fields take fewer bytes than its length says",
            ));
        }
        Ok(Self {
            offset,
            length,
            crc,
            magic: i8::from_be_bytes([magic]),
            attributes: i16::from(attributes) & attribute_mask,
            timestamp,
            key,
            value,
        })
    }

    fn compression(&self) -> Result<Compression, BatchError> {
        let codec = u8::try_from(self.attributes & COMPRESSION_MASK).unwrap_or(u8::MAX);
        Compression::from_id(codec).ok_or(BatchError::UnknownCompression(codec))
    }
}

/// The offsets of the messages inside a wrapper message, as stored.
struct InnerOffsets {
    first: i64,
    last: i64,
    count: i32,
}

impl InnerOffsets {
    fn find(codec: Compression, compressed: &[u8]) -> Result<Self, BatchError> {
        let mut source = InflateSource::new(codec, compressed, INFLATED_BYTES_MAX)?;
        let mut offsets: Option<Self> = None;
        while !source.is_at_end()? {
            let mut prefix = [0; BATCH_PREFIX];
            for byte in &mut prefix {
                *byte = source
                    .byte()?
                    .ok_or_else(|| malformed_error("it is truncated"))?;
            }
            let [o0, o1, o2, o3, o4, o5, o6, o7, length @ ..] = prefix;
            let offset = i64::from_be_bytes([o0, o1, o2, o3, o4, o5, o6, o7]);
            let length = i32::from_be_bytes(length);
            let len = usize::try_from(length).map_err(|_| BatchError::BadLength(length))?;
            if !source.skip(len)? {
                return Err(malformed_error("it is truncated"));
            }
            let inner = offsets.get_or_insert(Self {
                first: offset,
                last: offset,
                count: 0,
            });
            inner.last = offset;
            inner.count = inner.count.saturating_add(1);
        }
        offsets.ok_or_else(|| malformed_error("the compressed message set is empty"))
    }

    /// Returns the difference between the last and first offsets, or `None` if it is negative or
    /// too large.
    fn span(&self) -> Option<i32> {
        let span = i32::try_from(self.last.checked_sub(self.first)?).ok()?;
        (span >= 0).then_some(span)
    }
}

/// Returns whether `bytes` start with a v0 or v1 message.
pub(crate) fn starts_with_old_message(bytes: &[u8]) -> bool {
    matches!(bytes.get(CRC_START), Some(0 | 1))
}

/// Returns an equivalent batch header for the first message in `bytes`, and the bytes of that
/// message. If a wrapper message cannot be decompressed, only its last offset is known.
pub(crate) fn parse_first(bytes: &Bytes) -> Result<(BatchHeader, Bytes), BatchError> {
    let mut rest = bytes.clone();
    let message = Message::take(&mut rest)?;
    let bytes = bytes.slice(..bytes.len() - rest.len());
    let mut header = BatchHeader {
        base_offset: Offset(message.offset),
        length: message.length,
        leader_epoch: LeaderEpoch::NONE,
        crc: message.crc,
        attributes: message.attributes,
        last_offset_delta: 0,
        base_timestamp: message.timestamp,
        max_timestamp: message.timestamp,
        producer_id: ProducerId(-1),
        producer_epoch: ProducerEpoch(-1),
        base_sequence: NO_SEQUENCE,
        record_count: 1,
    };
    let codec = message.compression()?;
    if codec != Compression::None
        && checksum(&bytes) == message.crc
        && let Ok(inner) = InnerOffsets::find(codec, &message.value.unwrap_or_default())
        && let Some(span) = inner.span()
    {
        header.base_offset = Offset(message.offset.saturating_sub(i64::from(span)));
        header.last_offset_delta = span;
        header.record_count = inner.count;
    }
    Ok((header, bytes))
}

pub(crate) fn checksum(bytes: &[u8]) -> u32 {
    let mut crc = flate2::Crc::new();
    crc.update(bytes.get(CRC_START..).unwrap_or_default());
    crc.sum()
}

/// An iterator over the record of a plain message, or the records inside a wrapper message.
#[derive(Clone, Debug)]
pub(crate) struct OldRecords {
    rest: Bytes,
    /// Added to the stored offsets to make them absolute.
    offset_adjustment: i64,
    /// The timestamp of all records, if the broker assigned it.
    append_time: Option<Timestamp>,
}

impl OldRecords {
    /// Decompresses a wrapper message to at most `inflated_bytes_max` bytes.
    pub(crate) fn new(
        header: &BatchHeader,
        bytes: &Bytes,
        inflated_bytes_max: u64,
    ) -> Result<Self, BatchError> {
        let message = Message::take(&mut bytes.clone())?;
        let codec = message.compression()?;
        let is_log_append_time = header.timestamp_type() == TimestampType::LogAppendTime;
        let append_time = is_log_append_time.then_some(header.max_timestamp);
        if codec == Compression::None {
            return Ok(Self {
                rest: bytes.clone(),
                offset_adjustment: 0,
                append_time,
            });
        }
        let compressed = message.value.unwrap_or_default();
        let rest = codec.inflate(&compressed, inflated_bytes_max)?;
        let shift = match message.magic {
            0 => 0,
            _ => message
                .offset
                .saturating_sub(InnerOffsets::find(Compression::None, &rest)?.last),
        };
        Ok(Self {
            rest,
            offset_adjustment: shift,
            append_time,
        })
    }

    fn read(&mut self) -> Result<Record, BatchError> {
        let message = Message::take(&mut self.rest)?;
        Ok(Record {
            offset: Offset(message.offset.saturating_add(self.offset_adjustment)),
            timestamp: self.append_time.unwrap_or(message.timestamp),
            key: message.key,
            value: message.value,
            headers: Vec::new(),
        })
    }
}

impl Iterator for OldRecords {
    type Item = Result<Record, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let record = self.read();
        if record.is_err() {
            self.rest = Bytes::new();
        }
        Some(record)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Batch, RetainOptions};

    /// Returns a v0 message with an empty key.
    fn message(offset: i64, codec_id: u8, value: &[u8]) -> Vec<u8> {
        let length = |extra: usize| i32::try_from(value.len() + extra).unwrap().to_be_bytes();
        let mut bytes = [
            &offset.to_be_bytes()[..],
            &length(14),
            &[0; 5],
            &[codec_id],
            &[0; 4],
            &length(0),
            value,
        ]
        .concat();
        let crc = checksum(&bytes);
        bytes[BATCH_PREFIX..CRC_START].copy_from_slice(&crc.to_be_bytes());
        bytes
    }

    #[test]
    fn message_set_with_unordered_offsets_cannot_be_compacted() {
        let options = RetainOptions {
            inflated_bytes_max: 1 << 20,
            delete_horizon: Timestamp(0),
            is_expiring: false,
        };
        for (middle, is_valid) in [(1, true), (0, false), (1 << 40, false)] {
            let inner = [0, middle, 2]
                .map(|offset| message(offset, 0, b"value"))
                .concat();
            let wrapper = message(2, 1, &Compression::Gzip.deflate(&inner));
            let batch = Batch::split_stored(wrapper.into()).next().unwrap().unwrap();
            assert_eq!(
                batch.retain(&options, |_| true).is_ok(),
                is_valid,
                "{middle}"
            );
        }
    }
}
