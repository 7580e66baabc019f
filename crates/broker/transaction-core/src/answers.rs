//! What requests are answered.

use coordinator_core::NotCommitted;
use types::TopicPartition;

use crate::Producer;

/// A request has succeeded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Granted {
    /// What the producer is from now on; [`Producer::NONE`] where it stays what it is.
    pub producer: Producer,
    /// Of the partitions that were to be verified: those that are not part of the transaction.
    pub missing: Vec<TopicPartition>,
}

impl Granted {
    /// Nothing that the client did not know.
    pub(crate) const AS_ASKED: Self = Self::to(Producer::NONE);

    pub(crate) const fn to(producer: Producer) -> Self {
        Self {
            producer,
            missing: Vec::new(),
        }
    }
}

/// Why a request fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TransactionError {
    /// The time-out is not positive, or above `transaction.max.timeout.ms`.
    InvalidTimeout,
    /// The transactional id is unknown, or belongs to another producer id.
    InvalidProducerIdMapping,
    /// A newer producer has the transactional id.
    ProducerFenced,
    /// An earlier transaction is still ending: the client asks again.
    ConcurrentTransactions,
    /// There is nothing that could end this way.
    InvalidState,
    /// A new producer id is needed, and none was lent.
    NoProducerId,
    /// Too few replicas are in sync, or they take too long: the client asks again.
    NotAvailable,
    /// Another broker coordinates the transactional id.
    NotCoordinator,
    /// The log does not take the record.
    NotAppended,
}

impl From<NotCommitted> for TransactionError {
    fn from(why: NotCommitted) -> Self {
        match why {
            NotCommitted::NotAvailable | NotCommitted::TimedOut => Self::NotAvailable,
            NotCommitted::NotCoordinator => Self::NotCoordinator,
            _ => Self::NotAppended,
        }
    }
}
