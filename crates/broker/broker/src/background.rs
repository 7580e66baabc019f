//! Serializes the broker's background work: maintenance timers, job completions and metadata
//! updates.
//!
//! At most one thread owns the background state at a time, and no thread waits for it. Background
//! tasks can wait for a disk, so the request, timer and control threads queue them with
//! [`Background::defer`] for the driver's background thread. A job thread that finds the state free
//! runs its task at once with [`Background::run`], and so does a shutdown. The owner does not run
//! queued tasks: it passes the ownership to the background thread with [`Output::Defer`].

use std::collections::VecDeque;

use environment::{JobId, Output};
use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::sync::Mutex;

/// ID of the [`Output::Defer`] that hands ownership to the background thread. It cannot collide
/// with a disk job ID, because those start at 1.
pub(crate) const HANDOVER_JOB_ID: JobId = JobId(0);

type Task<B> = Box<dyn FnOnce(&B, &mut Context<'_>) + Send>;

/// Tracks which thread owns the background state and which tasks are waiting for it. No other lock
/// is acquired while its mutex is held.
///
/// Tasks receive a `&B`. `B` is always the broker; the type parameter lets features queue tasks
/// without depending on it.
pub(crate) struct Background<B> {
    state: Mutex<State<B>>,
}

struct State<B> {
    /// Whether a task is running or a handover is in flight.
    is_owned: bool,
    /// Waiting tasks in arrival order. Empty unless `is_owned` is set.
    queued: VecDeque<Task<B>>,
}

impl<B> Background<B> {
    pub(crate) fn new() -> Self {
        let state = State {
            is_owned: false,
            queued: VecDeque::new(),
        };
        Self {
            state: Mutex::new(state),
        }
    }

    /// Runs `task` with exclusive access to the background state: now if the state is free or
    /// already owned by the caller, otherwise after the tasks that arrived earlier.
    pub(crate) fn run(
        &self,
        broker: &B,
        cx: &mut Context<'_>,
        task: impl FnOnce(&B, &mut Context<'_>) + Send + 'static,
    ) {
        if cx.owns_background {
            return task(broker, cx);
        }
        {
            let mut state = locked(&self.state);
            if state.is_owned {
                return state.queued.push_back(Box::new(task));
            }
            assert!(state.queued.is_empty(), "queued tasks have no owner");
            state.is_owned = true;
        }
        self.run_and_release(broker, cx, task);
    }

    /// Queues `task` for the driver's background thread, after the tasks that arrived earlier.
    pub(crate) fn defer(
        &self,
        cx: &mut Context<'_>,
        task: impl FnOnce(&B, &mut Context<'_>) + Send + 'static,
    ) {
        let mut state = locked(&self.state);
        state.queued.push_back(Box::new(task));
        if !std::mem::replace(&mut state.is_owned, true) {
            cx.out.push(Output::Defer(HANDOVER_JOB_ID));
        }
    }

    /// Runs the oldest queued task after ownership has passed to the background thread. Only one
    /// task runs per event, so that the next task cannot delay this one's outputs.
    pub(crate) fn resume(&self, broker: &B, cx: &mut Context<'_>) {
        let task = {
            let mut state = locked(&self.state);
            assert!(
                state.is_owned,
                "handover completed while the state has no owner"
            );
            state.queued.pop_front()
        };
        let Some(task) = task else {
            unreachable!("the ownership is passed on only while a task is queued");
        };
        self.run_and_release(broker, cx, task);
    }

    fn run_and_release(
        &self,
        broker: &B,
        cx: &mut Context<'_>,
        task: impl FnOnce(&B, &mut Context<'_>),
    ) {
        // The owner may be a request thread, and unwinding would never release the ownership.
        let _critical = fail_stop::CriticalSection::enter();
        cx.owns_background = true;
        task(broker, cx);
        cx.owns_background = false;
        let mut state = locked(&self.state);
        if state.queued.is_empty() {
            state.is_owned = false;
        } else {
            cx.out.push(Output::Defer(HANDOVER_JOB_ID));
        }
    }
}
