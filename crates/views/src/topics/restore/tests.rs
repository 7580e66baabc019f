//! Tests the choice of a source, and the report of its records.

use remote_format::PartitionDeleteState::{Marked, Started};
use remote_format::SegmentState::{CopyFinished, CopyStarted, DeleteStarted};
use remote_format::{Change, Record, RemotePartition, SegmentMetadata, SegmentState};
use types::{BrokerId, Offset, PartitionIndex, Timestamp, Uuid};

use super::*;

fn id(number: u128) -> Uuid {
    Uuid::from_u128(number)
}

/// Returns a segment whose ID and leader epoch are `number`.
fn segment(number: u8, first: i64, last: i64, state: SegmentState) -> Change {
    segment_in_epoch(number, number, first..=last, state)
}

fn segment_in_epoch(
    number: u8,
    epoch: u8,
    offsets: std::ops::RangeInclusive<i64>,
    state: SegmentState,
) -> Change {
    let (first, last) = offsets.into_inner();
    let metadata = SegmentMetadata {
        id: id(number.into()),
        start_offset: Offset(first),
        end_offset: Offset(last),
        max_timestamp: Timestamp(last),
        size: 100,
        epochs: vec![(LeaderEpoch(epoch.into()), Offset(first))],
        is_txn_index_empty: true,
        custom: None,
    };
    Change::Segment(metadata, state)
}

fn update(number: u128, state: SegmentState) -> Change {
    let (id, custom) = (id(number), None);
    Change::Update { id, custom, state }
}

fn record(topic: u128, partition: i32, time: i64, change: Change) -> Record {
    Record {
        partition: RemotePartition {
            topic: "orders".to_owned(),
            topic_id: id(topic),
            partition: PartitionIndex(partition),
        },
        broker: BrokerId(1),
        time: Timestamp(time),
        change,
    }
}

/// Builds an archive from topic IDs, partitions and changes, with ascending times. A segment is
/// added as started, and then updated to its state.
fn archive(changes: impl IntoIterator<Item = (u128, i32, Change)>) -> Archive {
    let mut archive = Archive::default();
    for (time, (topic, partition, mut change)) in (1..).zip(changes) {
        if let Change::Segment(metadata, state) = change {
            let (id, custom) = (metadata.id, None);
            let started = Change::Segment(metadata, CopyStarted);
            archive.apply(record(topic, partition, time, started), None);
            change = Change::Update { id, custom, state };
        }
        archive.apply(record(topic, partition, time, change), None);
    }
    archive
}

fn request(source_id: Option<u128>) -> RestoreRequest {
    RestoreRequest {
        source: "orders".to_owned(),
        source_id: source_id.map(id),
        target: "orders".to_owned(),
        replication_factor: -1,
        configs: vec![("retention.ms".to_owned(), "5".to_owned())],
        dry_run: false,
    }
}

#[test]
fn only_finished_segments_are_restorable_and_gaps_are_reported() {
    let changes = [
        segment(1, 0, 9, CopyFinished),
        update(1, DeleteStarted),
        segment(1, 0, 9, CopyFinished),
        segment(2, 10, 29, CopyStarted),
        update(2, CopyFinished),
        segment_in_epoch(3, 2, 15..=19, CopyFinished),
        segment(4, 40, 49, CopyFinished),
        segment(5, 50, 59, CopyStarted),
    ];
    let archive = archive(changes.map(|change| (7, 0, change)));
    let topic = &archive.0[&id(7)];
    let partition = topic.describe(0);
    assert_eq!(partition.ranges(), [(10, 30), (40, 50)]);
    assert_eq!((partition.segments, partition.bytes), (2, 200));
    assert_eq!(partition.timestamp_max, Some(49));
    assert_eq!(topic.last_epoch, Some(LeaderEpoch(5)));
}

#[test]
fn records_that_an_election_has_discarded_are_not_restorable() {
    for first in [0, 5] {
        let changes = [
            segment_in_epoch(1, 0, 0..=49, CopyFinished),
            segment_in_epoch(2, 0, 50..=99, CopyFinished),
            segment_in_epoch(3, 1, first..=9, CopyFinished),
        ];
        let archive = archive(changes.map(|change| (7, 0, change)));
        assert_eq!(archive.0[&id(7)].describe(0).ranges(), [(0, 10)]);
    }
}

#[test]
fn discarded_segment_of_a_later_epoch_leaves_no_gap() {
    let changes = [
        segment_in_epoch(1, 0, 0..=19, CopyFinished),
        segment_in_epoch(2, 0, 20..=39, CopyFinished),
        segment_in_epoch(3, 1, 10..=19, CopyFinished),
        segment_in_epoch(4, 2, 40..=59, CopyFinished),
    ];
    let archive = archive(changes.map(|change| (7, 0, change)));
    assert_eq!(archive.0[&id(7)].describe(0).ranges(), [(0, 60)]);
}

#[test]
fn partition_count_includes_partitions_without_segments() {
    let archive = archive([
        (7, 0, segment(1, 0, 9, CopyFinished)),
        (7, 1, segment(2, 0, 9, CopyFinished)),
        (7, 1, Change::PartitionDelete(Started)),
        (7, 3, Change::PartitionDelete(Marked)),
    ]);
    let topic = &archive.0[&id(7)];
    assert_eq!(topic.partition_count(), 4);
    let [complete, purged, empty] = [0, 1, 2].map(|index| topic.describe(index));
    assert!(purged.purged && purged.ranges().is_empty());
    assert!(!empty.purged && empty.ranges().is_empty());
    assert!(complete.covers(&empty) && !empty.covers(&complete));
}

#[test]
fn most_recently_deleted_topic_is_chosen_unless_id_is_given() {
    let archive = archive([
        (9, 0, segment(1, 0, 9, CopyFinished)),
        (9, 0, Change::PartitionDelete(Marked)),
        (7, 0, segment(2, 0, 9, CopyFinished)),
        (7, 0, Change::PartitionDelete(Marked)),
        (9, 0, Change::PartitionDelete(Marked)),
    ]);
    let chosen = |source_id| choose_source(&archive, &request(source_id)).map(|it| it.0);
    assert_eq!(chosen(None).unwrap(), id(7));
    assert_eq!(chosen(Some(9)).unwrap(), id(9));
    assert!(chosen(Some(8)).is_err());
}

#[test]
fn older_topic_is_suggested_if_newest_has_no_records() {
    let archive = archive([
        (9, 0, segment(1, 0, 9, CopyFinished)),
        (7, 0, Change::PartitionDelete(Marked)),
    ]);
    let failure = choose_source(&archive, &request(None)).unwrap_err();
    assert!(failure.to_string().contains("has no records"), "{failure}");
    assert!(failure.remedy().contains(&id(9).to_string()));
}

#[test]
fn retention_is_unlimited_unless_overridden() {
    let source = RestoreSource::parse("orders:AAAAAAAAAAAAAAAAAAAABw:3").unwrap();
    let mut settings = topic_settings(&request(None), &source);
    settings.retain(|(key, _)| key.starts_with("retention."));
    let settings: Vec<_> = settings.iter().map(|it| (&*it.0, &*it.1)).collect();
    assert_eq!(settings, [("retention.bytes", "-1"), ("retention.ms", "5")]);
}

#[test]
fn records_below_reported_log_start_are_not_restorable() {
    let mut archive = archive([
        (7, 0, segment(1, 0, 9, CopyFinished)),
        (7, 0, segment(2, 10, 19, CopyFinished)),
    ]);
    let stamp = LeaderStamp {
        leader_epoch: LeaderEpoch(2),
        log_start: Offset(15),
    };
    archive.apply(record(7, 0, 3, update(2, CopyFinished)), Some(stamp));
    let partition = archive.0[&id(7)].describe(0);
    assert_eq!((partition.ranges(), partition.bytes), (vec![(15, 20)], 100));
}

#[test]
fn transition_that_brokers_ignore_removes_no_segment() {
    let archive = archive([
        (7, 0, segment(1, 0, 9, CopyFinished)),
        (7, 0, update(1, SegmentState::DeleteFinished)),
    ]);
    assert_eq!(archive.0[&id(7)].describe(0).ranges(), [(0, 10)]);
}
