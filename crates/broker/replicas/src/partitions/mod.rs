//! The partitions that this broker hosts.
//!
//! A [`HostedPartition`] keeps the log, the replication state and the waiting requests under one
//! lock. `append` and `read` serve requests, `follow` applies the leader's fetch responses, and
//! `assignments` and `hosting` open and close partitions as the metadata changes.

mod append;
pub mod assignments;
mod completeness;
mod follow;
mod hosted;
mod hosting;
pub mod leader_isolation;
mod proposals;
mod read;
mod table;
mod transactions;

pub use append::{AppendFailure, AppendInfo, NewBatch};
pub(crate) use completeness::{Completeness, CopyReason};
pub(crate) use follow::{
    FetchGenerations, FetchOutcome, FetchPosition, FetchedData, NextFetch, RejectedFetch,
};
pub use hosted::{HostedPartition, PartitionSettings, PartitionState};
pub(crate) use proposals::Proposals;
pub use read::{ConsumerOptions, ReadFailure, ReadOutcome, ReadRequest, Reader};
pub use table::PartitionTable;
pub use transactions::{Marker, OpenTransaction};
