//! Drives a shard: appends its records and releases responses once those are committed.

use std::time::Duration;

use types::{Instant, Now, Offset};

use crate::step::PendingResponse;
use crate::writes::{Batch, Content, PendingWrites};
use crate::{Log, Shard, Step, Ticket, WriteFailure};

/// Responses that are ready to be sent, in order. Each request gets at most one response.
pub type Responses<S> = Vec<(Ticket, <S as Shard>::Response)>;

/// The coordinator of one partition. It exists only while this broker leads the partition.
pub struct Coordinator<S: Shard> {
    shard: S,
    writes: PendingWrites<S>,
}

impl<S: Shard> Coordinator<S> {
    /// Creates a coordinator for a shard that has replayed the log. Responses wait at most
    /// `commit_timeout` for their records to be committed.
    #[must_use]
    pub fn new(shard: S, commit_timeout: Duration) -> Self {
        Self {
            shard,
            writes: PendingWrites::new(commit_timeout),
        }
    }

    /// Returns the shard, which may reflect records that are not committed yet.
    pub fn shard(&self) -> &S {
        &self.shard
    }

    /// Runs an operation on the shard and appends the resulting records to the log.
    pub fn execute(
        &mut self,
        now: Now,
        log: &mut impl Log<S>,
        act: impl FnOnce(&mut S, &mut Step<'_, S>),
    ) -> Responses<S> {
        let mut answers = Vec::new();
        self.step(now, &mut answers, act);
        self.write(now, log, &mut answers);
        answers
    }

    /// Returns the earliest time at which [`Coordinator::tick`] may have work to do.
    pub fn next_deadline(&self) -> Instant {
        self.shard.next_deadline().min(self.writes.next_deadline())
    }

    /// Fails writes that have timed out and runs the shard's expired timers.
    pub fn tick(&mut self, now: Now, log: &mut impl Log<S>) -> Responses<S> {
        let mut answers = Vec::new();
        for batch in self.writes.expire(now.instant) {
            self.fail_batch(now, batch, WriteFailure::TimedOut, &mut answers);
        }
        self.step(now, &mut answers, S::tick);
        self.write(now, log, &mut answers);
        answers
    }

    /// Handles an advance of the partition's high watermark.
    pub fn on_high_watermark(
        &mut self,
        now: Now,
        high_watermark: Offset,
        log: &mut impl Log<S>,
    ) -> Responses<S> {
        let mut answers = Vec::new();
        self.commit(now, high_watermark, &mut answers);
        self.write(now, log, &mut answers);
        answers
    }

    /// Handles the loss of leadership by failing all pending requests, so that their clients look
    /// up the new coordinator.
    pub fn resign(mut self, now: Now) -> Responses<S> {
        let waiting = self.writes.abandon();
        let mut answers = Vec::new();
        self.fail_responses(waiting, WriteFailure::NotCoordinator, &mut answers);
        self.step(now, &mut answers, S::resign);
        answers
    }

    fn step(
        &mut self,
        now: Now,
        answers: &mut Responses<S>,
        act: impl FnOnce(&mut S, &mut Step<'_, S>),
    ) {
        let mut step = Step::new(now, &mut self.writes);
        act(&mut self.shard, &mut step);
        let due = step.into_due().into_iter();
        answers.extend(due.map(|answer| answer.resolve(&self.shard)));
    }

    /// Appends all unwritten batches, including any that the shard's callbacks add meanwhile.
    fn write(&mut self, now: Now, log: &mut impl Log<S>, answers: &mut Responses<S>) {
        while let Some(content) = self.writes.unwritten() {
            let appended = match &content {
                Content::Records(records) => log.append(records),
                Content::InTransaction(by, records) => log.append_in_transaction(*by, records),
                Content::End(end) => log.append_marker(end),
            };
            match appended {
                Ok(written) => {
                    self.writes.mark_written(written);
                    match &content {
                        Content::Records(records) => self.shard.on_written(records),
                        Content::InTransaction(_, records) => {
                            self.shard.on_written_in_transaction(records);
                        }
                        Content::End(_) => {}
                    }
                    if written.is_committed {
                        self.commit(now, written.end, answers);
                    }
                }
                Err(why) => {
                    if let Some(batch) = self.writes.remove_unwritten() {
                        self.fail_batch(now, batch, why, answers);
                    }
                }
            }
        }
    }

    fn commit(&mut self, now: Now, high_watermark: Offset, answers: &mut Responses<S>) {
        while let Some(batch) = self.writes.pop_committed(high_watermark) {
            self.step(now, answers, |shard, step| match &batch.content {
                Content::Records(records) => shard.on_committed(records, step),
                Content::InTransaction(by, records) => {
                    shard.on_committed_in_transaction(by.id, records, step);
                }
                Content::End(end) => shard.on_transaction_end(end.producer.id, end.committed),
            });
            let waiting = batch.waiting.into_iter();
            answers.extend(waiting.map(|answer| answer.resolve(&self.shard)));
        }
    }

    fn fail_batch(
        &mut self,
        now: Now,
        batch: Batch<S>,
        why: WriteFailure,
        answers: &mut Responses<S>,
    ) {
        if let Content::Records(records) = &batch.content {
            self.step(now, answers, |shard, step| {
                shard.on_write_failed(records, why, step);
            });
        }
        self.fail_responses(batch.waiting, why, answers);
    }

    fn fail_responses(
        &self,
        waiting: Vec<PendingResponse<S>>,
        why: WriteFailure,
        answers: &mut Responses<S>,
    ) {
        answers.extend(waiting.into_iter().map(|answer| {
            let (ticket, answer) = answer.resolve(&self.shard);
            (ticket, S::error_response(&answer, why))
        }));
    }
}
// RENAME all answers responses
// RENAME all answer response
// RENAME all why failure
// RENAME all by producer
// RENAME all due ready
// RENAME all act operation
