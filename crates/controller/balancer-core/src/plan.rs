//! The planner's output.

use std::fmt;

use types::{BrokerId, TopicPartition};

use crate::Obstacle;

/// The goal that a move serves, from the most to the least urgent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reason {
    Repair,
    Drain,
    Racks,
    DiskLimit,
    Replicas,
    Leaders,
    DiskSpread,
}

impl Reason {
    pub const ALL: [Self; 7] = [
        Self::Repair,
        Self::Drain,
        Self::Racks,
        Self::DiskLimit,
        Self::Replicas,
        Self::Leaders,
        Self::DiskSpread,
    ];

    /// Returns the stable name that logs, metrics and JSON use.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Repair => "repair",
            Self::Drain => "drain",
            Self::Racks => "racks",
            Self::DiskLimit => "disk-limit",
            Self::Replicas => "replicas",
            Self::Leaders => "leaders",
            Self::DiskSpread => "disk-spread",
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Everything that remains to be done once the ongoing reassignments have finished.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Plan {
    /// At most one move per partition, the most urgent first.
    pub moves: Vec<Move>,
    /// The steps to take now, within the concurrency limits. At most one per partition.
    pub steps: Vec<Step>,
    pub obstacles: Vec<Obstacle>,
    /// The load of each broker before and after the plan, ordered by ID.
    pub brokers: Vec<BrokerOutcome>,
    /// Number of ongoing reassignments, whoever started them.
    pub ongoing_moves: u64,
    /// Number of ongoing reassignments that are copying and making progress.
    pub copying_moves: u64,
    /// Bytes that the ongoing reassignments have yet to copy.
    pub ongoing_bytes: u64,
}

/// The complete change to one partition, which may take several steps.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Move {
    pub partition: TopicPartition,
    /// The replicas once the ongoing reassignment, if any, has finished.
    pub from: Vec<BrokerId>,
    /// The final replicas, preferred leader first. Equal to `from` if only an election is needed.
    pub to: Vec<BrokerId>,
    /// The most urgent goal that the move serves.
    pub reason: Reason,
    /// Bytes to copy. Zero if the partition's size is unknown.
    pub bytes: u64,
}

impl Move {
    /// Returns the brokers that get a new replica.
    pub fn added(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }

    /// Returns the brokers that lose their replica.
    pub fn removed(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.from.iter().copied().filter(|id| !self.to.contains(id))
    }
}

/// One operation for the controller to commit.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    pub partition: TopicPartition,
    /// The replicas that the planner saw. The step must be skipped if they have changed since.
    pub expected_replicas: Vec<BrokerId>,
    pub action: Action,
    pub reason: Reason,
    /// Bytes to copy. Zero if the partition's size is unknown.
    pub bytes: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Reassigns the partition to these replicas, of which at most one is new. If none is new,
    /// only the order changes. The next plan elects the preferred leader where necessary.
    Reassign(Vec<BrokerId>),
    /// Cancels the ongoing reassignment. The leader is one of the original replicas.
    Cancel,
    /// Elects the preferred leader, which is in the ISR.
    ElectPreferred,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerOutcome {
    pub id: BrokerId,
    pub draining: bool,
    /// The current load, including replicas that are being added or removed.
    pub before: Load,
    pub after: Load,
    /// Bytes that the broker receives for the plan's moves.
    pub bytes_in: u64,
    /// Bytes that the broker sends for the plan's moves, as the current leader.
    pub bytes_out: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Load {
    pub replicas: u64,
    pub leaders: u64,
    pub bytes: u64,
}

impl Plan {
    /// Returns the bytes that the moves copy, excluding ongoing reassignments.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        let sizes = self.moves.iter().map(|planned| planned.bytes);
        sizes.fold(0, u64::saturating_add)
    }

    /// Returns whether nothing is planned or in progress. Obstacles may remain.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.moves.is_empty() && self.steps.is_empty() && self.ongoing_moves == 0
    }

    /// Returns the obstacles that keep a draining broker from ever becoming empty: too few
    /// brokers, racks or bytes. A request to drain should be rejected if there are any.
    pub fn drain_blockers(&self, broker: BrokerId) -> impl Iterator<Item = &Obstacle> {
        let obstacles = self.obstacles.iter();
        obstacles.filter(move |obstacle| obstacle.blocks_drain_of(broker))
    }
}
