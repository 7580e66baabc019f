//! Tracks whether the current thread can recover from a panic.

use std::cell::Cell;
use std::future::poll_fn;
use std::marker::PhantomData;
use std::panic::{self, AssertUnwindSafe};
use std::pin::pin;
use std::task::Poll;
use std::thread;

thread_local! {
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
    static CRITICAL_SECTIONS: Cell<usize> = const { Cell::new(0) };
}

pub(crate) fn is_recoverable() -> bool {
    IS_CATCHING.get() && CRITICAL_SECTIONS.get() == 0
}

/// Makes every panic on this thread fatal until it is dropped, even inside [`catch`].
#[derive(Debug)]
#[must_use]
pub struct CriticalSection {
    not_send: PhantomData<*const ()>,
}

impl CriticalSection {
    #[inline]
    pub fn enter() -> Self {
        CRITICAL_SECTIONS.set(CRITICAL_SECTIONS.get() + 1);
        Self {
            not_send: PhantomData,
        }
    }
}

impl Drop for CriticalSection {
    #[inline]
    fn drop(&mut self) {
        CRITICAL_SECTIONS.set(CRITICAL_SECTIONS.get() - 1);
    }
}

fn run_in_scope<T>(is_catching: bool, work: impl FnOnce() -> T) -> thread::Result<T> {
    let outer = IS_CATCHING.replace(is_catching);
    let result = panic::catch_unwind(AssertUnwindSafe(work));
    IS_CATCHING.set(outer);
    result
}

/// Runs the work of one request. Returns `None` if it panics outside a [`CriticalSection`].
pub fn catch<T>(work: impl FnOnce() -> T) -> Option<T> {
    run_in_scope(true, work).ok()
}

/// Like [`catch`], for a future. Tasks that the future spawns are not covered.
pub async fn catch_async<T>(work: impl Future<Output = T>) -> Option<T> {
    let mut work = pin!(work);
    poll_fn(|cx| catch(|| work.as_mut().poll(cx).map(Some)).unwrap_or(Poll::Ready(None))).await
}

/// Wraps the body of a new thread, so that its panic is recoverable if a panic of the current
/// thread would be. Joining the thread then returns the panic.
pub fn inherit_scope<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let is_catching = is_recoverable();
    move || run_in_scope(is_catching, work).unwrap_or_else(|panic| panic::resume_unwind(panic))
}

/// Runs `work`, and then `cleanup` in a [`CriticalSection`]. A recoverable panic in `work` is
/// resumed after the cleanup.
pub fn with_cleanup<S, T>(
    state: &mut S,
    work: impl FnOnce(&mut S) -> T,
    cleanup: impl FnOnce(&mut S),
) -> T {
    let result = panic::catch_unwind(AssertUnwindSafe(|| work(state)));
    if result.is_ok() || is_recoverable() {
        let _critical = CriticalSection::enter();
        cleanup(state);
    }
    result.unwrap_or_else(|panic| panic::resume_unwind(panic))
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Waker};

    use super::*;

    #[test]
    fn panic_is_recoverable_only_inside_catch() {
        assert_eq!(catch(is_recoverable), Some(true));
        assert_eq!(catch(|| panic!("a bug")), None::<()>);
        assert!(!is_recoverable());
    }

    #[test]
    fn catch_does_not_override_critical_section() {
        let _critical = CriticalSection::enter();
        assert_eq!(catch(is_recoverable), Some(false));
    }

    #[test]
    fn suspended_future_does_not_cover_other_tasks() {
        let mut polls = 0;
        let mut task = pin!(catch_async(poll_fn(|_| {
            polls += 1;
            assert!(is_recoverable() && polls == 1);
            Poll::<()>::Pending
        })));
        let cx = &mut Context::from_waker(Waker::noop());
        assert_eq!(task.as_mut().poll(cx), Poll::Pending);
        assert!(!is_recoverable());
        assert_eq!(task.poll(cx), Poll::Ready(None));
    }

    #[test]
    fn new_thread_inherits_scope() {
        let spawn = || thread::spawn(inherit_scope(is_recoverable)).join().unwrap();
        assert!(!spawn());
        assert_eq!(catch(spawn), Some(true));
    }

    #[test]
    fn cleanup_runs_in_critical_section_after_recoverable_panic() {
        let mut observed = None;
        let cleanup = |it: &mut Option<bool>| *it = Some(is_recoverable());
        let result = catch(|| with_cleanup(&mut observed, |_| panic!("a bug"), cleanup));
        assert_eq!((result, observed), (None::<()>, Some(false)));
    }
}
