//! The replicas on one broker, and what all parts of a broker share.
//!
//! [`Replicas`] opens and closes logs as the metadata say, appends and reads for leaders, fetches for followers, and looks after
//! disks. It knows nothing of requests beside where their answers go: [`context::Effects`] answer those who wait for a partition.
//!
//! Locks: a thread holds at most one partition's lock and inside of it only leaf locks (sessions, deadlines, tables); nothing
//! outside of `partitions` is called under it. The metadata image is swapped atomically and never locked.

pub mod calls;
mod checkpointing;
mod closed_listeners;
pub mod compacting;
pub mod context;
pub mod controllers;
pub mod counters;
pub mod deadlines;
pub mod directories;
pub mod directory_assignments;
pub mod disk_jobs;
pub mod elr_ages;
pub mod fetcher;
mod file_descriptors;
mod free_space;
pub mod full_disks;
mod hung_disks;
pub mod leader_isolation;
pub mod leader_probes;
pub mod log_reports;
pub mod losses;
mod offload;
pub mod partitions;
pub mod problems;
mod quorum_voters;
mod recopying;
pub mod repairing;
pub mod replica_assignments;
pub mod replica_views;
pub mod replicas;
pub mod return_address;
pub mod scrubbing;
pub mod shared;
mod slow_appends;
pub mod slow_disks;
pub mod sync;
pub mod throttles;
pub mod topic_settings;
pub mod unreachable_leaders;
pub mod waiting;
mod watched_lock;
mod withdrawals;

use std::sync::PoisonError;

use crate::sync::{Mutex, MutexGuard};

pub use controllers::Voter;
pub use losses::Loss;
pub use replica_views::ReplicaView;
pub use replicas::Replicas;

/// Takes a lock. A thread that panicked under it has asserted an invariant away; the process reports that by itself, and the
/// others go on with what is there.
pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
