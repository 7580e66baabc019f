//! Tests of the crate, and the catalogue that most of them use.

mod cache;
mod objects;
mod rules;

use log_state::LeaderEpochs;
use remote_format::{Change, Record, RemotePartition, SegmentMetadata, SegmentState};
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Timestamp, Uuid};

use crate::{Catalogue, LeaderStamp, Lineage, RemoteLog};

fn partition() -> RemotePartition {
    RemotePartition {
        topic: "orders".into(),
        topic_id: Uuid::from_u128(1000),
        partition: PartitionIndex(0),
    }
}

/// Describes a segment of ten bytes per record, whose largest timestamp is its end offset.
fn segment(id: u128, epochs: &[(i32, i64)], end: i64) -> SegmentMetadata {
    let start = epochs[0].1;
    SegmentMetadata {
        id: Uuid::from_u128(id),
        start_offset: Offset(start),
        end_offset: Offset(end - 1),
        max_timestamp: Timestamp(end),
        size: 10 * (end - start).unsigned_abs(),
        epochs: epochs
            .iter()
            .map(|it| (LeaderEpoch(it.0), Offset(it.1)))
            .collect(),
        is_txn_index_empty: true,
        custom: None,
    }
}

fn lineage(entries: &[(i32, i64)], local_start: i64, log_end: i64) -> Lineage {
    let mut epochs = LeaderEpochs::new();
    for &(epoch, start) in entries {
        epochs.assign(LeaderEpoch(epoch), Offset(start));
    }
    Lineage {
        epochs,
        log_start: Offset(entries[0].1),
        local_start: Offset(local_start),
        log_end: Offset(log_end),
    }
}

#[derive(Default)]
struct Fixture {
    catalogue: Catalogue,
    time: Timestamp,
    stamp: Option<LeaderStamp>,
}

impl Fixture {
    fn apply(&mut self, change: Change) {
        let record = Record {
            partition: partition(),
            broker: BrokerId(1),
            time: self.time,
            change,
        };
        self.catalogue.apply(record, self.stamp);
    }

    fn start(&mut self, id: u128, epochs: &[(i32, i64)], end: i64) {
        self.apply(Change::Segment(
            segment(id, epochs, end),
            SegmentState::CopyStarted,
        ));
    }

    fn copy(&mut self, id: u128, epochs: &[(i32, i64)], end: i64) {
        self.start(id, epochs, end);
        self.update(id, SegmentState::CopyFinished);
    }

    fn update(&mut self, id: u128, state: SegmentState) {
        let (id, custom) = (Uuid::from_u128(id), None);
        self.apply(Change::Update { id, custom, state });
    }

    fn log(&self) -> &RemoteLog {
        self.catalogue.logs().next().expect("a record was applied")
    }
}
