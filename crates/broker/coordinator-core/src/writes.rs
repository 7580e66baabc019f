//! Uncommitted batches and the responses that wait for them.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use types::{Instant, Offset};

use crate::step::PendingResponse;
use crate::{AppendedBatch, Producer, Shard, TransactionEnd};

pub(crate) enum BatchContent<R> {
    Records(Arc<[R]>),
    InTransaction(Producer, Arc<[R]>),
    End(TransactionEnd),
}

impl<R> Clone for BatchContent<R> {
    fn clone(&self) -> Self {
        match self {
            Self::Records(records) => Self::Records(Arc::clone(records)),
            Self::InTransaction(producer, records) => {
                Self::InTransaction(*producer, Arc::clone(records))
            }
            Self::End(end) => Self::End(*end),
        }
    }
}

pub(crate) struct Batch<S: Shard> {
    pub(crate) content: BatchContent<S::Record>,
    pub(crate) waiting_responses: Vec<PendingResponse<S>>,
    /// Time at which the waiting responses fail with a timeout.
    deadline: Instant,
    /// Offset that follows the batch, or `None` until it has been appended.
    end_offset: Option<Offset>,
    /// Whether the batch fails without an append if the preceding batch has failed.
    depends_on_previous: bool,
    /// Whether the shard has been told that the batch has timed out.
    pub(crate) has_timed_out: bool,
}

/// All uncommitted batches, in log order.
pub(crate) struct PendingWrites<S: Shard> {
    timeout: Duration,
    batches: VecDeque<Batch<S>>,
}

impl<S: Shard> PendingWrites<S> {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            batches: VecDeque::new(),
        }
    }

    pub(crate) fn push_batch(&mut self, now: Instant, content: BatchContent<S::Record>) {
        self.batches.push_back(Batch {
            content,
            waiting_responses: Vec::new(),
            deadline: now + self.timeout,
            end_offset: None,
            depends_on_previous: false,
            has_timed_out: false,
        });
    }

    pub(crate) fn make_last_batch_dependent(&mut self) {
        if let Some(batch) = self.batches.back_mut() {
            batch.depends_on_previous = true;
        }
    }

    /// Gives the newest batch a new deadline if it has timed out, so that a response that starts to
    /// wait for it now does not wait forever.
    pub(crate) fn renew_expired_deadline(&mut self, now: Instant) {
        let last = self.batches.back_mut();
        if let Some(batch) = last.filter(|batch| batch.deadline == Instant::NEVER) {
            batch.deadline = now + self.timeout;
        }
    }

    /// Returns the responses that wait for the newest batch, or `None` if everything is committed.
    pub(crate) fn last_batch_responses(&mut self) -> Option<&mut Vec<PendingResponse<S>>> {
        self.batches
            .back_mut()
            .map(|batch| &mut batch.waiting_responses)
    }

    fn first_unwritten_index(&self) -> usize {
        self.batches
            .partition_point(|batch| batch.end_offset.is_some())
    }

    pub(crate) fn next_unwritten(&self) -> Option<BatchContent<S::Record>> {
        let batch = self.batches.get(self.first_unwritten_index())?;
        Some(batch.content.clone())
    }

    /// Records the end offset of the batch that [`PendingWrites::next_unwritten`] returned.
    pub(crate) fn mark_written(&mut self, written: AppendedBatch) {
        let index = self.first_unwritten_index();
        let previous = index.checked_sub(1);
        let previous = previous.and_then(|previous| self.batches.get(previous)?.end_offset);
        assert!(
            previous.is_none_or(|end| end < written.end_offset),
            "batch end offset {} is not above that of the previous batch",
            written.end_offset
        );
        if let Some(batch) = self.batches.get_mut(index) {
            batch.end_offset = Some(written.end_offset);
        }
    }

    /// Removes the first unwritten batch after its append has failed, and those that depend on it.
    pub(crate) fn remove_unwritten(&mut self) -> Vec<Batch<S>> {
        let first = self.first_unwritten_index();
        let later = self.batches.iter().skip(first + 1);
        let dependents = later.take_while(|batch| batch.depends_on_previous).count();
        self.batches.drain(first..=first + dependents).collect()
    }

    /// Removes and returns the oldest batch if it ends at or below the high watermark.
    pub(crate) fn pop_committed(&mut self, high_watermark: Offset) -> Option<Batch<S>> {
        self.batches
            .pop_front_if(|batch| batch.end_offset.is_some_and(|end| end <= high_watermark))
    }

    /// Returns the batches that have just timed out, with their waiting responses. Each batch stays
    /// queued, because it may still be committed.
    pub(crate) fn expire(&mut self, now: Instant) -> Vec<Batch<S>> {
        let overdue = self.batches.iter_mut();
        let overdue = overdue.filter(|batch| batch.deadline <= now);
        let overdue = overdue.map(|batch| {
            batch.deadline = Instant::NEVER;
            Batch {
                content: batch.content.clone(),
                waiting_responses: std::mem::take(&mut batch.waiting_responses),
                has_timed_out: std::mem::replace(&mut batch.has_timed_out, true),
                ..*batch
            }
        });
        overdue.collect()
    }

    /// Drops all batches after a loss of leadership and returns the waiting responses.
    pub(crate) fn abandon(&mut self) -> Vec<PendingResponse<S>> {
        let batches = std::mem::take(&mut self.batches).into_iter();
        batches.flat_map(|batch| batch.waiting_responses).collect()
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        let mut deadlines = self.batches.iter().map(|batch| batch.deadline);
        deadlines
            .find(|deadline| *deadline != Instant::NEVER)
            .unwrap_or(Instant::NEVER)
    }
}
