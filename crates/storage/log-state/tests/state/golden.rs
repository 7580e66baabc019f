//! Decodes and re-encodes state files written by Kafka's own classes
//! (`testing/conformance/golden/GoldenRecords.java`).

use std::path::Path;

use log_state::{AbortedTransaction, Producers, StateFileError, search_aborted};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

const TIMESTAMP_MS: i64 = 1_700_000_000_000;

fn read_golden_file(name: &str) -> Vec<u8> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/golden")
        .join(name);
    std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[test]
fn kafka_producer_snapshot_round_trips_byte_for_byte() {
    let bytes = read_golden_file("producers.snapshot");
    let producers = Producers::decode_snapshot(&bytes).expect("valid snapshot");
    assert_eq!(producers.encode_snapshot(), bytes);
    let first = producers.get(ProducerId(1)).expect("known producer");
    assert_eq!(first.producer_epoch, ProducerEpoch(2));
    assert_eq!((first.last_sequence, first.coordinator_epoch), (9, 3));
    assert_eq!(first.transaction_first_offset, Some(Offset(90)));
    assert_eq!(producers.first_unstable_offset(), Some(Offset(90)));
    let idle = producers.get(ProducerId(4001)).expect("known producer");
    assert_eq!(
        (idle.last_sequence, idle.last_timestamp),
        (-1, Timestamp(TIMESTAMP_MS + 2))
    );
    assert_eq!(producers.len(), 3);
}

#[test]
fn corrupt_snapshot_is_rejected() {
    let good = read_golden_file("producers.snapshot");
    for at in 0..good.len() {
        let mut bad = good.clone();
        bad[at] ^= 1;
        assert!(Producers::decode_snapshot(&bad).is_err(), "byte {at}");
        assert!(
            Producers::decode_snapshot(&good[..at]).is_err(),
            "truncated at {at}"
        );
    }
    let mut duplicate_id = good.clone();
    duplicate_id[56..64].copy_from_slice(&1_i64.to_be_bytes());
    let crc = crc32c::crc32c(&duplicate_id[6..]);
    duplicate_id[2..6].copy_from_slice(&crc.to_be_bytes());
    let error = Producers::decode_snapshot(&duplicate_id);
    assert_eq!(error, Err(StateFileError::ConflictingEntry(ProducerId(1))));
}

#[test]
fn kafka_transaction_index_round_trips_byte_for_byte() {
    let bytes = read_golden_file("aborted.txnindex");
    let (entries, rest) = bytes.as_chunks::<34>();
    assert!(rest.is_empty());
    let read: Vec<_> = entries
        .iter()
        .map(|entry| AbortedTransaction::decode(entry).expect("version 0"))
        .collect();
    let encoded: Vec<u8> = read.iter().flat_map(AbortedTransaction::encode).collect();
    assert_eq!(encoded, bytes);
    assert_eq!(read[0].producer_id, ProducerId(1));
    let search_range = |from, to| {
        let search = search_aborted(read.iter().copied(), Offset(from), Offset(to));
        (search.transactions.len(), search.is_complete)
    };
    assert_eq!(search_range(0, 90), (0, true));
    assert_eq!(search_range(0, 91), (1, true));
    assert_eq!(search_range(100, 105), (2, true));
    assert_eq!(search_range(102, 200), (1, false));
    assert_eq!(search_range(111, 200), (0, false));
}
