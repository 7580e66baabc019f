//! Parked requests and what ends them: an offset, bytes, or a deadline.
//!
//! A wait is registered under the lock of the partition that it waits for, so that no change slips between the look and the
//! wait. What a change sets free is returned from under the lock as [`crate::runtime::context::Effects`] and carried out after it.

mod fetch_session;
mod markers;
mod pending;

use std::sync::Arc;

use replica_core::AppendTerms;
use types::{LeaderEpoch, Offset};

pub use fetch_session::{
    Consumer, FetchSession, NotNext, ParkedFetch, SessionKey, SessionPartition, TopicRef, Unparked,
};
pub use markers::{Markers, PendingMarkers};
pub use pending::{Pending, PendingDelete, PendingProduce, Slot};

/// An append, or a deletion, that waits for its offset.
#[derive(Debug)]
pub(crate) struct AckWait {
    pub(crate) until: Offset,
    pub(crate) terms: AppendTerms,
    pub(crate) written_under: LeaderEpoch,
    pub(crate) waiter: Waiter,
}

/// Who waits.
#[derive(Clone, Debug)]
pub enum Waiter {
    /// One partition of a produce request.
    Produce(Arc<PendingProduce>, Slot),
    /// One partition of a request to delete records.
    Delete(Arc<PendingDelete>, Slot),
    /// One partition of a request to end transactions.
    Markers(Arc<PendingMarkers>, Slot),
    /// A coordinator whose records are in this partition.
    Coordinator,
}

impl Waiter {
    /// Whether nobody waits any more.
    pub(crate) fn is_gone(&self) -> bool {
        match self {
            Self::Produce(pending, _) => pending.is_answered(),
            Self::Delete(pending, _) => pending.is_answered(),
            Self::Markers(pending, _) => pending.is_answered(),
            Self::Coordinator => false,
        }
    }
}
