//! Transaction states, with their Kafka names and log encoding.

/// The state of a transactional ID.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    /// The producer is initialized but has not started a transaction.
    Empty,
    /// A transaction is open.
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

/// Each state with its code in the log and its Kafka name.
const STATES: [(State, i8, &str); 6] = [
    (State::Empty, 0, "Empty"),
    (State::Ongoing, 1, "Ongoing"),
    (State::PrepareCommit, 2, "PrepareCommit"),
    (State::PrepareAbort, 3, "PrepareAbort"),
    (State::CompleteCommit, 4, "CompleteCommit"),
    (State::CompleteAbort, 5, "CompleteAbort"),
];
/// Kafka state names that this coordinator never reports.
const UNUSED_STATE_NAMES: [&str; 2] = ["Dead", "PrepareEpochFence"];

impl State {
    /// Returns the state's code in the log.
    #[must_use]
    pub fn code(self) -> i8 {
        let mut states = STATES.iter();
        let entry = states.find(|(state, ..)| *state == self);
        entry.map_or(-1, |(_, number, _)| *number)
    }

    /// Returns the state for a code from the log.
    #[must_use]
    pub fn from_code(number: i8) -> Option<Self> {
        let mut states = STATES.iter();
        let entry = states.find(|(_, candidate, _)| *candidate == number);
        entry.map(|(state, ..)| *state)
    }

    /// Returns Kafka's name for the state.
    #[must_use]
    pub fn name(self) -> &'static str {
        let mut states = STATES.iter();
        let entry = states.find(|(state, ..)| *state == self);
        entry.map_or("", |(.., name)| name)
    }

    /// Returns the names of all Kafka transaction states.
    pub fn names() -> impl Iterator<Item = &'static str> {
        STATES
            .iter()
            .map(|(.., name)| *name)
            .chain(UNUSED_STATE_NAMES)
    }

    #[must_use]
    pub fn is_known_name(name: &str) -> bool {
        Self::names().any(|candidate| candidate == name)
    }

    /// Returns whether the outcome is decided and the markers are being written.
    #[must_use]
    pub fn is_ending(self) -> bool {
        matches!(self, Self::PrepareCommit | Self::PrepareAbort)
    }

    /// Returns whether the last transaction is complete and no new one has started.
    #[must_use]
    pub fn has_ended(self) -> bool {
        matches!(self, Self::CompleteCommit | Self::CompleteAbort)
    }
}
