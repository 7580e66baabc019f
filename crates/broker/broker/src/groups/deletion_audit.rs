//! Records deleted groups and offsets in the audit log once the coordinator has responded.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use authorizer_core::{Change, Origin};
use protocol::ErrorCode;

use crate::api::request::Request;

/// Tracks one deletion from the request to the coordinator's response. Clones share their state.
#[derive(Clone, Debug)]
pub(crate) struct DeletionAudit {
    origin: Origin,
    is_started: Arc<AtomicBool>,
}

impl DeletionAudit {
    pub(crate) fn new(request: &Request<'_>) -> Self {
        Self {
            origin: request.origin(),
            is_started: Arc::default(),
        }
    }

    /// Notes that the deletion reached an active coordinator, which may write its records.
    pub(crate) fn mark_started(&self) {
        self.is_started.store(true, Ordering::Relaxed);
    }

    /// Records `changes` if the deletion succeeded, or as unconfirmed if the coordinator failed
    /// after it started.
    pub(crate) fn finish(&self, error: ErrorCode, changes: impl IntoIterator<Item = Change>) {
        match error {
            ErrorCode::None => self.origin.record_changes(changes),
            ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable
                if self.is_started.load(Ordering::Relaxed) =>
            {
                self.origin.record_unconfirmed_changes(changes);
            }
            _ => {}
        }
    }
}
