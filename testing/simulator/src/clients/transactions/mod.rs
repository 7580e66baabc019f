//! Clients that write in transactions, those that read only what was committed, and what has to be true of both.

mod consumer;
mod judge;
mod ledger_reader;
mod offset_reader;
mod replica_reader;
mod script;
mod table;
mod transactor;
mod wire;

use std::collections::BTreeMap;
use std::sync::Arc;

use history::Value;

pub(crate) use consumer::Content;
#[cfg(test)]
pub(crate) use consumer::LogEntry;
pub(crate) use ledger_reader::LedgerReader;
pub(crate) use offset_reader::OffsetReader;
pub(crate) use replica_reader::{ReplicaReader, Scan};
pub use replica_reader::{ReplicaReaderSettings, ScannedPartition};
pub use script::Script;
#[cfg(test)]
pub(crate) use table::KeyedRecord;
pub use table::{IDLE_PARTITION, TABLE, TABLE_PARTITIONS};
pub(crate) use table::{TableHistory, TransactionStatus};
pub(crate) use transactor::Transactor;
pub use transactor::TransactorSettings;

/// The topic that transactions write into.
pub const LEDGER: &str = "ledger";
/// Its partitions.
pub const LEDGER_PARTITIONS: i32 = 3;

/// How a transaction ended, as far as its producer knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ending {
    Committed,
    Aborted,
    /// It asked for the commit, and never heard what came of it.
    Unknown,
}

/// A transaction that is over for its producer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Written {
    /// The same value in every partition.
    pub(crate) value: Value,
    /// How often it was written to each partition.
    pub(crate) counts: BTreeMap<i32, usize>,
    /// The offset that was committed with it, for a group of the producer's own.
    pub(crate) offset: Option<i64>,
    pub(crate) ending: Ending,
}

/// What clients know of transactions.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    /// In the order in which each producer has ended them.
    pub(crate) written: Vec<Written>,
    /// What readers of committed records were given, by partition and offset.
    pub(crate) delivered: BTreeMap<i32, BTreeMap<i64, Value>>,
    /// What was read in the end.
    pub(crate) last: BTreeMap<i32, Vec<(i64, Value)>>,
    /// The offsets of the producers' groups in the end, by the number of the producer.
    pub(crate) offsets: BTreeMap<u32, Option<i64>>,
    /// What readers were given that others were not.
    contradictions: Vec<String>,
}

impl Ledger {
    /// Notes a record that a reader of committed records was given.
    pub(crate) fn deliver(&mut self, partition: i32, offset: i64, value: Value) {
        let delivered = self.delivered.entry(partition).or_default();
        if let Some(before) = delivered.insert(offset, value)
            && before != value
        {
            self.contradictions.push(format!(
                "read_committed: {LEDGER}-{partition} had {before:?} at offset {offset}, and has {value:?} later"
            ));
        }
    }
}

/// The group that a producer commits offsets for.
fn group_of(number: u32) -> Arc<str> {
    format!("group-of-{number}").into()
}
