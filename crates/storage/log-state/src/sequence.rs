//! Inputs, results and errors of the producer epoch and sequence checks.

use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

/// The fields of a batch header that affect producer state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProducerAppend {
    /// Never [`ProducerId::NONE`].
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
    /// Sequence number of the first record. Negative if a coordinator writes on the producer's
    /// behalf.
    pub base_sequence: i32,
    /// Sequence number of the last record. Negative if `base_sequence` is.
    pub last_sequence: i32,
    /// Offset of the last record, relative to the base offset.
    pub last_offset_delta: i32,
    pub max_timestamp: Timestamp,
    pub transactional: bool,
}

/// The source of a batch, which determines how it is validated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AppendOrigin {
    /// A producer. The epoch and the sequence numbers are checked.
    Client,
    /// A coordinator that writes on a producer's behalf. Only the epoch is checked.
    Coordinator,
}

/// How a producer's epoch changes between transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EpochPolicy {
    /// Consecutive transactions share an epoch.
    Reuse,
    /// The coordinator bumps the epoch to end each transaction (`transaction.version=2`).
    Bump,
}

impl EpochPolicy {
    #[must_use]
    pub fn bump_if(condition: bool) -> Self {
        if condition { Self::Bump } else { Self::Reuse }
    }
}

/// The result of a successful sequence check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SequenceOutcome {
    /// The batch should be appended.
    New,
    /// The batch is already in the log. The response reports its original offsets and timestamp.
    Duplicate {
        base_offset: Offset,
        last_offset: Offset,
        timestamp: Timestamp,
    },
}

/// The reason why a producer's batch or marker is rejected.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SequenceError {
    /// The producer was fenced by a newer epoch.
    #[error("producer {producer_id} writes with producer epoch {}, but this partition has records \
         of its epoch {}", .epoch.0, .current.0)]
    InvalidProducerEpoch {
        producer_id: ProducerId,
        /// Producer epoch of the rejected batch.
        epoch: ProducerEpoch,
        /// Latest producer epoch in this partition.
        current: ProducerEpoch,
    },
    /// Earlier batches are missing, or the batch is older than the retained ones.
    #[error(
        "producer {producer_id} sends sequence number {base_sequence}, but the last one in this \
         partition is {last_sequence}"
    )]
    OutOfOrderSequence {
        producer_id: ProducerId,
        base_sequence: i32,
        /// Last sequence number in the log, or -1 if there is none in this epoch.
        last_sequence: i32,
    },
    /// A producer with an open transaction sent a non-transactional batch.
    #[error(
        "producer {producer_id} writes outside of the transaction that it has open in this \
         partition"
    )]
    NotInTransaction { producer_id: ProducerId },
    /// The coordinator has not confirmed that the partition is part of the transaction.
    #[error(
        "producer {producer_id} has no transaction open in this partition: it was aborted, or the \
         partition was never added to it"
    )]
    NotVerified { producer_id: ProducerId },
    /// The marker comes from a transaction coordinator that has been replaced.
    #[error(
        "coordinator epoch {coordinator_epoch} ends a transaction of producer {producer_id}, but \
         epoch {current} was the last to write"
    )]
    CoordinatorFenced {
        producer_id: ProducerId,
        coordinator_epoch: i32,
        /// Latest coordinator epoch for this producer.
        current: i32,
    },
}
