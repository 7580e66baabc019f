//! Where a transactional id is between two transactions.

/// The state of a transactional id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    /// The producer is initialized, and has no transaction yet.
    Empty,
    /// A transaction has partitions.
    Ongoing,
    /// The transaction will be committed.
    PrepareCommit,
    /// The transaction will be aborted.
    PrepareAbort,
    /// The last transaction was committed in all partitions.
    CompleteCommit,
    /// The last transaction was aborted in all partitions.
    CompleteAbort,
}

/// Each with its number in the log and its name.
const STATES: [(State, i8, &str); 6] = [
    (State::Empty, 0, "Empty"),
    (State::Ongoing, 1, "Ongoing"),
    (State::PrepareCommit, 2, "PrepareCommit"),
    (State::PrepareAbort, 3, "PrepareAbort"),
    (State::CompleteCommit, 4, "CompleteCommit"),
    (State::CompleteAbort, 5, "CompleteAbort"),
];
/// States that Kafka has names for, and that no transactional id is seen in.
const NEVER_SEEN: [&str; 2] = ["Dead", "PrepareEpochFence"];

impl State {
    /// The number in the log.
    #[must_use]
    pub fn number(self) -> i8 {
        let mut states = STATES.iter();
        let found = states.find(|(state, ..)| *state == self);
        found.map_or(-1, |(_, number, _)| *number)
    }

    /// The state of a number in the log.
    #[must_use]
    pub fn from_number(number: i8) -> Option<Self> {
        let mut states = STATES.iter();
        let found = states.find(|(_, known, _)| *known == number);
        found.map(|(state, ..)| *state)
    }

    /// Kafka's name for it.
    #[must_use]
    pub fn name(self) -> &'static str {
        let mut states = STATES.iter();
        let found = states.find(|(state, ..)| *state == self);
        found.map_or("", |(.., name)| name)
    }

    /// The names of all states that Kafka has.
    pub fn names() -> impl Iterator<Item = &'static str> {
        STATES.iter().map(|(.., name)| *name).chain(NEVER_SEEN)
    }

    /// Whether Kafka has a state of this name.
    #[must_use]
    pub fn is_name(name: &str) -> bool {
        Self::names().any(|known| known == name)
    }

    /// Whether the markers of a transaction are being written.
    #[must_use]
    pub fn is_ending(self) -> bool {
        matches!(self, Self::PrepareCommit | Self::PrepareAbort)
    }

    /// Whether the last transaction has ended, and no other one has begun.
    #[must_use]
    pub fn has_ended(self) -> bool {
        matches!(self, Self::CompleteCommit | Self::CompleteAbort)
    }
}
