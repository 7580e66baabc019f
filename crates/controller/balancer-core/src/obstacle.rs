//! The reasons why a goal cannot be met yet, and their remedies.

use std::fmt;

use serde::{Deserialize, Serialize};
use types::BrokerId;

/// A condition that keeps the balancer from meeting a goal. A plan has at most one per kind and
/// broker. It carries its own text, so that a client can show kinds that it does not know.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Obstacle {
    pub kind: ObstacleKind,
    /// The broker concerned, if there is exactly one.
    pub broker: Option<i32>,
    /// Number of partitions affected, or zero if it does not apply.
    pub partitions: u64,
    pub problem: String,
    pub remedy: String,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ObstacleKind {
    /// Replicas must leave a broker, but every eligible broker already has one.
    TooFewBrokers,
    /// Draining a broker would leave partitions in fewer racks.
    TooFewRacks,
    /// Replicas must leave a broker, but no other broker has enough disk space.
    NoSpace,
    /// Partitions must move but have no leader to copy from.
    NoLeader,
    /// So many brokers are down that repairs wait for the operator.
    WideOutage,
    /// Replicas on a live broker have stopped catching up, so their reassignments cannot finish.
    CopyStalled,
    /// A broker should lead partitions, but other brokers cannot reach it.
    LeaderUnreachable,
    /// Rack placement pauses because only some brokers have a rack.
    RackMissing,
    /// The planner has failed because of a bug. Only controllers of release 0.3.0 report this.
    PlannerFailed,
    /// A broker stays above the disk limit, or has no room for its share of the replicas.
    DiskFull,
    /// A broker is down, and its replicas are not being replaced yet.
    BrokerDown,
    /// A log directory has failed, and its replicas are not being replaced yet.
    DirectoryFailed,
    /// The optional goals pause because replicas are out of sync.
    OutOfSync,
    /// Rack placement and the optional goals pause because a node started recently.
    Settling,
    /// The optional goals give a broker no replicas because one of its disks failed or was slow.
    RecentDiskFailure,
    /// A broker has not reported its disk usage.
    SizesUnknown,
    /// The optional goals skip partitions that an operator reassigned recently.
    RecentlyReassigned,
    /// A kind that a later version introduced.
    #[default]
    #[serde(other)]
    Unknown,
}

impl ObstacleKind {
    /// Returns whether the obstacle normally clears without an operator's intervention.
    #[must_use]
    pub const fn is_temporary(self) -> bool {
        matches!(self, Self::OutOfSync | Self::Settling) || self.is_harmless()
    }

    /// Returns whether the balancer can become idle while the obstacle remains.
    pub(crate) const fn is_harmless(self) -> bool {
        matches!(self, Self::SizesUnknown | Self::RecentDiskFailure)
    }
}

impl Obstacle {
    pub(crate) fn blocks_drain_of(&self, broker: BrokerId) -> bool {
        use ObstacleKind::{NoSpace, TooFewBrokers, TooFewRacks};
        self.broker == Some(broker.0) && matches!(self.kind, TooFewBrokers | TooFewRacks | NoSpace)
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.problem, self.remedy)
    }
}
