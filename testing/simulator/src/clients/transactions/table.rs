//! Client-side record of the writes to `table`, a compacted topic that transactions write to.

use std::collections::BTreeMap;

use history::Value;

/// The compacted topic that transactions write to.
pub const TABLE_TOPIC: &str = "table";
/// Number of partitions of the table topic. Partition 0 is written continuously.
pub const TABLE_PARTITIONS: i32 = 2;
/// The partition used for long transactions. In partition 0 they would block compaction.
pub const IDLE_PARTITION: i32 = 1;

/// A record of the table topic. Unless it is a tombstone, its value identifies its transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct KeyedRecord {
    pub(crate) key: u64,
    pub(crate) is_tombstone: bool,
}

/// The state of a transaction as its producer knows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TransactionStatus {
    Open,
    /// The commit was requested, and its result is unknown.
    CommitRequested,
    Committed,
    Aborted,
}

/// The acknowledged writes and the status of their transactions.
///
/// A producer commits only after all its batches are acknowledged, so `writes` includes every
/// record that a `read_committed` consumer may receive.
#[derive(Debug, Default)]
pub(crate) struct TableHistory {
    /// Each record and its transaction, by partition and offset.
    pub(crate) writes: BTreeMap<(i32, i64), (KeyedRecord, Value)>,
    /// Also has the transactions of the expiring topic.
    pub(crate) statuses: BTreeMap<Value, TransactionStatus>,
}

impl TableHistory {
    pub(crate) fn status(&self, transaction: Value) -> TransactionStatus {
        let status = self.statuses.get(&transaction).copied();
        status.unwrap_or(TransactionStatus::Open)
    }
}
