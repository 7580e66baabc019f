//! Ends the process after a panic, so that the other nodes take over.
//!
//! Once [`install_hook`] has been called, a panic on any thread is fatal. The only exception is a
//! panic inside [`catch`], which wraps the handling of one request, and outside every
//! [`CriticalSection`]. The guards of this crate's locks are critical sections.
//!
//! A fatal panic does not unwind. Its thread keeps its locks until the process exits, so no other
//! thread can read or persist a half-updated state.

mod blocking;
mod hook;
mod injection;
mod locks;
mod scope;

pub use blocking::run_blocking;
pub use hook::{Severity, block_if_exiting, install_hook};
pub use injection::injection_point;
pub use locks::{Condvar, Guard, Mutex, MutexGuard, RwLock};
pub use scope::{CriticalSection, catch, catch_async, inherit_scope, with_cleanup};
