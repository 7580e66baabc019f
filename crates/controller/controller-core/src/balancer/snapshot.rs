//! Builds the planner's input from an immutable snapshot, so that planning can run on any thread.

use std::collections::BTreeSet;

use balancer_core::{Broker, FailedReplica, Goals, Mover, Options, Partition, Plan, Topic};
use metadata::{INCOMPLETE_DIRECTORY, Image, PartitionRegistration};
use settings::{BalancerConfig, BalancerMode, BalancerRequest};
use types::{BrokerId, DirectoryId, Instant, PartitionIndex};

use super::failed_replicas;
use super::history::BalancerHistory;
use super::progress::watched_replicas;
use super::sizes::Sizes;
use crate::partitions::connectivity::Connectivity;
use crate::topics::place::is_fully_cordoned;

/// Everything that a plan depends on.
#[derive(Clone, Debug)]
pub struct BalancerSnapshot {
    pub image: Image,
    pub config: BalancerConfig,
    pub history: BalancerHistory,
    pub sizes: Sizes,
    pub connectivity: Connectivity,
    pub now: Instant,
}

impl BalancerSnapshot {
    /// Returns the goals that the mode and the request enable.
    #[must_use]
    pub fn goals(&self) -> Goals {
        match self.config.mode {
            _ if self.is_balance_requested() => Goals::All,
            BalancerMode::Off | BalancerMode::Advise => Goals::Drain,
            BalancerMode::Repair => Goals::Repair,
            BalancerMode::Full => Goals::All,
        }
    }

    /// Runs the planner for the enabled goals. This takes up to a second in a large cluster.
    #[must_use]
    pub fn plan(&self) -> Plan {
        let is_settling = self.history.is_settling(self.config.settle, self.now);
        self.run_planner(self.goals(), is_settling && !self.is_balance_requested())
    }

    /// Returns the plan that mode `full` would follow once the cluster has settled.
    #[must_use]
    pub fn advise(&self) -> Plan {
        self.run_planner(Goals::All, false)
    }

    /// Returns the failed log directories of active brokers to which replicas are assigned.
    #[must_use]
    pub fn failed_directories(&self) -> BTreeSet<(BrokerId, DirectoryId)> {
        let mut directories = BTreeSet::new();
        for topic in self.image.topics().iter() {
            for (&index, partition) in topic.partitions.iter() {
                let stalled = self.stalled_replicas(topic, index, partition);
                directories.extend(self.lost_replicas(partition, &stalled));
            }
        }
        directories
    }

    fn run_planner(&self, goals: Goals, settling: bool) -> Plan {
        let options = Options {
            repair_after: self.config.repair_after,
            repairs_automatically: self.config.mode >= BalancerMode::Repair,
            settling,
            ..Options::new(goals)
        };
        let topics = self.image.topics().iter().map(|topic| Topic {
            name: topic.name.clone(),
            excluded: self.config.exclude_topics.contains(topic.name.as_str()),
            partitions: (topic.partitions.iter())
                .map(|(&index, partition)| self.partition(topic, index, partition))
                .collect(),
        });
        let topics: Vec<Topic> = topics.collect();
        let brokers = self.broker_ids(&topics).into_iter();
        let cluster = balancer_core::Cluster {
            brokers: brokers.map(|id| self.broker(id)).collect(),
            topics,
        };
        balancer_core::plan(&cluster, &options)
    }

    fn is_balance_requested(&self) -> bool {
        self.config.request == Some(BalancerRequest::Balance)
    }

    fn is_repair_requested(&self, broker: BrokerId) -> bool {
        let request = self.config.request.as_ref();
        matches!(request, Some(BalancerRequest::Repair(brokers)) if brokers.contains(&broker))
    }

    /// Returns the registered and draining brokers, and unregistered ones that still have replicas.
    fn broker_ids(&self, topics: &[Topic]) -> BTreeSet<BrokerId> {
        let mut ids = self.config.drain_brokers.clone();
        ids.extend(self.image.brokers().keys());
        for partition in topics.iter().flat_map(|topic| &topic.partitions) {
            ids.extend(&partition.replicas);
        }
        ids
    }

    fn broker(&self, id: BrokerId) -> Broker {
        let registration = self.image.broker(id);
        let is_down = !self.image.is_active(id);
        let had_disk_failure =
            registration.is_some_and(|it| self.history.had_disk_failure(id, it.epoch, self.now));
        Broker {
            id,
            rack: registration.and_then(|it| it.rack.as_deref().map(str::to_owned)),
            down_for: is_down.then(|| self.now.since(self.history.went_down_at(id))),
            repair_now: self.is_repair_requested(id),
            draining: self.config.drain_brokers.contains(&id),
            cordoned: registration.is_some_and(|it| is_fully_cordoned(it)),
            had_disk_failure: had_disk_failure && !self.is_balance_requested(),
            directories: self.sizes.directories(id),
        }
    }

    fn stalled_replicas(
        &self,
        topic: &metadata::Topic,
        index: PartitionIndex,
        partition: &PartitionRegistration,
    ) -> Vec<BrokerId> {
        let mut replicas = watched_replicas(&self.image, partition);
        let progress = &self.history.copy_progress;
        replicas.retain(|&id| progress.is_stalled((topic, index), id, &self.sizes));
        replicas
    }

    /// Returns the failed replicas, and the `stalled` ones that are being copied again. If the disk
    /// of such a replica fails or fills up, the metadata does not show it.
    fn lost_replicas<'a>(
        &'a self,
        partition: &'a PartitionRegistration,
        stalled: &'a [BrokerId],
    ) -> impl Iterator<Item = (BrokerId, DirectoryId)> + 'a {
        let stalled = stalled.iter().map(|&id| (id, INCOMPLETE_DIRECTORY));
        let incomplete =
            stalled.filter(|&(id, directory)| partition.directory(id) == Some(directory));
        failed_replicas(&self.image, partition).chain(incomplete)
    }

    fn partition(
        &self,
        topic: &metadata::Topic,
        index: PartitionIndex,
        partition: &PartitionRegistration,
    ) -> Partition {
        let name = topic.name.as_str();
        let mut stalled = self.stalled_replicas(topic, index, partition);
        let failed = self.lost_replicas(partition, &stalled).map(|key| {
            let since = self.history.failed_since.get(&key).copied();
            FailedReplica {
                broker: key.0,
                failed_for: self.now.since(since.unwrap_or(self.now)),
            }
        });
        let failed: Vec<FailedReplica> = failed.collect();
        stalled.retain(|&id| failed.iter().all(|it| it.broker != id));
        let adding = partition.adding_replicas.iter();
        let copies = adding.map(|&id| self.sizes.replica_bytes(id, name, index));
        // An explicit request overrides the rest period after a manual reassignment.
        let skips_rest = self.is_balance_requested() && !partition.is_reassigning();
        let mover = self.history.movers.get(&(topic.id, index)).map(|it| it.0);
        Partition {
            index,
            replicas: partition.replicas.clone(),
            isr: partition.in_sync.clone(),
            leader: partition.has_leader().then_some(partition.leader),
            adding: partition.adding_replicas.clone(),
            removing: partition.removing_replicas.clone(),
            failed,
            size_bytes: self.sizes.partition_bytes(name, index, partition),
            copied_bytes: copies.fold(0, u64::saturating_add),
            stalled,
            is_preferred_unreachable: partition.leader != partition.preferred_leader()
                && !self.connectivity.allows_preferred_leader(topic, partition),
            moved_by: mover.filter(|&mover| !(skips_rest && mover == Mover::Operator)),
        }
    }
}
