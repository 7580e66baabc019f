//! The standard library's locks, with guards that are critical sections.
//!
//! With the panic hook installed, a lock is never poisoned. Without it, as in commands and tests,
//! acquiring a poisoned lock panics.

use std::ops::{Deref, DerefMut};
use std::sync::{self, LockResult, TryLockError, WaitTimeoutResult};
use std::thread;
use std::time::Duration;

use crate::CriticalSection;

/// A held lock. A panic is fatal while it exists.
#[derive(Debug)]
#[must_use = "the lock is released at once if the guard is unused"]
pub struct Guard<G> {
    inner: G,
    _critical: CriticalSection,
}

pub type MutexGuard<'a, T> = Guard<sync::MutexGuard<'a, T>>;

impl<G> Guard<G> {
    fn new(inner: G) -> Self {
        Self {
            inner,
            _critical: CriticalSection::enter(),
        }
    }
}

impl<G: Deref> Deref for Guard<G> {
    type Target = G::Target;

    fn deref(&self) -> &Self::Target {
        &self.inner
    }
}

impl<G: DerefMut> DerefMut for Guard<G> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.inner
    }
}

fn check_poison<G>(result: LockResult<G>) -> G {
    result.unwrap_or_else(|poisoned| {
        // A second panic in a destructor would abort the process and hide the first.
        assert!(thread::panicking(), "a thread panicked under this lock");
        poisoned.into_inner()
    })
}

/// See [`std::sync::Mutex`].
#[derive(Debug, Default)]
pub struct Mutex<T>(sync::Mutex<T>);

impl<T> Mutex<T> {
    pub const fn new(value: T) -> Self {
        Self(sync::Mutex::new(value))
    }

    pub fn lock(&self) -> MutexGuard<'_, T> {
        Guard::new(check_poison(self.0.lock()))
    }

    /// Returns `None` if the lock is held.
    pub fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        match self.0.try_lock() {
            Ok(guard) => Some(Guard::new(guard)),
            Err(TryLockError::Poisoned(error)) => Some(Guard::new(check_poison(Err(error)))),
            Err(TryLockError::WouldBlock) => None,
        }
    }
}

/// See [`std::sync::RwLock`].
#[derive(Debug, Default)]
pub struct RwLock<T>(sync::RwLock<T>);

impl<T> RwLock<T> {
    pub const fn new(value: T) -> Self {
        Self(sync::RwLock::new(value))
    }

    pub fn read(&self) -> Guard<sync::RwLockReadGuard<'_, T>> {
        Guard::new(check_poison(self.0.read()))
    }

    pub fn write(&self) -> Guard<sync::RwLockWriteGuard<'_, T>> {
        Guard::new(check_poison(self.0.write()))
    }
}

/// See [`std::sync::Condvar`].
#[derive(Debug, Default)]
pub struct Condvar(sync::Condvar);

impl Condvar {
    pub const fn new() -> Self {
        Self(sync::Condvar::new())
    }

    pub fn notify_one(&self) {
        self.0.notify_one();
    }

    pub fn notify_all(&self) {
        self.0.notify_all();
    }

    pub fn wait<'a, T>(&self, guard: MutexGuard<'a, T>) -> MutexGuard<'a, T> {
        Guard::new(check_poison(self.0.wait(guard.inner)))
    }

    pub fn wait_while<'a, T>(
        &self,
        guard: MutexGuard<'a, T>,
        condition: impl FnMut(&mut T) -> bool,
    ) -> MutexGuard<'a, T> {
        Guard::new(check_poison(self.0.wait_while(guard.inner, condition)))
    }

    pub fn wait_timeout<'a, T>(
        &self,
        guard: MutexGuard<'a, T>,
        timeout: Duration,
    ) -> (MutexGuard<'a, T>, WaitTimeoutResult) {
        let (inner, result) = check_poison(self.0.wait_timeout(guard.inner, timeout));
        (Guard::new(inner), result)
    }

    pub fn wait_timeout_while<'a, T>(
        &self,
        guard: MutexGuard<'a, T>,
        timeout: Duration,
        condition: impl FnMut(&mut T) -> bool,
    ) -> (MutexGuard<'a, T>, WaitTimeoutResult) {
        let waited = self.0.wait_timeout_while(guard.inner, timeout, condition);
        let (inner, result) = check_poison(waited);
        (Guard::new(inner), result)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catch;
    use crate::scope::is_recoverable;

    fn assert_critical<G>(acquire: impl FnOnce() -> G) {
        let observed = catch(|| {
            let guard = acquire();
            let while_held = is_recoverable();
            drop(guard);
            (while_held, is_recoverable())
        });
        assert_eq!(observed, Some((false, true)));
    }

    #[test]
    fn every_guard_is_critical_section() {
        let (mutex, rw_lock) = (Mutex::new(()), RwLock::new(()));
        assert_critical(|| mutex.lock());
        assert_critical(|| mutex.try_lock());
        assert_critical(|| rw_lock.read());
        assert_critical(|| rw_lock.write());
        assert_critical(|| Condvar::new().wait_timeout(mutex.lock(), Duration::ZERO));
    }

    #[test]
    #[should_panic(expected = "a thread panicked under this lock")]
    fn poisoned_lock_cannot_be_acquired() {
        let mutex = Mutex::new(());
        catch(|| {
            let _guard = mutex.lock();
            panic!("a bug");
        });
        drop(mutex.lock());
    }
}
