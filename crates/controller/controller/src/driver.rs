//! Runs queued jobs and commits their records, with at most one commit in flight.
//!
//! Jobs that arrive during a commit wait until it ends and then form the next batch. Each decision
//! sees the earlier decisions of its batch as if they were committed.

use std::collections::VecDeque;
use std::mem;

use environment::Output;
use metadata::{Image, Record, ReplayError, replay};
use metadata_store::{CommittedBatch, Effects, Store, Ticket};
use protocol::ErrorCode;
use quota_core::MutationQuota;
use types::{ControllerEpoch, Instant, Now, Offset};

use crate::changes::PendingChanges;
use crate::job::{DecisionContext, DecisionInputs, FollowUp, Job, JobResult, QuotaCharge};

/// A batch is closed once it has this many records. A single decision may exceed the limit.
const RECORDS_PER_BATCH: usize = 5_000;

#[derive(Debug)]
struct QueuedJob {
    job: Box<dyn Job>,
    // RENAME since queued_at
    since: Instant,
}

/// One decision of the in-flight batch.
struct BatchEntry {
    // RENAME waiting queued
    waiting: QueuedJob,
    records: usize,
    // RENAME decided result
    decided: JobResult,
    changes: Option<PendingChanges>,
}

impl BatchEntry {
    /// Records the administrative changes among the first `records` records, which are committed.
    fn record_changes(&mut self, records: usize) {
        if let Some(changes) = self.changes.take() {
            changes.record_committed(records);
        }
    }
}

impl std::fmt::Debug for BatchEntry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Part")
            .field("job", &self.waiting.job)
            .field("records", &self.records)
            .finish()
    }
}

#[derive(Debug)]
struct ExpectedImage {
    epoch: ControllerEpoch,
    base_offset: Offset,
    last_offset: Offset,
    image: Image,
}

#[derive(Debug, Default)]
pub(crate) struct StoreDriver {
    queue: VecDeque<QueuedJob>,
    in_flight: Option<(Ticket, Vec<BatchEntry>)>,
    /// The image that will result from the in-flight batch.
    expected_image: Option<ExpectedImage>,
    next_ticket: u64,
}

impl StoreDriver {
    pub(crate) fn push(&mut self, job: Box<dyn Job>, now: Instant) {
        self.queue.push_back(QueuedJob { job, since: now });
    }

    /// Queues a job ahead of all others. Used to activate a new controller.
    pub(crate) fn push_first(&mut self, job: Box<dyn Job>, now: Instant) {
        self.queue.push_front(QueuedJob { job, since: now });
    }

    /// Returns whether a job is queued and no commit is in flight.
    pub(crate) fn is_ready(&self) -> bool {
        !self.queue.is_empty() && self.in_flight.is_none()
    }

    /// Decides the queued jobs and commits their records, unless a commit is in flight. Returns the
    /// follow-ups of the jobs that completed without a commit.
    pub(crate) fn drive(
        &mut self,
        now: Now,
        epoch: ControllerEpoch,
        store: &mut dyn Store,
        inputs: DecisionInputs<'_>,
        mutations: &mut MutationQuota,
        effects: &mut Effects,
    ) -> Vec<(FollowUp, Offset)> {
        let mut done = Vec::new();
        if self.in_flight.is_some() || self.queue.is_empty() {
            return done;
        }
        let base = store.next_offset();
        let mut image: Image = inputs.image.clone();
        let mut records: Vec<Record> = Vec::new();
        let mut parts = Vec::new();
        while records.len() < RECORDS_PER_BATCH
            && let Some(waiting) = self.queue.pop_front()
        {
            let next_offset = base + i64::try_from(records.len()).expect("a batch fits in memory");
            let context = DecisionContext::new(inputs, &image, next_offset, &*store);
            let mut decided = waiting.job.decide(&context.with_quota(mutations));
            QuotaCharge::apply(mutations, decided.quota_charge.take(), now.instant);
            let own = mem::take(&mut decided.records);
            let own = image.level().restrict_all(own);
            if own.is_empty() && records.is_empty() {
                // The response does not depend on any uncommitted record.
                send_reply(&waiting, decided.reply, effects);
                done.push((decided.after, image.position().offset));
                continue;
            }
            let mut changes = None;
            if !own.is_empty() {
                match replay(&image, next_offset, epoch, &own) {
                    Ok((after, _)) => {
                        let origin = waiting.job.origin();
                        changes = origin.map(|it| PendingChanges::new(it, &own, &image, &after));
                        image = after;
                    }
                    Err(error) => {
                        reject_contradiction(&waiting, &error, effects);
                        continue;
                    }
                }
            }
            parts.push(BatchEntry {
                waiting,
                records: own.len(),
                decided,
                changes,
            });
            records.extend(own);
        }
        if !records.is_empty() {
            let ticket = Ticket(self.next_ticket);
            self.next_ticket += 1;
            self.in_flight = Some((ticket, parts));
            let last_offset = image.position().offset;
            self.expected_image = Some(ExpectedImage {
                epoch,
                base_offset: base,
                last_offset,
                image,
            });
            store.commit(now, epoch, ticket, records, effects);
        }
        done
    }

    /// Returns the image after `batch` if this node decided it, which avoids a second replay.
    pub(crate) fn take_expected_image(&mut self, batch: &CommittedBatch) -> Option<Image> {
        let foreseen = self.expected_image.take()?;
        let same = foreseen.epoch == batch.epoch
            && foreseen.base_offset == batch.base_offset
            && foreseen.last_offset == batch.last_offset;
        same.then_some(foreseen.image)
    }

    /// Completes the jobs of a batch that is fully committed and replayed.
    pub(crate) fn on_committed(
        &mut self,
        ticket: Ticket,
        last_offset: Offset,
        effects: &mut Effects,
    ) -> Vec<(FollowUp, Offset)> {
        let Some(parts) = self.take_in_flight(ticket) else {
            return Vec::new();
        };
        let mut done = Vec::new();
        for mut part in parts {
            part.record_changes(part.records);
            send_reply(&part.waiting, part.decided.reply, effects);
            done.push((part.decided.after, last_offset));
        }
        done
    }

    /// Handles a commit of only the first `committed_count` records. Incomplete jobs are queued
    /// again.
    pub(crate) fn on_partial_commit(
        &mut self,
        ticket: Ticket,
        mut kept: usize,
        last_offset: Offset,
        effects: &mut Effects,
    ) -> Vec<(FollowUp, Offset)> {
        let Some(parts) = self.take_in_flight(ticket) else {
            return Vec::new();
        };
        let mut done = Vec::new();
        let mut again = Vec::new();
        for mut part in parts {
            if again.is_empty() {
                part.record_changes(kept);
            }
            if again.is_empty() && part.records <= kept {
                kept -= part.records;
                send_reply(&part.waiting, part.decided.reply, effects);
                done.push((part.decided.after, last_offset));
            } else {
                again.push(part.waiting);
            }
        }
        for waiting in again.into_iter().rev() {
            self.queue.push_front(waiting);
        }
        done
    }

    /// Handles a commit with an unknown outcome. Clients get `NOT_CONTROLLER` and must check the
    /// result themselves. Internal jobs are queued again and decided on the latest metadata.
    pub(crate) fn on_unknown_outcome(&mut self, ticket: Ticket, effects: &mut Effects) {
        let mut again = Vec::new();
        for part in self.take_in_flight(ticket).unwrap_or_default() {
            if let Some(changes) = part.changes {
                changes.record_unconfirmed();
            }
            if part.waiting.job.reply_to().is_none() {
                again.push(part.waiting);
                continue;
            }
            let refusal = part.waiting.job.error_reply(ErrorCode::NotController);
            send_reply(&part.waiting, refusal, effects);
        }
        for waiting in again.into_iter().rev() {
            self.queue.push_front(waiting);
        }
    }

    /// Rejects all queued jobs with `error`.
    pub(crate) fn reject_all(&mut self, error: ErrorCode, effects: &mut Effects) {
        for waiting in mem::take(&mut self.queue) {
            let refusal = waiting.job.error_reply(error);
            send_reply(&waiting, refusal, effects);
        }
    }

    /// Rejects the jobs that were queued at or before `cutoff`.
    pub(crate) fn reject_older_than(
        &mut self,
        moment: Instant,
        error: ErrorCode,
        effects: &mut Effects,
    ) {
        while self
            .queue
            .front()
            .is_some_and(|waiting| waiting.since <= moment)
        {
            if let Some(waiting) = self.queue.pop_front() {
                let refusal = waiting.job.error_reply(error);
                send_reply(&waiting, refusal, effects);
            }
        }
    }

    /// Returns when the first job in the queue was added.
    // RENAME oldest oldest_queued_at
    pub(crate) fn oldest(&self) -> Option<Instant> {
        self.queue.front().map(|waiting| waiting.since)
    }

    fn take_in_flight(&mut self, ticket: Ticket) -> Option<Vec<BatchEntry>> {
        match self.in_flight.take() {
            Some((known, parts)) if known == ticket => Some(parts),
            other => {
                self.in_flight = other;
                None
            }
        }
    }
}

/// Rejects a job whose records cannot be replayed.
// RENAME reject_contradiction reject_unreplayable_job
fn reject_contradiction(waiting: &QueuedJob, error: &ReplayError, effects: &mut Effects) {
    tracing::error!(
        "a decision contradicts the metadata: {error}. This is a bug in Highwater; the request \
         was {:?}",
        waiting.job
    );
    let refusal = waiting.job.error_reply(ErrorCode::UnknownServerError);
    send_reply(waiting, refusal, effects);
}

fn send_reply(waiting: &QueuedJob, reply: Option<environment::Reply>, effects: &mut Effects) {
    if let (Some(to), Some(reply)) = (waiting.job.reply_to(), reply) {
        let output: Output = to.output(reply);
        effects.outputs.push(output);
    }
}
// RENAME all waiting queued
// RENAME all parts entries
// RENAME all part entry
// RENAME all own job_records
// RENAME all foreseen expected
// RENAME all again requeued
// RENAME all refusal reply
// RENAME all known in_flight_ticket
// RENAME all done follow_ups
// RENAME all moment cutoff
// RENAME all kept committed_count
