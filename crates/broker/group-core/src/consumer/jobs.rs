//! Work that is too expensive for the coordinator's lock. The broker takes each job, runs it in the
//! background and returns the result. A group has at most one job of each kind at a time.

use std::sync::Arc;
use std::time::Duration;

use coordinator_core::Step;
use types::Instant;

use super::ConsumerGroup;
use super::assignment::TargetAssignment;
use super::step::ConsumerStep;
use crate::{AssignmentJob, GroupId, Groups, RegexJob, ResolvedRegex};

/// Time after which a job without a result is considered lost and may be started again.
const JOB_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub enum GroupJob {
    Assignment(AssignmentJob),
    Regex(RegexJob),
}

impl GroupJob {
    #[must_use]
    pub fn group(&self) -> &GroupId {
        match self {
            Self::Assignment(job) => &job.group,
            Self::Regex(job) => &job.group,
        }
    }
}

/// The result of a [`GroupJob`], to be passed to [`Groups::complete_job`].
#[derive(Debug)]
pub struct JobResult {
    pub(super) group: GroupId,
    pub(super) id: JobId,
    pub(super) output: JobOutput,
}

impl JobResult {
    #[must_use]
    pub fn group(&self) -> &GroupId {
        &self.group
    }
}

#[derive(Debug)]
pub(super) enum JobOutput {
    Assignment(TargetAssignment),
    Regexes(Vec<(Arc<str>, ResolvedRegex)>),
}

/// Identifies a job within its shard.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct JobId(u64);

/// A job whose result a group is waiting for.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingJob {
    pub(super) id: JobId,
    deadline: Instant,
}

/// The jobs that the broker has not taken yet.
#[derive(Default, Debug)]
pub(super) struct JobQueue {
    queued: Vec<GroupJob>,
    last_id: JobId,
}

impl JobQueue {
    pub(super) fn push(&mut self, job: GroupJob) {
        self.queued.push(job);
    }

    /// Drops a group's queued jobs, because they may depend on records that were undone.
    pub(super) fn cancel_queued(&mut self, id: &GroupId, group: &mut ConsumerGroup) {
        for job in self.queued.extract_if(.., |job| job.group() == id) {
            match job {
                GroupJob::Assignment(_) => group.assignment_job = None,
                GroupJob::Regex(_) => group.regex_job = None,
            }
        }
    }
}

impl ConsumerStep<'_> {
    pub(super) fn is_job_running(&self, job: Option<PendingJob>) -> bool {
        job.is_some_and(|job| self.now.instant < job.deadline)
    }

    /// Allocates the ID of a new job. Returns `None` while the group's jobs are paused.
    pub(super) fn reserve_job(&mut self) -> Option<PendingJob> {
        if self.now.instant < self.group.jobs_paused_until {
            return None;
        }
        self.jobs.last_id.0 += 1;
        Some(PendingJob {
            id: self.jobs.last_id,
            deadline: self.now.instant + JOB_TIMEOUT,
        })
    }
}

impl Groups {
    /// Returns whether [`Groups::take_jobs`] or [`Groups::take_state_jobs`] would return any jobs.
    #[must_use]
    pub fn has_work(&self) -> bool {
        !self.consumer.jobs.queued.is_empty() || self.ready_state_jobs().next().is_some()
    }

    pub fn take_jobs(&mut self) -> Vec<GroupJob> {
        std::mem::take(&mut self.consumer.jobs.queued)
    }

    /// Stores the result of a job that this shard has queued, unless the group no longer waits for
    /// it.
    pub fn complete_job(&mut self, result: JobResult, step: &mut Step<'_, Self>) {
        let JobResult { group, id, output } = result;
        self.update_consumer_group(&group, step, |update| {
            let pending = match output {
                JobOutput::Assignment(_) => &mut update.group.assignment_job,
                JobOutput::Regexes(_) => &mut update.group.regex_job,
            };
            if pending.take_if(|pending| pending.id == id).is_none() {
                return;
            }
            match output {
                JobOutput::Assignment(assignment) => update.write_target_assignment(assignment),
                JobOutput::Regexes(regexes) => update.write_resolved_regexes(regexes),
            }
        });
    }
}
