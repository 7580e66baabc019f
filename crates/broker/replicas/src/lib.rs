//! The replicas on one broker, and what all parts of a broker share.
//!
//! [`Replicas`] opens and closes logs as the metadata say, appends and reads for leaders, fetches for followers, and looks after
//! disks. It knows nothing of requests beside where their answers go: [`runtime::context::Effects`] answer those who wait for a partition.
//!
//! Locks: a thread holds at most one partition's lock and inside of it only leaf locks (sessions, deadlines, tables); nothing
//! outside of `partitions` is called under it. The metadata image is swapped atomically and never locked.

pub mod disks;
pub mod fetcher;
pub mod monitoring;
pub mod partitions;
pub mod replicas;
pub mod reports;
pub mod runtime;
pub mod waiting;

use std::sync::PoisonError;

use crate::runtime::sync::{Mutex, MutexGuard};

pub use monitoring::losses::Loss;
pub use monitoring::replica_views::ReplicaView;
pub use replicas::Replicas;
pub use runtime::controllers::Voter;

/// Takes a lock. A thread that panicked under it has asserted an invariant away; the process reports that by itself, and the
/// others go on with what is there.
pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
