//! Retention deletes records because they are too old or the log is too large, and never what is not committed.

use std::collections::BTreeMap;

use metadata::Position;
use types::{PartitionIndex, Timestamp, TopicId, TopicPartition};

use super::super::{BatchMark, Sight};
use super::CommittedNeverChanges;
use crate::histories::{RETAINED, Retention};

/// What was seen of the topic's only partition.
#[derive(Debug, Default)]
pub(super) struct RetentionHasReasons {
    /// All batches that were ever seen, by their first offset.
    batches: BTreeMap<i64, Known>,
    /// All below was deleted for a reason.
    start: i64,
    newest: Option<Position>,
    partition: Option<(TopicId, TopicPartition)>,
}

/// Where a leader was cut, others may have taken the place of a batch: the largest counts.
#[derive(Debug)]
struct Known {
    bytes: u64,
    /// The latest time of its records, once it was seen to be committed.
    latest: Option<Timestamp>,
}

impl RetentionHasReasons {
    pub(super) fn look(
        &mut self,
        sight: &Sight<'_>,
        committed: &CommittedNeverChanges,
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
        // After an unclean election other records have the same offsets.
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
                    "nothing is deleted that is not committed: {name} starts at {} on its leader {}, and ends at {end} on broker {}, \
                     which is in sync",
                    leads.log_start, known.leader.0, member.id.0
                ));
            }
        }
    }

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

    fn note(&mut self, batch: &BatchMark, is_committed: bool) {
        let bytes = batch.bytes as u64;
        let known = self.batches.entry(batch.base).or_insert(Known {
            bytes,
            latest: None,
        });
        known.bytes = known.bytes.max(bytes);
        known.latest = known.latest.or(is_committed.then_some(batch.latest));
    }

    /// By its age goes what was too old a moment ago, by the size of the log only what is above the limit.
    fn look_for_reasons(
        &mut self,
        sight: &Sight<'_>,
        retention: &Retention,
        (topic, name): (TopicId, &TopicPartition),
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
                "retention has a reason: {name} starts at {start} and not at {} any more. The latest of the deleted records is \
                 {age} ms old, {left} bytes are left, and the limits are {retention:?}",
                self.start
            ));
        }
        self.start = start;
        self.batches = self.batches.split_off(&start);
    }
}
