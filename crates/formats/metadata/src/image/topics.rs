//! Topics and their partitions.

use std::sync::Arc;

use types::{
    BrokerId, DirectoryId, LeaderEpoch, LogBranches, PartitionEpoch, PartitionIndex, TopicId,
    TopicName,
};

use super::brokers::MIGRATING_DIRECTORY;
use crate::Rewind;
use crate::sorted_map::SortedMap;

/// Whether the leader of a partition may have lost committed records (KIP-704).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum LeaderRecoveryState {
    /// The leader was elected from the ISR or ELR, or has since recovered.
    #[default]
    Recovered,
    /// The leader was elected uncleanly and has not yet reported its recovery.
    Recovering,
}

/// A partition's replicas, ISR and leader, and the epochs that fence stale views of them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PartitionRegistration {
    /// Assigned replicas, preferred leader first. During a reassignment, includes the replicas
    /// being added and removed.
    pub replicas: Vec<BrokerId>,
    /// Log directory of each replica, in the order of `replicas`.
    pub directories: Vec<DirectoryId>,
    /// The ISR. Each member has all committed records.
    pub in_sync: Vec<BrokerId>,
    /// The ELR: former ISR members that still have all committed records (KIP-966). Disjoint from
    /// the ISR.
    pub eligible_leaders: Vec<BrokerId>,
    /// The last known leader, recorded while there is no leader and neither the ISR nor the ELR has
    /// a candidate (KIP-966).
    pub last_known_eligible_leaders: Vec<BrokerId>,
    /// Replicas being added by an ongoing reassignment.
    pub adding_replicas: Vec<BrokerId>,
    /// Replicas being removed by an ongoing reassignment.
    pub removing_replicas: Vec<BrokerId>,
    /// [`BrokerId::NONE`] if the partition has no leader.
    pub leader: BrokerId,
    /// Incremented whenever a leader is set, even the same one.
    pub leader_epoch: LeaderEpoch,
    pub leader_recovery_state: LeaderRecoveryState,
    /// The leader epoch of the last unclean election. Kafka and releases before 0.4.0 omit it and
    /// the next two fields from their snapshots.
    pub last_unclean_epoch: Option<LeaderEpoch>,
    pub last_rewind: Rewind,
    /// The branches that leaders have reported.
    pub branches: LogBranches,
    /// Incremented on every change to the partition.
    pub partition_epoch: PartitionEpoch,
}

impl PartitionRegistration {
    #[must_use]
    pub fn has_leader(&self) -> bool {
        self.leader != BrokerId::NONE
    }

    /// Returns whether a broker other than `broker` leads.
    #[must_use]
    pub fn has_other_leader(&self, broker: BrokerId) -> bool {
        self.has_leader() && self.leader != broker
    }

    /// Returns whether a replica is known to have all committed records.
    #[must_use]
    pub fn counts_as_complete(&self, replica: BrokerId) -> bool {
        (self.in_sync.contains(&replica) || self.eligible_leaders.contains(&replica))
            && !self.has_no_complete_replica()
    }

    /// Returns whether there is no leader and no replica is known to have all committed records.
    ///
    /// Without the ELR feature, the last member cannot leave the ISR. If it may have lost records,
    /// the partition is marked as recovering instead.
    #[must_use]
    pub fn has_no_complete_replica(&self) -> bool {
        let is_recovering = self.leader_recovery_state == LeaderRecoveryState::Recovering;
        !self.has_leader()
            && self.eligible_leaders.is_empty()
            && (self.in_sync.is_empty() || is_recovering)
    }

    /// Returns whether there is no leader, and `replica` can be elected only uncleanly.
    #[must_use]
    pub fn needs_log_report(&self, replica: BrokerId) -> bool {
        let is_candidate = self.in_sync.contains(&replica)
            || (self.in_sync.is_empty() && self.eligible_leaders.contains(&replica));
        self.has_no_complete_replica() || !(self.has_leader() || is_candidate)
    }

    /// Returns the replica that leads or led last, or else one that was in sync until then.
    #[must_use]
    pub fn last_leader(&self) -> Option<BrokerId> {
        let former = self.last_known_eligible_leaders.iter().chain(&self.in_sync);
        let mut all = [&self.leader].into_iter().chain(former);
        all.find(|id| self.replicas.contains(id)).copied()
    }

    /// Returns the first replica, or [`BrokerId::NONE`] if there are none.
    #[must_use]
    pub fn preferred_leader(&self) -> BrokerId {
        self.replicas.first().copied().unwrap_or(BrokerId::NONE)
    }

    #[must_use]
    pub fn is_reassigning(&self) -> bool {
        !self.adding_replicas.is_empty() || !self.removing_replicas.is_empty()
    }

    /// Returns the number of replicas, not counting those that a reassignment is adding.
    #[must_use]
    pub fn replication_factor(&self) -> usize {
        let is_original = |replica: &&BrokerId| !self.adding_replicas.contains(replica);
        self.replicas.iter().filter(is_original).count()
    }

    /// Returns the ISR size that is required to commit records: `min.insync.replicas`, capped at
    /// the [replication factor](Self::replication_factor).
    ///
    /// Kafka also counts the replicas that are being added. There, moving a partition with fewer
    /// replicas than `min.insync.replicas` blocks its writes until the copy has caught up.
    #[must_use]
    pub fn effective_min_in_sync(&self, min_in_sync: usize) -> usize {
        min_in_sync.min(self.replication_factor()).max(1)
    }

    /// Returns the log directory of `replica`, or `None` if that broker is not a replica.
    #[must_use]
    pub fn directory(&self, replica: BrokerId) -> Option<DirectoryId> {
        let index = self.replicas.iter().position(|&id| id == replica)?;
        Some(
            self.directories
                .get(index)
                .copied()
                .unwrap_or(MIGRATING_DIRECTORY),
        )
    }
}

/// A topic. Each partition has its own `Arc`, so changing a topic copies only pointers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Topic {
    pub name: TopicName,
    /// Never reused, even if the topic is recreated with the same name.
    pub id: TopicId,
    pub partitions: SortedMap<PartitionIndex, Arc<PartitionRegistration>>,
}

impl Topic {
    #[must_use]
    pub fn partition(&self, partition: PartitionIndex) -> Option<&Arc<PartitionRegistration>> {
        self.partitions.get(&partition)
    }

    #[must_use]
    pub fn partition_count(&self) -> usize {
        self.partitions.len()
    }

    /// Returns the replication factor of the first partition, or 0 if there are no partitions.
    #[must_use]
    pub fn replication_factor(&self) -> usize {
        self.partitions
            .values()
            .next()
            .map_or(0, |partition| partition.replication_factor())
    }
}

/// All topics, indexed by ID and by name. Clones are cheap and share unchanged topics.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Topics {
    by_id: SortedMap<TopicId, Arc<Topic>>,
    by_name: SortedMap<TopicName, TopicId>,
}

impl Topics {
    #[must_use]
    pub fn by_id(&self, id: TopicId) -> Option<&Arc<Topic>> {
        self.by_id.get(&id)
    }

    /// Looks up a topic. `name` does not have to be a valid topic name.
    #[must_use]
    pub fn by_name(&self, name: &str) -> Option<&Arc<Topic>> {
        self.by_id.get(self.by_name.get(name)?)
    }

    #[must_use]
    pub fn id_of(&self, name: &str) -> Option<TopicId> {
        self.by_name.get(name).copied()
    }

    /// Iterates over the topics in name order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Topic>> {
        self.by_name.values().filter_map(|id| self.by_id.get(id))
    }

    /// Iterates in name order over the topics whose name is greater than or equal to `name`.
    pub fn iter_from<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Arc<Topic>> {
        self.by_name
            .iter_from(name)
            .filter_map(|(_, id)| self.by_id.get(id))
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(crate) fn id_map(&self) -> &SortedMap<TopicId, Arc<Topic>> {
        &self.by_id
    }

    /// Adds a topic without partitions. Returns `false` if its name or ID is in use.
    pub(crate) fn add(&mut self, name: TopicName, id: TopicId) -> bool {
        if self.by_name.contains_key(name.as_str()) || self.by_id.contains_key(&id) {
            return false;
        }
        self.by_name.insert(name.clone(), id);
        self.by_id.insert(
            id,
            Arc::new(Topic {
                name,
                id,
                partitions: SortedMap::default(),
            }),
        );
        true
    }

    pub(crate) fn remove(&mut self, id: TopicId) -> Option<Arc<Topic>> {
        let topic = self.by_id.remove(&id)?;
        self.by_name.remove(topic.name.as_str());
        Some(topic)
    }

    /// Sets a partition's registration and returns the previous one. Fails if the topic does not
    /// exist.
    pub(crate) fn put_partition(
        &mut self,
        id: TopicId,
        partition: PartitionIndex,
        registration: Arc<PartitionRegistration>,
    ) -> Result<Option<Arc<PartitionRegistration>>, ()> {
        let topic = self.by_id.get_mut(&id).ok_or(())?;
        Ok(Arc::make_mut(topic)
            .partitions
            .insert(partition, registration))
    }
}
