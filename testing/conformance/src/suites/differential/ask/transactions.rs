//! Requests of transactional producers and about transactions.

use kafka_protocol::messages::ApiKey;

use super::Place;

/// A producer of a transactional id; its epoch is so far from the one that it has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct By {
    /// The number of the transactional id.
    pub(crate) id: u8,
    /// Mostly zero.
    pub(crate) epoch: i16,
}

/// One request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum TransactionAsk {
    /// Finds the coordinator of a transactional id.
    Find(u8),
    /// Begins as the producer of a transactional id.
    Init {
        /// Which.
        by: By,
        /// Whether it says who it is, for the next epoch.
        again: bool,
        /// After so long its transactions are aborted.
        timeout_ms: i32,
    },
    /// Adds partitions to the transaction.
    AddPartitions(By, Vec<Place>),
    /// Adds the offsets of a group to the transaction.
    AddOffsets(By, u8),
    /// Stores offsets of a group in the transaction.
    CommitOffsets(By, u8, Vec<(Place, i64)>),
    /// Stores a record in the transaction; its sequence number is so far from the next.
    Write(By, Place, i32),
    /// Ends the transaction, and commits it or not.
    End(By, bool),
    /// Writes the ends of a transaction as a coordinator of this epoch does, and commits it or not.
    Mark(By, Vec<Place>, i32, bool),
    /// Describes transactional ids.
    Describe(Vec<u8>),
    /// Lists those in some states; without any, all.
    List(Vec<&'static str>),
}

impl TransactionAsk {
    /// The key of the request.
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::Find(_) => ApiKey::FindCoordinator,
            Self::Init { .. } => ApiKey::InitProducerId,
            Self::AddPartitions(..) => ApiKey::AddPartitionsToTxn,
            Self::AddOffsets(..) => ApiKey::AddOffsetsToTxn,
            Self::CommitOffsets(..) => ApiKey::TxnOffsetCommit,
            Self::Write(..) => ApiKey::Produce,
            Self::End(..) => ApiKey::EndTxn,
            Self::Mark(..) => ApiKey::WriteTxnMarkers,
            Self::Describe(_) => ApiKey::DescribeTransactions,
            Self::List(_) => ApiKey::ListTransactions,
        }
    }

    /// Whether a transaction may end after the answer.
    #[must_use]
    pub(crate) fn ends(&self) -> bool {
        matches!(self, Self::Init { .. } | Self::End(..))
    }

    /// Whether it changes what followers copy.
    #[must_use]
    pub(crate) fn changes_records(&self) -> bool {
        self.ends() || matches!(self, Self::Write(..) | Self::Mark(..))
    }
}
