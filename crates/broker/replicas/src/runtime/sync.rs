//! What threads of this crate share: the locks and atomics of the standard library, and a value that is swapped.
//!
//! With the feature `schedules` all of it is a scheduler's instead, which decides at each lock, load and store who goes on: the
//! module `schedules` has it try many orders.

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

    /// As the swap that is used otherwise: a reader has one value for as long as it holds it.
    pub struct Swap<T>(RwLock<Arc<T>>);

    impl<T> Swap<T> {
        /// Holds a value from the beginning.
        pub fn from_pointee(value: T) -> Self {
            Self(RwLock::new(Arc::new(value)))
        }

        /// The value that holds now.
        pub fn load(&self) -> Arc<T> {
            self.load_full()
        }

        /// The value that holds now.
        pub fn load_full(&self) -> Arc<T> {
            let value = self.0.read().unwrap_or_else(PoisonError::into_inner);
            Arc::clone(&value)
        }

        /// Another value holds from now on.
        pub fn store(&self, value: Arc<T>) {
            *self.0.write().unwrap_or_else(PoisonError::into_inner) = value;
        }
    }
}

pub use shared::*;
