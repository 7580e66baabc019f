//! The planner's input: a description of the cluster, and the options.

use std::time::Duration;

use types::{BrokerId, PartitionIndex, TopicName};

use crate::Reason;

/// How long [`Partition::moved_by`] stays set after a reassignment has ended.
pub const REST_PERIOD: Duration = Duration::from_secs(6 * 60 * 60);

/// How long a copy may make no progress before it is reported as an obstacle.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// A snapshot of a cluster. The order of brokers, topics and partitions does not affect the plan.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Cluster {
    /// All known brokers, alive or not. A broker that has replicas but is not listed counts as
    /// having just gone down, and cannot be drained.
    pub brokers: Vec<Broker>,
    pub topics: Vec<Topic>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Broker {
    pub id: BrokerId,
    /// A broker without a rack counts as a rack of its own.
    pub rack: Option<String>,
    /// How long the broker has been fenced or shutting down, or `None` if it is alive.
    pub down_for: Option<Duration>,
    /// Whether to replace its lost replicas without delay, whatever the goals, and even during a
    /// wide outage.
    pub repair_now: bool,
    /// Whether all replicas must leave the broker.
    pub draining: bool,
    /// Whether all of its log directories are cordoned. It keeps its replicas but gets no more.
    pub cordoned: bool,
    /// Whether replicas were recently moved off a failed or slow disk of the broker. Like a broker
    /// that has such replicas now, it gets new ones only if no other broker can take them.
    pub had_disk_failure: bool,
    /// Its online log directories. Empty if their sizes are unknown.
    pub directories: Vec<Directory>,
}

/// The size of the volume that holds a log directory, as DescribeLogDirs reports it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Directory {
    pub total_bytes: u64,
    pub usable_bytes: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Topic {
    pub name: TopicName,
    /// Whether the topic's replicas move only for repairs and drains.
    pub excluded: bool,
    pub partitions: Vec<Partition>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Partition {
    pub index: PartitionIndex,
    /// All replicas, including those being added or removed, with the preferred leader first.
    pub replicas: Vec<BrokerId>,
    pub isr: Vec<BrokerId>,
    pub leader: Option<BrokerId>,
    pub adding: Vec<BrokerId>,
    pub removing: Vec<BrokerId>,
    pub failed: Vec<FailedReplica>,
    /// Size of the leader's replica, if known.
    pub size_bytes: Option<u64>,
    /// Bytes that the replicas in `adding` have already copied, in total.
    pub copied_bytes: u64,
    /// The replicas that the ongoing reassignment waits for, and whose size has not changed for
    /// [`STALL_TIMEOUT`].
    pub stalled: Vec<BrokerId>,
    /// Whether a broken link between brokers keeps the preferred leader from being elected.
    pub is_preferred_unreachable: bool,
    /// Who started the ongoing reassignment, or one that ended within [`REST_PERIOD`]. `None` if
    /// there was none, or if it is unknown, as after a controller failover.
    pub moved_by: Option<Mover>,
}

/// A replica in a failed log directory of a live broker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FailedReplica {
    pub broker: BrokerId,
    pub failed_for: Duration,
}

/// The initiator of a reassignment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mover {
    /// An operator or another tool. The optional goals leave the partition as it is.
    Operator,
    Balancer(Reason),
}

/// The goals to plan for. Each variant includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Goals {
    /// Only drain brokers.
    Drain,
    /// Also replace lost replicas, spread replicas over racks and enforce the disk limit.
    Repair,
    /// Also the optional goals: even replica counts, leader counts and disk usage.
    All,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Options {
    pub goals: Goals,
    /// How long a broker must be down, or a directory failed, before its replicas are replaced.
    pub repair_after: Duration,
    /// Whether repairs will start without a request once the delay has passed. This affects only
    /// the remedies.
    pub repairs_automatically: bool,
    /// Whether a broker or the controller started recently, which pauses rack placement and the
    /// optional goals.
    pub settling: bool,
}

impl Options {
    /// Returns options with a repair delay of 15 minutes.
    #[must_use]
    pub const fn new(goals: Goals) -> Self {
        Self {
            goals,
            repair_after: Duration::from_secs(15 * 60),
            repairs_automatically: !matches!(goals, Goals::Drain),
            settling: false,
        }
    }
}

impl Partition {
    #[must_use]
    pub fn is_reassigning(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    /// Returns the replicas that remain once the ongoing reassignment, if any, has finished.
    pub fn final_replicas(&self) -> impl Iterator<Item = BrokerId> + '_ {
        let replicas = self.replicas.iter().copied();
        replicas.filter(|replica| !self.removing.contains(replica))
    }
}
