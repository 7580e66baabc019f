//! The result type of all controller operations.

use metadata::Record;

/// The records to append and the response to send. The decision takes effect only when the records
/// are committed.
#[derive(Clone, PartialEq, Debug)]
#[must_use]
pub struct Decision<T> {
    /// The records in commit order. They are committed atomically if the store supports it. If
    /// [`Decision::is_splittable`] is set, the store may commit only a prefix, and the rest is
    /// decided again.
    pub records: Vec<Record>,
    /// The response, sent once the records are committed, or immediately if there are none.
    pub outcome: T,
    /// Whether it is safe to commit only a prefix of the records.
    pub is_splittable: bool,
}

impl<T> Decision<T> {
    /// Creates a decision whose records must be committed together.
    pub fn atomic(records: Vec<Record>, outcome: T) -> Self {
        Self {
            records,
            outcome,
            is_splittable: false,
        }
    }

    /// Creates a decision whose records need not be committed together: the store may commit any
    /// prefix of them.
    pub fn splittable(records: Vec<Record>, outcome: T) -> Self {
        Self {
            records,
            outcome,
            is_splittable: true,
        }
    }

    pub fn no_change(outcome: T) -> Self {
        Self::atomic(Vec::new(), outcome)
    }
}
