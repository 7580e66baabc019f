//! The loop of a data thread: it runs tasks, polls the reactor, or parks while it is not needed.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::thread;
use std::time::{Duration, Instant};

use async_task::Runnable;
use fail_stop::MutexGuard;
use tokio::runtime::Runtime;

use super::{DataThreads, RUNNING_IN, State};

/// Maximum time between two polls of the reactor while the queue is never empty.
const POLL_INTERVAL: Duration = Duration::from_micros(500);
/// Time after which a parked worker exits.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);

type Guard<'a> = MutexGuard<'a, State>;

impl DataThreads {
    pub(super) fn run_worker(self: &Arc<Self>) {
        let _context = self.reactor_handle.enter();
        let mut state = self.lock();
        let mut now = Instant::now();
        while !state.is_stopped {
            let is_needed = state.active <= state.load.workers_wanted();
            let must_poll = state.queue.is_empty() || now > state.last_poll + POLL_INTERVAL;
            if let Some(reactor) = state.reactor.take_if(|_| is_needed && must_poll) {
                state = self.poll_reactor(state, reactor);
                now = Instant::now();
                state.last_poll = now;
            } else if let Some(task) = state.queue.pop_front_if(|_| is_needed) {
                (state, now) = self.run_task(state, task, now);
            } else {
                let was_woken;
                (state, was_woken) = self.park(state);
                if !was_woken {
                    break;
                }
                now = Instant::now();
            }
        }
        state.thread_count -= 1;
        self.worker_exited.notify_all();
    }

    /// Queues the tasks whose sockets or timers are ready. Waits for one if the queue is empty.
    fn poll_reactor<'a>(&'a self, state: Guard<'a>, reactor: Box<Runtime>) -> Guard<'a> {
        let may_wait = state.queue.is_empty();
        drop(state);
        if may_wait {
            reactor.block_on(poll_fn(|cx| {
                let mut state = self.lock();
                if state.queue.is_empty() && !state.is_stopped {
                    state.reactor_waker = Some(cx.waker().clone());
                    return Poll::Pending;
                }
                state.reactor_waker = None;
                Poll::Ready(())
            }));
        } else {
            reactor.block_on(tokio::task::yield_now());
        }
        let mut state = self.lock();
        state.reactor = Some(reactor);
        state
    }

    /// Polls a task once, and returns the time at which it was done.
    fn run_task<'a>(
        self: &'a Arc<Self>,
        mut state: Guard<'a>,
        task: Runnable,
        now: Instant,
    ) -> (Guard<'a>, Instant) {
        let started = state.load.on_task_started(now);
        if !state.queue.is_empty() {
            self.call_worker(&mut state);
        }
        let must_wake_monitor = std::mem::take(&mut state.is_monitor_asleep);
        drop(state);
        if must_wake_monitor {
            self.monitor_needed.notify_one();
        }
        RUNNING_IN.set(Some(Arc::clone(self)));
        task.run();
        RUNNING_IN.set(None);
        let now = Instant::now();
        let mut state = self.lock();
        state.load.on_task_finished(started, now);
        (state, now)
    }

    /// Waits until this worker is needed again. Returns `false` if it must exit instead.
    fn park<'a>(&'a self, mut state: Guard<'a>) -> (Guard<'a>, bool) {
        // This worker may have woken a task that it had intended to run itself.
        if !state.queue.is_empty() {
            state.wake_reactor();
        }
        state.active -= 1;
        let this = thread::current();
        state.parked.push(this.clone());
        let deadline = Instant::now() + IDLE_TIMEOUT;
        while let Some(index) = state.parked.iter().position(|it| it.id() == this.id()) {
            let remaining = deadline.saturating_duration_since(Instant::now());
            if state.is_stopped || remaining.is_zero() {
                state.parked.remove(index);
                return (state, false);
            }
            drop(state);
            thread::park_timeout(remaining);
            state = self.lock();
        }
        (state, true)
    }
}
