//! The synchronization primitives used by the broker.
//!
//! These are normally the locks of `fail_stop`, the standard atomics and `ArcSwap`. The `schedules`
//! feature replaces them with Shuttle's, which can switch threads at every lock, load and store.
//! The broker's `schedules` tests use this to explore many interleavings.

#[cfg(not(feature = "schedules"))]
mod shared {
    pub use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
    pub use std::thread::sleep as pause;

    pub use arc_swap::ArcSwap as Swap;
    pub use fail_stop::{Mutex, MutexGuard, RwLock};

    pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
        mutex.lock()
    }

    /// Returns `None` if the lock is held.
    pub fn try_locked<T>(mutex: &Mutex<T>) -> Option<MutexGuard<'_, T>> {
        mutex.try_lock()
    }
}

#[cfg(feature = "schedules")]
mod shared {
    use std::sync::Arc;

    pub use shuttle::sync::atomic::{AtomicBool, AtomicU64, Ordering};
    pub use shuttle::sync::{Mutex, MutexGuard};
    use shuttle::sync::{RwLockReadGuard, RwLockWriteGuard};

    const NOT_POISONED: &str = "Shuttle stops at the first panic";

    pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
        mutex.lock().expect(NOT_POISONED)
    }

    /// Returns `None` if the lock is held.
    pub fn try_locked<T>(mutex: &Mutex<T>) -> Option<MutexGuard<'_, T>> {
        mutex.try_lock().ok()
    }

    /// A stand-in for [`fail_stop::RwLock`].
    #[derive(Debug, Default)]
    pub struct RwLock<T>(shuttle::sync::RwLock<T>);

    impl<T> RwLock<T> {
        pub fn new(value: T) -> Self {
            Self(shuttle::sync::RwLock::new(value))
        }

        pub fn read(&self) -> RwLockReadGuard<'_, T> {
            self.0.read().expect(NOT_POISONED)
        }

        pub fn write(&self) -> RwLockWriteGuard<'_, T> {
            self.0.write().expect(NOT_POISONED)
        }
    }

    /// Lets other threads run.
    pub fn pause(_: std::time::Duration) {
        shuttle::thread::yield_now();
    }

    /// A stand-in for `ArcSwap`. A loaded value is unaffected by later stores.
    pub struct Swap<T>(RwLock<Arc<T>>);

    impl<T> Swap<T> {
        pub fn from_pointee(value: T) -> Self {
            Self(RwLock::new(Arc::new(value)))
        }

        pub fn load(&self) -> Arc<T> {
            self.load_full()
        }

        pub fn load_full(&self) -> Arc<T> {
            let value = self.0.read();
            Arc::clone(&value)
        }

        pub fn store(&self, value: Arc<T>) {
            *self.0.write() = value;
        }
    }
}

pub use shared::*;
