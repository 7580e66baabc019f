//! What the catalogue records about all topics that have had one name.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::iter;
use std::sync::Arc;

use remote_format::{Change, PartitionDeleteState, Record, SegmentMetadata, SegmentState};
use tier_core::{LeaderStamp, RemoteLog};
use types::{LeaderEpoch, Offset, Timestamp, TopicId};

use super::{OffsetRange, RestoredPartition};

/// The catalogued topics of one name, by topic ID.
#[derive(Debug, Default)]
pub(super) struct Archive(pub(super) BTreeMap<TopicId, ArchivedTopic>);

#[derive(Debug, Default)]
pub(super) struct ArchivedTopic {
    partitions: BTreeMap<i32, RemoteLog>,
    /// When a partition was first marked as deleted. Kafka's brokers do not record this.
    pub(super) deleted_at: Option<Timestamp>,
    last_change: Timestamp,
    /// The highest leader epoch in any segment.
    pub(super) last_epoch: Option<LeaderEpoch>,
}

impl Archive {
    pub(super) fn apply(&mut self, record: Record, stamp: Option<LeaderStamp>) {
        let topic = self.0.entry(record.partition.topic_id).or_default();
        topic.last_change = topic.last_change.max(record.time);
        match &record.change {
            Change::Segment(metadata, SegmentState::CopyStarted) => {
                let epochs = metadata.epochs.iter().map(|(epoch, _)| *epoch);
                topic.last_epoch = topic.last_epoch.max(epochs.max());
            }
            Change::PartitionDelete(PartitionDeleteState::Marked) => {
                topic.deleted_at = Some(topic.deleted_at.unwrap_or(record.time).min(record.time));
            }
            _ => {}
        }
        let log = topic.partitions.entry(record.partition.partition.0);
        let log = log.or_insert_with(|| RemoteLog::new(record.partition));
        log.apply(record.change, record.time, stamp);
    }

    /// Returns the topics, most recently deleted first.
    pub(super) fn newest_first(&self) -> Vec<(TopicId, &ArchivedTopic)> {
        let mut topics: Vec<_> = self.0.iter().map(|(id, topic)| (*id, topic)).collect();
        topics.sort_by_key(|(_, it)| Reverse(it.deleted_at.unwrap_or(it.last_change)));
        topics
    }
}

impl ArchivedTopic {
    /// Returns the number of partitions, judging by the highest catalogued index.
    pub(super) fn partition_count(&self) -> i32 {
        let last = self.partitions.keys().next_back();
        last.map_or(0, |index| index.saturating_add(1))
    }

    pub(super) fn has_records(&self) -> bool {
        let mut partitions = self.partitions.values();
        partitions.any(|log| readable(log).next().is_some())
    }

    /// Describes the readable segments of a partition.
    pub(super) fn describe(&self, index: i32) -> RestoredPartition {
        let log = self.partitions.get(&index);
        let segments = newest_lineage(log.into_iter().flat_map(readable).collect());
        let gaps = segments.windows(2).map(|pair| OffsetRange {
            start_offset: pair[0].end_offset.next().0,
            end_offset: pair[1].start_offset.0,
        });
        let log_start = log.map_or(Offset::ZERO, RemoteLog::reported_start);
        let timestamps = segments.iter().map(|segment| segment.max_timestamp.0);
        RestoredPartition {
            partition: index,
            start_offset: segments.first().map(|it| it.start_offset.max(log_start).0),
            end_offset: segments.last().map(|it| it.end_offset.next().0),
            missing: gaps.filter(|it| it.start_offset < it.end_offset).collect(),
            segments: segments.len(),
            bytes: segments.iter().map(|segment| segment.size).sum(),
            timestamp_max: timestamps.max().filter(|time| *time >= 0),
            purged: log.is_some_and(RemoteLog::is_purging),
        }
    }
}

/// Returns the newest segment and those that precede it in its log, oldest first. Unclean elections
/// have discarded the others.
fn newest_lineage(mut segments: Vec<&Arc<SegmentMetadata>>) -> Vec<&Arc<SegmentMetadata>> {
    segments.sort_by_key(|it| it.end_offset);
    let newest = (segments.iter().copied()).max_by_key(|it| epoch_before(it, Offset::MAX));
    let mut lineage = Vec::from_iter(iter::successors(newest, |next| {
        let start = next.start_offset;
        let epoch = epoch_before(next, start.next());
        let precedes =
            |it: &SegmentMetadata| it.start_offset < start && epoch_before(it, start) <= epoch;
        while segments.pop_if(|it| !precedes(it)).is_some() {}
        let end = segments.last()?.end_offset.next().min(start);
        let nearest = (segments.iter().rev()).take_while(|it| it.end_offset.next() >= end);
        let candidates = nearest.copied().filter(|it| precedes(it));
        candidates.max_by_key(|it| (epoch_before(it, start), Reverse(it.start_offset)))
    }));
    lineage.reverse();
    lineage
}

/// Returns the leader epoch of a segment's last record before `end`.
fn epoch_before(segment: &SegmentMetadata, end: Offset) -> Option<LeaderEpoch> {
    let entry = segment.epochs.iter().rfind(|(_, start)| *start < end);
    entry.map(|(epoch, _)| *epoch)
}

/// Returns the segments that a restore can read, in the order of their start offsets.
fn readable(log: &RemoteLog) -> impl Iterator<Item = &Arc<SegmentMetadata>> {
    log.finished_from(log.reported_start())
        .filter(|_| !log.is_purging())
}
