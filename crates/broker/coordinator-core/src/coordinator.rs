//! Drives a shard: appends its records and releases responses once those are committed.

use std::time::Duration;

use types::{Instant, Now, Offset};

use crate::step::PendingResponse;
use crate::writes::{Batch, BatchContent, PendingWrites};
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
        operation: impl FnOnce(&mut S, &mut Step<'_, S>),
    ) -> Responses<S> {
        let mut responses = Vec::new();
        self.run_step(now, &mut responses, operation);
        self.append_batches(now, log, &mut responses);
        responses
    }

    /// Returns the earliest time at which [`Coordinator::tick`] may have work to do.
    pub fn next_deadline(&self) -> Instant {
        self.shard.next_deadline().min(self.writes.next_deadline())
    }

    /// Fails writes that have timed out and runs the shard's expired timers.
    pub fn tick(&mut self, now: Now, log: &mut impl Log<S>) -> Responses<S> {
        let mut responses = Vec::new();
        for batch in self.writes.expire(now.instant) {
            self.fail_batch(now, batch, WriteFailure::TimedOut, &mut responses);
        }
        self.run_step(now, &mut responses, S::tick);
        self.append_batches(now, log, &mut responses);
        responses
    }

    /// Handles an advance of the partition's high watermark.
    pub fn on_high_watermark(
        &mut self,
        now: Now,
        high_watermark: Offset,
        log: &mut impl Log<S>,
    ) -> Responses<S> {
        let mut responses = Vec::new();
        self.commit_batches(now, high_watermark, &mut responses);
        self.append_batches(now, log, &mut responses);
        responses
    }

    /// Handles the loss of leadership by failing all pending requests, so that their clients look
    /// up the new coordinator.
    pub fn resign(mut self, now: Now) -> Responses<S> {
        let waiting = self.writes.abandon();
        let mut responses = Vec::new();
        self.fail_responses(waiting, WriteFailure::NotCoordinator, &mut responses);
        self.run_step(now, &mut responses, S::resign);
        responses
    }

    fn run_step(
        &mut self,
        now: Now,
        responses: &mut Responses<S>,
        operation: impl FnOnce(&mut S, &mut Step<'_, S>),
    ) {
        let mut step = Step::new(now, &mut self.writes);
        operation(&mut self.shard, &mut step);
        let ready = step.into_ready_responses().into_iter();
        responses.extend(ready.map(|response| response.resolve(&self.shard)));
    }

    /// Appends all unwritten batches, including any that the shard's callbacks add meanwhile.
    fn append_batches(&mut self, now: Now, log: &mut impl Log<S>, responses: &mut Responses<S>) {
        while let Some(content) = self.writes.next_unwritten() {
            let appended = match &content {
                BatchContent::Records(records) => log.append(records),
                BatchContent::InTransaction(producer, records) => {
                    log.append_in_transaction(*producer, records)
                }
                BatchContent::End(end) => log.append_marker(end),
            };
            match appended {
                Ok(written) => {
                    self.writes.mark_written(written);
                    match &content {
                        BatchContent::Records(records) => self.shard.on_written(records),
                        BatchContent::InTransaction(_, records) => {
                            self.shard.on_written_in_transaction(records);
                        }
                        BatchContent::End(_) => {}
                    }
                    if written.is_committed {
                        self.commit_batches(now, written.end_offset, responses);
                    }
                }
                Err(failure) => {
                    for batch in self.writes.remove_unwritten() {
                        self.fail_batch(now, batch, failure, responses);
                    }
                }
            }
        }
    }

    fn commit_batches(&mut self, now: Now, high_watermark: Offset, responses: &mut Responses<S>) {
        while let Some(batch) = self.writes.pop_committed(high_watermark) {
            self.run_step(now, responses, |shard, step| match &batch.content {
                BatchContent::Records(records) => shard.on_committed(records, step),
                BatchContent::InTransaction(producer, records) => {
                    shard.on_committed_in_transaction(producer.id, records, step);
                }
                BatchContent::End(end) => shard.on_transaction_end(end.producer.id, end.committed),
            });
            let waiting = batch.waiting_responses.into_iter();
            responses.extend(waiting.map(|response| response.resolve(&self.shard)));
        }
    }

    fn fail_batch(
        &mut self,
        now: Now,
        batch: Batch<S>,
        failure: WriteFailure,
        responses: &mut Responses<S>,
    ) {
        if let BatchContent::Records(records) = &batch.content
            && !batch.has_timed_out
        {
            self.run_step(now, responses, |shard, step| {
                shard.on_write_failed(records, failure, step);
            });
        }
        self.fail_responses(batch.waiting_responses, failure, responses);
    }

    fn fail_responses(
        &self,
        waiting: Vec<PendingResponse<S>>,
        failure: WriteFailure,
        responses: &mut Responses<S>,
    ) {
        responses.extend(waiting.into_iter().map(|response| {
            let (ticket, response) = response.resolve(&self.shard);
            (ticket, S::error_response(&response, failure))
        }));
    }
}
