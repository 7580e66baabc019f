//! The transient faults that a history can inject.
//!
//! Most faults take a [`Target`] and a duration. Their variant names appear in the trace, so
//! renaming one changes the digests.

use std::collections::BTreeSet;
use std::time::Duration;

use environment_sim::{Crash, DiskOperation, Random};

use super::balancer::BalancerEvent;
use super::directories::DirectoryEvent;
use super::lasting_fault::LastingFault;
use super::tiering::StoreFault;

/// The node that a fault affects. Roles are resolved to a node when the fault is injected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Target {
    /// The node with this index.
    Node(usize),
    /// The leader of the first partition of the first topic.
    Leader,
    /// An in-sync follower of the same partition as [`Self::Leader`].
    Follower,
    /// An out-of-sync replica of the same partition as [`Self::Leader`].
    Behind,
    /// An ELR member of the same partition as [`Self::Leader`].
    Eligible,
    /// The active controller.
    Controller,
    /// A standby controller.
    Standby,
    /// The leader of a partition of the table topic.
    TableLeader(i32),
    /// An in-sync follower of a partition of the table topic.
    TableFollower(i32),
    /// The leader of a partition of `__consumer_offsets`.
    Coordinator(i32),
    /// The leader of a partition of the share group's topic.
    QueueLeader(i32),
    /// The leader of a partition of `__share_group_state`.
    ShareCoordinator(i32),
    /// The leader of the tiered topic with two replicas.
    ForkedLeader,
    /// The follower of the same partition as [`Self::ForkedLeader`], if it is in sync.
    ForkedFollower,
}

/// A change to the topics that the groups subscribe to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TopicChange {
    /// A permanent topic grows to this number of partitions.
    Grow(i32),
    /// The temporary topic is deleted if it exists, and created with this number of partitions.
    Recreate(i32),
    /// The temporary topic is deleted.
    Delete,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TransientDiskFault {
    /// One operation of this type fails.
    Fails(DiskOperation),
    /// The disk is full for this duration.
    Full(Duration),
    /// All operations are slow for this duration.
    Slow(Duration),
    /// The disk is very slow for this duration: flushes take longer than `replica.lag.time.max.ms`.
    KeepsNoPace(Duration),
    /// A bit flips in the flushed part of a log.
    BitFlip,
    /// Flushed sectors of a log were written to the wrong position.
    Misdirected,
    /// Flushed sectors of a log were never written.
    LostWrite,
    /// The node crashes and restarts with an empty disk.
    Gone(Duration),
    /// The node crashes and restarts with an old copy of its disk.
    Stale(Duration),
    /// The process crashes, and its volume is remounted without a reboot, losing unflushed data.
    Remounted(Duration),
    /// The index files of the transactional partitions are deleted while the node is down.
    LostIndexes(Duration),
    /// The process dies, and one bit of a transaction marker flips.
    CorruptMarker(Duration),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ZookeeperFault {
    /// A node's session expires.
    Expired(Target),
    /// A node cannot reach ZooKeeper for this duration.
    CutOff(Target, Duration),
    /// A majority of the ZooKeeper servers is down for this duration.
    NoMajority(Duration),
    /// An operator deletes `/controller`.
    ControllerRemoved,
    /// For this duration, ZooKeeper connections break at random, losing a request or a response.
    LosesReplies(Duration),
}

/// An injected fault or administrative change.
#[derive(Clone, PartialEq, Debug)]
pub enum Fault {
    /// A node crashes and restarts after this duration.
    Crash(Target, Crash, Duration),
    /// A node shuts down gracefully and restarts after this duration.
    Stop(Target, Duration),
    /// All nodes are restarted gracefully, one at a time.
    RollingRestart,
    /// All nodes crash at once.
    AllCrash(Crash, Duration),
    /// A process is paused, as with SIGSTOP and SIGCONT.
    Pause(Target, Duration),
    /// A process is slowed down. The first duration is the added delay; the second is how long the
    /// fault lasts.
    Slow(Target, Duration, Duration),
    /// A node can neither send nor receive.
    Isolate(Target, Duration),
    /// A node cannot receive.
    Deaf(Target, Duration),
    /// A node cannot send.
    Mute(Target, Duration),
    /// Two nodes cannot reach each other.
    CutPair(usize, usize, Duration),
    /// [`Target::Leader`] and [`Target::Follower`] cannot reach each other.
    CutFollower(Duration),
    /// Two followers of the first partition of the first topic cannot reach each other.
    CutFollowers(Duration),
    /// Packets from a node to the active controller are delayed for this duration.
    Unheard(Target, Duration),
    /// The network is partitioned into two halves, and only the last node can reach both.
    Bridge(Duration),
    /// All connections of a node are reset.
    Reset(Target),
    /// Connections randomly break, stall, slow down or are refused.
    BadNetwork(Duration),
    /// Old `AlterPartition` requests are delivered again.
    LateProposals,
    /// A follower loses its unflushed records and registers again before the controller receives
    /// the request to add it to the ISR (KIP-903).
    StaleExpansion,
    /// A node's wall clock jumps by this many milliseconds.
    ClockStep(Target, i64),
    /// A node's wall and monotonic clocks drift by this many parts per million.
    Drift(Target, i64),
    Disk(Target, TransientDiskFault),
    /// A node gets this corruption, and is isolated for this duration so that its repair fails.
    IsolatedCorruption(Target, TransientDiskFault, Duration),
    /// A ZooKeeper fault, if the cluster uses ZooKeeper.
    Ensemble(ZookeeperFault),
    /// The in-memory metadata store revokes the active controller's leadership.
    Deposed,
    /// The first partition of the first topic is reassigned.
    Reassign,
    CancelReassignment,
    ElectPreferred,
    /// `min.insync.replicas` of the first topic is set to this value.
    MinInSync(i32),
    /// A topic is created, and deleted after this duration.
    ShortTopic(Duration),
    /// A partition is added to the first topic.
    Grow,
    /// Deletes this percentage of the committed records in the first topic's first partition, or a
    /// random percentage if `None`.
    DeleteRecords(Option<u8>),
    /// Grants (`true`) or revokes the write permission on the ACL-protected topic.
    Permission(bool),
    SubscribedTopic(TopicChange),
    Balancer(BalancerEvent),
    /// A request for the log directories of the node with this index.
    Directory(usize, DirectoryEvent),
    /// The node with this index checks whether it can stop.
    StopCheck(usize),
    /// The object store has a fault for this duration. With a target, only that node's requests are
    /// affected.
    Store(Option<Target>, StoreFault, Duration),
    /// A fault that is tried again until it can be injected, instead of being skipped.
    Retried(Box<Self>),
}

impl Fault {
    #[must_use]
    pub fn retried(self) -> Self {
        Self::Retried(Box::new(self))
    }

    /// Returns the name of the fault's counter in the run statistics.
    #[must_use]
    pub fn class(&self) -> &'static str {
        match self {
            Self::Crash(_, Crash::Process, _) => "process crash",
            Self::Crash(_, Crash::Machine, _) => "machine crash",
            Self::AllCrash(Crash::Process, _) => "all processes crash",
            Self::AllCrash(Crash::Machine, _) => "all machines crash",
            Self::Stop(..) => "controlled shutdown",
            Self::RollingRestart => "rolling restart",
            Self::Pause(..) => "pause",
            Self::Slow(..) => "slow process",
            Self::Isolate(..) => "cut: isolated",
            Self::Deaf(..) | Self::Mute(..) => "cut: one way",
            Self::CutPair(..) => "cut: pair",
            Self::CutFollower(_) => "cut: follower from leader",
            Self::CutFollowers(_) => "cut: followers from each other",
            Self::Unheard(..) => "cut: one way to the controller",
            Self::LateProposals => "late proposals",
            Self::StaleExpansion => "stale ISR expansion",
            Self::Bridge(_) => "cut: bridge",
            Self::Reset(_) => "connections reset",
            Self::BadNetwork(_) => "bad network",
            Self::ClockStep(..) => "clock step",
            Self::Drift(..) => "clock drift",
            Self::Disk(_, fault) | Self::IsolatedCorruption(_, fault, _) => match fault {
                TransientDiskFault::Fails(DiskOperation::Read) => "disk: EIO on read",
                TransientDiskFault::Fails(DiskOperation::Write) => "disk: EIO on write",
                TransientDiskFault::Fails(_) => "disk: EIO on flush",
                TransientDiskFault::Full(_) => "disk: full",
                TransientDiskFault::Slow(_) => "disk: slow",
                TransientDiskFault::KeepsNoPace(_) => "disk: keeps no pace",
                TransientDiskFault::BitFlip => "disk: bit flip",
                TransientDiskFault::Misdirected => "disk: misdirected write",
                TransientDiskFault::LostWrite => "disk: lost write",
                TransientDiskFault::Gone(_) => "disk: lost",
                TransientDiskFault::Stale(_) => "disk: stale restore",
                TransientDiskFault::Remounted(_) => "disk: remounted",
                TransientDiskFault::LostIndexes(_) => "disk: lost indexes",
                TransientDiskFault::CorruptMarker(_) => "disk: corrupt marker",
            },
            Self::Ensemble(fault) => match fault {
                ZookeeperFault::Expired(_) => "ensemble: session expired",
                ZookeeperFault::CutOff(..) => "ensemble: cut off from it",
                ZookeeperFault::NoMajority(_) => "ensemble: no majority",
                ZookeeperFault::ControllerRemoved => "ensemble: /controller removed",
                ZookeeperFault::LosesReplies(_) => "ensemble: replies lost",
            },
            Self::Deposed => "store: controller deposed",
            Self::Reassign => "reassignment",
            Self::CancelReassignment => "reassignment cancelled",
            Self::ElectPreferred => "preferred election",
            Self::MinInSync(_) => "min.insync.replicas changed",
            Self::ShortTopic(_) => "topic made and deleted",
            Self::Grow => "partitions added",
            Self::DeleteRecords(_) => "records deleted",
            Self::Permission(true) => "permission given",
            Self::Permission(false) => "permission taken away",
            Self::SubscribedTopic(_) => "subscribed topic changed",
            Self::Balancer(event) => event.class(),
            Self::Directory(_, event) => event.class(),
            Self::StopCheck(_) => "stop check",
            Self::Store(_, fault, _) => fault.class(),
            Self::Retried(fault) => fault.class(),
        }
    }

    /// Returns the names of all fault classes.
    #[must_use]
    pub fn classes() -> BTreeSet<&'static str> {
        let target = Target::Leader;
        let zero = Duration::ZERO;
        let disk = [
            TransientDiskFault::Fails(DiskOperation::Read),
            TransientDiskFault::Fails(DiskOperation::Write),
            TransientDiskFault::Fails(DiskOperation::Flush),
            TransientDiskFault::Full(zero),
            TransientDiskFault::Slow(zero),
            TransientDiskFault::KeepsNoPace(zero),
            TransientDiskFault::BitFlip,
            TransientDiskFault::Misdirected,
            TransientDiskFault::LostWrite,
            TransientDiskFault::Gone(zero),
            TransientDiskFault::Stale(zero),
            TransientDiskFault::Remounted(zero),
            TransientDiskFault::LostIndexes(zero),
            TransientDiskFault::CorruptMarker(zero),
        ];
        let others = [
            Self::Crash(target, Crash::Process, zero),
            Self::Crash(target, Crash::Machine, zero),
            Self::AllCrash(Crash::Process, zero),
            Self::AllCrash(Crash::Machine, zero),
            Self::Stop(target, zero),
            Self::RollingRestart,
            Self::Pause(target, zero),
            Self::Slow(target, zero, zero),
            Self::Isolate(target, zero),
            Self::Deaf(target, zero),
            Self::CutPair(0, 1, zero),
            Self::CutFollower(zero),
            Self::CutFollowers(zero),
            Self::Unheard(target, zero),
            Self::LateProposals,
            Self::StaleExpansion,
            Self::Bridge(zero),
            Self::Reset(target),
            Self::BadNetwork(zero),
            Self::Deposed,
            Self::ClockStep(target, 0),
            Self::Drift(target, 0),
            Self::Reassign,
            Self::CancelReassignment,
            Self::ElectPreferred,
            Self::MinInSync(1),
            Self::ShortTopic(zero),
            Self::Grow,
            Self::DeleteRecords(None),
            Self::Permission(true),
            Self::Permission(false),
            Self::SubscribedTopic(TopicChange::Delete),
            Self::StopCheck(0),
        ];
        let zookeeper = [
            ZookeeperFault::Expired(target),
            ZookeeperFault::CutOff(target, zero),
            ZookeeperFault::NoMajority(zero),
            ZookeeperFault::ControllerRemoved,
            ZookeeperFault::LosesReplies(zero),
        ];
        let disk = disk.map(|fault| Self::Disk(target, fault).class());
        let zookeeper = zookeeper.map(|fault| Self::Ensemble(fault).class());
        (others.iter().map(Self::class).chain(disk).chain(zookeeper))
            .chain(LastingFault::CLASSES)
            .chain(StoreFault::ALL.map(StoreFault::class))
            .chain(BalancerEvent::CLASSES)
            .chain(DirectoryEvent::CLASSES)
            .collect()
    }
}

/// Returns a random target, with a bias towards leaders, followers and the active controller.
pub(super) fn random_target(random: &mut Random, nodes: usize) -> Target {
    match random.below(10) {
        0..3 => Target::Leader,
        3..5 => Target::Follower,
        5..7 => Target::Controller,
        _ => Target::Node(usize::try_from(random.below(nodes as u64)).unwrap_or(0)),
    }
}
