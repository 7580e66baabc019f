//! Moves slow work, such as a truncation or a group's assignment, off the request and control
//! threads.
//!
//! Unlike background work, offloaded tasks run in parallel and do not delay metadata updates.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::io;
use std::sync::Arc;

use environment::{File, Job, JobId, Output};

use crate::Replicas;
use crate::locked;
use crate::runtime::context::Context;
use crate::runtime::sync::Mutex;

type Task = Box<dyn FnOnce(&Replicas, &mut Context<'_>) + Send>;

/// The tasks that wait for a thread. A leaf lock.
#[derive(Default)]
pub(crate) struct OffloadedTasks(Mutex<BTreeMap<JobId, Task>>);

impl fmt::Debug for OffloadedTasks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(locked(&self.0).keys()).finish()
    }
}

/// Offloads tasks one at a time, so that requests cannot occupy all offload threads. A leaf lock.
#[derive(Clone, Default)]
pub struct SerialQueue(Arc<Mutex<QueueState>>);

#[derive(Default)]
struct QueueState {
    waiting: VecDeque<Task>,
    is_running: bool,
}

impl fmt::Debug for SerialQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SerialQueue").finish_non_exhaustive()
    }
}

#[derive(Debug)]
pub struct QueueFull;

impl SerialQueue {
    /// Runs `task` after the earlier ones. Fails if `waiting_max` tasks are already waiting.
    pub fn push(
        &self,
        replicas: &Replicas,
        cx: &mut Context<'_>,
        waiting_max: usize,
        task: impl FnOnce(&Replicas, &mut Context<'_>) + Send + 'static,
    ) -> Result<(), QueueFull> {
        let mut state = locked(&self.0);
        if !state.is_running {
            state.is_running = true;
            drop(state);
            self.clone().start(replicas, cx, Box::new(task));
        } else if state.waiting.len() < waiting_max {
            state.waiting.push_back(Box::new(task));
        } else {
            return Err(QueueFull);
        }
        Ok(())
    }

    /// Each task is offloaded separately, because its response is sent only when it returns.
    fn start(self, replicas: &Replicas, cx: &mut Context<'_>, task: Task) {
        replicas.offload(cx, move |replicas, cx| {
            task(replicas, cx);
            let mut state = locked(&self.0);
            let next = state.waiting.pop_front();
            state.is_running = next.is_some();
            drop(state);
            if let Some(next) = next {
                self.start(replicas, cx, next);
            }
        });
    }
}

/// An empty job. The task runs when the job completes, on the job's thread.
#[derive(Debug)]
struct ThreadSwitch;

impl Job for ThreadSwitch {
    fn file(&self) -> Option<&Arc<dyn File>> {
        None
    }

    fn run(&self) -> io::Result<()> {
        Ok(())
    }
}

impl Replicas {
    /// Runs `task` on a thread that may wait for a disk.
    pub fn offload(
        &self,
        cx: &mut Context<'_>,
        task: impl FnOnce(&Self, &mut Context<'_>) + Send + 'static,
    ) {
        let job = self.disk_jobs.new_id();
        locked(&self.offloaded_tasks.0).insert(job, Box::new(task));
        cx.out.push(Output::Run(job, Arc::new(ThreadSwitch)));
    }

    /// Runs the offloaded task of a completed job, if it has one.
    pub fn run_offloaded(&self, cx: &mut Context<'_>, job: JobId) {
        let task = locked(&self.offloaded_tasks.0).remove(&job);
        if let Some(task) = task {
            task(self, cx);
        }
    }
}
