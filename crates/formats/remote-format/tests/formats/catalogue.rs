//! Tests the catalogue's records and partitioning.

use bytes::Bytes;
use remote_format::catalogue::{decode, encode, partition_for};
use remote_format::{Change, PartitionDeleteState, Record, SegmentMetadata, SegmentState};
use types::{BrokerId, PartitionIndex, Timestamp};

use crate::{partition, segment};

/// Returns the values that Kafka's `RemoteLogMetadataSerde` produced for [`records`].
fn kafka_values() -> Vec<Vec<u8>> {
    let parse = |line: &str| {
        let byte = |at| u8::from_str_radix(&line[at..at + 2], 16).expect("hexadecimal");
        (0..line.len()).step_by(2).map(byte).collect()
    };
    include_str!("kafka_records.txt")
        .lines()
        .map(parse)
        .collect()
}

fn records() -> [Record; 7] {
    let custom = Some(Bytes::from_static(&[1, 2, 3]));
    let id = segment().id;
    let tagged = SegmentMetadata {
        custom: custom.clone(),
        is_txn_index_empty: true,
        ..segment()
    };
    let update = |custom, state| Change::Update { id, custom, state };
    let changes = [
        Change::Segment(segment(), SegmentState::CopyStarted),
        Change::Segment(tagged, SegmentState::CopyFinished),
        update(None, SegmentState::DeleteStarted),
        update(custom, SegmentState::DeleteFinished),
        Change::PartitionDelete(PartitionDeleteState::Marked),
        Change::PartitionDelete(PartitionDeleteState::Started),
        Change::PartitionDelete(PartitionDeleteState::Finished),
    ];
    changes.map(|change| Record {
        partition: partition(),
        broker: BrokerId(2),
        time: Timestamp(2_000_000_000),
        change,
    })
}

#[test]
fn records_are_byte_compatible_with_kafka() {
    let values = kafka_values();
    assert_eq!(values.len(), records().len());
    for (record, value) in records().into_iter().zip(values) {
        assert_eq!(encode(&record), value, "{record:?}");
        assert_eq!(decode(&value), Ok(record));
    }
}

#[test]
fn truncated_or_extended_value_is_rejected() {
    for mut value in kafka_values() {
        for length in 0..value.len() {
            assert!(decode(&value[..length]).is_err(), "{length}");
        }
        value.push(0);
        assert!(decode(&value).is_err());
    }
}

#[test]
fn unknown_type_version_or_state_is_rejected() {
    let value = &kafka_values()[2];
    for (position, field) in [
        (0, "FrameVersion"),
        (1, "RecordType"),
        (2, "RecordVersion"),
        (value.len() - 2, "RemoteLogSegmentState"),
    ] {
        let mut changed = value.clone();
        changed[position] = 9;
        assert_eq!(decode(&changed).expect_err(field).field, field);
    }
}

#[test]
fn unknown_tagged_field_is_skipped() {
    let mut value = kafka_values().swap_remove(0);
    value.pop();
    value.extend([1, 7, 2, 0xab, 0xcd]);
    assert_eq!(decode(&value).as_ref(), Ok(&records()[0]));
}

#[test]
fn partition_matches_kafka_partitioner() {
    for (id, partition, count, expected) in [
        ("lZ6vvmajTWKDBUTV6SQAtQ", 0, 50, 9),
        ("lZ6vvmajTWKDBUTV6SQAtQ", 0, 1_000_003, 837283),
        ("lZ6vvmajTWKDBUTV6SQAtQ", 1, 50, 49),
        ("lZ6vvmajTWKDBUTV6SQAtQ", 1, 1_000_003, 563090),
        ("lZ6vvmajTWKDBUTV6SQAtQ", 42, 50, 33),
        ("lZ6vvmajTWKDBUTV6SQAtQ", 42, 1_000_003, 205731),
        ("adh9f8BMS4anaUnD8KWfWg", 0, 50, 19),
        ("adh9f8BMS4anaUnD8KWfWg", 0, 1_000_003, 228398),
        ("adh9f8BMS4anaUnD8KWfWg", 1, 50, 3),
        ("adh9f8BMS4anaUnD8KWfWg", 1, 1_000_003, 728582),
        ("adh9f8BMS4anaUnD8KWfWg", 42, 50, 16),
        ("adh9f8BMS4anaUnD8KWfWg", 42, 1_000_003, 259355),
    ] {
        let found = partition_for(id.parse().unwrap(), PartitionIndex(partition), count);
        assert_eq!(found, PartitionIndex(expected), "{id} {partition}");
    }
}
