//! Drives a shard: appends its records and releases responses once those are committed.

use std::time::Duration;

use types::{Instant, Now, Offset};

use crate::step::Pending;
use crate::writes::{Batch, Content, Writes};
use crate::{Log, NotCommitted, Shard, Step, Ticket};

/// Responses that are ready to be sent, in order. Each request gets at most one response.
// RENAME Answers Responses
pub type Answers<S> = Vec<(Ticket, <S as Shard>::Answer)>;

/// The coordinator of one partition. It exists only while this broker leads the partition.
pub struct Coordinator<S: Shard> {
    shard: S,
    writes: Writes<S>,
}

impl<S: Shard> Coordinator<S> {
    /// Creates a coordinator for a shard that has replayed the log. Responses wait at most
    /// `commit_timeout` for their records to be committed.
    #[must_use]
    pub fn new(shard: S, commit_timeout: Duration) -> Self {
        Self {
            shard,
            writes: Writes::new(commit_timeout),
        }
    }

    /// Returns the shard, which may reflect records that are not committed yet.
    pub fn shard(&self) -> &S {
        &self.shard
    }

    /// Runs an operation on the shard and appends the resulting records to the log.
    // RENAME act execute
    pub fn act(
        &mut self,
        now: Now,
        log: &mut impl Log<S>,
        act: impl FnOnce(&mut S, &mut Step<'_, S>),
    ) -> Answers<S> {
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
    pub fn tick(&mut self, now: Now, log: &mut impl Log<S>) -> Answers<S> {
        let mut answers = Vec::new();
        for batch in self.writes.expire(now.instant) {
            self.fail(now, batch, NotCommitted::TimedOut, &mut answers);
        }
        self.step(now, &mut answers, S::tick);
        self.write(now, log, &mut answers);
        answers
    }

    /// Handles an advance of the partition's high watermark.
    // RENAME committed on_high_watermark
    pub fn committed(
        &mut self,
        now: Now,
        high_watermark: Offset,
        log: &mut impl Log<S>,
    ) -> Answers<S> {
        let mut answers = Vec::new();
        self.commit(now, high_watermark, &mut answers);
        self.write(now, log, &mut answers);
        answers
    }

    /// Handles the loss of leadership by failing all pending requests, so that their clients look
    /// up the new coordinator.
    pub fn resign(mut self, now: Now) -> Answers<S> {
        let waiting = self.writes.abandon();
        let mut answers = Vec::new();
        self.refuse(waiting, NotCommitted::NotCoordinator, &mut answers);
        self.step(now, &mut answers, S::resign);
        answers
    }

    fn step(
        &mut self,
        now: Now,
        answers: &mut Answers<S>,
        act: impl FnOnce(&mut S, &mut Step<'_, S>),
    ) {
        let mut step = Step::new(now, &mut self.writes);
        act(&mut self.shard, &mut step);
        let due = step.into_due().into_iter();
        answers.extend(due.map(|answer| answer.resolve(&self.shard)));
    }

    /// Appends all unwritten batches, including any that the shard's callbacks add meanwhile.
    fn write(&mut self, now: Now, log: &mut impl Log<S>, answers: &mut Answers<S>) {
        while let Some(content) = self.writes.unwritten() {
            let appended = match &content {
                Content::Records(records) => log.append(records),
                Content::InTransaction(by, records) => log.append_in_transaction(*by, records),
                Content::End(end) => log.append_end(end),
            };
            match appended {
                Ok(written) => {
                    self.writes.written(written);
                    match &content {
                        Content::Records(records) => self.shard.written(records),
                        Content::InTransaction(_, records) => {
                            self.shard.written_in_transaction(records);
                        }
                        Content::End(_) => {}
                    }
                    if written.is_committed {
                        self.commit(now, written.end, answers);
                    }
                }
                Err(why) => {
                    if let Some(batch) = self.writes.refuse() {
                        self.fail(now, batch, why, answers);
                    }
                }
            }
        }
    }

    fn commit(&mut self, now: Now, high_watermark: Offset, answers: &mut Answers<S>) {
        while let Some(batch) = self.writes.pop_committed(high_watermark) {
            self.step(now, answers, |shard, step| match &batch.content {
                Content::Records(records) => shard.committed(records, step),
                Content::InTransaction(by, records) => {
                    shard.committed_in_transaction(by.id, records, step);
                }
                Content::End(end) => shard.transaction_ended(end.producer.id, end.committed),
            });
            let waiting = batch.waiting.into_iter();
            answers.extend(waiting.map(|answer| answer.resolve(&self.shard)));
        }
    }

    // RENAME fail fail_batch
    fn fail(&mut self, now: Now, batch: Batch<S>, why: NotCommitted, answers: &mut Answers<S>) {
        if let Content::Records(records) = &batch.content {
            self.step(now, answers, |shard, step| {
                shard.not_committed(records, why, step);
            });
        }
        self.refuse(batch.waiting, why, answers);
    }

    // RENAME refuse fail_responses
    fn refuse(&self, waiting: Vec<Pending<S>>, why: NotCommitted, answers: &mut Answers<S>) {
        answers.extend(waiting.into_iter().map(|answer| {
            let (ticket, answer) = answer.resolve(&self.shard);
            (ticket, S::failed(&answer, why))
        }));
    }
}
