//! The decision whether a set of nodes can stop.

use std::collections::BTreeSet;

use types::BrokerId;

/// The state of one partition.
#[derive(Clone, Copy, Debug)]
pub struct Partition<'a> {
    pub has_leader: bool,
    /// All replicas, including those that a reassignment is adding or removing.
    pub replicas: &'a [BrokerId],
    pub adding: &'a [BrokerId],
    /// The ISR. ELR members do not count, because they cannot acknowledge writes.
    pub in_sync: &'a [BrokerId],
    /// The topic's `min.insync.replicas`, before it is capped at the replication factor.
    pub min_in_sync: usize,
}

/// The nodes that can become the active controller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Controllers {
    /// A KRaft quorum, which needs a majority of its voters. Observers do not count.
    Quorum {
        voters: BTreeSet<BrokerId>,
        /// The voters that are known to be running and caught up.
        caught_up: BTreeSet<BrokerId>,
    },
    /// ZooKeeper mode, which needs any one of the registered brokers.
    Zookeeper { brokers: BTreeSet<BrokerId> },
}

/// A partition or quorum that would have fewer members than it needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shortfall {
    /// The running, up-to-date members that would remain.
    pub remaining: Vec<BrokerId>,
    pub required: usize,
    /// Whether it has too few members to survive any stop, and would lack only one of them.
    pub is_unavoidable: bool,
}

/// Whether [unavoidable](Shortfall::is_unavoidable) downtime prevents a stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Downtime {
    Reject,
    Accept,
}

/// The effects of a stop. `Name` identifies a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Assessment<Name> {
    pub partitions: Vec<(Name, Shortfall)>,
    pub controllers: Option<Shortfall>,
}

impl<Name> Assessment<Name> {
    #[must_use]
    pub fn is_safe(&self, downtime: Downtime) -> bool {
        let is_accepted = |it: &Shortfall| it.is_unavoidable && downtime == Downtime::Accept;
        self.shortfalls().all(is_accepted)
    }

    fn shortfalls(&self) -> impl Iterator<Item = &Shortfall> {
        let partitions = self.partitions.iter().map(|(_, shortfall)| shortfall);
        partitions.chain(&self.controllers)
    }
}

/// The nodes that are about to stop, and the nodes that could take over.
#[derive(Clone, Debug)]
pub struct StopCheck {
    pub stopping: BTreeSet<BrokerId>,
    /// The brokers that are unfenced and have just responded to a request.
    pub live_brokers: BTreeSet<BrokerId>,
    /// The nodes that are known to be unusable, such as fenced brokers. They do not count as voters
    /// even if they still fetch, which a node does until the end of its shutdown.
    pub unavailable: BTreeSet<BrokerId>,
    pub controllers: Controllers,
}

impl StopCheck {
    /// Returns what the stop would leave unavailable. Partitions without a replica on the stopping
    /// nodes are ignored, whatever their state.
    pub fn assess<'a, Name>(
        &self,
        partitions: impl IntoIterator<Item = (Name, Partition<'a>)>,
    ) -> Assessment<Name> {
        let check = |(name, partition)| Some((name, self.check_partition(partition)?));
        Assessment {
            partitions: partitions.into_iter().filter_map(check).collect(),
            controllers: self.check_controllers(),
        }
    }

    fn check_partition(&self, partition: Partition<'_>) -> Option<Shortfall> {
        // Nothing depends on a new replica until it has joined the ISR.
        let is_copying = |id| partition.adding.contains(id) && !partition.in_sync.contains(id);
        let members = || partition.replicas.iter().filter(|id| !is_copying(id));
        if !members().any(|id| self.stopping.contains(id)) {
            return None;
        }
        let in_sync = partition.in_sync.iter().filter(|_| partition.has_leader);
        let remaining = self.remaining(in_sync, &self.live_brokers);
        // The leader's cap usually excludes all new replicas. Counting those in the ISR is also
        // safe for a writable partition whose leader includes them, as Kafka does.
        let required = partition.min_in_sync.min(members().count()).max(1);
        shortfall(members().count(), remaining, required)
    }

    fn check_controllers(&self) -> Option<Shortfall> {
        match &self.controllers {
            Controllers::Quorum { voters, caught_up } => {
                let remaining = self.remaining(voters.difference(&self.unavailable), caught_up);
                let mut shortfall = shortfall(voters.len(), remaining, voters.len() / 2 + 1)?;
                // Otherwise the quorum is already lost, and no leadership could be transferred.
                shortfall.is_unavoidable &= !voters.is_disjoint(&self.stopping);
                Some(shortfall)
            }
            Controllers::Zookeeper { brokers } => {
                let remaining = self.remaining(brokers.iter(), &self.live_brokers);
                shortfall(brokers.len(), remaining, 1)
            }
        }
    }

    fn remaining<'a>(
        &self,
        members: impl Iterator<Item = &'a BrokerId>,
        usable: &BTreeSet<BrokerId>,
    ) -> Vec<BrokerId> {
        let remains = |id: &&BrokerId| usable.contains(id) && !self.stopping.contains(id);
        members.filter(remains).copied().collect()
    }
}

fn shortfall(members: usize, remaining: Vec<BrokerId>, required: usize) -> Option<Shortfall> {
    (remaining.len() < required).then(|| Shortfall {
        is_unavoidable: members <= required && remaining.len() + 1 == members,
        remaining,
        required,
    })
}
