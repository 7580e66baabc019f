//! Assertions on the partition states that the controller produces.
//!
//! Stored metadata may come from Kafka, an older release or ZooKeeper, and may already violate
//! these invariants. Changes are therefore checked only for partitions that satisfied them.

use metadata::{LeaderRecoveryState, PartitionRegistration};
use types::BrokerId;

/// Panics if a new partition is inconsistent.
pub(crate) fn assert_consistent(partition: &PartitionRegistration) {
    if let Some(rule) = violated_state_invariant(partition) {
        panic!("a new partition breaks the rule that {rule}: {partition:?}");
    }
}

/// Panics if a change to a consistent partition violates an invariant.
///
/// `is_active` returns whether a broker is unfenced and not shutting down after the decision.
/// `lost_data` lists the replicas that may have lost acknowledged records.
pub(super) fn assert_valid_change(
    before: &PartitionRegistration,
    after: &PartitionRegistration,
    is_active: impl Fn(BrokerId) -> bool,
    lost_data: &[BrokerId],
) {
    if violated_state_invariant(before).is_some() {
        return;
    }
    let broken = violated_state_invariant(after);
    if let Some(rule) =
        broken.or_else(|| violated_change_invariant(before, after, is_active, lost_data))
    {
        panic!("a partition change breaks the rule that {rule}: {before:?} -> {after:?}");
    }
}

fn violated_state_invariant(partition: &PartitionRegistration) -> Option<&'static str> {
    let (isr, elr) = (&partition.in_sync, &partition.eligible_leaders);
    let are_distinct_replicas = |ids: &[BrokerId]| {
        let mut ids_by_index = ids.iter().enumerate();
        ids_by_index
            .all(|(index, id)| partition.replicas.contains(id) && !ids[..index].contains(id))
    };
    first_violation([
        (
            !partition.replicas.is_empty() && are_distinct_replicas(&partition.replicas),
            "there are replicas, each listed once",
        ),
        (
            partition.directories.len() == partition.replicas.len(),
            "each replica has a directory",
        ),
        (
            are_distinct_replicas(isr) && are_distinct_replicas(elr),
            "the ISR and the ELR are subsets of the replicas",
        ),
        (
            !isr.iter().any(|id| elr.contains(id)),
            "the ISR and the ELR are disjoint",
        ),
        (
            are_distinct_replicas(&partition.adding_replicas)
                && are_distinct_replicas(&partition.removing_replicas),
            "adding and removing replicas are subsets of the replicas",
        ),
        (
            !partition.has_leader() || (partition.leader.0 >= 0 && isr.contains(&partition.leader)),
            "the leader is in the ISR",
        ),
        (
            partition.leader_recovery_state == LeaderRecoveryState::Recovered || isr.len() <= 1,
            "a recovering leader is alone in the ISR",
        ),
    ])
}

fn violated_change_invariant(
    before: &PartitionRegistration,
    after: &PartitionRegistration,
    is_active: impl Fn(BrokerId) -> bool,
    lost_data: &[BrokerId],
) -> Option<&'static str> {
    let was_complete =
        |id: &BrokerId| before.in_sync.contains(id) || before.eligible_leaders.contains(id);
    let is_elected = after.has_leader() && after.leader != before.leader;
    let keeps_replicas = before.replicas.iter().all(|id| after.replicas.contains(id));
    let mut joining = after
        .in_sync
        .iter()
        .filter(|id| !before.in_sync.contains(id));
    first_violation([
        (
            after.partition_epoch > before.partition_epoch,
            "the partition epoch grows",
        ),
        (
            after.leader_epoch > before.leader_epoch
                || (after.leader_epoch == before.leader_epoch
                    && after.leader == before.leader
                    && keeps_replicas),
            "a leader change or a removed replica starts a new leader epoch",
        ),
        (
            !is_elected || is_active(after.leader),
            "a new leader is on an active broker",
        ),
        (
            // With ELR disabled, a cancelled reassignment may leave an offline replica in the ISR
            // of a leaderless partition.
            !after.has_leader() || joining.all(|&id| is_active(id)),
            "a new ISR member is on an active broker",
        ),
        (
            after.eligible_leaders.iter().all(was_complete),
            "replicas enter the ELR only from the ISR",
        ),
        (
            before.has_leader()
                || !is_elected
                || was_complete(&after.leader)
                || after.leader_recovery_state == LeaderRecoveryState::Recovering,
            "a leader from outside the ISR and the ELR is marked as recovering",
        ),
        (
            !lost_data
                .iter()
                .any(|id| after.leader == *id || after.eligible_leaders.contains(id)),
            "a replica that lost records is neither the leader nor in the ELR",
        ),
    ])
}

fn first_violation<const N: usize>(rules: [(bool, &'static str); N]) -> Option<&'static str> {
    let broken = rules.into_iter().find(|(holds, _)| !holds);
    broken.map(|(_, rule)| rule)
}

#[cfg(test)]
mod tests {
    use types::{LeaderEpoch, PartitionEpoch};

    use super::*;

    fn partition(epoch: i32, leader: i32, isr: &[i32], elr: &[i32]) -> PartitionRegistration {
        let ids = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect();
        PartitionRegistration {
            replicas: ids(&[1, 2, 3]),
            directories: vec![metadata::UNASSIGNED_DIRECTORY; 3],
            in_sync: ids(isr),
            eligible_leaders: ids(elr),
            leader: BrokerId(leader),
            leader_epoch: LeaderEpoch(epoch),
            partition_epoch: PartitionEpoch(epoch),
            ..PartitionRegistration::default()
        }
    }

    #[test]
    #[should_panic(expected = "the ISR and the ELR are disjoint")]
    fn inconsistent_change_panics() {
        let (before, after) = (partition(0, 1, &[1, 2], &[]), partition(1, 1, &[1], &[1]));
        assert_valid_change(&before, &after, |_| true, &[]);
    }

    #[test]
    #[should_panic(expected = "a new leader is on an active broker")]
    fn electing_fenced_broker_panics() {
        let (before, after) = (partition(0, 1, &[1, 2], &[]), partition(1, 2, &[2], &[]));
        assert_valid_change(&before, &after, |_| false, &[]);
    }

    #[test]
    fn stored_inconsistency_does_not_panic() {
        let (before, after) = (
            partition(0, 1, &[1, 2, 9], &[]),
            partition(1, 1, &[1, 9], &[]),
        );
        assert_valid_change(&before, &after, |_| true, &[]);
    }
}
