//! Record batches with every compression codec. Most have a valid CRC despite the corruption.

use bytes::Bytes;
use records::{AppendLimits, Batch, BatchBuilder, Compression};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use super::Target;
use crate::mutation::{Random, crc, mutate};

const MAX_DECOMPRESSED_BYTES: u64 = 1 << 20;
const NOW: Timestamp = Timestamp(1_700_000_000_000);

pub(super) const BATCHES: Target = Target {
    name: "batches",
    about: "record batches with every compression codec",
    generate,
    parse,
    alloc_per_input_byte: 16,
    // A zstd decoder may allocate an 8 MiB window, and each batch is decompressed three times.
    base_alloc_bytes: 48 << 20,
};

fn generate(random: &mut Random) -> Vec<u8> {
    let codec = *random.choose(&Compression::ALL);
    let mut builder = BatchBuilder::new(Offset(0)).compression(codec);
    if random.below(2) == 0 {
        builder = builder.producer(ProducerId(7), ProducerEpoch(1), 3);
    }
    for number in 0..=random.below(6) {
        let value = vec![b'v'; random.below(300)];
        let time = Timestamp(NOW.0 + i64::try_from(number).unwrap_or(0));
        builder.append(time, Some(b"key"), Some(&value), &[(b"h", None)]);
    }
    let mut bytes = builder.build().to_vec();
    mutate(random, &mut bytes);
    // Fix the length, magic and CRC, or the parser would reject the batch before reading its
    // records.
    if random.below(4) > 0 && bytes.len() > 61 {
        let length = u32::try_from(bytes.len() - 12).unwrap_or(0);
        bytes[8..12].copy_from_slice(&length.to_be_bytes());
        bytes[16] = 2;
        let checksum = crc(&bytes[21..]);
        bytes[17..21].copy_from_slice(&checksum.to_be_bytes());
    }
    bytes
}

fn parse(input: &Bytes) -> bool {
    for batch in Batch::split_lenient(input.clone()) {
        drop(batch);
    }
    let Ok(batch) = Batch::parse_first(input) else {
        return false;
    };
    let limits = AppendLimits {
        timestamp_after_ms_max: i64::MAX,
        inflated_bytes_max: MAX_DECOMPRESSED_BYTES,
        ..AppendLimits::at(NOW)
    };
    let valid = batch.validate_for_append(&limits).is_ok();
    let records = batch.records(MAX_DECOMPRESSED_BYTES);
    let read = records.and_then(|records| records.collect::<Result<Vec<_>, _>>());
    assert!(
        !valid || read.is_ok(),
        "a validated batch cannot be read: {read:?}"
    );
    if valid {
        let recompressed =
            batch.recompressed(Compression::None, None, MAX_DECOMPRESSED_BYTES, usize::MAX);
        let recompressed = recompressed.and_then(|batch| {
            batch
                .records(MAX_DECOMPRESSED_BYTES)?
                .collect::<Result<Vec<_>, _>>()
        });
        assert_eq!(
            recompressed.ok(),
            read.ok(),
            "decompression changed the records"
        );
    }
    valid
}
