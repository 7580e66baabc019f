//! Requests that wait for an offset, for records or for a deadline. This is the counterpart of
//! Kafka's purgatory.
//!
//! A wait is registered under the lock of its partition, so no change can occur between checking
//! the condition and starting to wait. The waits that a change completes are returned in
//! [`crate::runtime::context::Effects`], and handled after the lock is released.

mod fetch_session;
mod markers;
mod pending;

use std::sync::Arc;

use replica_core::AckCondition;
use types::{LeaderEpoch, Offset};

pub use fetch_session::{
    FetchSession, ParkError, ParkedFetch, QuotaIdentity, SessionKey, SessionMismatch,
    SessionPartition, TopicRef,
};
pub use markers::{MarkerResults, PendingMarkers};
pub use pending::{PendingDelete, PendingProduce, PendingRequest, Slot};

/// An append or record deletion that awaits acknowledgement.
#[derive(Debug)]
pub(crate) struct AckWait {
    pub(crate) end_offset: Offset,
    pub(crate) condition: AckCondition,
    pub(crate) write_epoch: LeaderEpoch,
    pub(crate) waiter: Waiter,
}

/// The party to notify when a wait completes.
#[derive(Clone, Debug)]
pub enum Waiter {
    /// One partition of a Produce request.
    Produce(Arc<PendingProduce>, Slot),
    /// One partition of a DeleteRecords request.
    Delete(Arc<PendingDelete>, Slot),
    /// One partition of a WriteTxnMarkers request.
    Markers(Arc<PendingMarkers>, Slot),
    /// The coordinator that stores its records in this partition.
    Coordinator,
    /// An append whose outcome is not awaited.
    Nobody,
}

impl Waiter {
    /// Returns whether the request has already been completed, for example by a timeout.
    pub(crate) fn is_completed(&self) -> bool {
        match self {
            Self::Produce(pending, _) => pending.is_completed(),
            Self::Delete(pending, _) => pending.is_completed(),
            Self::Markers(pending, _) => pending.is_completed(),
            Self::Coordinator => false,
            Self::Nobody => true,
        }
    }
}
