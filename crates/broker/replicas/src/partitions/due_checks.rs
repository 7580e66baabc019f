//! Lets the frequent periodic checks skip idle partitions without locking them.
//!
//! Locking a partition for any other purpose makes all checks due. A check that would find nothing
//! to do until the next change clears its flag. Flags change only under the partition lock.

// Uses `std` atomics: the partition lock orders the writes, and a stale read only delays a check.
use std::sync::atomic::{AtomicU8, Ordering};

#[derive(Clone, Copy, Debug)]
pub(super) enum Check {
    Flush = 1,
    Isr = 2,
}

/// The checks that a partition does not need.
#[derive(Debug, Default)]
pub(super) struct DueChecks {
    cleared: AtomicU8,
}

impl DueChecks {
    pub(super) fn set_all(&self) {
        self.cleared.store(0, Ordering::Relaxed);
    }

    pub(super) fn clear(&self, check: Check) {
        self.cleared.fetch_or(check as u8, Ordering::Relaxed);
    }

    pub(super) fn contains(&self, check: Check) -> bool {
        self.cleared.load(Ordering::Relaxed) & check as u8 == 0
    }
}
