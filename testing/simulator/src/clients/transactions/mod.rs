//! Transactional producers, `read_committed` consumers, and the checks that transactions are
//! atomic.

mod atomicity;
mod consumer;
mod expiring;
mod ledger_reader;
mod offset_reader;
mod producer;
mod replica_reader;
mod script;
mod table;
mod wire;

use std::collections::BTreeMap;
use std::sync::Arc;

use history::Value;

pub(crate) use consumer::Content;
#[cfg(test)]
pub(crate) use consumer::LogEntry;
pub use expiring::EXPIRING_TOPIC;
pub(crate) use expiring::ExpiringHistory;
pub(crate) use ledger_reader::LedgerReader;
pub(crate) use offset_reader::OffsetReader;
pub(crate) use producer::TransactionalProducer;
pub use producer::TransactionalProducerSettings;
pub(crate) use replica_reader::{ReplicaReader, Scan};
pub use replica_reader::{ReplicaReaderSettings, ScannedPartition};
pub use script::Script;
#[cfg(test)]
pub(crate) use table::KeyedRecord;
pub use table::{IDLE_PARTITION, TABLE_PARTITIONS, TABLE_TOPIC};
pub(crate) use table::{TableHistory, TransactionStatus};

/// The topic that transactional producers write to.
pub const LEDGER_TOPIC: &str = "ledger";
pub const LEDGER_PARTITIONS: i32 = 3;

/// The outcome of a transaction, as known to its producer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TransactionOutcome {
    Committed,
    Aborted,
    /// The producer requested a commit but never received the result.
    Unknown,
}

/// A transaction that its producer has finished.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct FinishedTransaction {
    /// The value of all records of the transaction.
    pub(crate) value: Value,
    /// Number of records written to each partition.
    pub(crate) counts: BTreeMap<i32, usize>,
    /// The offset committed in the transaction, for the producer's own group.
    pub(crate) offset: Option<i64>,
    pub(crate) outcome: TransactionOutcome,
}

/// The writes to the `ledger` topic and the reads from it, as its clients observed them.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    /// Each producer's transactions appear in the order of completion.
    pub(crate) transactions: Vec<FinishedTransaction>,
    /// The records delivered to `read_committed` consumers, by partition and offset.
    pub(crate) delivered: BTreeMap<i32, BTreeMap<i64, Value>>,
    /// The records of the final read, by partition.
    pub(crate) final_read: BTreeMap<i32, Vec<(i64, Value)>>,
    /// The final committed offset of each producer's group, by producer number.
    pub(crate) offsets: BTreeMap<u32, Option<i64>>,
    /// Offsets at which different values were delivered.
    contradictions: Vec<String>,
}

impl Ledger {
    /// Records a delivery to a `read_committed` consumer.
    pub(crate) fn record_delivery(&mut self, partition: i32, offset: i64, value: Value) {
        let delivered = self.delivered.entry(partition).or_default();
        if let Some(before) = delivered.insert(offset, value)
            && before != value
        {
            self.contradictions.push(format!(
                "read_committed: {LEDGER_TOPIC}-{partition} had {before:?} at offset {offset}, and \
                 has {value:?} later"
            ));
        }
    }
}

/// Returns the group that a producer commits offsets for.
fn producer_group_id(number: u32) -> Arc<str> {
    format!("group-of-{number}").into()
}
