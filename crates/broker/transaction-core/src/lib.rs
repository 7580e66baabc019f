//! Decides for transactions: producer ids and their epochs, partitions, commit and abort.
//!
//! [`Transactions`] holds the transactional ids of one coordinator partition, and is driven by a [`coordinator_core::Coordinator`].
//! A transaction ends in three steps. The coordinator records that it is to end, which is when the client is answered. Then the
//! leader of each partition writes a [`Marker`]. At last the coordinator records that the transaction is complete.
//!
//! Nothing here knows the wire, the log's bytes, a clock or other brokers: the broker sends the markers, and has
//! producer ids.

mod answers;
mod ending;
mod ids;
mod invariants;
mod parked;
mod requests;
mod settings;
mod state;
mod transaction;
mod transactions;

#[cfg(test)]
mod tests;

pub use answers::{Granted, TransactionError};
pub use ending::{LateEndings, Marker, MarkerOutcome, MarkerResult};
pub use ids::{Producer, ProducerIds, TransactionVersion, TransactionalId};
pub use requests::{AddPartitions, EndTransaction, InitProducer, VerifyPartitions};
pub use settings::TransactionSettings;
pub use state::State;
pub use transaction::{Transaction, TransactionRecord};
pub use transactions::Transactions;
