//! Decodes a batch with bounded memory, for access in either direction.
//!
//! [`Batch::records`] only iterates forward and allocates 64 bytes per header, which is 32 times
//! the size of an empty header. The records here borrow from the batch and allocate nothing.

use std::sync::{LazyLock, mpsc};
use std::thread;

use bytes::{Buf as _, Bytes};
use client::READER_BATCH_BYTES_MAX;
use records::{Batch, BatchBuilder, BatchError, BatchHeader, Compression, TimestampType};

use super::record::{HeaderView, Payload, RecordView};

/// Maximum decompressed size of a batch, in bytes.
pub(super) const DECODED_BYTES_MAX: usize = READER_BATCH_BYTES_MAX;

/// Size up to which an uncompressed batch is decoded on the caller's thread, in bytes.
const DIRECT_BYTES_MAX: usize = 64 << 10;

/// `None` if decoding has panicked.
type DecodeResult = Option<Result<DecodedBatch, BatchError>>;

/// The queue of the thread that decodes compressed and large batches, one at a time. A lock would
/// not bound memory, because the allocator retains freed buffers separately for each thread.
static DECODER: LazyLock<mpsc::Sender<(Batch, mpsc::SyncSender<DecodeResult>)>> =
    LazyLock::new(|| {
        let (sender, requests) = mpsc::channel::<(Batch, mpsc::SyncSender<_>)>();
        // If the thread cannot start, the queue is closed and the callers decode.
        let _ = thread::Builder::new().spawn(move || {
            for (batch, reply) in requests {
                // The caller waits for the result, so sending cannot fail.
                let _ = reply.send(fail_stop::catch(move || DecodedBatch::decode(&batch)));
            }
        });
        sender
    });

const MALFORMED: BatchError = BatchError::RecordCountMismatch {
    reason: "a record is malformed or out of order",
};

pub(super) struct DecodedBatch {
    header: BatchHeader,
    body: Bytes,
    /// The position of each record in `body`.
    positions: Vec<u32>,
}

impl DecodedBatch {
    pub(super) fn new(batch: &Batch) -> Result<Self, BatchError> {
        if !batch.header().is_compressed() && batch.bytes().len() <= DIRECT_BYTES_MAX {
            return Self::decode(batch);
        }
        let (reply, result) = mpsc::sync_channel(1);
        if DECODER.send((batch.clone(), reply)).is_err() {
            return Self::decode(batch);
        }
        let result = result.recv().expect("the decoder always responds");
        result.expect("decoding does not panic")
    }

    fn decode(batch: &Batch) -> Result<Self, BatchError> {
        batch.verify_crc()?;
        let (header, body) = decompress(batch)?;
        let mut positions = Vec::new();
        let mut rest = &*body;
        let mut offsets = header.base_offset.0..header.next_offset().0;
        while !rest.is_empty() {
            positions.push(u32::try_from(body.len() - rest.len()).map_err(|_| MALFORMED)?);
            match RawRecord::parse(&header, &mut rest) {
                Some(record) if offsets.contains(&record.offset) => {
                    offsets.start = record.offset + 1
                }
                _ => return Err(MALFORMED),
            }
        }
        Ok(Self {
            header,
            body,
            positions,
        })
    }

    pub(super) fn size(&self) -> usize {
        self.body.len()
    }

    pub(super) fn records(&self) -> impl DoubleEndedIterator<Item = RawRecord<'_>> {
        self.positions.iter().map(|&position| {
            let mut rest = &self.body[position as usize..];
            RawRecord::parse(&self.header, &mut rest).expect("the record was parsed before")
        })
    }
}

/// Returns the header and the uncompressed records, in message format v2.
fn decompress(batch: &Batch) -> Result<(BatchHeader, Bytes), BatchError> {
    let header = *batch.header();
    let bytes_max = DECODED_BYTES_MAX as u64;
    if batch.is_old_format() {
        let mut builder = BatchBuilder::new(header.base_offset);
        for record in batch.records(bytes_max)? {
            let record = record?;
            if !(builder.next_offset()..header.next_offset()).contains(&record.offset) {
                return Err(MALFORMED);
            }
            let (key, value) = (record.key.as_deref(), record.value.as_deref());
            builder.append_at(record.offset, record.timestamp, key, value, &[]);
        }
        let converted = Batch::parse_first(&builder.build())?;
        return Ok((*converted.header(), converted.body()));
    }
    let (codec, body) = (header.compression()?, batch.body());
    if codec == Compression::Snappy && largest_snappy_block(&body) > bytes_max {
        return Err(BatchError::InflatedTooLarge { bytes_max });
    }
    Ok((header, codec.inflate(&body, bytes_max)?))
}

/// Returns the largest declared size of a Snappy block. The decoder allocates a whole block before
/// the output limit applies.
fn largest_snappy_block(mut rest: &[u8]) -> u64 {
    const STREAM_MAGIC: &[u8] = b"\x82SNAPPY\0";
    const STREAM_HEADER_BYTES: usize = 16;
    let declared_size = |mut block: &[u8]| read_unsigned(&mut block).unwrap_or(0);
    if !rest.starts_with(STREAM_MAGIC) {
        return declared_size(rest);
    }
    let mut largest = 0;
    loop {
        let length = if rest.starts_with(STREAM_MAGIC) {
            STREAM_HEADER_BYTES
        } else if let Ok(length) = rest.try_get_u32() {
            largest = largest.max(declared_size(rest));
            length as usize
        } else {
            return largest;
        };
        rest = rest.get(length..).unwrap_or_default();
    }
}

/// A record that borrows from its batch.
pub(super) struct RawRecord<'a> {
    pub(super) offset: i64,
    pub(super) timestamp: i64,
    pub(super) key: Option<&'a [u8]>,
    pub(super) value: Option<&'a [u8]>,
    header_count: usize,
    encoded_headers: &'a [u8],
}

impl<'a> RawRecord<'a> {
    fn parse(header: &BatchHeader, records: &mut &'a [u8]) -> Option<Self> {
        let (_attributes, mut rest) = read_nullable(records)??.split_first()?;
        let timestamp_delta = read_signed(&mut rest)?;
        Some(Self {
            offset: header.base_offset.0.checked_add(read_signed(&mut rest)?)?,
            timestamp: match header.timestamp_type() {
                TimestampType::CreateTime => header.base_timestamp.0.wrapping_add(timestamp_delta),
                TimestampType::LogAppendTime => header.max_timestamp.0,
            },
            key: read_nullable(&mut rest)?,
            value: read_nullable(&mut rest)?,
            header_count: usize::try_from(read_signed(&mut rest)?).ok()?,
            encoded_headers: rest,
        })
    }

    pub(super) fn headers(&self) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> {
        let mut rest = self.encoded_headers;
        (0..self.header_count)
            .map_while(move |_| Some((read_nullable(&mut rest)??, read_nullable(&mut rest)?)))
    }

    /// Copies the record. Its key, value and headers are each omitted above `bytes_max`.
    pub(super) fn to_view(
        &self,
        topic: &str,
        partition: i32,
        bytes_max: usize,
    ) -> RecordView<'static> {
        let overhead = self
            .header_count
            .saturating_mul(size_of::<HeaderView<'_>>());
        let headers_fit = overhead.saturating_add(self.encoded_headers.len()) <= bytes_max;
        let headers = self.headers().map(|(key, value)| HeaderView {
            key: Payload::copy(Some(key), bytes_max),
            value: Payload::copy(value, bytes_max),
        });
        RecordView {
            header_count: (!headers_fit).then_some(self.header_count),
            headers: if headers_fit {
                headers.collect()
            } else {
                Vec::new()
            },
            key: Payload::copy(self.key, bytes_max),
            offset: self.offset,
            partition,
            timestamp: self.timestamp,
            topic: topic.to_owned().into(),
            value: Payload::copy(self.value, bytes_max),
        }
    }
}

/// Reads an unsigned varint.
pub(super) fn read_unsigned(rest: &mut &[u8]) -> Option<u64> {
    let (mut value, mut shift) = (0, 0);
    while let [byte, tail @ ..] = *rest
        && shift < u64::BITS
    {
        *rest = tail;
        value |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(value);
        }
        shift += 7;
    }
    None
}

/// Reads a zigzag varint.
fn read_signed(rest: &mut &[u8]) -> Option<i64> {
    let bits = read_unsigned(rest)?;
    Some((bits >> 1).cast_signed() ^ -(bits & 1).cast_signed())
}

/// Reads length-prefixed bytes. Returns `None` if they are truncated, and `Some(None)` for null.
fn read_nullable<'a>(rest: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    match usize::try_from(read_signed(rest)?) {
        Ok(length) => rest.split_off(..length).map(Some),
        Err(_) => Some(None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snappy_block_size_is_found_with_and_without_framing() {
        let block = b"\x80\x80\x80\x20data";
        assert_eq!(largest_snappy_block(block), 64 << 20);
        let header = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".as_slice();
        let stream = [header, b"\0\0\0\x02\x05x", header, b"\0\0\0\x08", block].concat();
        assert_eq!(largest_snappy_block(&stream), 64 << 20);
        assert_eq!(largest_snappy_block(&stream[..24]), 5);
    }
}
