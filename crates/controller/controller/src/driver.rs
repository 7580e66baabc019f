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
use crate::triggers::PendingEvent;

/// A batch is closed once it has this many records. A single decision may exceed the limit.
const RECORDS_PER_BATCH: usize = 5_000;

#[derive(Debug)]
struct QueuedJob {
    job: Box<dyn Job>,
    queued_at: Instant,
}

/// One decision of the in-flight batch.
struct BatchEntry {
    queued: QueuedJob,
    records: usize,
    result: JobResult,
    changes: Option<PendingChanges>,
    event: Option<PendingEvent>,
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
            .field("job", &self.queued.job)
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
    /// Committed decisions that have not been passed to the timeline yet.
    pub(crate) committed_events: Vec<PendingEvent>,
}

impl StoreDriver {
    pub(crate) fn push(&mut self, job: Box<dyn Job>, now: Instant) {
        self.queue.push_back(QueuedJob {
            job,
            queued_at: now,
        });
    }

    /// Queues a job ahead of all others. Used to activate a new controller.
    pub(crate) fn push_first(&mut self, job: Box<dyn Job>, now: Instant) {
        self.queue.push_front(QueuedJob {
            job,
            queued_at: now,
        });
    }

    /// Returns whether a job is queued and no commit is in flight.
    pub(crate) fn is_ready(&self) -> bool {
        !self.queue.is_empty() && self.in_flight.is_none()
    }

    pub(crate) fn is_committing(&self) -> bool {
        self.in_flight.is_some()
    }

    /// Returns whether the commit in flight may add events to the timeline.
    pub(crate) fn has_events_in_flight(&self) -> bool {
        let mut entries = self.in_flight.iter().flat_map(|(_, entries)| entries);
        entries.any(|entry| entry.event.is_some())
    }

    /// Decides the queued jobs and commits their records, unless a commit is in flight. Returns the
    /// follow-ups of the jobs that completed without a commit.
    pub(crate) fn process_queue(
        &mut self,
        now: Now,
        epoch: ControllerEpoch,
        store: &mut dyn Store,
        inputs: DecisionInputs<'_>,
        mutations: &mut MutationQuota,
        effects: &mut Effects,
    ) -> Vec<(FollowUp, Offset)> {
        let mut follow_ups = Vec::new();
        if self.in_flight.is_some() || self.queue.is_empty() {
            return follow_ups;
        }
        let base = store.next_offset();
        let mut image: Image = inputs.image.clone();
        let mut records: Vec<Record> = Vec::new();
        let mut entries = Vec::new();
        while records.len() < RECORDS_PER_BATCH
            && let Some(queued) = self.queue.pop_front()
        {
            let next_offset = base + i64::try_from(records.len()).expect("a batch fits in memory");
            let context = DecisionContext::new(inputs, &image, next_offset, &*store);
            let mut decided = queued.job.decide(&context.with_quota(mutations));
            QuotaCharge::apply(mutations, decided.quota_charge.take(), now.instant);
            let job_records = mem::take(&mut decided.records);
            let job_records = image.level().restrict_all(job_records);
            if let Some(error) = job_records.iter().find_map(|it| it.encode().err()) {
                tracing::warn!("rejecting a change that does not fit in the metadata log: {error}");
                let reply = queued.job.error_reply(ErrorCode::InvalidRequest);
                send_reply(&queued, reply, effects);
                continue;
            }
            if job_records.is_empty() && records.is_empty() {
                // The response does not depend on any uncommitted record.
                send_reply(&queued, decided.reply, effects);
                follow_ups.push((decided.follow_up, image.position().offset));
                continue;
            }
            let (mut changes, mut event) = (None, None);
            if !job_records.is_empty() {
                match replay(&image, next_offset, epoch, &job_records) {
                    Ok((after, _)) => {
                        let origin = queued.job.origin();
                        changes =
                            origin.map(|it| PendingChanges::new(it, &job_records, &image, &after));
                        event = PendingEvent::new(&*queued.job, &job_records, &image, &after);
                        image = after;
                    }
                    Err(error) => {
                        reject_unreplayable_job(&queued, &error, effects);
                        // Other follow-ups assume a commit. Without this one, planning would stop.
                        if matches!(decided.follow_up, FollowUp::BalancerStepsDecided) {
                            follow_ups.push((decided.follow_up, image.position().offset));
                        }
                        continue;
                    }
                }
            }
            entries.push(BatchEntry {
                queued,
                records: job_records.len(),
                result: decided,
                changes,
                event,
            });
            records.extend(job_records);
        }
        if !records.is_empty() {
            let ticket = self.begin_commit(entries, epoch, base, image);
            store.commit(now, epoch, ticket, records, effects);
        }
        follow_ups
    }

    /// Marks a batch as in flight. Its records start at `base_offset` and result in `image`.
    fn begin_commit(
        &mut self,
        entries: Vec<BatchEntry>,
        epoch: ControllerEpoch,
        base_offset: Offset,
        image: Image,
    ) -> Ticket {
        let ticket = Ticket(self.next_ticket);
        self.next_ticket += 1;
        self.in_flight = Some((ticket, entries));
        self.expected_image = Some(ExpectedImage {
            epoch,
            base_offset,
            last_offset: image.position().offset,
            image,
        });
        ticket
    }

    /// Returns the image after `batch` if this node decided it, which avoids a second replay.
    pub(crate) fn take_expected_image(&mut self, batch: &CommittedBatch) -> Option<Image> {
        let expected = self.expected_image.take()?;
        let same = expected.epoch == batch.epoch
            && expected.base_offset == batch.base_offset
            && expected.last_offset == batch.last_offset;
        same.then_some(expected.image)
    }

    /// Completes the jobs of a batch that is fully committed and replayed.
    pub(crate) fn on_committed(
        &mut self,
        ticket: Ticket,
        last_offset: Offset,
        effects: &mut Effects,
    ) -> Vec<(FollowUp, Offset)> {
        let Some(entries) = self.take_in_flight(ticket) else {
            return Vec::new();
        };
        let mut follow_ups = Vec::new();
        for mut entry in entries {
            entry.record_changes(entry.records);
            self.committed_events.extend(entry.event);
            send_reply(&entry.queued, entry.result.reply, effects);
            follow_ups.push((entry.result.follow_up, last_offset));
        }
        follow_ups
    }

    /// Handles a commit of only the first `committed_count` records. Incomplete jobs are queued
    /// again.
    pub(crate) fn on_partial_commit(
        &mut self,
        ticket: Ticket,
        mut committed_count: usize,
        last_offset: Offset,
        effects: &mut Effects,
    ) -> Vec<(FollowUp, Offset)> {
        let Some(entries) = self.take_in_flight(ticket) else {
            return Vec::new();
        };
        let mut follow_ups = Vec::new();
        let mut requeued = Vec::new();
        for mut entry in entries {
            if requeued.is_empty() {
                entry.record_changes(committed_count);
                if let Some(mut event) = entry.event.take().filter(|_| committed_count > 0) {
                    event.after.take_if(|_| committed_count < entry.records);
                    self.committed_events.push(event);
                }
            }
            if requeued.is_empty() && entry.records <= committed_count {
                committed_count -= entry.records;
                send_reply(&entry.queued, entry.result.reply, effects);
                follow_ups.push((entry.result.follow_up, last_offset));
            } else {
                requeued.push(entry.queued);
            }
        }
        for queued in requeued.into_iter().rev() {
            self.queue.push_front(queued);
        }
        follow_ups
    }

    /// Handles a commit with an unknown outcome. Clients get `NOT_CONTROLLER` and must check the
    /// result themselves. Internal jobs are queued again and decided on the latest metadata.
    pub(crate) fn on_unknown_outcome(&mut self, ticket: Ticket, effects: &mut Effects) {
        let mut requeued = Vec::new();
        for entry in self.take_in_flight(ticket).unwrap_or_default() {
            if let Some(changes) = entry.changes {
                changes.record_unconfirmed();
            }
            if entry.queued.job.reply_to().is_none() {
                requeued.push(entry.queued);
                continue;
            }
            let reply = entry.queued.job.error_reply(ErrorCode::NotController);
            send_reply(&entry.queued, reply, effects);
        }
        for queued in requeued.into_iter().rev() {
            self.queue.push_front(queued);
        }
    }

    pub(crate) fn reject_all(&mut self, error: ErrorCode, effects: &mut Effects) {
        for queued in mem::take(&mut self.queue) {
            let reply = queued.job.error_reply(error);
            send_reply(&queued, reply, effects);
        }
    }

    /// Rejects the jobs that were queued at or before `cutoff`.
    pub(crate) fn reject_older_than(
        &mut self,
        cutoff: Instant,
        error: ErrorCode,
        effects: &mut Effects,
    ) {
        while self
            .queue
            .front()
            .is_some_and(|queued| queued.queued_at <= cutoff)
        {
            if let Some(queued) = self.queue.pop_front() {
                let reply = queued.job.error_reply(error);
                send_reply(&queued, reply, effects);
            }
        }
    }

    /// Returns when the first job in the queue was added.
    pub(crate) fn oldest_queued_at(&self) -> Option<Instant> {
        self.queue.front().map(|queued| queued.queued_at)
    }

    fn take_in_flight(&mut self, ticket: Ticket) -> Option<Vec<BatchEntry>> {
        match self.in_flight.take() {
            Some((in_flight_ticket, entries)) if in_flight_ticket == ticket => Some(entries),
            other => {
                self.in_flight = other;
                None
            }
        }
    }
}

/// Rejects a job whose records cannot be replayed.
fn reject_unreplayable_job(queued: &QueuedJob, error: &ReplayError, effects: &mut Effects) {
    tracing::error!(
        "a decision contradicts the metadata: {error}. This is a bug in Highwater; the request \
         was {:?}",
        queued.job
    );
    let reply = queued.job.error_reply(ErrorCode::UnknownServerError);
    send_reply(queued, reply, effects);
}

fn send_reply(queued: &QueuedJob, reply: Option<environment::Reply>, effects: &mut Effects) {
    if let (Some(to), Some(reply)) = (queued.job.reply_to(), reply) {
        let output: Output = to.output(reply);
        effects.outputs.push(output);
    }
}
