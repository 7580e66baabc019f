//! Runs blocking work for an asynchronous task, also if the process is at its thread limit.

use std::sync::Arc;

use crate::{Mutex, catch};

/// Runs `work` with `spawn`, which is Tokio's `spawn_blocking`. Returns `None` if it has not run.
///
/// If Tokio cannot start a thread, it panics but leaves the work queued. This function drops the
/// work instead, which releases the locks and permits that it owns.
pub fn run_blocking<T, E, F>(
    spawn: impl FnOnce(Box<dyn FnOnce() -> Option<T> + Send>) -> F,
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Option<T>>
where
    F: Future<Output = Result<Option<T>, E>>,
{
    let slot = Arc::new(Mutex::new(Some(work)));
    let take_work = move || slot.lock().take();
    let cancel = take_work.clone();
    let task = catch(|| spawn(Box::new(move || take_work().map(|work| work()))));
    if task.is_none() {
        drop(cancel());
    }
    async { task?.await.ok()? }
}

#[cfg(test)]
mod tests {
    use std::future::{Ready, ready};
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    fn poll<T>(future: impl Future<Output = T>) -> Poll<T> {
        pin!(future).poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn result_of_work_is_returned() {
        let task = run_blocking(|work| ready(Ok::<_, ()>(work())), || 7);
        assert_eq!(poll(task), Poll::Ready(Some(7)));
    }

    #[test]
    fn queued_work_is_dropped_if_no_thread_can_start() {
        let (permit, mut queue) = (Arc::new(()), Vec::new());
        let held = Arc::downgrade(&permit);
        let spawn = |work| -> Ready<Result<_, ()>> {
            queue.push(work);
            panic!("no thread")
        };
        assert_eq!(
            poll(run_blocking(spawn, || drop(permit))),
            Poll::Ready(None)
        );
        assert_eq!(held.strong_count(), 0);
        assert_eq!(queue.remove(0)(), None);
    }
}
