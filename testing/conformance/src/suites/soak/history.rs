//! The operations of the soak test's clients, and the outcomes that the brokers reported.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::topics::Partition;

/// The outcome of an operation, which is a transaction, a non-transactional batch or an offset
/// commit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    /// The broker acknowledged the operation.
    Committed,
    /// The producer never requested a commit of the transaction.
    Aborted,
    /// The operation may have taken effect, but only as a whole.
    Unknown,
}

/// A record that a producer sent.
#[derive(Clone, Debug)]
pub(super) struct Write {
    /// Index into [`History::outcomes`].
    pub(super) operation: usize,
    pub(super) partition: Partition,
    pub(super) key: Bytes,
    /// `None` for a tombstone.
    pub(super) value: Option<Bytes>,
    pub(super) timestamp_ms: i64,
    /// The acknowledged offset.
    pub(super) offset: Option<i64>,
}

/// All operations of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) outcomes: Vec<Outcome>,
    /// Each record carries its index in this list as a header.
    pub(super) writes: Vec<Write>,
    /// For each group and partition of the `LEDGER` topic, the operations that committed an offset,
    /// in order. Each operation commits its own number as the offset.
    pub(super) commits: BTreeMap<(String, i32), Vec<usize>>,
}

impl History {
    /// Adds an operation with its initial outcome and returns its number.
    pub(super) fn begin(&mut self, outcome: Outcome) -> usize {
        self.outcomes.push(outcome);
        self.outcomes.len() - 1
    }

    /// Records that `operation` is about to commit an offset.
    pub(super) fn add_commit(&mut self, group: &str, partition: i32, operation: usize) {
        self.commits
            .entry((group.to_owned(), partition))
            .or_default()
            .push(operation);
    }

    /// Returns the offset after the last acknowledged record of a partition.
    pub(super) fn acknowledged_end(&self, partition: Partition) -> i64 {
        let writes = self
            .writes
            .iter()
            .filter(|write| write.partition == partition);
        writes
            .filter_map(|write| write.offset)
            .max()
            .map_or(0, |last| last + 1)
    }
}
