//! Ensures that only one cleaner pass at a time can modify a log.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

/// The exclusive right to compact a log. Dropping it allows the next cleaning to begin.
#[derive(Debug, Default)]
pub(crate) struct CleanerClaim {
    is_revoked: AtomicBool,
}

impl CleanerClaim {
    /// Returns whether the log was emptied, deleted or closed after the cleaning began. If so, its
    /// directory may belong to another log by now.
    pub(super) fn is_revoked(&self) -> bool {
        self.is_revoked.load(Ordering::SeqCst)
    }
}

/// The log's reference to the current [`CleanerClaim`]. Dropping it revokes the claim.
#[derive(Debug, Default)]
pub(crate) struct ClaimSlot(Weak<CleanerClaim>);

impl ClaimSlot {
    /// Claims the log, or returns `None` if another cleaning has not ended yet.
    pub(super) fn acquire(&mut self) -> Option<Arc<CleanerClaim>> {
        if self.is_occupied() {
            return None;
        }
        let claim = Arc::default();
        self.0 = Arc::downgrade(&claim);
        Some(claim)
    }

    /// Whether a cleaning holds a claim that was not revoked.
    pub(crate) fn is_active(&self) -> bool {
        self.0.upgrade().is_some_and(|claim| !claim.is_revoked())
    }

    /// Whether a cleaning has not ended yet, even if its claim was revoked.
    pub(crate) fn is_occupied(&self) -> bool {
        self.0.strong_count() > 0
    }

    pub(super) fn is_held_by(&self, claim: &Arc<CleanerClaim>) -> bool {
        self.0.as_ptr() == Arc::as_ptr(claim)
    }

    pub(super) fn release(&mut self) {
        self.0 = Weak::new();
    }

    /// Stops the cleaning from recording any result. The slot stays occupied until the cleaning
    /// has ended, because it may still have files open.
    pub(crate) fn revoke(&self) {
        if let Some(claim) = self.0.upgrade() {
            claim.is_revoked.store(true, Ordering::SeqCst);
        }
    }
}

impl Drop for ClaimSlot {
    fn drop(&mut self) {
        self.revoke();
    }
}
