//! Below the high watermark, all replicas have the same batches, and these never change.
//!
//! The checker builds a reference log for each partition from the committed batches that it
//! observes, and compares every replica with it. Other checkers use it as the definition of what is
//! committed.
//!
//! The reference log is truncated, and checks are relaxed, only if the plan allows unclean
//! elections and the disk of an elected replica lacks committed records. In any other plan, such a
//! leader violates [`super::isr_has_committed_records`], whatever recovery state it has.

use std::collections::BTreeMap;
use std::ops::Range;

use broker::ReplicaView;
use metadata::LeaderRecoveryState;
use types::{BrokerId, LeaderEpoch, PartitionIndex, TopicId, TopicPartition};

use super::{BatchSummary, ClusterView};

#[derive(Debug, Default)]
pub(super) struct CommittedLog {
    /// Sorted by offset, without overlaps.
    batches: Vec<BatchSummary>,
    /// The offset after the last committed record.
    pub(super) end: i64,
    /// The latest unclean election.
    election: Option<UncleanElection>,
    /// Whether committed records were lost in a permitted unclean election. From then on only
    /// leaders are checked, because followers may still hold batches that the new leader lacks.
    has_accepted_loss: bool,
}

#[derive(Debug)]
struct UncleanElection {
    epoch: LeaderEpoch,
    /// The batches that the elected replica had beyond the end of the reference log.
    uncommitted: Vec<BatchSummary>,
}

/// The reference logs of all partitions.
#[derive(Debug, Default)]
pub(super) struct CommittedNeverChanges {
    allows_unclean_election: bool,
    logs: BTreeMap<(TopicId, PartitionIndex), CommittedLog>,
    pub(super) unclean_elections: u64,
    pub(super) lost_records: u64,
}

impl CommittedLog {
    /// Compares the batches below `end` with the reference log and appends the new ones. Returns
    /// the first difference.
    pub(super) fn compare_and_extend<'a>(
        &mut self,
        batches: impl IntoIterator<Item = &'a BatchSummary>,
        end: i64,
    ) -> Option<String> {
        let mut cursor = 0;
        for batch in batches.into_iter().filter(|batch| batch.end <= end) {
            if batch.base >= self.end {
                self.batches.push(*batch);
                self.end = batch.end;
            } else if let Some(difference) = self.compare_batch(&mut cursor, batch) {
                return Some(difference);
            }
        }
        None
    }

    /// Truncates the reference log to match an uncleanly elected leader. Returns the number of
    /// committed records lost.
    fn reset_to_leader(&mut self, batches: &[BatchSummary], end: i64) -> u64 {
        let before = self.end;
        let mut cursor = 0;
        let differs = batches.iter().position(|batch| {
            batch.base < before && self.compare_batch(&mut cursor, batch).is_some()
                || batch.end > before
        });
        let same = differs.map_or(batches, |cursor| &batches[..cursor]);
        let same_end = match (batches, same) {
            // All records were deleted.
            ([], _) => end,
            (_, [.., last]) => last.end,
            ([first, ..], []) => first.base,
        };
        let replaced = self.first_replaced_offset(batches).unwrap_or(before);
        self.end = same_end.min(replaced);
        self.batches.retain(|batch| batch.end <= self.end);
        self.has_accepted_loss |= self.end < before;
        u64::try_from(before - self.end).unwrap_or(0)
    }

    /// Returns the offset of the first committed batch that is provably absent from the replica's
    /// log, `batches`.
    ///
    /// Epochs never decrease within a log. If the replica's next batch at or after that offset has
    /// an older epoch, the replica never had the committed batch; it cannot merely have been
    /// compacted away.
    fn first_replaced_offset(&self, batches: &[BatchSummary]) -> Option<i64> {
        let replaced = self.batches.iter().find(|committed| {
            let next = batches.partition_point(|batch| batch.base < committed.base);
            batches
                .get(next)
                .is_some_and(|next| next.epoch < committed.epoch)
        });
        replaced.map(|committed| committed.base)
    }

    /// Returns whether a committed batch predates the latest unclean election, and the elected
    /// replica lacked it. A deposed leader can commit such batches until it learns of the election.
    fn is_lost_in_election(&self, batch: &BatchSummary) -> bool {
        self.election.as_ref().is_some_and(|election| {
            batch.epoch < election.epoch.0
                && !election.uncommitted.contains(batch)
                && (batch.base >= self.end || self.find_difference([batch]).is_some())
        })
    }

    fn election_epoch(&self) -> Option<LeaderEpoch> {
        self.election.as_ref().map(|election| election.epoch)
    }

    fn is_authoritative(&self, replica: &ReplicaView) -> bool {
        !self.has_accepted_loss
            || (replica.isr_if_leader.is_some()
                && Some(replica.leader_epoch) >= self.election_epoch())
    }

    /// Returns the committed batches from `start` to a replica's high watermark, including those
    /// removed by compaction.
    pub(super) fn committed_batches(
        &self,
        replica: &ReplicaView,
        start: i64,
    ) -> impl Iterator<Item = &BatchSummary> {
        let end = if self.is_authoritative(replica) {
            replica.high_watermark.0
        } else {
            start
        };
        self.batches
            .iter()
            .filter(move |batch| start <= batch.base && batch.end <= end)
    }

    /// Returns the committed batches that overlap `offsets`.
    pub(super) fn batches_in(&self, offsets: Range<i64>) -> &[BatchSummary] {
        let below = &self.batches[..self.batches.partition_point(|it| it.base < offsets.end)];
        &below[below.partition_point(|it| it.end <= offsets.start)..]
    }

    /// Returns the first difference between `batches` and the reference log.
    pub(super) fn find_difference<'a>(
        &self,
        batches: impl IntoIterator<Item = &'a BatchSummary>,
    ) -> Option<String> {
        let mut cursor = 0;
        let mut batches = batches.into_iter();
        batches.find_map(|batch| self.compare_batch(&mut cursor, batch))
    }

    /// Compares one batch with the reference log. `cursor` is the index after the previous match,
    /// which usually avoids a search.
    fn compare_batch(&self, cursor: &mut usize, batch: &BatchSummary) -> Option<String> {
        if self.batches.get(*cursor) == Some(batch) {
            *cursor += 1;
            return None;
        }
        *cursor = self
            .batches
            .partition_point(|committed| committed.base < batch.end);
        match self.batches[..*cursor].last() {
            Some(committed) if committed == batch => None,
            Some(committed) if committed.end > batch.base => Some(format!(
                "{committed:?} was committed, but the log has {batch:?}"
            )),
            // The batch precedes the first observed batch.
            _ => None,
        }
    }

    /// Describes the first committed batch at or after `start` that is missing from `batches`.
    pub(super) fn find_gap(&self, batches: &[BatchSummary], start: i64) -> Option<String> {
        let mut present = batches.iter().map(|batch| batch.base).peekable();
        let from = self.batches.partition_point(|batch| batch.base < start);
        let mut committed = self.batches[from..].iter().map(|batch| batch.base);
        let is_missing = |base: &i64| {
            while present.next_if(|it| it < base).is_some() {}
            present.peek() != Some(base)
        };
        let missing = committed.find(is_missing)?;
        Some(format!(
            "starts at {start} and lacks the batch at offset {missing}"
        ))
    }
}

impl CommittedNeverChanges {
    pub(super) fn new(allows_unclean_election: bool) -> Self {
        Self {
            allows_unclean_election,
            ..Self::default()
        }
    }

    pub(super) fn check(&mut self, view: &ClusterView<'_>, violations: &mut Vec<String>) {
        self.detect_unclean_elections(view);
        for node in &view.nodes {
            for replica in &node.replicas {
                if replica.high_watermark <= replica.log_start {
                    continue;
                }
                let key = (replica.topic_id, replica.name.partition);
                let log = self.logs.entry(key).or_default();
                let batches = node.batches(&replica.name);
                let kept = batches
                    .iter()
                    .filter(|batch| batch.base >= replica.log_start.0);
                let end = replica.high_watermark.0;
                if self.allows_unclean_election && !log.has_accepted_loss {
                    let mut committed = kept.clone().filter(|batch| batch.end <= end);
                    log.has_accepted_loss = committed.any(|batch| log.is_lost_in_election(batch));
                }
                if !log.is_authoritative(replica) {
                    continue;
                }
                if let Some(difference) = log.compare_and_extend(kept, end) {
                    violations.push(format!(
                        "committed never changes: {} on broker {}: {difference}",
                        replica.name, node.id.0
                    ));
                }
            }
        }
    }

    /// Detects unclean elections. The partition is in the `Recovering` state until its new leader
    /// reports recovery (KIP-704).
    fn detect_unclean_elections(&mut self, view: &ClusterView<'_>) {
        let Some(image) = view.newest_image() else {
            return;
        };
        for topic in image.topics().iter() {
            for (partition, registration) in topic.partitions.iter() {
                if registration.leader_recovery_state != LeaderRecoveryState::Recovering {
                    continue;
                }
                let log = self.logs.entry((topic.id, *partition)).or_default();
                // If the elected leader has already failed again, it is the first ELR member.
                let (epoch, elected) = match registration.leader {
                    BrokerId::NONE => (
                        LeaderEpoch(registration.leader_epoch.0 - 1),
                        registration.eligible_leaders.first(),
                    ),
                    ref leader => (registration.leader_epoch, Some(leader)),
                };
                let elected = view.nodes.iter().find(|node| Some(&node.id) == elected);
                let (Some(leader), true) = (elected, log.election_epoch() < Some(epoch)) else {
                    continue;
                };
                let name = TopicPartition {
                    topic: topic.name.clone(),
                    partition: *partition,
                };
                let batches = leader.batches(&name);
                if self.allows_unclean_election {
                    let end = leader.log_end_offset(&name, &batches);
                    self.lost_records += log.reset_to_leader(&batches, end);
                }
                let uncommitted = batches.iter().filter(|batch| batch.base >= log.end);
                let uncommitted = uncommitted.copied().collect();
                log.election = Some(UncleanElection { epoch, uncommitted });
                self.unclean_elections += 1;
                if log.has_accepted_loss && view.is_tiered(topic.name.as_str()) {
                    // The leader's remote batches were not compared, and may be of another lineage.
                    let local_start = leader.local_start(&name);
                    log.batches.retain(|batch| batch.base >= local_start);
                }
            }
        }
    }

    pub(super) fn forget(&mut self, topic: TopicId) {
        self.logs.retain(|(id, _), _| *id != topic);
    }

    pub(super) fn log(&self, topic: TopicId, partition: PartitionIndex) -> Option<&CommittedLog> {
        self.logs.get(&(topic, partition))
    }

    /// Returns whether a partition has lost committed records in a permitted unclean election.
    pub(super) fn has_accepted_loss(&self, topic: TopicId, partition: PartitionIndex) -> bool {
        let log = self.log(topic, partition);
        log.is_some_and(|log| log.has_accepted_loss)
    }

    pub(super) fn record_count(&self) -> u64 {
        let ends = self.logs.values().map(|log| log.end);
        u64::try_from(ends.sum::<i64>()).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests;
