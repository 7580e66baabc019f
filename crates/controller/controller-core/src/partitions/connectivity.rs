//! Handles partitions whose followers cannot reach a live leader.
//!
//! Such followers leave the ISR if `min.insync.replicas` members remain. Otherwise one of them
//! takes over, provided that enough replicas can reach it. The old leader leaves the ISR and is not
//! re-elected while too many replicas report it as unreachable.
//!
//! A transaction coordinator must reach every leader, so it is also moved away from both ends of a
//! broken link.

use std::collections::{BTreeMap, BTreeSet};

use metadata::internal_topics::TRANSACTION_STATE;
use metadata::{PartitionRegistration, Topic};
use types::BrokerId;

use super::change::{PartitionChange, new_leader};
use crate::decision::Decision;
use crate::policy::Cluster;

/// Whether a report that a broker is unreachable has lasted long enough to act on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Suspicion {
    /// Too recent to act on.
    Recent,
    /// The failure has persisted, and both brokers have sent heartbeats since it began.
    Confirmed,
}

/// The brokers' reports of unreachable peers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Connectivity {
    /// Maps each broker with a recent heartbeat to the brokers that it cannot reach.
    pub reports: BTreeMap<BrokerId, BTreeMap<BrokerId, Suspicion>>,
    /// Leaders that an ELR member may replace, because that member lacks only recent records.
    pub replaceable_by_elr: BTreeSet<BrokerId>,
}

impl Connectivity {
    /// Removes the reports that are too recent to act on.
    #[must_use]
    pub fn without_recent_reports(mut self) -> Self {
        for reports in self.reports.values_mut() {
            reports.retain(|_, suspicion| *suspicion == Suspicion::Confirmed);
        }
        self
    }

    fn is_alive(&self, broker: BrokerId) -> bool {
        self.reports.contains_key(&broker)
    }

    fn suspicion(&self, from: BrokerId, to: BrokerId) -> Option<Suspicion> {
        self.reports.get(&from)?.get(&to).copied()
    }

    /// Returns whether `from` reports that it cannot reach `to`.
    pub(super) fn is_unreachable(&self, from: BrokerId, to: BrokerId) -> bool {
        self.suspicion(from, to).is_some()
    }

    /// Returns the reports about links between `broker` and other live brokers, in both directions.
    fn broken_links(&self, broker: BrokerId) -> impl Iterator<Item = Suspicion> {
        let others = self.reports.keys().filter(move |_| self.is_alive(broker));
        let both_ways = move |&other| [(broker, other), (other, broker)];
        let links = others.flat_map(both_ways);
        links.filter_map(|(from, to)| self.suspicion(from, to))
    }

    /// Returns whether `topic` is the transaction state topic and `broker` has a broken link, in
    /// either direction, with any live broker.
    pub(super) fn is_disconnected_coordinator(&self, topic: &Topic, broker: BrokerId) -> bool {
        topic.name.as_str() == TRANSACTION_STATE && self.broken_links(broker).next().is_some()
    }

    /// Returns whether no broken link keeps the partition's preferred replica from leading.
    pub(crate) fn allows_preferred_leader(
        &self,
        topic: &Topic,
        partition: &PartitionRegistration,
    ) -> bool {
        let preferred = partition.preferred_leader();
        let mut replicas = partition.replicas.iter();
        !replicas.any(|&id| self.is_unreachable(id, preferred))
            && !self.is_disconnected_coordinator(topic, preferred)
    }

    /// Returns the replicas that are allowed to take over from an unreachable leader.
    fn candidates<'a>(&self, partition: &'a PartitionRegistration) -> &'a [BrokerId] {
        let leader = partition.leader;
        match partition.in_sync == [leader] && self.replaceable_by_elr.contains(&leader) {
            true => &partition.eligible_leaders,
            false => &partition.in_sync,
        }
    }
}

/// Counts of the partitions that a connectivity decision changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ConnectivityChanges {
    /// Partitions whose ISR was shrunk.
    pub shrunk: usize,
    /// Partitions whose leadership was transferred.
    pub transferred: usize,
}

enum RepairAction {
    RemoveFollowers(Vec<BrokerId>),
    TransferTo(BrokerId),
    /// Like `TransferTo`, but the old leader stays in the ISR.
    MoveCoordinatorTo(BrokerId),
}

/// Shrinks the ISR or moves the leadership of partitions whose leader `follower` cannot reach. Also
/// moves transaction coordinators off brokers with broken links.
pub fn decide_unreachable_leaders(
    cluster: Cluster<'_>,
    connectivity: &Connectivity,
    follower: BrokerId,
) -> Decision<ConnectivityChanges> {
    let (mut records, mut changes) = (Vec::new(), ConnectivityChanges::default());
    for topic in cluster.image.topics().iter() {
        for (&index, partition) in topic.partitions.iter() {
            let leader = partition.leader;
            let is_affected = connectivity.is_unreachable(follower, leader)
                && connectivity.is_alive(leader)
                && connectivity.candidates(partition).contains(&follower);
            if !is_affected && !connectivity.is_disconnected_coordinator(topic, leader) {
                continue;
            }
            let policy = cluster.topic_policy(topic);
            let min_isr = partition.effective_min_in_sync(policy.min_in_sync_replicas);
            let mut change = PartitionChange::new(cluster, policy, topic.id, index, partition);
            let remedy = match is_affected {
                true => choose_repair_action(cluster, connectivity, partition, min_isr),
                false => choose_coordinator(cluster, connectivity, partition),
            };
            let (target_leader, count) = match remedy {
                Some(RepairAction::RemoveFollowers(disconnected)) => {
                    change.in_sync.retain(|id| !disconnected.contains(id));
                    (leader, &mut changes.shrunk)
                }
                Some(RepairAction::TransferTo(successor)) => {
                    change.in_sync.retain(|&id| id != leader);
                    (successor, &mut changes.transferred)
                }
                Some(RepairAction::MoveCoordinatorTo(successor)) => {
                    (successor, &mut changes.transferred)
                }
                None => continue,
            };
            let others = partition.replicas.iter().filter(|&&id| id != target_leader);
            change.excluded_leaders.extend(others);
            let record = change.build();
            if let Some(record) =
                record.filter(|it| new_leader(it).unwrap_or(leader) == target_leader)
            {
                records.push(record.into());
                *count += 1;
            }
        }
    }
    Decision::splittable(records, changes)
}

/// Returns whether a partition with a leader has fewer than `min.insync.replicas` usable replicas,
/// and would have enough if the `silent` brokers (fenced for missing heartbeats) were unfenced.
pub fn needs_silent_brokers(
    cluster: Cluster<'_>,
    connectivity: &Connectivity,
    silent: &[BrokerId],
) -> bool {
    cluster.image.topics().iter().any(|topic| {
        topic.partitions.iter().any(|(_, partition)| {
            let replicas = partition.replicas.iter().copied();
            let missing = replicas.clone().filter(|id| silent.contains(id)).count();
            if missing == 0 || !partition.has_leader() {
                return false;
            }
            let is_usable = |&id: &BrokerId| {
                !connectivity.is_unreachable(id, partition.leader)
                    && cluster.may_host_leader(id, partition.directory(id), None)
            };
            let usable = replicas.filter(is_usable).count();
            let policy = cluster.topic_policy(topic);
            let min_isr = partition.effective_min_in_sync(policy.min_in_sync_replicas);
            usable < min_isr && usable + missing >= min_isr
        })
    })
}

fn choose_repair_action(
    cluster: Cluster<'_>,
    connectivity: &Connectivity,
    partition: &PartitionRegistration,
    min_isr: usize,
) -> Option<RepairAction> {
    let leader = partition.leader;
    let candidates = connectivity.candidates(partition);
    let is_disconnected =
        |id: &BrokerId| candidates.contains(id) && connectivity.is_unreachable(*id, leader);
    let disconnected: Vec<BrokerId> = partition
        .replicas
        .iter()
        .copied()
        .filter(is_disconnected)
        .collect();
    // Reports of one failure arrive at different times. Wait, so that they are handled together.
    if disconnected
        .iter()
        .any(|&id| connectivity.suspicion(id, leader) == Some(Suspicion::Recent))
    {
        return None;
    }
    let are_enough = |brokers: &[BrokerId], is_connected: &dyn Fn(BrokerId) -> bool| {
        let is_healthy = |id: BrokerId| connectivity.is_alive(id) && cluster.image.is_active(id);
        let usable = brokers
            .iter()
            .filter(|&&id| is_healthy(id) && is_connected(id));
        usable.count() >= min_isr
    };
    let reaches_leader = |id| !connectivity.is_unreachable(id, leader);
    if are_enough(&partition.in_sync, &reaches_leader) {
        return Some(RepairAction::RemoveFollowers(disconnected));
    }
    // Keep the leader if enough replicas can reach it. They can catch up and rejoin the ISR.
    if are_enough(&partition.replicas, &reaches_leader) {
        return None;
    }
    let can_take_over = |&successor: &BrokerId| {
        let is_linked = |id| {
            !connectivity.is_unreachable(id, successor)
                && !connectivity.is_unreachable(successor, id)
        };
        cluster.may_host_leader(successor, partition.directory(successor), None)
            && are_enough(&partition.replicas, &is_linked)
    };
    disconnected
        .into_iter()
        .find(can_take_over)
        .map(RepairAction::TransferTo)
}

/// Chooses a new transaction coordinator if the current one has a confirmed broken link. The
/// successor must be an ISR member without broken links.
fn choose_coordinator(
    cluster: Cluster<'_>,
    connectivity: &Connectivity,
    partition: &PartitionRegistration,
) -> Option<RepairAction> {
    let mut broken = connectivity.broken_links(partition.leader);
    if !broken.any(|suspicion| suspicion == Suspicion::Confirmed) {
        return None;
    }
    let can_coordinate = |&id: &BrokerId| {
        partition.in_sync.contains(&id)
            && connectivity.is_alive(id)
            && connectivity.broken_links(id).next().is_none()
            && cluster.may_host_leader(id, partition.directory(id), None)
    };
    let successor = partition.replicas.iter().copied().find(can_coordinate);
    successor.map(RepairAction::MoveCoordinatorTo)
}
