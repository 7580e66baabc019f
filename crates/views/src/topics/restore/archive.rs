//! What the catalogue records about all topics that have had one name.

use std::collections::BTreeMap;
use std::ops::Range;

use remote_format::{Change, PartitionDeleteState, Record, SegmentState};
use tier_core::LeaderStamp;
use types::{LeaderEpoch, Timestamp, TopicId, Uuid};

use super::{OffsetRange, RestoredPartition};

/// The catalogued topics of one name, by topic ID.
#[derive(Debug, Default)]
pub(super) struct Archive(pub(super) BTreeMap<TopicId, ArchivedTopic>);

#[derive(Debug, Default)]
pub(super) struct ArchivedTopic {
    partitions: BTreeMap<i32, ArchivedPartition>,
    /// When a partition was first marked as deleted. Kafka's brokers do not record this.
    pub(super) deleted_at: Option<Timestamp>,
    last_change: Timestamp,
    /// The highest leader epoch in any segment.
    pub(super) last_epoch: Option<LeaderEpoch>,
}

#[derive(Debug, Default)]
struct ArchivedPartition {
    segments: BTreeMap<Uuid, Segment>,
    /// The log start offset that a leader reported last. Earlier records had been deleted.
    log_start: i64,
    /// Whether the brokers have begun to delete the objects.
    is_purged: bool,
}

#[derive(Debug)]
struct Segment {
    offsets: Range<i64>,
    bytes: u64,
    max_timestamp: Timestamp,
    state: SegmentState,
}

impl Archive {
    /// Applies a record. States only advance, so repeated records change nothing.
    pub(super) fn apply(&mut self, record: Record, stamp: Option<LeaderStamp>) {
        let topic = self.0.entry(record.partition.topic_id).or_default();
        topic.last_change = topic.last_change.max(record.time);
        let index = record.partition.partition.0;
        let partition = topic.partitions.entry(index).or_default();
        if let Some(stamp) = stamp {
            partition.log_start = stamp.log_start.0;
        }
        match record.change {
            Change::Segment(metadata, state @ SegmentState::CopyStarted) => {
                let epochs = metadata.epochs.iter().map(|(epoch, _)| *epoch);
                topic.last_epoch = topic.last_epoch.max(epochs.max());
                partition.segments.entry(metadata.id).or_insert(Segment {
                    offsets: metadata.start_offset.0..metadata.end_offset.next().0,
                    bytes: metadata.size,
                    max_timestamp: metadata.max_timestamp,
                    state,
                });
            }
            // Brokers ignore a segment that is added in any other state.
            Change::Segment(..) => {}
            Change::Update { id, state, .. } => {
                if let Some(segment) = partition.segments.get_mut(&id) {
                    segment.state = segment.state.max(state);
                }
            }
            Change::PartitionDelete(PartitionDeleteState::Marked) => {
                topic.deleted_at = Some(topic.deleted_at.unwrap_or(record.time).min(record.time));
            }
            Change::PartitionDelete(_) => partition.is_purged = true,
        }
    }

    /// Returns the topics, most recently deleted first.
    pub(super) fn newest_first(&self) -> Vec<(TopicId, &ArchivedTopic)> {
        let mut topics: Vec<_> = self.0.iter().map(|(id, topic)| (*id, topic)).collect();
        topics.sort_by_key(|(_, it)| std::cmp::Reverse(it.deleted_at.unwrap_or(it.last_change)));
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
        partitions.any(|partition| partition.readable().next().is_some())
    }

    /// Describes the readable segments of a partition.
    pub(super) fn describe(&self, index: i32) -> RestoredPartition {
        let partition = self.partitions.get(&index);
        let mut segments: Vec<&Segment> = partition.iter().flat_map(|it| it.readable()).collect();
        segments.sort_by_key(|segment| segment.offsets.start);
        let (mut end_offset, mut missing) = (None, Vec::new());
        for Segment { offsets, .. } in &segments {
            if let Some(end) = end_offset.filter(|end| *end < offsets.start) {
                missing.push(OffsetRange {
                    start_offset: end,
                    end_offset: offsets.start,
                });
            }
            end_offset = end_offset.max(Some(offsets.end));
        }
        let log_start = partition.map_or(0, |partition| partition.log_start);
        let timestamps = segments.iter().map(|segment| segment.max_timestamp.0);
        RestoredPartition {
            partition: index,
            start_offset: segments.first().map(|it| it.offsets.start.max(log_start)),
            end_offset,
            missing,
            segments: segments.len(),
            bytes: segments.iter().map(|segment| segment.bytes).sum(),
            timestamp_max: timestamps.max().filter(|time| *time >= 0),
            purged: partition.is_some_and(|partition| partition.is_purged),
        }
    }
}

impl ArchivedPartition {
    fn readable(&self) -> impl Iterator<Item = &Segment> {
        let segments = self.segments.values();
        let segments = segments.filter(|segment| segment.offsets.end > self.log_start);
        segments.filter(|segment| !self.is_purged && segment.state == SegmentState::CopyFinished)
    }
}
