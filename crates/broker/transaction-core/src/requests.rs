//! What producers and partition leaders ask for.

use types::TopicPartition;

use crate::{Producer, TransactionVersion, TransactionalId};

/// A producer begins, or goes on after an error.
#[derive(Clone, Debug)]
pub struct InitProducer {
    /// Its transactional id.
    pub id: TransactionalId,
    /// How long its transactions may take.
    pub timeout_ms: i32,
    /// What the producer has been so far (KIP-360): it is fenced if another one has begun meanwhile.
    pub expected: Option<Producer>,
}

/// Partitions become part of a transaction.
#[derive(Clone, Debug)]
pub struct AddPartitions {
    /// Whose.
    pub id: TransactionalId,
    /// The producer.
    pub producer: Producer,
    /// The partitions.
    pub partitions: Vec<TopicPartition>,
    /// What the client speaks.
    pub version: TransactionVersion,
}

/// A leader asks whether partitions are part of a transaction.
#[derive(Clone, Debug)]
pub struct VerifyPartitions {
    /// Whose.
    pub id: TransactionalId,
    /// The producer.
    pub producer: Producer,
    /// The partitions.
    pub partitions: Vec<TopicPartition>,
}

/// A transaction is to end.
#[derive(Clone, Debug)]
pub struct EndTransaction {
    /// Whose.
    pub id: TransactionalId,
    /// The producer.
    pub producer: Producer,
    /// Whether it is committed.
    pub is_commit: bool,
    /// What the client speaks.
    pub version: TransactionVersion,
}

impl AddPartitions {
    /// Whether another request is about the same transaction.
    pub(crate) fn is_same_transaction(&self, other: &Self) -> bool {
        (self.producer, self.version) == (other.producer, other.version)
    }
}
