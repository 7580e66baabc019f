//! Responses and errors of the transaction coordinator.

use coordinator_core::WriteFailure;
use types::TopicPartition;

use crate::Producer;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionSuccess {
    /// The producer's new ID and epoch, or [`Producer::NONE`] if they are unchanged.
    pub producer: Producer,
    /// For a verification request, the partitions that are not part of the transaction.
    pub missing_partitions: Vec<TopicPartition>,
}

impl TransactionSuccess {
    /// Success without a new producer ID or epoch.
    pub(crate) const UNCHANGED: Self = Self::with_producer(Producer::NONE);

    pub(crate) const fn with_producer(producer: Producer) -> Self {
        Self {
            producer,
            missing_partitions: Vec::new(),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TransactionError {
    /// The timeout is not positive or exceeds `transaction.max.timeout.ms`.
    InvalidTimeout,
    /// The transactional ID is unknown or belongs to a different producer ID.
    InvalidProducerIdMapping,
    /// A newer producer has taken over the transactional ID.
    ProducerFenced,
    /// The previous transaction is still completing. Retriable.
    ConcurrentTransactions,
    /// The commit or abort is not valid in the transaction's current state.
    InvalidState,
    /// A new producer ID is needed, but the broker has none available.
    NoProducerId,
    /// Too few replicas are in sync, or replication timed out. Retriable.
    NotAvailable,
    /// Another broker is the coordinator of this transactional ID.
    NotCoordinator,
    /// The log rejected the record.
    NotAppended,
}

impl From<WriteFailure> for TransactionError {
    fn from(failure: WriteFailure) -> Self {
        match failure {
            WriteFailure::NotAvailable | WriteFailure::TimedOut => Self::NotAvailable,
            WriteFailure::NotCoordinator => Self::NotCoordinator,
            _ => Self::NotAppended,
        }
    }
}
