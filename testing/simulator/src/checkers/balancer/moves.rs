//! The safety rules for one move.
//!
//! Two consecutive snapshots can be several commits apart, and the move was decided somewhere
//! between them. A rule is therefore violated only if both snapshots forbid the move.

use metadata::PartitionRegistration;
use settings::BalancerMode;
use types::BrokerId;

use super::Snapshot;

/// A change to the replicas of one partition.
pub(super) struct Transition<'a> {
    /// The snapshots before and after the change.
    pub(super) snapshots: [&'a Snapshot; 2],
    pub(super) before: &'a PartitionRegistration,
    pub(super) after: &'a PartitionRegistration,
    /// The brokers that were inactive or draining a moment ago.
    pub(super) recently_impaired: &'a [BrokerId],
}

fn difference(left: &[BrokerId], right: &[BrokerId]) -> Vec<BrokerId> {
    let only_left = left.iter().filter(|id| !right.contains(id));
    only_left.copied().collect()
}

/// Returns the replicas that remain once the ongoing reassignment, if any, has finished.
fn final_replicas(partition: &PartitionRegistration) -> Vec<BrokerId> {
    difference(&partition.replicas, &partition.removing_replicas)
}

/// Returns whether a replica's broker is active and its log directory is online.
pub(super) fn is_online(
    snapshot: &Snapshot,
    partition: &PartitionRegistration,
    id: BrokerId,
) -> bool {
    let location = snapshot.image.broker(id).zip(partition.directory(id));
    location.is_some_and(|(it, directory)| it.is_active() && it.has_online_directory(directory))
}

impl Transition<'_> {
    /// Returns whether the change is a move, and not a recall or the end of an earlier move.
    pub(super) fn is_move(&self) -> bool {
        (!self.before.is_reassigning() || !self.targets().is_empty()) && !self.is_recall()
    }

    /// Returns whether the change is a recall: after a restore, the controller adds the brokers
    /// that have kept a former log of the partition to its election. They join as replicas that are
    /// being removed, so nothing is copied to them.
    fn is_recall(&self) -> bool {
        !(self.before.has_leader() && self.after.has_leader())
            && !self.targets().is_empty()
            && final_replicas(self.after) == final_replicas(self.before)
    }

    /// Returns the first rule that the change violates.
    pub(super) fn find_violation(&self) -> Option<&'static str> {
        let (before, after) = (self.before, self.after);
        if final_replicas(after).len() != final_replicas(before).len() {
            return Some("the replication factor changes");
        }
        if !self.is_move() {
            return None;
        }
        let targets = self.targets();
        let any_target = |is_unfit: fn(&Snapshot, BrokerId) -> bool| {
            let mut targets = targets.iter();
            targets.any(|id| self.snapshots.iter().all(|it| is_unfit(it, *id)))
        };
        if !after.has_leader() && before.leader_epoch == after.leader_epoch {
            Some("the partition has no leader")
        } else if targets.len() + self.count_running_copies() > 1 {
            Some("more than one replica is copied at a time")
        } else if any_target(|snapshot, id| !snapshot.image.is_active(id)) {
            Some("the target is not active")
        } else if any_target(Snapshot::is_draining) {
            Some("the target is draining")
        } else if self
            .snapshots
            .iter()
            .all(|it| self.is_forbidden_by_mode(it))
        {
            Some("the mode allows no such move")
        } else if self.needlessly_reduces_racks() {
            Some("an optional move reduces the number of racks")
        } else {
            None
        }
    }

    fn targets(&self) -> Vec<BrokerId> {
        difference(&self.after.replicas, &self.before.replicas)
    }

    /// Counts the replicas that an earlier move added, and that are still being copied.
    fn count_running_copies(&self) -> usize {
        let is_copying = |id: &&BrokerId| {
            let mut states = self.snapshots.iter().zip([self.before, self.after]);
            states.all(|(snapshot, partition)| {
                partition.adding_replicas.contains(id)
                    && !partition.removing_replicas.contains(id)
                    && !partition.in_sync.contains(id)
                    && is_online(snapshot, partition, **id)
            }) && !self.recently_impaired.contains(id)
        };
        self.after.replicas.iter().filter(is_copying).count()
    }

    fn is_forbidden_by_mode(&self, snapshot: &Snapshot) -> bool {
        let mut replicas = self.before.replicas.iter();
        match snapshot.config.mode {
            BalancerMode::Off => true,
            BalancerMode::Advise => {
                snapshot.config.request.is_none() && !replicas.any(|id| snapshot.is_draining(*id))
            }
            BalancerMode::Repair | BalancerMode::Full => false,
        }
    }

    /// Returns whether the move reduces the number of racks, although all replicas are usable.
    fn needlessly_reduces_racks(&self) -> bool {
        let snapshot = self.snapshots[1];
        let is_usable = |&id: &BrokerId| {
            is_online(snapshot, self.before, id)
                && !snapshot.is_draining(id)
                && !self.recently_impaired.contains(&id)
        };
        !self.before.is_reassigning()
            && self.before.replicas.iter().all(is_usable)
            && snapshot.count_racks(&final_replicas(self.after))
                < snapshot.count_racks(&self.before.replicas)
    }
}
