//! Runs the expensive work of consumer groups on offload threads, without a coordinator's lock.
//!
//! Assignments and regular expressions each have a queue that uses one thread at a time. They
//! therefore do not wait for each other, and leave the other offload threads to disk work. A
//! regular expression is resolved in steps, and returns to the end of its queue after each one.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;
use std::sync::Arc;

use group_core::{AssignmentJob, GroupId, GroupJob, JobResult};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use replicas::{Replicas, locked};

use super::GroupCoordinator;
use super::regex_resolution::RegexResolution;
use crate::coordinator::Leadership;

/// The background jobs of all groups that this broker coordinates.
pub(crate) struct GroupJobs {
    assignments: Arc<JobQueue>,
    regexes: Arc<JobQueue>,
}

enum Work {
    Assignment(AssignmentJob),
    Regex(RegexResolution),
}

struct QueuedJob {
    group: GroupId,
    /// The coordinator that queued the job, and the only one that may receive its result.
    leadership: Leadership,
    work: Work,
}

struct JobQueue {
    shared: Arc<Shared>,
    coordinator: Arc<GroupCoordinator>,
    /// A leaf lock.
    state: Mutex<QueueState>,
}

#[derive(Default)]
struct QueueState {
    /// The latest job of each group. A coordinator ignores the results of earlier ones.
    jobs: BTreeMap<GroupId, QueuedJob>,
    /// The keys of `jobs`, in the order in which they will run.
    order: VecDeque<GroupId>,
    is_running: bool,
}

impl GroupJobs {
    pub(crate) fn new(shared: &Arc<Shared>, coordinator: &Arc<GroupCoordinator>) -> Self {
        let new_queue = || {
            Arc::new(JobQueue {
                shared: Arc::clone(shared),
                coordinator: Arc::clone(coordinator),
                state: Mutex::default(),
            })
        };
        Self {
            assignments: new_queue(),
            regexes: new_queue(),
        }
    }

    /// Takes the new jobs from the coordinators and starts them.
    pub(crate) fn start_new(&self, replicas: &Replicas, cx: &mut Context<'_>) {
        let JobQueue {
            shared,
            coordinator,
            ..
        } = &*self.assignments;
        let mut idle_queues = Vec::new();
        // Queue the jobs under the coordinator's lock, so that an older job cannot replace a newer.
        coordinator.for_each_with_work(cx, |leadership, groups| {
            for job in groups.take_jobs() {
                let group = job.group().clone();
                let (queue, work) = match job {
                    GroupJob::Assignment(job) => (&self.assignments, Work::Assignment(job)),
                    GroupJob::Regex(job) => {
                        match RegexResolution::new(job, &shared.config, shared.image.load_full()) {
                            Some(resolution) => (&self.regexes, Work::Regex(resolution)),
                            None => continue,
                        }
                    }
                };
                let mut state = locked(&queue.state);
                state.push(QueuedJob {
                    group,
                    leadership,
                    work,
                });
                if !std::mem::replace(&mut state.is_running, true) {
                    idle_queues.push(queue);
                }
            }
        });
        for queue in idle_queues {
            Arc::clone(queue).start_next(replicas, cx);
        }
    }
}

impl QueuedJob {
    /// Logs a warning if the coordinator has queued `newer` because this job took too long.
    fn warn_if_restarted(&self, newer: &Self) {
        if self.leadership == newer.leadership && matches!(self.work, Work::Regex(_)) {
            tracing::warn!(
                group = ?self.group,
                "matching the regular expressions of a group took too long and starts again: \
                 simplify the expressions, or subscribe to topics by name"
            );
        }
    }
}

impl QueueState {
    /// Adds a job at the end, or in the place of its group's previous job.
    fn push(&mut self, job: QueuedJob) {
        match self.jobs.remove(&job.group) {
            Some(replaced) => replaced.warn_if_restarted(&job),
            None => self.order.push_back(job.group.clone()),
        }
        self.jobs.insert(job.group.clone(), job);
    }

    /// Removes the first job. If there is none, the queue stops running.
    fn pop(&mut self) -> Option<QueuedJob> {
        let job = self.order.pop_front().and_then(|it| self.jobs.remove(&it));
        self.is_running = job.is_some();
        job
    }
}

impl JobQueue {
    fn start_next(self: Arc<Self>, replicas: &Replicas, cx: &mut Context<'_>) {
        let job = locked(&self.state).pop();
        if let Some(job) = job {
            replicas.offload(cx, |replicas, cx| self.run_step(replicas, cx, job));
        }
    }

    fn run_step(self: Arc<Self>, replicas: &Replicas, cx: &mut Context<'_>, job: QueuedJob) {
        if !self.coordinator.has_leadership(job.leadership) {
            return self.start_next(replicas, cx);
        }
        let progress = match job.work {
            Work::Assignment(assignment) => ControlFlow::Break(assignment.run()),
            Work::Regex(resolution) => resolution.run_step(&self.shared.config),
        };
        match progress {
            ControlFlow::Break(result) => self.deliver_result(replicas, cx, job.leadership, result),
            ControlFlow::Continue(resolution) => {
                let work = Work::Regex(resolution);
                let job = QueuedJob { work, ..job };
                let mut state = locked(&self.state);
                match state.jobs.get(&job.group) {
                    Some(newer) => job.warn_if_restarted(newer),
                    None => state.push(job),
                }
                drop(state);
                self.start_next(replicas, cx);
            }
        }
    }

    /// Passes a result to its coordinator in a new event, because the time in `cx` dates from
    /// before the computation.
    fn deliver_result(
        self: Arc<Self>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
        leadership: Leadership,
        result: JobResult,
    ) {
        replicas.offload(cx, move |replicas, cx| {
            self.coordinator
                .write_in_epoch(cx, leadership, |groups, step| {
                    groups.complete_job(result, step);
                });
            self.start_next(replicas, cx);
        });
    }
}
