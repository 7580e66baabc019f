//! Invariants of the log start offset:
//!
//! - Without retention, it advances only on request.
//! - In a non-empty log, it never decreases while the broker is running.
//! - An acknowledged deletion has reached every ISR member.
//!
//! As in Kafka, a restarted broker may fall back to the last checkpointed log start offset. Offsets
//! are therefore compared only within one incarnation, and an acknowledgement covers only replicas
//! that were running and in sync since before the request. A log that is emptied for a new copy
//! starts over at zero.

mod retention;

use std::collections::BTreeMap;

use metadata::{Image, Position};
use types::{BrokerId, IncarnationId, Instant, LeaderEpoch, PartitionIndex, TopicId};

use super::committed_never_changes::CommittedNeverChanges;
use super::{NodeSight, Sight, is_being_copied};
use crate::clients::Deletion;
use retention::RetentionHasReasons;

// RENAME Place PartitionId
type Place = (TopicId, PartitionIndex);

/// The log start offsets and leaders at the previous check.
#[derive(Debug, Default)]
// RENAME LogStartMovesOn LogStartOffsetChecker
pub(super) struct LogStartMovesOn {
    replicas: BTreeMap<(BrokerId, Place), Seen>,
    leaders: BTreeMap<Place, Led>,
    /// Number of acknowledged deletions checked so far.
    // RENAME heard checked_deletions
    heard: usize,
    newest: Option<Position>,
    retention: RetentionHasReasons,
}

#[derive(Debug)]
// RENAME Seen ReplicaState
struct Seen {
    // RENAME run incarnation
    run: Option<IncarnationId>,
    start: i64,
    /// An empty log adopts the start offset of its next leader, which may not have seen a deletion
    /// yet.
    is_empty: bool,
    /// When the replica was first observed in the ISR, or `None` if it is not a member.
    in_sync_since: Option<Instant>,
}

#[derive(Debug, PartialEq, Eq)]
// RENAME Led Leadership
struct Led {
    leader: BrokerId,
    epoch: LeaderEpoch,
    since: Instant,
}

impl LogStartMovesOn {
    // RENAME look check
    pub(super) fn look(
        &mut self,
        // RENAME sight view
        sight: &Sight<'_>,
        committed: &CommittedNeverChanges,
        // RENAME found violations
        found: &mut Vec<String>,
    ) {
        // A restarted controller may have outdated metadata.
        let image = sight.active_image();
        let image = image.filter(|image| Some(image.position()) >= self.newest);
        self.newest = image.map(Image::position).or(self.newest);
        let mut replicas = std::mem::take(&mut self.replicas);
        for node in &sight.nodes {
            for (place, seen) in see(node, sight, image, &mut replicas, committed, found) {
                self.replicas.insert((node.id, place), seen);
            }
        }
        self.see_leaders(sight, image);
        let acknowledged = sight.deletions.acknowledged.get(self.heard..);
        for deletion in acknowledged.unwrap_or_default() {
            self.judge(deletion, sight, image, committed, found);
        }
        self.heard = sight.deletions.acknowledged.len();
        self.retention.look(sight, committed, found);
    }

    // RENAME see_leaders track_leaders
    // RENAME sight view
    fn see_leaders(&mut self, sight: &Sight<'_>, image: Option<&Image>) {
        let Some(image) = image else {
            self.leaders.clear();
            return;
        };
        for topic in image.topics().iter() {
            for (partition, known) in topic.partitions.iter() {
                let now = Led {
                    leader: known.leader,
                    epoch: known.leader_epoch,
                    since: sight.now,
                };
                let led = self.leaders.entry((topic.id, *partition));
                let led = led.or_insert(Led { ..now });
                if (led.leader, led.epoch) != (now.leader, now.epoch) {
                    *led = now;
                }
            }
        }
    }

    /// Checks that a deletion has reached the ISR. This applies only if the acknowledging broker
    /// has been the leader since before the request, because a stale leader cannot vouch for other
    /// replicas.
    // RENAME judge check_deletion
    fn judge(
        &self,
        deletion: &Deletion,
        // RENAME sight view
        sight: &Sight<'_>,
        image: Option<&Image>,
        committed: &CommittedNeverChanges,
        // RENAME found violations
        found: &mut Vec<String>,
    ) {
        let (name, partition) = (&*deletion.place.0, PartitionIndex(deletion.place.1));
        let Some(topic) = image.and_then(|image| image.topic(name)) else {
            return;
        };
        let place = (topic.id, partition);
        let led = self.leaders.get(&place);
        let counts =
            led.is_some_and(|led| led.leader == deletion.by && led.since < deletion.asked_at);
        if !counts || committed.is_unclean(topic.id, partition) {
            return;
        }
        for node in &sight.nodes {
            let Some(seen) = self.replicas.get(&(node.id, place)) else {
                continue;
            };
            let was_there = seen.in_sync_since < Some(deletion.asked_at);
            if seen.in_sync_since.is_some() && was_there && seen.start < deletion.below {
                found.push(format!(
                    "an acknowledged deletion has reached the ISR: {name}-{} on broker {} starts at {}, and {deletion:?}",
                    partition.0, node.id.0, seen.start
                ));
            }
        }
    }
}

/// Checks a node's replicas against their `previous` state, and returns their current state.
// RENAME see check_replicas
fn see(
    node: &NodeSight<'_>,
    // RENAME sight view
    sight: &Sight<'_>,
    image: Option<&Image>,
    // RENAME known previous
    known: &mut BTreeMap<(BrokerId, Place), Seen>,
    committed: &CommittedNeverChanges,
    // RENAME found violations
    found: &mut Vec<String>,
) -> Vec<(Place, Seen)> {
    let mut all = Vec::new();
    for replica in &node.replicas {
        let (topic, partition) = (&replica.name.topic, replica.name.partition);
        let place = (replica.topic_id, partition);
        let start = replica.log_start.0;
        let asked = sight.deletions.asked(topic.as_str(), partition.0);
        if start > asked && !sight.has_retention(topic.as_str()) {
            found.push(format!(
                "records are deleted only on request: {} on broker {} starts at {start}, but deletion was requested only below {asked}",
                replica.name, node.id.0
            ));
        }
        let before = known.remove(&(node.id, place));
        let before = before.filter(|seen| seen.run == node.incarnation);
        let held = before.as_ref().filter(|seen| !seen.is_empty);
        let lowest = held.map_or(0, |seen| seen.start);
        if start < lowest
            && !committed.is_unclean(replica.topic_id, partition)
            && !is_being_copied(node.disk, &replica.name.to_string())
        {
            found.push(format!(
                "a log start never goes back: {} on broker {} starts at {start}, and started at {lowest} before",
                replica.name, node.id.0
            ));
        }
        let known = image.and_then(|image| image.partition(place.0, partition));
        let is_member = known.is_some_and(|known| known.in_sync.contains(&node.id));
        let since = before.and_then(|seen| seen.in_sync_since);
        let seen = Seen {
            run: node.incarnation,
            start,
            is_empty: replica.log_start == replica.log_end,
            in_sync_since: is_member.then(|| since.unwrap_or(sight.now)),
        };
        all.push((place, seen));
    }
    all
}
