//! Uncommitted batches and the responses that wait for them.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use types::{Instant, Offset};

use crate::step::PendingResponse;
use crate::{AppendedBatch, Producer, Shard, TransactionEnd};

// RENAME Content BatchContent
pub(crate) enum Content<R> {
    Records(Arc<[R]>),
    InTransaction(Producer, Arc<[R]>),
    End(TransactionEnd),
}

impl<R> Clone for Content<R> {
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
    pub(crate) content: Content<S::Record>,
    // RENAME waiting waiting_responses
    pub(crate) waiting: Vec<PendingResponse<S>>,
    /// Time at which the waiting responses fail with a timeout.
    deadline: Instant,
    /// Offset that follows the batch, or `None` until it has been appended.
    // RENAME end end_offset
    end: Option<Offset>,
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

    // RENAME propose push_batch
    pub(crate) fn propose(&mut self, now: Instant, content: Content<S::Record>) {
        self.batches.push_back(Batch {
            content,
            waiting: Vec::new(),
            deadline: now + self.timeout,
            end: None,
        });
    }

    /// Returns the responses that wait for the newest batch, or `None` if everything is committed.
    // RENAME last_waiting last_batch_responses
    pub(crate) fn last_waiting(&mut self) -> Option<&mut Vec<PendingResponse<S>>> {
        self.batches.back_mut().map(|batch| &mut batch.waiting)
    }

    // RENAME first_unwritten first_unwritten_index
    fn first_unwritten(&self) -> usize {
        self.batches.partition_point(|batch| batch.end.is_some())
    }

    pub(crate) fn next_unwritten(&self) -> Option<Content<S::Record>> {
        let batch = self.batches.get(self.first_unwritten())?;
        Some(batch.content.clone())
    }

    /// Records the end offset of the batch that [`PendingWrites::next_unwritten`] returned.
    pub(crate) fn mark_written(&mut self, written: AppendedBatch) {
        let index = self.first_unwritten();
        let previous = index.checked_sub(1);
        let previous = previous.and_then(|previous| self.batches.get(previous)?.end);
        assert!(
            previous.is_none_or(|end| end < written.end),
            "batch end offset {} is not above that of the previous batch",
            written.end
        );
        if let Some(batch) = self.batches.get_mut(index) {
            batch.end = Some(written.end);
        }
    }

    /// Removes the first unwritten batch after its append has failed.
    pub(crate) fn remove_unwritten(&mut self) -> Option<Batch<S>> {
        self.batches.remove(self.first_unwritten())
    }

    /// Removes and returns the oldest batch if it ends at or below the high watermark.
    pub(crate) fn pop_committed(&mut self, high_watermark: Offset) -> Option<Batch<S>> {
        self.batches
            .pop_front_if(|batch| batch.end.is_some_and(|end| end <= high_watermark))
    }

    /// Returns the batches that have just timed out, with their waiting responses. Each batch is
    /// reported once and stays queued, because it may still be committed.
    pub(crate) fn expire(&mut self, now: Instant) -> Vec<Batch<S>> {
        let overdue = self.batches.iter_mut();
        let overdue = overdue.filter(|batch| batch.deadline <= now);
        let overdue = overdue.map(|batch| {
            batch.deadline = Instant::NEVER;
            Batch {
                content: batch.content.clone(),
                waiting: std::mem::take(&mut batch.waiting),
                ..*batch
            }
        });
        overdue.collect()
    }

    /// Drops all batches after a loss of leadership and returns the waiting responses.
    pub(crate) fn abandon(&mut self) -> Vec<PendingResponse<S>> {
        let batches = std::mem::take(&mut self.batches).into_iter();
        batches.flat_map(|batch| batch.waiting).collect()
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        let mut deadlines = self.batches.iter().map(|batch| batch.deadline);
        deadlines
            .find(|deadline| *deadline != Instant::NEVER)
            .unwrap_or(Instant::NEVER)
    }
}
