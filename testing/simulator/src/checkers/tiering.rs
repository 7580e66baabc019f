//! The invariants of tiered storage. The checker shares only the formats with the broker.
//!
//! It reads the committed part of `__remote_log_metadata` from the disks into its own model
//! ([`catalogue`]), and compares that with the object store ([`objects`]) and with the replicas
//! ([`replicas`]). [`convergence`] describes the state that is expected after the faults.

mod catalogue;
mod convergence;
mod objects;
mod replicas;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::Position;
use remote_format::layout::ObjectKind;
use remote_format::{Record, SegmentMetadata};
use types::{BrokerId, IncarnationId, Instant, PartitionIndex, Timestamp, TopicId};

use super::{ClusterChecker, ClusterView};
use crate::Cluster;
use crate::histories::{RETENTION_TOPIC, TieringPlan};
use catalogue::{CatalogueReader, RemoteLog};
use replicas::CheckedState;

type PartitionId = (TopicId, PartitionIndex);

const SEGMENT_VERIFIED: &str = "tiering: a remote segment is verified";
const DELETION_CHECKED: &str = "tiering: an object is deleted";
const ORPHAN_DELETED: &str = "tiering: an orphan is deleted";
const PRODUCERS_CHECKED: &str = "tiering: producer state is verified";

#[derive(Debug, Default)]
pub(crate) struct TieringChecker {
    keep_deleted: Duration,
    memory_bytes: u64,
    reader: CatalogueReader,
    logs: BTreeMap<PartitionId, RemoteLog>,
    /// The newest metadata position observed, and the topics at that position.
    topics: (Option<Position>, BTreeSet<TopicId>),
    /// The tiered topics that each broker process has had in its metadata.
    known_topics: BTreeSet<(IncarnationId, TopicId)>,
    /// The writes before this time have been checked.
    writes_checked_until: Instant,
    checked_deletion_count: usize,
    replicas: BTreeMap<(BrokerId, PartitionId), CheckedState>,
    is_stopped: bool,
    counters: BTreeMap<&'static str, u64>,
}

/// Returns whether any node's clock may show that `delay` has passed since `since`. `wall` is the
/// true time.
fn may_have_elapsed(view: &ClusterView<'_>, since: Timestamp, delay: Duration, wall: i64) -> bool {
    let millis = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
    wall + millis(view.max_clock_skew) - since.0 >= millis(delay)
}

impl TieringChecker {
    pub(crate) const COUNTERS: [&str; 4] = [
        SEGMENT_VERIFIED,
        DELETION_CHECKED,
        ORPHAN_DELETED,
        PRODUCERS_CHECKED,
    ];

    pub(crate) fn new(plan: &TieringPlan) -> Self {
        Self {
            keep_deleted: plan.keep_deleted,
            memory_bytes: plan.memory_bytes,
            ..Self::default()
        }
    }

    pub(crate) fn counters(&self) -> &BTreeMap<&'static str, u64> {
        &self.counters
    }

    fn count(&mut self, name: &'static str) {
        *self.counters.entry(name).or_default() += 1;
    }

    /// Ends the checks that need the catalogue, before it is lost. Returns its topic ID.
    pub(crate) fn stop(&mut self) -> Option<TopicId> {
        self.is_stopped = true;
        self.reader.topic_id()
    }

    /// Returns the first violation. `others` must have checked `view` already.
    pub(crate) fn check(
        &mut self,
        view: &ClusterView<'_>,
        cluster: &Cluster,
        others: &ClusterChecker,
    ) -> Result<(), String> {
        self.check_memory(cluster)?;
        if self.is_stopped {
            return Ok(());
        }
        self.observe_metadata(view, cluster);
        self.observe_log_starts(view);
        for (record, stamp) in self.reader.read_new_records(view)? {
            let log = self.log_mut(&record);
            let deleted = log.apply(&record, stamp, view.now);
            let deleted = deleted.map_err(|it| format!("{it}: {record:?}"))?;
            self.check_deletion_is_justified(view, &record, deleted)?;
        }
        // A broker may have acted on records that no running replica reports as committed.
        if !self.reader.is_complete(view) {
            return Ok(());
        }
        let store = cluster.simulation.store();
        self.check_writes(view, store)?;
        self.check_deletions(view, store)?;
        self.verify_new_segments(view, store, &others.committed)?;
        self.check_replicas(view, cluster, &others.committed)
    }

    fn log_mut(&mut self, record: &Record) -> &mut RemoteLog {
        let partition = &record.partition;
        let log = self.logs.entry((partition.topic_id, partition.partition));
        log.or_insert_with(|| RemoteLog::new(partition.clone()))
    }

    fn check_memory(&self, cluster: &Cluster) -> Result<(), String> {
        for member in 0..cluster.len() {
            let reserved = cluster.broker(member).map(|it| it.remote_memory_bytes());
            let in_flight = (cluster.simulation).store_bytes_in_flight(cluster.process(member));
            if reserved.is_some_and(|it| it > self.memory_bytes || in_flight > it) {
                return Err(format!(
                    "memory stays within the budget: n{} has reserved {reserved:?} of {} bytes, \
                     and transfers {in_flight}",
                    member + 1,
                    self.memory_bytes
                ));
            }
        }
        Ok(())
    }

    fn observe_metadata(&mut self, view: &ClusterView<'_>, cluster: &Cluster) {
        let image = view.newest_image();
        if let Some(image) = image.filter(|it| Some(it.position()) > self.topics.0) {
            let ids = image.topics().iter().map(|it| it.id);
            self.topics = (Some(image.position()), ids.collect());
            for broker in (0..cluster.len()).filter_map(|member| cluster.broker(member)) {
                let (image, incarnation) = (broker.image(), broker.incarnation());
                let tiered = view.tiered_topics.iter().filter_map(|it| image.topic(it));
                (self.known_topics).extend(tiered.map(|topic| (incarnation, topic.id)));
            }
        }
    }

    fn observe_log_starts(&mut self, view: &ClusterView<'_>) {
        for replica in view.nodes.iter().flat_map(|node| &node.replicas) {
            if view.is_tiered(replica.name.topic.as_str()) {
                let log = self.logs.entry((replica.topic_id, replica.name.partition));
                let log = log.or_insert_with(|| RemoteLog::of(replica));
                log.deleted_below = log.deleted_below.max(replica.log_start.0);
            }
        }
    }

    /// Checks that a partition is deleted only with its topic, and a finished segment only if it is
    /// below the log start offset, has expired or was uploaded again. This includes the segments of
    /// other lineages.
    fn check_deletion_is_justified(
        &self,
        view: &ClusterView<'_>,
        record: &Record,
        deleted: Option<SegmentMetadata>,
    ) -> Result<(), String> {
        let partition = &record.partition;
        let log = &self.logs[&(partition.topic_id, partition.partition)];
        if log.marked_at.is_some() && self.topics.1.contains(&partition.topic_id) {
            return Err(format!("existing topics are never purged: {record:?}"));
        }
        let Some(segment) = deleted.filter(|_| log.marked_at.is_none()) else {
            return Ok(());
        };
        let retention = view
            .retention
            .filter(|_| partition.topic == RETENTION_TOPIC);
        let has_expired = retention.is_some_and(|it| {
            may_have_elapsed(view, segment.max_timestamp, it.age_max, view.wall.0)
        });
        match has_expired || log.has_copies_of(&segment) {
            true => Ok(()),
            false => Err(format!(
                "segments are kept until they expire: {} starts at {}, but broker {} deletes \
                 {segment:?}",
                log.name(),
                log.deleted_below,
                record.broker
            )),
        }
    }

    /// Returns the keys of the finished segments whose objects have been verified.
    pub(crate) fn verified_keys(&self) -> Vec<String> {
        let mut keys = Vec::new();
        for log in self.logs.values() {
            for segment in log.finished().filter(|it| it.content.is_some()) {
                keys.extend(ObjectKind::ALL.map(|kind| log.key(segment, kind)));
            }
        }
        keys
    }

    /// Returns the first retained offset of a partition and the keys of the objects that contain
    /// it, unless a replica has it on disk.
    pub(crate) fn oldest_remote_record(
        &self,
        view: &ClusterView<'_>,
        partition: PartitionId,
    ) -> Option<(i64, Vec<String>)> {
        let log = self.logs.get(&partition)?;
        let offset = log.deleted_below;
        for node in &view.nodes {
            let mut replicas = node.replicas.iter();
            let replica = replicas.find(|it| (it.topic_id, it.name.partition) == partition);
            if replica.is_some_and(|it| node.local_start(&it.name) <= offset) {
                return None;
            }
        }
        let copies = log.finished().filter(|it| it.offsets().contains(&offset));
        let keys = copies.map(|it| log.key(it, ObjectKind::Log));
        Some((offset, keys.collect()))
    }
}
