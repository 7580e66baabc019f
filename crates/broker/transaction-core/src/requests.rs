//! Requests from producers and partition leaders, independent of the wire format.

use std::sync::Arc;

use types::{ProducerId, TopicPartition};

use crate::{Producer, State, Transaction, TransactionVersion, TransactionalId};

/// An InitProducerId request, sent when a producer starts or recovers from an error.
#[derive(Clone, Debug)]
pub struct InitProducer {
    pub id: TransactionalId,
    /// The producer's `transaction.timeout.ms`.
    pub timeout_ms: i32,
    /// The producer's current ID and epoch (KIP-360). The request is fenced if another producer has
    /// initialized since.
    pub expected_producer: Option<Producer>,
    /// A new producer does not take over a lower ID, because a restore may have lost its later
    /// epochs. Partitions would drop its batches as duplicates.
    pub producer_id_min: ProducerId,
}

#[derive(Clone, Debug)]
pub struct AddPartitions {
    pub id: TransactionalId,
    pub producer: Producer,
    pub partitions: Vec<TopicPartition>,
    /// The client's transaction version.
    pub version: TransactionVersion,
}

/// A partition leader's request to verify that partitions are part of a transaction.
#[derive(Clone, Debug)]
pub struct VerifyPartitions {
    pub id: TransactionalId,
    pub producer: Producer,
    pub partitions: Vec<TopicPartition>,
}

#[derive(Clone, Debug)]
pub struct EndTransaction {
    pub id: TransactionalId,
    pub producer: Producer,
    pub is_commit: bool,
    /// The topics that may have lost records in a restore since the producer got its ID.
    pub restored_topics: Vec<String>,
    /// Whether `restored_topics` has the coordinator's own topic, which affects all transactions.
    pub is_coordinator_restored: bool,
    /// The client's transaction version.
    pub version: TransactionVersion,
}

impl EndTransaction {
    /// Returns whether this would commit, or report as committed, a partly lost transaction.
    pub(crate) fn commits_across_restore(&self, transaction: Option<&Arc<Transaction>>) -> bool {
        let is_restored = |it: &TopicPartition| {
            self.restored_topics
                .iter()
                .any(|name| name == it.topic.as_str())
        };
        self.is_commit
            && match transaction {
                // Without an epoch bump, a retry looks like the commit of a lost transaction.
                Some(it) if self.version.bumps_epoch() && self.producer != it.producer => false,
                Some(it) if it.state == State::Ongoing && it.partitions.iter().any(is_restored) => {
                    true
                }
                _ => self.is_coordinator_restored,
            }
    }
}

impl AddPartitions {
    /// Returns whether both requests refer to the same transaction.
    pub(crate) fn is_same_transaction(&self, other: &Self) -> bool {
        (self.producer, self.version) == (other.producer, other.version)
    }
}
