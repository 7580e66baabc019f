//! Tests the formats against the output of Kafka 4.4.0 and the format of Aiven's plugin 1.0.0.

mod catalogue;
mod layout;
mod manifest;

use remote_format::{RemotePartition, SegmentMetadata};
use types::{LeaderEpoch, Offset, PartitionIndex, Timestamp};

fn partition() -> RemotePartition {
    RemotePartition {
        topic: "topic1".to_owned(),
        topic_id: "lZ6vvmajTWKDBUTV6SQAtQ".parse().expect("an ID"),
        partition: PartitionIndex(42),
    }
}

fn segment() -> SegmentMetadata {
    let epochs = [(0, 100), (1, 200), (2, 300)];
    SegmentMetadata {
        id: "adh9f8BMS4anaUnD8KWfWg".parse().expect("an ID"),
        start_offset: Offset(0),
        end_offset: Offset(1000),
        max_timestamp: Timestamp(1_000_000_000),
        size: 100_500,
        epochs: epochs.map(|(e, at)| (LeaderEpoch(e), Offset(at))).into(),
        is_txn_index_empty: false,
        custom: None,
    }
}
