//! The threads that serve data connections.
//!
//! Waking a second thread costs more than most requests, so one thread does all the work for as
//! long as it keeps up. It runs the queued tasks, and polls the sockets and timers when there are
//! none. Tokio only serves as the reactor: its own scheduler wakes another worker whenever two
//! tasks are ready.
//!
//! A monitor thread adds workers under sustained load, and replaces those that are blocked, for
//! example by a slow disk. Workers share one queue and take turns at the reactor, so no task is
//! tied to a blocked worker except the one that it is running.

mod load;
mod worker;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::task::Waker;
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use async_task::Runnable;
use fail_stop::{Condvar, Mutex, MutexGuard};
use tokio::runtime::{Builder, Handle, Runtime};

use load::{Load, SAMPLE_INTERVAL};

/// Maximum number of threads that replace blocked workers.
const REPLACEMENTS_MAX: usize = 64;

thread_local! {
    /// The pool whose task this thread is running, unless the task is in [`run_blocking`].
    static RUNNING_IN: RefCell<Option<Arc<DataThreads>>> = const { RefCell::new(None) };
}

pub(crate) struct DataThreads {
    reactor_handle: Handle,
    threads_max: usize,
    state: Mutex<State>,
    /// Signals that a task has started while the monitor was asleep.
    monitor_needed: Condvar,
    worker_exited: Condvar,
}

struct State {
    queue: VecDeque<Runnable>,
    /// `None` while a worker polls it.
    reactor: Option<Box<Runtime>>,
    /// Wakes the worker that is waiting in the reactor.
    reactor_waker: Option<Waker>,
    last_poll: Instant,
    load: Load,
    /// Number of workers that are neither parked nor in [`run_blocking`].
    active: usize,
    /// The parked workers. The last one is woken first, so that surplus workers time out and free
    /// their buffers.
    parked: Vec<Thread>,
    thread_count: usize,
    is_monitor_asleep: bool,
    is_stopped: bool,
}

impl DataThreads {
    /// Starts a pool that keeps at most `cores` threads busy.
    pub(crate) fn start(cores: usize) -> io::Result<Arc<Self>> {
        let reactor = Box::new(Builder::new_current_thread().enable_all().build()?);
        let now = Instant::now();
        let threads = Arc::new(Self {
            reactor_handle: reactor.handle().clone(),
            threads_max: cores + REPLACEMENTS_MAX,
            state: Mutex::new(State {
                queue: VecDeque::new(),
                reactor: Some(reactor),
                reactor_waker: None,
                last_poll: now,
                load: Load::new(cores, now),
                active: 0,
                parked: Vec::new(),
                thread_count: 0,
                is_monitor_asleep: false,
                is_stopped: false,
            }),
            monitor_needed: Condvar::new(),
            worker_exited: Condvar::new(),
        });
        threads.spawn_worker(&mut threads.lock())?;
        let monitored = Arc::clone(&threads);
        thread::Builder::new()
            .name("data-monitor".into())
            .spawn(move || monitored.run_monitor())?;
        Ok(threads)
    }

    /// Returns the runtime with which the tasks' sockets and timers are registered.
    pub(crate) fn reactor(&self) -> &Handle {
        &self.reactor_handle
    }

    /// Runs `task` in the pool. Tasks are not preempted, so one that always has work must yield.
    pub(crate) fn spawn(self: &Arc<Self>, task: impl Future<Output = ()> + Send + 'static) {
        let threads = Arc::clone(self);
        let (runnable, handle) = async_task::spawn(task, move |it| threads.schedule(it));
        handle.detach();
        runnable.schedule();
    }

    /// Ends all tasks. Waits at most `timeout` for those that are running.
    pub(crate) fn stop(&self, timeout: Duration) {
        let mut state = self.lock();
        state.is_stopped = true;
        state.wake_reactor();
        state.parked.iter().for_each(Thread::unpark);
        self.monitor_needed.notify_all();
        let (mut state, _) = self
            .worker_exited
            .wait_timeout_while(state, timeout, |state| state.thread_count > 0);
        let reactor = state.reactor.take();
        drop(state);
        if let Some(reactor) = reactor {
            // This wakes the tasks that wait for a socket or a timer.
            reactor.shutdown_background();
        }
        // Dropping a task may wake others, so the lock must be released first.
        while let Some(task) = self.pop_task() {
            drop(task);
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn pop_task(&self) -> Option<Runnable> {
        self.lock().queue.pop_front()
    }

    fn schedule(self: &Arc<Self>, task: Runnable) {
        let is_worker =
            RUNNING_IN.with_borrow(|pool| pool.as_ref().is_some_and(|it| Arc::ptr_eq(it, self)));
        let mut state = self.lock();
        state.queue.push_back(task);
        // A worker runs the first task that it wakes itself, once its current one is done.
        if is_worker && state.queue.len() == 1 {
            return;
        }
        let waker = state.reactor_waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Gets another worker to run the queued tasks or to poll the reactor, if the load allows one.
    fn call_worker(self: &Arc<Self>, state: &mut State) {
        if !state.queue.is_empty() && state.wake_reactor() {
            return;
        }
        let has_work = !state.queue.is_empty() || state.reactor.is_some();
        if !has_work || state.is_stopped || state.active >= state.load.workers_wanted() {
            return;
        }
        if let Some(worker) = state.parked.pop() {
            state.active += 1;
            worker.unpark();
        } else if state.thread_count < self.threads_max {
            // If no thread can be created, the monitor tries again.
            let _ = self.spawn_worker(state);
        }
    }

    fn spawn_worker(self: &Arc<Self>, state: &mut State) -> io::Result<()> {
        let threads = Arc::clone(self);
        thread::Builder::new()
            .name("data".into())
            .spawn(move || threads.run_worker())?;
        state.thread_count += 1;
        state.active += 1;
        Ok(())
    }

    /// Samples the load while there is any, and sleeps otherwise.
    fn run_monitor(self: &Arc<Self>) {
        let mut state = self.lock();
        while !state.is_stopped {
            (state, _) = self
                .monitor_needed
                .wait_timeout_while(state, SAMPLE_INTERVAL, |state| !state.is_stopped);
            fail_stop::injection_point("data-monitor");
            state.is_monitor_asleep = state.load.is_idle();
            state.load.sample(Instant::now());
            self.call_worker(&mut state);
            state = self
                .monitor_needed
                .wait_while(state, |state| state.is_monitor_asleep && !state.is_stopped);
        }
    }
}

impl State {
    /// Wakes the worker that is waiting in the reactor. Returns whether there is one.
    fn wake_reactor(&mut self) -> bool {
        self.reactor_waker.take().map(Waker::wake).is_some()
    }
}

/// Runs an operation that is known to block. On a data thread, first calls a replacement, so that
/// the other connections do not wait for the monitor to notice.
pub(crate) fn run_blocking<T>(operation: impl FnOnce() -> T) -> T {
    /// Makes the worker active again, also after a panic.
    struct Blocked(Arc<DataThreads>);

    impl Drop for Blocked {
        fn drop(&mut self) {
            self.0.lock().active += 1;
            RUNNING_IN.set(Some(Arc::clone(&self.0)));
        }
    }

    let _blocked = RUNNING_IN.take().map(|threads| {
        let mut state = threads.lock();
        state.active -= 1;
        threads.call_worker(&mut state);
        drop(state);
        Blocked(threads)
    });
    operation()
}

/// Limits the work that a connection's task does before it lets other tasks run.
#[derive(Debug, Default)]
pub(crate) struct TimeSlice {
    steps: u32,
}

impl TimeSlice {
    /// Number of steps per slice. A step reads from the socket once and handles what has arrived.
    const STEPS: u32 = 16;

    /// Counts a step and returns whether the slice has expired. If so, the task has been
    /// rescheduled and must return `Pending` before it starts another step.
    pub(crate) fn must_yield(&mut self, waker: &Waker) -> bool {
        self.steps += 1;
        let is_used_up = self.steps > Self::STEPS;
        if is_used_up {
            waker.wake_by_ref();
        }
        is_used_up
    }
}

#[cfg(test)]
mod tests;
