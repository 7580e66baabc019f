//! The partitions that this broker hosts.
//!
//! A [`HostedPartition`] keeps the log, the replication state and the waiting requests under one
//! lock. `append` and `read` serve requests, `follow` applies the leader's fetch responses, and
//! `assignments` applies metadata changes. `opening`, `deferred`, `postponed` and `closing` handle
//! startup and shutdown, and `hosting` the periodic tasks in between.

mod abandoned_copy;
mod append;
pub mod assignments;
mod closing;
mod completeness;
mod deferred;
mod divergence;
mod due_checks;
mod epoch_ahead;
mod follow;
mod hosted;
mod hosting;
mod in_doubt;
pub(crate) mod last_resort;
pub(crate) mod leader_isolation;
mod log_copy;
mod opening;
pub(crate) mod origin;
mod partition_settings;
mod placeholders;
mod postponed;
mod proposals;
mod read;
mod removal;
mod share_read;
mod size_comparison;
mod start_offsets;
pub(crate) mod substitutes;
mod table;
mod transactions;
mod unassigned;
mod watchers;

pub use append::{AppendFailure, AppendInfo, NewBatch};
pub(crate) use completeness::{Completeness, CopyReason};
pub use deferred::DeferredLogs;
pub(crate) use divergence::TailStatus;
pub(crate) use follow::{
    FetchGenerations, FetchOutcome, FetchPosition, FetchedData, NextFetch, RejectedFetch,
};
pub use hosted::{HostedPartition, PartitionState};
pub use in_doubt::{InDoubtTransaction, MarkerPosition};
pub use origin::initial_stamp;
pub use partition_settings::PartitionSettings;
pub(crate) use postponed::PostponedLogs;
pub(crate) use proposals::Proposals;
pub use read::{ConsumerOptions, ReadFailure, ReadOutcome, ReadRequest, Reader};
pub(crate) use removal::RemovedLogs;
pub use share_read::{ShareRead, ShareReadRequest};
pub use table::PartitionTable;
pub use transactions::{Marker, OpenTransaction};
