//! Invariants of the log start offset:
//!
//! - Without retention, it advances only through `DeleteRecords`.
//! - In a non-empty log, it never decreases while the broker is running.
//! - When `DeleteRecords` is acknowledged, every ISR member has applied it.
//!
//! As in Kafka, a restarted broker may fall back to the last checkpointed log start offset. Offsets
//! are therefore compared only within one broker incarnation, and the last rule applies only to
//! replicas that have been running and in sync since before the request. A log that is being
//! rebuilt from scratch restarts at offset zero.

mod retention;

use std::collections::BTreeMap;

use metadata::{Image, Position};
use types::{BrokerId, IncarnationId, Instant, LeaderEpoch, PartitionIndex, TopicId};

use super::committed_never_changes::CommittedNeverChanges;
use super::{ClusterView, NodeView, is_being_copied};
use crate::clients::Deletion;
use retention::RetentionChecker;

type PartitionId = (TopicId, PartitionIndex);

/// The log start offsets and leaders at the previous check.
#[derive(Debug, Default)]
pub(super) struct LogStartOffsetChecker {
    replicas: BTreeMap<(BrokerId, PartitionId), ReplicaState>,
    leaders: BTreeMap<PartitionId, Leadership>,
    /// Number of acknowledged deletions checked so far.
    checked_deletions: usize,
    newest_position: Option<Position>,
    retention: RetentionChecker,
}

#[derive(Debug)]
struct ReplicaState {
    incarnation: Option<IncarnationId>,
    start: i64,
    end: i64,
    /// Whether the log is empty. An empty log adopts the start offset of a new leader, which is
    /// lower if that leader missed a deletion.
    is_empty: bool,
    /// When the replica was first observed in the ISR, or `None` if it is not a member.
    in_sync_since: Option<Instant>,
}

#[derive(Debug, PartialEq, Eq)]
struct Leadership {
    leader: BrokerId,
    epoch: LeaderEpoch,
    since: Instant,
}

impl LogStartOffsetChecker {
    pub(super) fn check(
        &mut self,
        view: &ClusterView<'_>,
        committed: &CommittedNeverChanges,
        violations: &mut Vec<String>,
    ) {
        // A restarted controller may have outdated metadata.
        let image = view.active_image();
        let image = image.filter(|image| Some(image.position()) >= self.newest_position);
        self.newest_position = image.map(Image::position).or(self.newest_position);
        let mut replicas = std::mem::take(&mut self.replicas);
        for node in &view.nodes {
            for (partition_id, state) in
                check_replicas(node, view, image, &mut replicas, committed, violations)
            {
                self.replicas.insert((node.id, partition_id), state);
            }
        }
        self.track_leaders(view, image);
        let acknowledged = view.deletions.acknowledged.get(self.checked_deletions..);
        for deletion in acknowledged.unwrap_or_default() {
            self.check_deletion(deletion, view, image, committed, violations);
        }
        self.checked_deletions = view.deletions.acknowledged.len();
        self.retention.check(view, committed, violations);
    }

    fn track_leaders(&mut self, view: &ClusterView<'_>, image: Option<&Image>) {
        let Some(image) = image else {
            self.leaders.clear();
            return;
        };
        for topic in image.topics().iter() {
            for (partition, registration) in topic.partitions.iter() {
                let now = Leadership {
                    leader: registration.leader,
                    epoch: registration.leader_epoch,
                    since: view.now,
                };
                let leadership = self.leaders.entry((topic.id, *partition));
                let leadership = leadership.or_insert(Leadership { ..now });
                if (leadership.leader, leadership.epoch) != (now.leader, now.epoch) {
                    *leadership = now;
                }
            }
        }
    }

    /// Checks that every ISR member has applied a deletion. The check applies only if the
    /// acknowledging broker was already the leader before the request, because a stale leader does
    /// not know the current ISR.
    fn check_deletion(
        &self,
        deletion: &Deletion,
        view: &ClusterView<'_>,
        image: Option<&Image>,
        committed: &CommittedNeverChanges,
        violations: &mut Vec<String>,
    ) {
        let (name, partition) = (&*deletion.partition.0, PartitionIndex(deletion.partition.1));
        let Some(topic) = image.and_then(|image| image.topic(name)) else {
            return;
        };
        let partition_id = (topic.id, partition);
        let leadership = self.leaders.get(&partition_id);
        let applies = leadership.is_some_and(|leadership| {
            leadership.leader == deletion.broker && leadership.since < deletion.requested_at
        });
        if !applies || committed.has_accepted_loss(topic.id, partition) {
            return;
        }
        for node in &view.nodes {
            let Some(state) = self.replicas.get(&(node.id, partition_id)) else {
                continue;
            };
            let was_in_sync = state.in_sync_since < Some(deletion.requested_at);
            if state.in_sync_since.is_some() && was_in_sync && state.start < deletion.below {
                violations.push(format!(
                    "an acknowledged deletion has reached the ISR: {name}-{} on broker {} starts \
                     at {}, and {deletion:?}",
                    partition.0, node.id.0, state.start
                ));
            }
        }
    }
}

/// Checks a node's replicas against their `previous` state, and returns their current state.
fn check_replicas(
    node: &NodeView<'_>,
    view: &ClusterView<'_>,
    image: Option<&Image>,
    previous: &mut BTreeMap<(BrokerId, PartitionId), ReplicaState>,
    committed: &CommittedNeverChanges,
    violations: &mut Vec<String>,
) -> Vec<(PartitionId, ReplicaState)> {
    let mut states = Vec::new();
    for replica in &node.replicas {
        let (topic, partition) = (&replica.name.topic, replica.name.partition);
        let partition_id = (replica.topic_id, partition);
        let start = replica.log_start.0;
        let requested = view
            .deletions
            .highest_requested(topic.as_str(), partition.0);
        if start > requested && !view.has_retention(topic.as_str()) {
            violations.push(format!(
                "records are deleted only on request: {} on broker {} starts at {start}, but \
                 deletion was requested only below {requested}",
                replica.name, node.id.0
            ));
        }
        let before = previous.remove(&(node.id, partition_id));
        let before = before.filter(|state| state.incarnation == node.incarnation);
        let non_empty = before.as_ref().filter(|state| !state.is_empty);
        let lowest = non_empty.map_or(0, |state| state.start);
        // A follower that skips remote records empties its log first.
        let was_emptied = |state: &ReplicaState| {
            view.is_tiered(topic.as_str()) && node.local_start(&replica.name) > state.end
        };
        if start < lowest
            && !non_empty.is_some_and(was_emptied)
            && !committed.has_accepted_loss(replica.topic_id, partition)
            && !is_being_copied(node.disk, &replica.name.to_string())
        {
            violations.push(format!(
                "a log start never goes back: {} on broker {} starts at {start}, and started at \
                 {lowest} before",
                replica.name, node.id.0
            ));
        }
        let registration = image.and_then(|image| image.partition(partition_id.0, partition));
        let is_member =
            registration.is_some_and(|registration| registration.in_sync.contains(&node.id));
        let since = before.and_then(|state| state.in_sync_since);
        let state = ReplicaState {
            incarnation: node.incarnation,
            start,
            end: replica.log_end.0,
            is_empty: replica.log_start == replica.log_end,
            in_sync_since: is_member.then(|| since.unwrap_or(view.now)),
        };
        states.push((partition_id, state));
    }
    states
}
