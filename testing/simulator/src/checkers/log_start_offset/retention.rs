//! Retention deletes records only if they are too old or the log is too large, and never deletes
//! uncommitted records.

use std::collections::BTreeMap;

use metadata::Position;
use types::{PartitionIndex, Timestamp, TopicId, TopicPartition};

use super::super::{BatchMark, Sight};
use super::CommittedNeverChanges;
use crate::histories::{RETAINED, Retention};

/// The observed state of the single partition of the topic with retention.
#[derive(Debug, Default)]
// RENAME RetentionHasReasons RetentionChecker
pub(super) struct RetentionHasReasons {
    /// The observed batches that have not been deleted, by base offset.
    batches: BTreeMap<i64, Known>,
    /// Deletions below this offset have been checked.
    start: i64,
    newest: Option<Position>,
    partition: Option<(TopicId, TopicPartition)>,
}

/// An observed batch. Truncation may replace a batch with another at the same offset; the largest
/// size is kept.
#[derive(Debug)]
// RENAME Known ObservedBatch
struct Known {
    bytes: u64,
    /// The maximum record timestamp, once the batch is committed.
    // RENAME latest max_timestamp
    latest: Option<Timestamp>,
}

impl RetentionHasReasons {
    // RENAME look check
    pub(super) fn look(
        &mut self,
        // RENAME sight view
        sight: &Sight<'_>,
        committed: &CommittedNeverChanges,
        // RENAME found violations
        found: &mut Vec<String>,
    ) {
        // Logs grow and are truncated also while no controller is active.
        if let Some((topic, name)) = self.partition.clone() {
            self.learn(sight, topic, &name);
        }
        let image = sight.active_image();
        let (Some(retention), Some(image)) = (&sight.retention, image) else {
            return;
        };
        let Some(topic) = image.topic(RETAINED) else {
            return;
        };
        let partition = PartitionIndex(0);
        // After an unclean election, offsets are reused for other records.
        if self.newest > Some(image.position()) || committed.is_unclean(topic.id, partition) {
            return;
        }
        self.newest = Some(image.position());
        let name = TopicPartition {
            topic: topic.name.clone(),
            partition,
        };
        if self.partition.replace((topic.id, name.clone())).is_none() {
            self.learn(sight, topic.id, &name);
        }
        self.look_for_reasons(sight, retention, (topic.id, &name), found);
        let Some((_, known)) = topic.partitions.iter().next() else {
            return;
        };
        let leader = sight.nodes.iter().find(|node| node.id == known.leader);
        let leads = leader.and_then(|leader| leader.replica(topic.id, &name));
        let Some(leads) =
            leads.filter(|it| it.leads.is_some() && it.leader_epoch == known.leader_epoch)
        else {
            return;
        };
        let members = sight
            .nodes
            .iter()
            .filter(|node| known.in_sync.contains(&node.id) && !node.has_lost);
        for member in members {
            let end = member.end(&name, &member.batches(&name));
            if end < leads.log_start.0 {
                found.push(format!(
                    "only committed records are deleted: {name} starts at {} on its leader {}, and ends at {end} on broker {}, \
                     which is in sync",
                    leads.log_start, known.leader.0, member.id.0
                ));
            }
        }
    }

    // RENAME learn record_batches
    // RENAME sight view
    fn learn(&mut self, sight: &Sight<'_>, topic: TopicId, name: &TopicPartition) {
        let start = self.start;
        for node in sight.nodes.iter().filter(|node| node.runs) {
            let Some(replica) = node.replica(topic, name) else {
                continue;
            };
            let batches = node.batches(name);
            for batch in batches.iter().filter(|batch| batch.base >= start) {
                self.note(batch, batch.end <= replica.high_watermark.0);
            }
        }
    }

    // RENAME note record_batch
    fn note(&mut self, batch: &BatchMark, is_committed: bool) {
        let bytes = batch.bytes as u64;
        let known = self.batches.entry(batch.base).or_insert(Known {
            bytes,
            latest: None,
        });
        known.bytes = known.bytes.max(bytes);
        known.latest = known.latest.or(is_committed.then_some(batch.latest));
    }

    /// Checks that the newly deleted records had expired, or that the remaining log still reaches
    /// the size limit.
    // RENAME look_for_reasons check_limits
    fn look_for_reasons(
        &mut self,
        // RENAME sight view
        sight: &Sight<'_>,
        retention: &Retention,
        (topic, name): (TopicId, &TopicPartition),
        // RENAME found violations
        found: &mut Vec<String>,
    ) {
        let replicas = sight
            .nodes
            .iter()
            .filter_map(|node| node.replica(topic, name));
        let start = replicas.map(|it| it.log_start.0).max().unwrap_or(0);
        if start <= self.start {
            return;
        }
        let gone = self.batches.range(self.start..start);
        let latest = gone.filter_map(|(_, known)| known.latest).max();
        let age = latest.map_or(0, |latest| sight.wall.0.saturating_sub(latest.0));
        // A node whose clock is ahead considers the records that much older.
        let apparent_age = u128::try_from(age).unwrap_or(0) + sight.clocks_ahead.as_millis();
        let is_young = latest.is_some() && apparent_age <= retention.age_max.as_millis();
        let left: u64 = self.batches.range(start..).map(|(_, it)| it.bytes).sum();
        if is_young && left < retention.bytes_max {
            found.push(format!(
                "retention respects its limits: {name} now starts at {start} instead of {}. The latest of the deleted records is \
                 {age} ms old, {left} bytes are left, and the limits are {retention:?}",
                self.start
            ));
        }
        self.start = start;
        self.batches = self.batches.split_off(&start);
    }
}
