//! Transactional producer and transaction admin requests.

use kafka_protocol::messages::ApiKey;

use super::PartitionRef;

/// The transactional producer that sends a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ProducerRef {
    /// Index of the transactional ID within the run.
    pub(crate) id: u8,
    /// Delta added to the producer's current epoch, usually 0.
    pub(crate) epoch_delta: i16,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum TransactionRequest {
    FindCoordinator(u8),
    Init {
        producer: ProducerRef,
        /// Whether to send the current producer ID and epoch to request an epoch bump.
        bump_epoch: bool,
        timeout_ms: i32,
    },
    AddPartitions(ProducerRef, Vec<PartitionRef>),
    /// Adds the offsets of a group to the transaction.
    AddOffsets(ProducerRef, u8),
    /// Commits offsets for a group as part of the transaction.
    CommitOffsets(ProducerRef, u8, Vec<(PartitionRef, i64)>),
    /// Produces a record in the transaction, with this delta added to the next sequence number.
    Write(ProducerRef, PartitionRef, i32),
    End {
        producer: ProducerRef,
        commit: bool,
    },
    /// Writes transaction markers as a coordinator would.
    WriteMarkers {
        producer: ProducerRef,
        partitions: Vec<PartitionRef>,
        coordinator_epoch: i32,
        commit: bool,
    },
    Describe(Vec<u8>),
    /// Lists the transactions in these states, or all if empty.
    List(Vec<&'static str>),
}

impl TransactionRequest {
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::FindCoordinator(_) => ApiKey::FindCoordinator,
            Self::Init { .. } => ApiKey::InitProducerId,
            Self::AddPartitions(..) => ApiKey::AddPartitionsToTxn,
            Self::AddOffsets(..) => ApiKey::AddOffsetsToTxn,
            Self::CommitOffsets(..) => ApiKey::TxnOffsetCommit,
            Self::Write(..) => ApiKey::Produce,
            Self::End { .. } => ApiKey::EndTxn,
            Self::WriteMarkers { .. } => ApiKey::WriteTxnMarkers,
            Self::Describe(_) => ApiKey::DescribeTransactions,
            Self::List(_) => ApiKey::ListTransactions,
        }
    }

    /// Returns whether a transaction may still be completing after the response.
    #[must_use]
    pub(crate) fn ends_transaction(&self) -> bool {
        matches!(self, Self::Init { .. } | Self::End { .. })
    }

    /// Returns whether the request changes a log that followers replicate.
    #[must_use]
    pub(crate) fn changes_records(&self) -> bool {
        self.ends_transaction() || matches!(self, Self::Write(..) | Self::WriteMarkers { .. })
    }
}
