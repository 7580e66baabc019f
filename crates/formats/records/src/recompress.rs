//! Recompresses batches for topics whose `compression.type` is not `producer`.
//!
//! Records are streamed from the decoder to the encoder, so memory use depends on the stored size,
//! not the decompressed size.

use std::io::{self, Read, Write};

use crate::batch::Batch;
use crate::compression::Compression;
use crate::error::BatchError;
use crate::header::HEADER_LEN;

/// The codec bits of the batch attributes.
const CODEC_BITS: i16 = 0x07;
/// Input smaller than this is buffered first, so that zstd can be told its size.
const BUFFERED_BYTES_MAX: u64 = 1 << 20;

impl Batch {
    /// Returns the batch compressed with `codec`, or a clone if it already is. Offsets, timestamps
    /// and sequence numbers are unchanged. `level` applies to gzip and zstd; `None` selects the
    /// default.
    ///
    /// Fails if decompression fails or exceeds `inflated_bytes_max`, or the result exceeds
    /// `batch_bytes_max`.
    pub fn recompressed(
        &self,
        codec: Compression,
        level: Option<i32>,
        inflated_bytes_max: u64,
        batch_bytes_max: usize,
    ) -> Result<Self, BatchError> {
        let current_codec = self.header().compression()?;
        if current_codec == codec {
            return Ok(self.clone());
        }
        let mut records = LimitedReader {
            reader: current_codec
                .reader(self.body_slice())
                .map_err(|error| current_codec.inflate_error(&error))?,
            bytes_left: inflated_bytes_max,
            is_at_end: false,
            exceeded_limit: false,
        };
        let mut out = LimitedWriter {
            bytes: vec![0; HEADER_LEN],
            bytes_max: batch_bytes_max,
            exceeded_limit: false,
        };
        let compressed = compress(codec, level, &mut records, &mut out);
        if records.exceeded_limit {
            return Err(BatchError::InflatedTooLarge {
                bytes_max: inflated_bytes_max,
            });
        }
        if out.exceeded_limit {
            return Err(BatchError::RecompressedTooLarge {
                codec: codec.name(),
                bytes_max: batch_bytes_max,
            });
        }
        compressed.map_err(|error| current_codec.inflate_error(&error))?;
        let mut header = *self.header();
        header.attributes = (header.attributes & !CODEC_BITS) | i16::from(codec.id());
        Self::from_header_and_records(header, out.bytes)
    }
}

fn compress(
    codec: Compression,
    level: Option<i32>,
    records: &mut LimitedReader<'_>,
    out: &mut LimitedWriter,
) -> io::Result<()> {
    let mut first = Vec::new();
    records
        .by_ref()
        .take(BUFFERED_BYTES_MAX)
        .read_to_end(&mut first)?;
    let buffered_bytes = first.len() as u64;
    let size = (buffered_bytes < BUFFERED_BYTES_MAX).then_some(buffered_bytes);
    codec.compress(level, &mut first.as_slice().chain(records), size, out)
}

/// Reads decompressed records up to a size limit.
struct LimitedReader<'a> {
    reader: Box<dyn Read + 'a>,
    bytes_left: u64,
    /// Whether the decoder has reached its end. It must not be read again, because it could treat
    /// trailing bytes as more data.
    is_at_end: bool,
    exceeded_limit: bool,
}

impl Read for LimitedReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.is_at_end || buffer.is_empty() {
            return Ok(0);
        }
        let len = self.reader.read(buffer)?;
        self.is_at_end = len == 0;
        match self.bytes_left.checked_sub(len as u64) {
            Some(left) => self.bytes_left = left,
            None => {
                self.exceeded_limit = true;
                return Err(io::Error::other("the records inflate to too many bytes"));
            }
        }
        Ok(len)
    }
}

/// Collects the new batch up to a size limit.
struct LimitedWriter {
    bytes: Vec<u8>,
    bytes_max: usize,
    exceeded_limit: bool,
}

impl Write for LimitedWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.bytes.len() + bytes.len() > self.bytes_max {
            self.exceeded_limit = true;
            // Return a bare error kind: the LZ4 encoder panics on a custom error.
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.bytes.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

    use super::*;
    use crate::BatchBuilder;

    #[test]
    fn recompression_preserves_records() {
        for (from, to) in [
            (Compression::None, Compression::Zstd),
            (Compression::Gzip, Compression::Lz4),
            (Compression::Snappy, Compression::None),
        ] {
            let mut builder = BatchBuilder::new(Offset::ZERO).compression(from).producer(
                ProducerId(7),
                ProducerEpoch(1),
                3,
            );
            for time in 0..50 {
                builder.append(Timestamp(time), Some(b"key"), Some(&[b'v'; 200]), &[]);
            }
            let batch = Batch::parse_first(&builder.build()).expect("whole");
            let recompressed = batch
                .recompressed(to, None, 1 << 20, 1 << 20)
                .expect("inflates");
            assert_eq!(recompressed.verify_crc(), Ok(()));
            assert_eq!(recompressed.header().compression(), Ok(to));
            assert_eq!(recompressed.header().base_sequence, 3);
            let list = |batch: &Batch| -> Vec<_> {
                let records = batch.records(1 << 20).expect("inflates");
                records.map(|record| record.expect("whole")).collect()
            };
            assert_eq!(list(&recompressed), list(&batch));
        }
    }

    #[test]
    fn higher_level_produces_smaller_batch() {
        let mut builder = BatchBuilder::new(Offset::ZERO);
        for time in 0..2000 {
            let value = format!("{} {} {}", time, time * 7919 % 10_007, time * time % 9973);
            builder.append(Timestamp(time), None, Some(value.as_bytes()), &[]);
        }
        let batch = Batch::parse_first(&builder.build()).expect("whole");
        for (codec, low, high) in [(Compression::Gzip, 1, 9), (Compression::Zstd, -50, 19)] {
            let size = |level| {
                let recompressed = batch
                    .recompressed(codec, level, 1 << 20, 1 << 20)
                    .expect("inflates");
                let records = recompressed.records(1 << 20).expect("inflates").count();
                assert_eq!(records, 2000);
                recompressed.bytes().len()
            };
            assert!(size(Some(high)) < size(Some(low)), "{}", codec.name());
            assert!(size(None) <= size(Some(low)), "{}", codec.name());
        }
    }

    #[test]
    fn records_above_decompression_limit_are_rejected() {
        let mut builder = BatchBuilder::new(Offset::ZERO).compression(Compression::Zstd);
        builder.append(Timestamp(0), None, Some(&vec![0; 1 << 20]), &[]);
        let batch = Batch::parse_first(&builder.build()).expect("whole");
        let result = batch.recompressed(Compression::None, None, 1000, 1 << 20);
        assert!(matches!(
            result,
            Err(BatchError::InflatedTooLarge { bytes_max: 1000 })
        ));
    }
    #[test]
    fn large_records_are_recompressed_up_to_batch_size_limit() {
        let value: Vec<u8> = (0..3_000_000_u32)
            .map(|n| b'a' + u8::try_from(n / 1000 % 26).expect("a letter"))
            .collect();
        for from in [Compression::Gzip, Compression::Lz4, Compression::Zstd] {
            let mut builder = BatchBuilder::new(Offset::ZERO).compression(from);
            builder.append(Timestamp(0), None, Some(&value), &[]);
            let batch = Batch::parse_first(&builder.build()).expect("whole");
            for to in Compression::ALL.into_iter().filter(|to| *to != from) {
                let recompressed = batch.recompressed(to, None, 4 << 20, 4 << 20);
                let recompressed = recompressed.expect("within the limits");
                assert_eq!(recompressed.verify_crc(), Ok(()));
                let mut records = recompressed.records(4 << 20).expect("inflates");
                let record = records.next().expect("one").expect("whole");
                assert!(record.value.as_deref() == Some(&*value), "{}", to.name());

                let size = recompressed.bytes().len();
                let exact = batch.recompressed(to, None, 4 << 20, size);
                assert_eq!(exact.as_ref(), Ok(&recompressed));
                let result = batch.recompressed(to, None, 4 << 20, size - 1);
                let error = result.expect_err("one byte too many");
                assert_eq!(error.kind(), crate::BatchErrorKind::TooLarge);
            }
        }
    }
}
