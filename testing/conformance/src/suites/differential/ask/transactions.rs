//! Transactional producer and transaction admin requests.

use kafka_protocol::messages::ApiKey;

use super::Place;

/// The transactional producer that sends a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME By ProducerRef
pub(crate) struct By {
    /// The number of the transactional id.
    pub(crate) id: u8,
    /// Delta added to the producer's current epoch, usually 0.
    // RENAME epoch epoch_delta
    pub(crate) epoch: i16,
}

#[derive(Clone, PartialEq, Eq, Debug)]
// RENAME TransactionAsk TransactionRequest
pub(crate) enum TransactionAsk {
    // RENAME Find FindCoordinator
    Find(u8),
    Init {
        // RENAME by producer
        by: By,
        /// Whether to send the current producer ID and epoch to request an epoch bump.
        // RENAME again bump_epoch
        again: bool,
        timeout_ms: i32,
    },
    /// Adds partitions to the transaction.
    AddPartitions(By, Vec<Place>),
    /// Adds the offsets of a group to the transaction.
    AddOffsets(By, u8),
    /// Commits offsets for a group as part of the transaction.
    CommitOffsets(By, u8, Vec<(Place, i64)>),
    /// Produces a record in the transaction, with this delta added to the next sequence number.
    Write(By, Place, i32),
    /// Commits or aborts the transaction.
    End {
        producer: By,
        commit: bool,
    },
    /// Writes transaction markers as a coordinator would.
    // RENAME Mark WriteMarkers
    Mark {
        producer: By,
        partitions: Vec<Place>,
        coordinator_epoch: i32,
        commit: bool,
    },
    Describe(Vec<u8>),
    /// Lists the transactions in these states, or all if empty.
    List(Vec<&'static str>),
}

impl TransactionAsk {
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::Find(_) => ApiKey::FindCoordinator,
            Self::Init { .. } => ApiKey::InitProducerId,
            Self::AddPartitions(..) => ApiKey::AddPartitionsToTxn,
            Self::AddOffsets(..) => ApiKey::AddOffsetsToTxn,
            Self::CommitOffsets(..) => ApiKey::TxnOffsetCommit,
            Self::Write(..) => ApiKey::Produce,
            Self::End { .. } => ApiKey::EndTxn,
            Self::Mark { .. } => ApiKey::WriteTxnMarkers,
            Self::Describe(_) => ApiKey::DescribeTransactions,
            Self::List(_) => ApiKey::ListTransactions,
        }
    }

    /// Returns whether a transaction may still be completing after the response.
    #[must_use]
    // RENAME ends ends_transaction
    pub(crate) fn ends(&self) -> bool {
        matches!(self, Self::Init { .. } | Self::End { .. })
    }

    /// Returns whether the request changes a log that followers replicate.
    #[must_use]
    pub(crate) fn changes_records(&self) -> bool {
        self.ends() || matches!(self, Self::Write(..) | Self::Mark { .. })
    }
}
