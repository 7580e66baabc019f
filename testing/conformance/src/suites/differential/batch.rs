//! Builds record batches with third-party encoders, independently of Highwater's own record code.

use std::io::Write;

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::indexmap::IndexMap;
use kafka_protocol::records::{
    Compression, NO_PARTITION_LEADER_EPOCH, NO_PRODUCER_EPOCH, NO_PRODUCER_ID, NO_SEQUENCE, Record,
    RecordBatchEncoder, RecordEncodeOptions, TimestampType,
};

use super::context::Producer;
use crate::Failure;

/// Byte positions of the CRC and of the first byte that it covers.
const CRC_POSITION: usize = 17;
const CRC_DATA_POSITION: usize = 21;
const BASE_TIMESTAMP_POSITION: usize = 27;
const MAX_TIMESTAMP_POSITION: usize = 35;
/// Byte position of the producer ID, which is followed by the epoch and base sequence.
const PRODUCER_ID_POSITION: usize = 43;
/// Library name of Kafka's Java client.
const JAVA_CLIENT: &str = "java";
/// Client libraries with captured batches. Each has its own encoders.
pub(crate) const LIBRARIES: [&str; 5] = [
    JAVA_CLIENT,
    "librdkafka",
    "kafka-python",
    "sarama",
    "franz-go",
];

/// The compression codec of a batch and the encoder that applies it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Codec {
    None,
    /// gzip, written by `flate2`.
    Gzip,
    /// A raw block without snappy-java's framing, as librdkafka writes it.
    Snappy,
    /// The LZ4 frame format.
    Lz4,
    /// zstd, written by the reference implementation.
    Zstd,
    /// A batch captured from a client library: library name and codec name.
    WrittenBy(&'static str, &'static str),
}

/// A defect injected into a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Defect {
    WrongChecksum,
    /// The last byte is missing.
    Truncated,
    /// The batch is followed by a copy of itself.
    Duplicated,
    /// The record data is empty.
    Empty,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RecordSpec {
    /// Age of the record at the start of the run, in milliseconds.
    pub(crate) age_ms: i64,
    pub(crate) key: Option<u8>,
    /// Size of the value in bytes; negative for a null value.
    pub(crate) value_bytes: i32,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct BatchSpec {
    pub(crate) codec: Codec,
    pub(crate) records: Vec<RecordSpec>,
    pub(crate) defect: Option<Defect>,
}

impl BatchSpec {
    #[must_use]
    pub(crate) fn record_count(&self) -> i32 {
        match self.codec {
            Codec::WrittenBy(JAVA_CLIENT, _) => 200,
            Codec::WrittenBy(..) => 20,
            _ => i32::try_from(self.records.len()).unwrap_or(i32::MAX),
        }
    }

    /// Encodes the batch with timestamps relative to `now`, and with the given producer and base
    /// sequence, if any. Fails if encoding fails or a captured batch is missing.
    pub(crate) fn encode(
        &self,
        now: i64,
        producer: Option<(Producer, i32)>,
    ) -> Result<Bytes, Failure> {
        let mut bytes = match self.codec {
            Codec::WrittenBy(library, codec) => captured_batch(library, codec, now)?,
            _ => self.encode_records(now)?,
        };
        if let Some((producer, sequence)) = producer {
            let fields = bytes
                .get_mut(PRODUCER_ID_POSITION..)
                .ok_or("a batch without records")?;
            let mut fields = fields;
            fields.put_i64(producer.id);
            fields.put_i16(producer.epoch);
            fields.put_i32(sequence);
            update_crc(&mut bytes);
        }
        match self.defect {
            None => {}
            Some(Defect::WrongChecksum) => bytes[CRC_POSITION] ^= 1,
            Some(Defect::Truncated) => bytes.truncate(bytes.len() - 1),
            Some(Defect::Duplicated) => bytes = [&bytes[..], &bytes[..]].concat(),
            Some(Defect::Empty) => bytes.clear(),
        }
        Ok(bytes.into())
    }

    fn encode_records(&self, now: i64) -> Result<Vec<u8>, Failure> {
        let records: Vec<Record> = self
            .records
            .iter()
            .zip(0..)
            .map(|(record, offset)| Record {
                transactional: false,
                control: false,
                delete_horizon: false,
                partition_leader_epoch: NO_PARTITION_LEADER_EPOCH,
                producer_id: NO_PRODUCER_ID,
                producer_epoch: NO_PRODUCER_EPOCH,
                timestamp_type: TimestampType::Creation,
                offset,
                // The encoder expects sequence numbers to advance with the offsets.
                sequence: NO_SEQUENCE + i32::try_from(offset).unwrap_or(0),
                timestamp: now - record.age_ms,
                key: record.key.map(|key| Bytes::from(vec![key])),
                value: usize::try_from(record.value_bytes)
                    .ok()
                    .map(|size| vec![b'v'; size].into()),
                headers: IndexMap::new(),
            })
            .collect();
        let compression = match self.codec {
            Codec::None | Codec::WrittenBy(..) => Compression::None,
            Codec::Gzip => Compression::Gzip,
            Codec::Snappy => Compression::Snappy,
            Codec::Lz4 => Compression::Lz4,
            Codec::Zstd => Compression::Zstd,
        };
        let options = RecordEncodeOptions {
            version: 2,
            compression,
        };
        let mut bytes = BytesMut::new();
        let compress = |plain: &mut BytesMut, out: &mut BytesMut, codec: Compression| {
            out.extend_from_slice(&compress_with(plain, codec)?);
            Ok(())
        };
        RecordBatchEncoder::encode_with_custom_compression(
            &mut bytes,
            &records,
            &options,
            Some(compress),
        )
        .map_err(|error| error.to_string())?;
        Ok(bytes.to_vec())
    }
}

fn compress_with(plain: &[u8], codec: Compression) -> std::io::Result<Vec<u8>> {
    match codec {
        Compression::None => Ok(plain.to_vec()),
        Compression::Gzip => {
            let mut encoder =
                flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            encoder.write_all(plain)?;
            encoder.finish()
        }
        Compression::Snappy => snap::raw::Encoder::new()
            .compress_vec(plain)
            .map_err(std::io::Error::other),
        Compression::Lz4 => {
            let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
            encoder.write_all(plain)?;
            encoder.finish().map_err(std::io::Error::other)
        }
        Compression::Zstd => zstd::bulk::compress(plain, 3),
    }
}

fn update_crc(batch: &mut [u8]) {
    let checksum = crc32c::crc32c(batch.get(CRC_DATA_POSITION..).unwrap_or_default());
    if let Some(field) = batch.get_mut(CRC_POSITION..CRC_DATA_POSITION) {
        field.copy_from_slice(&checksum.to_be_bytes());
    }
}

fn captured_batch(library: &str, codec: &str, now: i64) -> Result<Vec<u8>, Failure> {
    let path = crate::root().join(match library {
        JAVA_CLIENT => format!("crates/formats/records/tests/golden/{codec}-200.bin"),
        _ => format!("testing/conformance/golden/batches/{library}-{codec}.bin"),
    });
    let mut bytes = std::fs::read(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    // Clients send a base offset of 0.
    if let Some(offset) = bytes.get_mut(..8) {
        offset.fill(0);
    }
    // Shift the header timestamps to `now` so that retention does not delete the segment. Records
    // store only deltas.
    let newest = read_timestamp(&bytes, MAX_TIMESTAMP_POSITION);
    for at in [BASE_TIMESTAMP_POSITION, MAX_TIMESTAMP_POSITION] {
        let moved = read_timestamp(&bytes, at) + now - newest;
        if let Some(field) = bytes.get_mut(at..at + 8) {
            field.copy_from_slice(&moved.to_be_bytes());
        }
    }
    update_crc(&mut bytes);
    Ok(bytes)
}

fn read_timestamp(batch: &[u8], at: usize) -> i64 {
    let field = batch
        .get(at..at + 8)
        .and_then(|field| field.try_into().ok());
    field.map_or(0, i64::from_be_bytes)
}

#[cfg(test)]
mod tests {
    use records::Batch;

    use super::*;

    #[test]
    fn highwater_decodes_batches_of_every_codec_and_library() {
        let codecs = [
            Codec::None,
            Codec::Gzip,
            Codec::Snappy,
            Codec::Lz4,
            Codec::Zstd,
        ];
        let libraries = LIBRARIES.into_iter().flat_map(|library| {
            let codecs = ["none", "gzip", "snappy", "lz4", "zstd"];
            codecs.map(|codec| Codec::WrittenBy(library, codec))
        });
        for codec in codecs.into_iter().chain(libraries) {
            let record = RecordSpec {
                age_ms: 5,
                key: Some(1),
                value_bytes: 100,
            };
            let spec = BatchSpec {
                codec,
                records: vec![record; 3],
                defect: None,
            };
            let producer = Producer { id: 77, epoch: 2 };
            let bytes = spec.encode(1000, Some((producer, 9))).expect("bytes");
            let batch = Batch::parse_first(&bytes).expect("a batch");
            batch.verify_crc().expect("a good checksum");
            assert_eq!(batch.header().producer_id.0, 77, "{codec:?}");
            assert_eq!(batch.header().base_sequence, 9, "{codec:?}");
            let read = batch.records(1 << 20).expect("records").count();
            assert_eq!(i32::try_from(read), Ok(spec.record_count()), "{codec:?}");
        }
    }
}
