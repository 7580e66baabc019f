//! State that is derived from a partition's log: leader epochs, producer state and aborted
//! transactions.
//!
//! This crate performs no I/O and parses no batches. The log reports each append, and queries the
//! state to detect duplicates, compute the last stable offset and find where replicas diverge. The
//! encodings match Kafka's state files, so that Kafka and Highwater can open each other's log
//! directories.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod aborted;
mod activity;
mod epoch_markers;
mod leader_epochs;
mod producer_entry;
mod producers;
mod sequence;
mod snapshot;
mod verification;
mod window;

pub use aborted::{
    ABORTED_TRANSACTION_LEN, AbortedSearchResult, AbortedTransaction, decode_transaction_index,
    search_aborted,
};
pub use epoch_markers::EpochMarkers;
pub use leader_epochs::{EpochEnd, EpochStart, LeaderEpochs};
pub use producer_entry::ProducerView;
pub use producers::{CompletedTransaction, Producers, TransactionEnd};
pub use sequence::{AppendOrigin, EpochPolicy, ProducerAppend, SequenceError, SequenceOutcome};
pub use snapshot::StateFileError;
pub use verification::{FirstBatch, Verification, VerificationGuard, Verifications};
