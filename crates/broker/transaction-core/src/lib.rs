//! The transaction coordinator's state machine: producer IDs and epochs, transaction partitions,
//! commits and aborts.
//!
//! [`Transactions`] holds the transactional IDs of one coordinator partition and is driven by a
//! [`coordinator_core::Coordinator`]. A transaction ends in three steps. First the coordinator
//! records the outcome (`PrepareCommit` or `PrepareAbort`) and responds to the client. Then the
//! leader of each partition writes a [`Marker`]. Finally the coordinator records that the
//! transaction is complete.
//!
//! This crate contains no serialization, networking or clock access. The broker sends the markers
//! and supplies producer IDs.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod ending;
mod ids;
mod invariants;
mod late_markers;
mod outcomes;
mod parked;
mod requests;
mod responses;
mod settings;
mod state;
mod transaction;
mod transactions;

#[cfg(test)]
mod tests;

pub use ending::{CompletionBacklog, Marker, MarkerOutcome, MarkerResult};
pub use ids::{Producer, ProducerIds, TransactionVersion, TransactionalId};
pub use late_markers::{Decision, LateMarkers, WrittenLateMarker};
pub use outcomes::{LogPosition, WrittenMarker};
pub use requests::{AddPartitions, EndTransaction, InitProducer, VerifyPartitions};
pub use responses::{TransactionError, TransactionSuccess};
pub use settings::TransactionSettings;
pub use state::State;
pub use transaction::{Transaction, TransactionRecord};
pub use transactions::Transactions;
pub use transactions::reconciliation::{
    Coverage, FENCING_EPOCH, LossEpochs, ProducerReport, ProducerReports, RecoveredCommits,
};
