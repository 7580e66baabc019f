//! A model of `__remote_log_metadata`. Segment IDs are never reused, and the leader epochs of a
//! partition's writers never decrease.

use std::collections::BTreeMap;
use std::ops::Range;

use broker::ReplicaView;
use bytes::Bytes;
use environment::Disk as _;
use metadata::internal_topics::REMOTE_LOG_METADATA;
use records::{Batch, BatchHeader};
use remote_format::layout::{ObjectKind, object_key};
use remote_format::{Change, Record, RemotePartition, SegmentMetadata, SegmentState, catalogue};
use types::{Instant, LeaderEpoch, PartitionIndex, Timestamp, TopicId, Uuid};

use crate::checkers::{BatchSummary, ClusterView, NodeView};

const STAMP_HEADER: &[u8] = b"highwater.leader";
const DECOMPRESSED_BYTES_MAX: u64 = 1 << 20;

/// The leader epoch and the log start offset of the leader that wrote a record.
pub(super) type Stamp = (i32, i64);

/// Reads the committed records from the disks of the replicas.
#[derive(Debug, Default)]
pub(super) struct CatalogueReader {
    topic_id: Option<TopicId>,
    partitions: BTreeMap<PartitionIndex, Progress>,
}

#[derive(Debug, Default)]
struct Progress {
    next_offset: i64,
    /// The highest leader epoch observed.
    epoch: LeaderEpoch,
}

fn catalogue_replicas<'a, 'b>(
    view: &'a ClusterView<'b>,
) -> impl Iterator<Item = (&'a NodeView<'b>, &'a ReplicaView)> {
    let all = (view.nodes.iter()).flat_map(|node| node.replicas.iter().map(move |it| (node, it)));
    all.filter(|(_, replica)| replica.name.topic.as_str() == REMOTE_LOG_METADATA)
}

impl CatalogueReader {
    pub(super) fn topic_id(&self) -> Option<TopicId> {
        self.topic_id
    }

    pub(super) fn read_new_records(
        &mut self,
        view: &ClusterView<'_>,
    ) -> Result<Vec<(Record, Option<Stamp>)>, String> {
        let topic = view.newest_image();
        if let Some(topic) = topic.and_then(|it| it.topic(REMOTE_LOG_METADATA)) {
            self.topic_id = Some(topic.id);
            for (index, partition) in topic.partitions.iter() {
                let progress = self.partitions.entry(*index).or_default();
                progress.epoch = progress.epoch.max(partition.leader_epoch);
            }
        }
        let mut records = Vec::new();
        for (node, replica) in catalogue_replicas(view) {
            let progress = self.partitions.entry(replica.name.partition).or_default();
            // A replica that stops bumps its own epoch, which no leader may ever get.
            if replica.isr_if_leader.is_some() {
                progress.epoch = progress.epoch.max(replica.leader_epoch);
            }
            for batch in read_committed_batches(node, replica, &mut progress.next_offset) {
                decode(&batch, &mut records)
                    .map_err(|error| format!("{} is invalid: {error}", replica.name))?;
            }
        }
        Ok(records)
    }

    /// Returns whether all committed records have been read. That is certain only if each partition
    /// has a leader whose high watermark has reached its own epoch.
    pub(super) fn is_complete(&self, view: &ClusterView<'_>) -> bool {
        self.partitions.iter().all(|(index, progress)| {
            catalogue_replicas(view).any(|(_, it)| {
                let latest = it.epochs.as_ref().and_then(|epochs| epochs.last());
                it.name.partition == *index
                    && it.isr_if_leader.is_some()
                    && it.leader_epoch == progress.epoch
                    && latest.is_some_and(|(_, start)| start.0 <= progress.next_offset)
            })
        })
    }
}

/// Returns the batches from `next_offset` to the high watermark, and advances `next_offset`.
fn read_committed_batches(
    node: &NodeView<'_>,
    replica: &ReplicaView,
    next_offset: &mut i64,
) -> Vec<Bytes> {
    let (mut batches, end) = (Vec::new(), replica.high_watermark.0);
    if end <= *next_offset {
        return batches;
    }
    let directory = node.partition_path(&replica.name);
    let entries = node.disk.list(&directory).unwrap_or_default();
    for entry in entries.iter().filter(|it| it.name.ends_with(".log")) {
        node.disk.inspect(&directory.join(&entry.name), |mut rest| {
            while let Ok(header) = BatchHeader::parse(rest)
                && let Some((batch, later)) = rest.split_at_checked(header.size_in_bytes())
            {
                if header.base_offset.0 == *next_offset && header.next_offset().0 <= end {
                    batches.push(Bytes::copy_from_slice(batch));
                    *next_offset = header.next_offset().0;
                }
                rest = later;
            }
        });
    }
    batches
}

fn decode(
    batch: &Bytes,
    records: &mut Vec<(Record, Option<Stamp>)>,
) -> Result<(), Box<dyn std::error::Error>> {
    for record in Batch::parse_first(batch)?.records(DECOMPRESSED_BYTES_MAX)? {
        let record = record?;
        let header = record.headers.iter().find(|it| it.key == STAMP_HEADER);
        let stamp = header.and_then(|header| {
            let (epoch, rest) = header.value.as_deref()?.split_first_chunk()?;
            let log_start = i64::from_be_bytes(*rest.first_chunk()?);
            Some((i32::from_be_bytes(*epoch), log_start))
        });
        let value = record.value.as_deref().unwrap_or_default();
        let record = catalogue::decode(value)?;
        if record.partition.topic != remote_format::claims::TOPIC {
            records.push((record, stamp));
        }
    }
    Ok(())
}

/// One attempt to upload a segment. Unlike a broker, the model keeps deleted segments.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) metadata: SegmentMetadata,
    /// The record that started the upload.
    pub(super) first_record: Record,
    pub(super) state: SegmentState,
    /// The time in the record that started the deletion.
    pub(super) deleted_at: Option<Timestamp>,
    /// When the end of the deletion was observed.
    pub(super) purge_seen_at: Option<Instant>,
    /// When the objects were verified, and the batches that they contained.
    pub(super) content: Option<(Instant, Vec<BatchSummary>)>,
}

impl Segment {
    pub(super) fn offsets(&self) -> Range<i64> {
        self.metadata.start_offset.0..self.metadata.end_offset.0 + 1
    }
}

/// The remote segments of one partition.
#[derive(Debug)]
pub(super) struct RemoteLog {
    pub(super) partition: RemotePartition,
    pub(super) segments: BTreeMap<Uuid, Segment>,
    /// The highest log start offset that any replica has had. Other checkers verify that deleting
    /// the records below it was justified.
    pub(super) deleted_below: i64,
    /// The number of finished segments whose deletion has started.
    pub(super) deletion_count: u64,
    /// The time in the first record about the deletion of the whole partition.
    pub(super) marked_at: Option<Timestamp>,
    writer_epoch: i32,
}

impl RemoteLog {
    pub(super) fn new(partition: RemotePartition) -> Self {
        Self {
            partition,
            segments: BTreeMap::new(),
            deleted_below: 0,
            deletion_count: 0,
            marked_at: None,
            writer_epoch: 0,
        }
    }

    pub(super) fn of(replica: &ReplicaView) -> Self {
        Self::new(RemotePartition {
            topic: replica.name.topic.to_string(),
            topic_id: replica.topic_id,
            partition: replica.name.partition,
        })
    }

    pub(super) fn name(&self) -> String {
        format!("{}-{}", self.partition.topic, self.partition.partition.0)
    }

    pub(super) fn key(&self, segment: &Segment, kind: ObjectKind) -> String {
        let metadata = &segment.metadata;
        object_key(&self.partition, metadata.start_offset, metadata.id, kind)
    }

    pub(super) fn finished(&self) -> impl Iterator<Item = &Segment> {
        (self.segments.values()).filter(|it| it.state == SegmentState::CopyFinished)
    }

    /// Returns whether each retained record of `segment` is in a finished one, with the same epoch.
    pub(super) fn has_copies_of(&self, segment: &SegmentMetadata) -> bool {
        let epoch_at = |it: &SegmentMetadata, offset| {
            it.epochs.iter().rfind(|it| it.1.0 <= offset).map(|it| it.0)
        };
        (segment.start_offset.0.max(self.deleted_below)..=segment.end_offset.0).all(|offset| {
            let mut copies = self.finished().filter(|it| it.offsets().contains(&offset));
            copies.any(|it| epoch_at(&it.metadata, offset) == epoch_at(segment, offset))
        })
    }

    /// Applies a committed record. Returns the finished segment whose deletion it starts, if any.
    pub(super) fn apply(
        &mut self,
        record: &Record,
        stamp: Option<Stamp>,
        now: Instant,
    ) -> Result<Option<SegmentMetadata>, String> {
        use SegmentState::{CopyFinished, CopyStarted, DeleteFinished, DeleteStarted};
        if let Some((epoch, log_start)) = stamp {
            if epoch < self.writer_epoch {
                let newest = self.writer_epoch;
                return Err(format!(
                    "catalogue epochs never decrease: epoch {epoch} follows {newest}"
                ));
            }
            self.writer_epoch = epoch;
            self.deleted_below = self.deleted_below.max(log_start);
        }
        let (id, state) = match &record.change {
            Change::PartitionDelete(_) => {
                self.marked_at.get_or_insert(record.time);
                return Ok(None);
            }
            // A scan for orphans confirms its leadership with this record.
            Change::Update {
                id,
                state: DeleteFinished,
                ..
            } if id.is_zero() => return Ok(None),
            Change::Segment(metadata, state) => (self.add(record, metadata)?, *state),
            Change::Update { id, state, .. } => (*id, *state),
        };
        if stamp.is_none() && state <= CopyFinished {
            return Err("the record of a copy has no leader epoch".to_owned());
        }
        let segment = self.segments.get_mut(&id);
        let segment = segment.ok_or("a record refers to an unknown segment")?;
        let previous = segment.state;
        match (previous, state) {
            (CopyStarted, CopyFinished) => {}
            (DeleteStarted, DeleteFinished) => segment.purge_seen_at = Some(now),
            (CopyStarted | CopyFinished, DeleteStarted) => segment.deleted_at = Some(record.time),
            _ => return Ok(None),
        }
        segment.state = state;
        self.deletion_count += u64::from(previous == CopyFinished);
        Ok((previous == CopyFinished).then(|| segment.metadata.clone()))
    }

    /// A retried request may append the same record again.
    fn add(&mut self, record: &Record, metadata: &SegmentMetadata) -> Result<Uuid, String> {
        let segment = self.segments.entry(metadata.id).or_insert_with(|| Segment {
            metadata: metadata.clone(),
            first_record: record.clone(),
            state: SegmentState::CopyStarted,
            deleted_at: None,
            purge_seen_at: None,
            content: None,
        });
        match segment.first_record == *record {
            true => Ok(metadata.id),
            false => Err("keys are never reused, but two uploads have the same ID".to_owned()),
        }
    }
}
