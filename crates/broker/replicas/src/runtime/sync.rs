//! The synchronization primitives used by the broker.
//!
//! These are normally the standard library's locks and atomics, and `ArcSwap`. The `schedules`
//! feature replaces them with Shuttle's, which can switch threads at every lock, load and store.
//! The broker's `schedules` tests use this to explore many interleavings.

#[cfg(not(feature = "schedules"))]
mod shared {
    pub use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
    pub use std::sync::{Mutex, MutexGuard, RwLock};
    pub use std::thread::sleep as pause;

    pub use arc_swap::ArcSwap as Swap;
}

#[cfg(feature = "schedules")]
mod shared {
    use std::sync::{Arc, PoisonError};

    pub use shuttle::sync::atomic::{AtomicBool, AtomicU64, Ordering};
    pub use shuttle::sync::{Mutex, MutexGuard, RwLock};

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
            let value = self.0.read().unwrap_or_else(PoisonError::into_inner);
            Arc::clone(&value)
        }

        pub fn store(&self, value: Arc<T>) {
            *self.0.write().unwrap_or_else(PoisonError::into_inner) = value;
        }
    }
}

pub use shared::*;
