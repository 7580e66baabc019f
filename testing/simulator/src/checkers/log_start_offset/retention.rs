//! Retention deletes records only if they are too old or the log is too large, and never deletes
//! uncommitted records.

use std::collections::BTreeMap;

use metadata::Position;
use types::{PartitionIndex, Timestamp, TopicId, TopicPartition};

use super::super::{BatchSummary, ClusterView};
use super::CommittedNeverChanges;
use crate::histories::{RETENTION_TOPIC, Retention};

/// The error of a tiered log's size. After an election its segments overlap, and the size of the
/// overlap is estimated from the number of records.
const TIERED_SIZE_ERROR: u64 = 3_000;

/// Checks the single partition of the retention topic.
#[derive(Debug, Default)]
pub(super) struct RetentionChecker {
    /// The observed batches that have not been deleted, by base offset.
    batches: BTreeMap<i64, ObservedBatch>,
    /// Deletions below this offset have been checked.
    checked_below: i64,
    newest_position: Option<Position>,
    partition: Option<(TopicId, TopicPartition)>,
}

/// An observed batch. Truncation may replace a batch with another at the same offset; the largest
/// size is kept.
#[derive(Debug)]
struct ObservedBatch {
    bytes: u64,
    /// The maximum record timestamp, once the batch is committed.
    max_timestamp: Option<Timestamp>,
}

impl RetentionChecker {
    pub(super) fn check(
        &mut self,
        view: &ClusterView<'_>,
        committed: &CommittedNeverChanges,
        violations: &mut Vec<String>,
    ) {
        // Track the batches before the early returns below, because logs keep changing even when
        // there is no active controller.
        if let Some((topic, name)) = self.partition.clone() {
            self.record_batches(view, topic, &name);
        }
        let image = view.active_image();
        let (Some(retention), Some(image)) = (&view.retention, image) else {
            return;
        };
        let Some(topic) = image.topic(RETENTION_TOPIC) else {
            return;
        };
        let partition = PartitionIndex(0);
        // After an unclean election, offsets are reused for other records.
        if self.newest_position > Some(image.position())
            || committed.has_accepted_loss(topic.id, partition)
        {
            return;
        }
        self.newest_position = Some(image.position());
        let name = TopicPartition {
            topic: topic.name.clone(),
            partition,
        };
        if self.partition.replace((topic.id, name.clone())).is_none() {
            self.record_batches(view, topic.id, &name);
        }
        self.check_limits(view, retention, (topic.id, &name), violations);
        let Some((_, registration)) = topic.partitions.iter().next() else {
            return;
        };
        let leader = view
            .nodes
            .iter()
            .find(|node| node.id == registration.leader);
        let leader_replica = leader.and_then(|leader| leader.replica(topic.id, &name));
        let Some(leader_replica) = leader_replica.filter(|it| {
            it.isr_if_leader.is_some() && it.leader_epoch == registration.leader_epoch
        }) else {
            return;
        };
        let members = view
            .nodes
            .iter()
            .filter(|node| registration.in_sync.contains(&node.id) && !node.has_lost_data);
        for member in members {
            let end = member.log_end_offset(&name, &member.batches(&name));
            if end < leader_replica.log_start.0 {
                violations.push(format!(
                    "only committed records are deleted: {name} starts at {} on its leader {}, \
                     and ends at {end} on broker {}, which is in sync",
                    leader_replica.log_start, registration.leader.0, member.id.0
                ));
            }
        }
    }

    fn record_batches(&mut self, view: &ClusterView<'_>, topic: TopicId, name: &TopicPartition) {
        let start = self.checked_below;
        for node in view.nodes.iter().filter(|node| node.is_running) {
            let Some(replica) = node.replica(topic, name) else {
                continue;
            };
            let batches = node.batches(name);
            for batch in batches.iter().filter(|batch| batch.base >= start) {
                self.record_batch(batch, batch.end <= replica.high_watermark.0);
            }
        }
    }

    fn record_batch(&mut self, batch: &BatchSummary, is_committed: bool) {
        let bytes = batch.bytes as u64;
        let observed = self.batches.entry(batch.base).or_insert(ObservedBatch {
            bytes,
            max_timestamp: None,
        });
        observed.bytes = observed.bytes.max(bytes);
        observed.max_timestamp = observed
            .max_timestamp
            .or(is_committed.then_some(batch.max_timestamp));
    }

    /// Checks that a deletion was justified: either the records had expired, or the remaining log
    /// is still at least as large as the size limit.
    fn check_limits(
        &mut self,
        view: &ClusterView<'_>,
        retention: &Retention,
        (topic, name): (TopicId, &TopicPartition),
        violations: &mut Vec<String>,
    ) {
        let replicas = view
            .nodes
            .iter()
            .filter_map(|node| node.replica(topic, name));
        let start = replicas.map(|it| it.log_start.0).max().unwrap_or(0);
        if start <= self.checked_below {
            return;
        }
        let deleted = self.batches.range(self.checked_below..start);
        let latest = deleted
            .filter_map(|(_, observed)| observed.max_timestamp)
            .max();
        let age = latest.map_or(0, |latest| view.wall.0.saturating_sub(latest.0));
        // Records appear older to a node whose clock is ahead, so add the maximum skew.
        let apparent_age = u128::try_from(age).unwrap_or(0) + view.max_clock_skew.as_millis();
        let is_unexpired = latest.is_some() && apparent_age <= retention.age_max.as_millis();
        let remaining_bytes: u64 = self.batches.range(start..).map(|(_, it)| it.bytes).sum();
        let error = u64::from(view.is_tiered(RETENTION_TOPIC)) * TIERED_SIZE_ERROR;
        if is_unexpired && remaining_bytes + error < retention.bytes_max {
            violations.push(format!(
                "retention respects its limits: {name} now starts at {start} instead of {}. The \
                 latest of the deleted records is {age} ms old, {remaining_bytes} bytes are left, \
                 and the limits are {retention:?}",
                self.checked_below
            ));
        }
        self.checked_below = start;
        self.batches = self.batches.split_off(&start);
    }
}
