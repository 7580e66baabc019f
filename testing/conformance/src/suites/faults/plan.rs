//! Fault plans: which fault hits which node at what time, and the cluster setup that this needs.

use std::fmt;

/// A node's role in the test topic when the topic is created.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    /// Leads all partitions.
    Leader,
    Follower,
    /// The second follower.
    Other,
}

/// A fault of one node, or of a service that all nodes use. It lasts until it is repaired.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fault {
    /// SIGKILL.
    Kill,
    /// SIGKILL, followed immediately by a start.
    KillAndRestart,
    /// SIGTERM.
    Stop,
    /// Stops the node with SIGTERM, restarts it, and waits until all replicas are in sync.
    Restart,
    /// [`Fault::Restart`] of every node, in the order of their IDs.
    RollingRestart,
    /// SIGSTOP.
    Pause,
    /// Drops all packets from and to the node.
    Isolate,
    /// Drops all packets from the node.
    DropOutgoing,
    /// Drops all packets to the node.
    DropIncoming,
    /// Drops packets between two nodes in both directions. Clients reach both.
    PartitionFrom(Role),
    /// Drops packets from the node to one other node.
    DropPacketsTo(Role),
    /// Prevents one node from fetching from this node. Controller traffic is unaffected.
    BlockFetchesOf(Role),
    /// Limits incoming traffic, in kbit/s.
    SlowLink(u32),
    /// Makes every DNS lookup of every node take five seconds.
    SilenceNameServer,
    /// Removes the host and starts the node under the same name at a new address.
    ReplaceHost,
    /// Moves leadership back to the original leader.
    ElectPreferred,
    FillDisk,
    /// Makes flushes of the test topic's files fail with EIO.
    FailFlushes,
    /// Delays every flush by this many milliseconds.
    SlowFlushes(u32),
    HangFlushes,
    /// Flips a bit in the middle of the oldest segment of each partition.
    CorruptLog,
    /// Shifts the wall clock by an offset in libfaketime's format. The monotonic clock is
    /// unchanged.
    ShiftClock(&'static str),
    KillZookeeperLeader,
    KillZookeeperFollower,
    KillAllZookeepers,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    /// Time after the first step, not counting the time that earlier steps take to inject.
    pub(super) at_ms: u64,
    pub(super) role: Role,
    pub(super) fault: Fault,
}

/// The environment and topic settings that a fault needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Setup {
    Plain,
    /// Every record is flushed before it is acknowledged.
    Flushed,
    /// Like `Flushed`, with the metadata log in a separate directory.
    TwoDisks,
    /// Each node has its own 2 GB file system.
    SmallDisks,
    /// Segments are 1 MiB and are flushed when they roll. The scrubber runs every second.
    SmallSegments,
    /// Each node has its own wall clock. Segments are 1 MiB and are retained for one hour.
    FakeClocks,
    /// Controllers and ZooKeeper are addressed by host name.
    HostNames,
}

/// A sequence of faults in a cluster of three nodes, each a broker and a controller.
#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    pub(super) name: &'static str,
    /// The role of the active controller.
    pub(super) controller: Role,
    pub(super) steps: &'static [Step],
    pub(super) setup: Setup,
    /// Whether writes may stall for as long as the faults last.
    pub(super) allows_outage: bool,
}

pub(super) const fn at(at_ms: u64, role: Role, fault: Fault) -> Step {
    Step { at_ms, role, fault }
}

pub(super) const fn now(role: Role, fault: Fault) -> Step {
    at(0, role, fault)
}

pub(super) const fn plan(name: &'static str, controller: Role, steps: &'static [Step]) -> Plan {
    Plan {
        name,
        controller,
        steps,
        setup: Setup::Plain,
        allows_outage: false,
    }
}

impl Plan {
    pub(super) const fn with_setup(self, setup: Setup) -> Self {
        Self { setup, ..self }
    }

    pub(super) const fn allow_outage(self) -> Self {
        Self {
            allows_outage: true,
            ..self
        }
    }

    pub(super) fn has_fault(&self, predicate: impl Fn(Fault) -> bool) -> bool {
        self.steps.iter().any(|step| predicate(step.fault))
    }

    pub(super) fn is_flushed(&self) -> bool {
        matches!(self.setup, Setup::Flushed | Setup::TwoDisks)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Leader => "the leader",
            Self::Follower => "a follower",
            Self::Other => "the other follower",
        })
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.at_ms > 0 {
            write!(f, "after {} ms ", self.at_ms)?;
        }
        let node = self.role;
        match self.fault {
            Fault::Kill => write!(f, "{node} is killed"),
            Fault::KillAndRestart => write!(f, "{node} is killed and restarted"),
            Fault::Stop => write!(f, "{node} shuts down cleanly"),
            Fault::Restart => write!(f, "{node} restarts cleanly"),
            Fault::RollingRestart => write!(f, "all nodes restart cleanly, one at a time"),
            Fault::Pause => write!(f, "{node} is paused"),
            Fault::Isolate => write!(f, "{node} is isolated from all nodes and clients"),
            Fault::DropOutgoing => write!(f, "packets from {node} are dropped"),
            Fault::DropIncoming => write!(f, "packets to {node} are dropped"),
            Fault::PartitionFrom(peer) => write!(f, "{node} is partitioned from {peer}"),
            Fault::DropPacketsTo(peer) => write!(f, "packets from {node} to {peer} are dropped"),
            Fault::BlockFetchesOf(peer) => write!(f, "{peer} cannot fetch from {node}"),
            Fault::SlowLink(rate) => write!(f, "{node} receives {rate} kbit/s"),
            Fault::SilenceNameServer => write!(f, "the name server stops responding"),
            Fault::ReplaceHost => write!(f, "{node} is replaced at a new address"),
            Fault::ElectPreferred => write!(f, "leadership moves back to {node}"),
            Fault::FillDisk => write!(f, "the disk of {node} is full"),
            Fault::FailFlushes => write!(f, "flushes on {node} fail with EIO"),
            Fault::SlowFlushes(ms) => write!(f, "flushes on {node} take {ms} ms longer"),
            Fault::HangFlushes => write!(f, "flushes on {node} hang"),
            Fault::CorruptLog => write!(f, "the oldest segments on {node} are corrupted"),
            Fault::ShiftClock(offset) => write!(f, "the clock of {node} jumps by {offset}"),
            Fault::KillZookeeperLeader => write!(f, "the ZooKeeper leader is killed"),
            Fault::KillZookeeperFollower => write!(f, "a ZooKeeper follower is killed"),
            Fault::KillAllZookeepers => write!(f, "all ZooKeeper servers are killed"),
        }
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for step in self.steps {
            write!(f, "{step}; ")?;
        }
        let setup = match self.setup {
            Setup::Flushed => "; `flush.messages=1`",
            Setup::TwoDisks => "; `flush.messages=1`, metadata on another disk",
            Setup::SmallSegments => "; 1 MiB segments",
            Setup::FakeClocks => "; 1 MiB segments, one hour of retention",
            Setup::Plain | Setup::SmallDisks | Setup::HostNames => "",
        };
        let outage = if self.allows_outage { " (outage)" } else { "" };
        write!(
            f,
            "{} is the active controller{setup}{outage}",
            self.controller
        )
    }
}
