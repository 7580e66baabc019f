//! A lock that is held during disk I/O, and that detects a stalled holder.
//!
//! A few operations, such as a truncation, flush under a partition's lock, and any I/O can block on
//! a hung disk. Work that serves all partitions must not wait for that. It polls the lock for a
//! bounded time, which is long enough to get through on a partition that is merely busy.

// Uses `std` atomics: the counters are only hints, so Shuttle need not interleave them.
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use crate::locked;
use crate::runtime::sync::{Mutex, MutexGuard, pause, try_locked};

/// The number of retries after which the holder of a lock counts as stalled.
const STALL_RETRIES: u32 = 200;
/// The number of retries after which the holder of a lock counts as hung.
const HANG_RETRIES: u32 = 5000;
const RETRY_INTERVAL: Duration = Duration::from_micros(100);

/// A mutex that detects a stalled holder.
#[derive(Debug)]
pub struct WatchedLock<T> {
    mutex: Mutex<T>,
    /// Highest retry count with which an attempt to lock has failed since the lock was last
    /// acquired. Lets later attempts fail immediately during the same stall.
    failed_retries: AtomicU32,
    /// The number of checks that have found the lock held since it was last acquired.
    failed_checks: AtomicU32,
}

impl<T> WatchedLock<T> {
    pub(crate) fn new(value: T) -> Self {
        Self {
            mutex: Mutex::new(value),
            failed_retries: AtomicU32::new(0),
            failed_checks: AtomicU32::new(0),
        }
    }

    /// Acquires the lock, waiting indefinitely.
    pub fn lock(&self) -> MutexGuard<'_, T> {
        self.on_acquired(locked(&self.mutex))
    }

    /// Acquires the lock, or returns `None` after about 20 ms. Further calls during the same stall
    /// return immediately.
    pub(crate) fn lock_unless_stalled(&self) -> Option<MutexGuard<'_, T>> {
        self.lock_with_retries(STALL_RETRIES, || pause(RETRY_INTERVAL))
    }

    /// Acquires the lock, or returns `None` after about 500 ms. Further calls during the same hang
    /// return immediately.
    pub(crate) fn lock_unless_hung(&self) -> Option<MutexGuard<'_, T>> {
        self.lock_with_retries(HANG_RETRIES, || pause(RETRY_INTERVAL))
    }

    /// Returns how many consecutive calls, including this one, have found the lock held by the same
    /// holder. Never waits.
    pub(crate) fn check_holder(&self) -> u32 {
        match self.try_lock() {
            Some(_) => 0,
            None => self.failed_checks.fetch_add(1, Ordering::Relaxed) + 1,
        }
    }

    /// Tells [`WatchedLock::check_holder`] that a long holder is still making progress.
    pub(crate) fn note_progress(&self) {
        self.failed_checks.store(0, Ordering::Relaxed);
    }

    fn lock_with_retries(
        &self,
        retries: u32,
        mut pause: impl FnMut(),
    ) -> Option<MutexGuard<'_, T>> {
        for _ in 0..retries {
            let guard = self.try_lock();
            if guard.is_some() || self.failed_retries.load(Ordering::Relaxed) >= retries {
                return guard;
            }
            pause();
        }
        self.failed_retries.fetch_max(retries, Ordering::Relaxed);
        None
    }

    fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        try_locked(&self.mutex).map(|guard| self.on_acquired(guard))
    }

    fn on_acquired<'a>(&self, guard: MutexGuard<'a, T>) -> MutexGuard<'a, T> {
        self.failed_retries.store(0, Ordering::Relaxed);
        self.failed_checks.store(0, Ordering::Relaxed);
        guard
    }
}

#[cfg(all(test, not(feature = "schedules")))]
mod tests {
    use super::*;

    #[test]
    fn repeated_lock_attempt_fails_immediately_while_holder_is_stalled() {
        let (lock, mut pauses) = (WatchedLock::new(()), 0);
        let stalled = lock.lock();
        for retries in [10, 10, 100, 100, 10] {
            assert!(lock.lock_with_retries(retries, || pauses += 1).is_none());
        }
        assert_eq!(pauses, 110);
        drop(stalled);
        let mut busy = Some(lock.lock());
        assert!(lock.lock_with_retries(10, || drop(busy.take())).is_some());
    }

    #[test]
    fn check_count_resets_when_holder_changes() {
        let lock = WatchedLock::new(());
        let first = lock.lock();
        assert_eq!([lock.check_holder(), lock.check_holder()], [1, 2]);
        drop(first);
        let second = lock.lock();
        assert_eq!(lock.check_holder(), 1);
        drop(second);
        assert_eq!(lock.check_holder(), 0);
    }
}
