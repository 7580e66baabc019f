//! A snapshot of the cluster's internal state, for the checkers.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use broker::ReplicaView;
use environment::Disk;
use environment_sim::{DirectoryVersion, SimDisk};
use metadata::Image;
use metadata::internal_topics::{CONSUMER_OFFSETS, SHARE_GROUP_STATE, TRANSACTION_STATE};
use records::{BatchHeader, HEADER_LEN};
use types::{
    BrokerId, ControllerEpoch, IncarnationId, Instant, Timestamp, TopicId, TopicPartition,
};

use super::COMPACTED_TOPIC;
use crate::clients::{Deletions, EXPIRING_TOPIC};
use crate::histories::{RETENTION_TOPIC, Retention};
use crate::log_dirs;

/// The header fields that identify a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchSummary {
    pub base: i64,
    /// The offset after the last record.
    pub end: i64,
    pub epoch: i32,
    pub crc: u32,
    /// The size in bytes.
    pub bytes: usize,
    pub max_timestamp: Timestamp,
    pub producer: Option<ProducerSummary>,
}

/// The header fields of an idempotent or transactional batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProducerSummary {
    pub id: i64,
    pub epoch: i16,
    pub last_sequence: i32,
    pub is_transactional: bool,
    pub is_marker: bool,
}

impl BatchSummary {
    pub(super) fn of(header: &BatchHeader) -> Self {
        Self {
            base: header.base_offset.0,
            end: header.next_offset().0,
            epoch: header.leader_epoch.0,
            crc: header.crc,
            bytes: header.size_in_bytes(),
            max_timestamp: header.max_timestamp,
            producer: header.has_producer().then(|| ProducerSummary {
                id: header.producer_id.0,
                epoch: header.producer_epoch.0,
                last_sequence: header.last_sequence(),
                is_transactional: header.is_transactional(),
                is_marker: header.is_control(),
            }),
        }
    }
}

#[derive(Debug)]
pub struct NodeView<'a> {
    pub id: BrokerId,
    pub is_running: bool,
    /// The hosted replicas; empty if the broker is down.
    pub replicas: Vec<ReplicaView>,
    pub disk: &'a SimDisk,
    pub has_second_directory: bool,
    /// The newest metadata image of any controller, which identifies the logs of a stopped broker.
    pub newest_image: Option<Image>,
    /// Parsed batch headers, cached across views.
    pub segment_cache: &'a SegmentCache,
    /// The results of [`Self::batches`], cached for this view.
    pub batch_cache: RefCell<Vec<(TopicPartition, Rc<[BatchSummary]>)>>,
    /// The controller's metadata image, or `None` if no controller is running on this node.
    pub image: Option<Image>,
    /// Whether the node's controller considers itself active.
    pub is_active: bool,
    /// The newest controller epoch known to the node's controller, and the leader of that epoch.
    pub quorum_leader: Option<(ControllerEpoch, Option<BrokerId>)>,
    /// The broker's incarnation ID, or `None` if it is down.
    pub incarnation: Option<IncarnationId>,
    /// Whether the broker has shut down, although its process has not exited yet.
    pub has_stopped: bool,
    /// Whether the disk has lost data since the broker last registered.
    pub has_lost_data: bool,
    /// Whether the offsets topic is being compacted in this history.
    pub compacts_offsets_topic: bool,
}

/// The state of the cluster at one instant.
#[derive(Debug)]
pub struct ClusterView<'a> {
    /// All nodes, including stopped ones.
    pub nodes: Vec<NodeView<'a>>,
    pub now: Instant,
    /// The true wall-clock time.
    pub wall: Timestamp,
    /// The largest amount by which any node's wall clock has been ahead of the true time.
    pub max_clock_skew: Duration,
    /// The record deletions that clients have requested.
    pub deletions: Deletions,
    /// The retention limits, if the history has a topic with retention.
    pub retention: Option<Retention>,
    pub tiered_topics: &'a [String],
}

const OFFSETS_TOPIC: &str = CONSUMER_OFFSETS;
const TRANSACTION_STATE_TOPIC: &str = TRANSACTION_STATE;

/// A cache of the batch headers on one node's disk, so that each check parses only the bytes that
/// changed.
#[derive(Debug, Default)]
pub struct SegmentCache {
    /// The batches and their positions, by path. Strings compare much faster than paths.
    segments: Mutex<BTreeMap<OsString, Vec<(usize, BatchSummary)>>>,
    /// All batches of each log directory, for as long as it is unchanged.
    logs: RefCell<BTreeMap<OsString, CachedLog>>,
}

type CachedLog = (Option<DirectoryVersion>, Rc<[BatchSummary]>);

impl NodeView<'_> {
    /// Returns the directory with the segments of a replica.
    pub(super) fn partition_path(&self, name: &TopicPartition) -> PathBuf {
        let partition = name.to_string();
        let [first, second] = log_dirs::BOTH.map(|it| Path::new(it).join(&partition));
        if !self.has_second_directory {
            return first;
        }
        let hosted = self.replicas.iter().find(|it| it.name == *name);
        let topic_id = hosted.map(|it| it.topic_id).or_else(|| {
            let topics = self.newest_image.as_ref()?.topics();
            topics.id_of(name.topic.as_str())
        });
        // A broker that has missed the deletion of a topic keeps its log, and may place a new topic
        // of the same name in the other directory.
        let is_of_other_topic = |path: &Path| {
            let stored = log_dirs::stored_topic_id(self.disk, path);
            stored
                .zip(topic_id)
                .is_some_and(|(stored, id)| stored != id)
        };
        match is_of_other_topic(&first)
            || (self.disk.exists(&second) && !is_of_other_topic(&second))
        {
            true => second,
            false => first,
        }
    }

    /// Returns all batches of a replica's log on disk.
    #[must_use]
    pub fn batches(&self, name: &TopicPartition) -> Rc<[BatchSummary]> {
        let has_name = |(cached, _): &&(TopicPartition, Rc<[BatchSummary]>)| cached == name;
        if let Some((_, batches)) = self.batch_cache.borrow().iter().find(has_name) {
            return Rc::clone(batches);
        }
        let directory = self.partition_path(name);
        let version = self.disk.directory_version(&directory);
        let mut logs = self.segment_cache.logs.borrow_mut();
        let cached = logs.entry(directory.clone().into()).or_default();
        if cached.0 != version {
            *cached = (version, self.read_batches(name, &directory).into());
        }
        let batches = Rc::clone(&cached.1);
        let entry = (name.clone(), Rc::clone(&batches));
        self.batch_cache.borrow_mut().push(entry);
        batches
    }

    fn read_batches(&self, name: &TopicPartition, directory: &Path) -> Vec<BatchSummary> {
        let mut segments = self
            .segment_cache
            .segments
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let mut batches = Vec::new();
        let mut next = i64::MAX;
        let corrupt = self.corrupt_ranges(directory);
        for entry in self.disk.list(directory).unwrap_or_default().iter().rev() {
            let Some(Ok(base)) = entry.name.strip_suffix(".log").map(str::parse) else {
                continue;
            };
            let path = directory.join(&entry.name);
            let cached = segments.entry(path.clone().into()).or_default();
            self.disk.inspect_changes(&path, |from, bytes| {
                parse_changed_batches(cached, from, bytes)
            });
            // Skip truncated batches that are still on disk. Truncating inside a corrupt range
            // leaves the range in the file and continues the log in a new segment.
            let is_truncated = |(at, summary): &(usize, BatchSummary)| {
                summary.base >= next
                    && corrupt
                        .iter()
                        .any(|(segment, bytes)| *segment == base && bytes.contains(at))
            };
            batches.extend(
                cached
                    .iter()
                    .rev()
                    .filter(|summary| !is_truncated(summary))
                    .map(|(_, summary)| *summary),
            );
            next = base;
        }
        batches.reverse();
        let topic = name.topic.as_str();
        let is_compacted = super::is_compacted(topic) || topic == TRANSACTION_STATE_TOPIC;
        if is_compacted || (self.compacts_offsets_topic && topic == OFFSETS_TOPIC) {
            // Compaction may remove records from a batch, but preserves its offsets.
            for summary in &mut batches {
                (summary.crc, summary.bytes, summary.max_timestamp) = (0, 0, Timestamp::NONE);
                summary.producer = None;
            }
        }
        batches
    }

    /// Returns the known corrupt byte ranges, each with the base offset of its segment.
    fn corrupt_ranges(&self, directory: &Path) -> Vec<(i64, Range<usize>)> {
        let path = directory.join("damaged-ranges");
        let range = |line: &str| {
            let numbers: Vec<usize> = line.split(' ').filter_map(|it| it.parse().ok()).collect();
            let [_, _, segment, from, to] = numbers[..] else {
                return None;
            };
            Some((i64::try_from(segment).ok()?, from..to))
        };
        let ranges = |bytes: &[u8]| {
            let text = std::str::from_utf8(bytes).unwrap_or_default();
            text.lines().filter_map(range).collect()
        };
        self.disk.inspect(&path, ranges).unwrap_or_default()
    }

    /// Returns the log end offset on disk. If all records were deleted, this is the base offset of
    /// the empty last segment. If a crash lost that segment or restored older ones, the
    /// checkpointed log start offset is used.
    #[must_use]
    pub fn log_end_offset(&self, name: &TopicPartition, batches: &[BatchSummary]) -> i64 {
        let last = batches.last().map_or(0, |batch| batch.end);
        let end = self.active_segment_base(name).max(last);
        end.max(self.checkpointed_start(name).unwrap_or(0))
    }

    pub(super) fn active_segment_base(&self, name: &TopicPartition) -> i64 {
        let directory = self.partition_path(name);
        let entries = self.disk.list(&directory).unwrap_or_default();
        let base = |name: &str| name.strip_suffix(".log")?.parse().ok();
        let bases = entries.iter().filter_map(|entry| base(&entry.name));
        bases.max().unwrap_or(0)
    }

    /// Returns the first offset on disk, or the log end offset if there are no records.
    pub(crate) fn local_start(&self, name: &TopicPartition) -> i64 {
        let batches = self.batches(name);
        let log_end = || self.log_end_offset(name, &batches);
        batches.first().map_or_else(log_end, |first| first.base)
    }

    pub(super) fn checkpointed_start(&self, name: &TopicPartition) -> Option<i64> {
        let path = self
            .partition_path(name)
            .with_file_name("log-start-offset-checkpoint");
        let before = format!("{} {} ", name.topic, name.partition.0);
        let start_in = |bytes: &[u8]| {
            let text = std::str::from_utf8(bytes).ok()?;
            let mut lines = text.lines();
            lines.find_map(|line| line.strip_prefix(&*before)?.parse().ok())
        };
        self.disk.inspect(&path, start_in)?
    }

    #[must_use]
    pub fn replica(&self, topic: TopicId, name: &TopicPartition) -> Option<&ReplicaView> {
        let is_match = |it: &&ReplicaView| it.topic_id == topic && it.name == *name;
        self.replicas.iter().find(is_match)
    }
}

/// Returns whether the log of a partition was emptied and has not been copied completely yet.
pub(crate) fn is_being_copied(disk: &SimDisk, partition: &str) -> bool {
    disk.exists(&log_dirs::partition_path(disk, partition).join("incomplete-copy"))
}

/// Reparses a segment that changed from byte `from` onward, and updates its cached batches. Stops
/// at the first invalid batch.
fn parse_changed_batches(cached: &mut Vec<(usize, BatchSummary)>, from: usize, bytes: &[u8]) {
    let cached_end = cached.last().map(|(position, last)| position + last.bytes);
    if from >= bytes.len() && cached_end == Some(bytes.len()) {
        return;
    }
    // The change may begin inside a batch, so also reparse the batch that precedes it.
    let keep = cached.partition_point(|(position, _)| *position < from);
    cached.truncate(keep.saturating_sub(1));
    let mut position = match cached.pop() {
        Some((position, _)) => position,
        None => 0,
    };
    while let Some(rest) = bytes
        .get(position..)
        .filter(|rest| rest.len() >= HEADER_LEN)
    {
        let Ok(header) = BatchHeader::parse(rest) else {
            return;
        };
        let (size, base) = (header.size_in_bytes(), header.base_offset.0);
        let follows = cached.last().is_none_or(|(_, last)| last.end <= base);
        if size > rest.len() || size < HEADER_LEN || !follows {
            return;
        }
        cached.push((position, BatchSummary::of(&header)));
        position += size;
    }
}

impl ClusterView<'_> {
    /// Returns whether the logs of a topic may start below their first local record. The tiering
    /// checker verifies the records in between.
    #[must_use]
    pub fn is_tiered(&self, topic: &str) -> bool {
        self.tiered_topics.iter().any(|it| it == topic)
    }

    /// Returns whether brokers delete records of a topic without a request, because of retention or
    /// because the share coordinator prunes it.
    #[must_use]
    pub fn has_retention(&self, topic: &str) -> bool {
        let retention = self.retention.as_ref();
        [SHARE_GROUP_STATE, EXPIRING_TOPIC].contains(&topic)
            || retention.is_some_and(|it| {
                topic == RETENTION_TOPIC || (it.applies_to_compacted && topic == COMPACTED_TOPIC)
            })
    }

    /// Returns the active controller's image, which contains all committed metadata. Returns `None`
    /// if another controller has a newer image, which means that the apparently active one was
    /// deposed.
    #[must_use]
    pub fn active_image(&self) -> Option<&Image> {
        let active = self.nodes.iter().filter(|node| node.is_active);
        let images = active.filter_map(|node| node.image.as_ref());
        let newest = self.newest_image().map(Image::position);
        images
            .max_by_key(|image| image.position())
            .filter(|image| Some(image.position()) >= newest)
    }

    /// Returns the newest metadata image of any controller.
    #[must_use]
    pub fn newest_image(&self) -> Option<&Image> {
        let images = self.nodes.iter().filter_map(|node| node.image.as_ref());
        images.max_by_key(|image| image.position())
    }
}
