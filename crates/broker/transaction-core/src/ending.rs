//! Tracks the outstanding markers of prepared transactions and retries failed ones with backoff.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use types::{Instant, TopicPartition};

use crate::{Producer, State, Transaction, TransactionVersion, TransactionalId};

/// Initial backoff before a failed marker is resent. It doubles with each attempt.
// RENAME PAUSE_MIN BACKOFF_MIN
const PAUSE_MIN: Duration = Duration::from_millis(20);
// RENAME PAUSE_MAX BACKOFF_MAX
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// A commit or abort marker that partition leaders must write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Marker {
    pub id: TransactionalId,
    /// The producer ID and epoch to write in the marker.
    pub producer: Producer,
    pub is_commit: bool,
    /// The client's transaction version, which determines how leaders validate the epoch.
    pub version: TransactionVersion,
    pub partitions: Vec<TopicPartition>,
}

/// The result of sending a marker to one partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MarkerOutcome {
    /// The marker was written or is not needed.
    Written,
    /// The write failed and must be retried later with the then-current leader.
    // RENAME Repeat Retry
    Repeat,
}

/// The per-partition results for one marker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MarkerResult {
    pub id: TransactionalId,
    /// The producer ID and epoch of the marker.
    pub producer: Producer,
    pub outcomes: Vec<(TopicPartition, MarkerOutcome)>,
}

/// Counts of transaction completions that failed and await a retry.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
// RENAME LateEndings CompletionBacklog
pub struct LateEndings {
    /// Number of partitions whose markers must be resent.
    pub partitions: usize,
    /// Number of transactions whose markers are written but whose completion record is not.
    pub unrecorded: usize,
}

#[derive(Debug)]
// RENAME Ending PendingCompletion
struct Ending {
    marker: Marker,
    /// Partitions whose marker has not been written yet.
    // RENAME left remaining
    left: BTreeSet<TopicPartition>,
    /// The remaining partitions whose marker must be resent at `retry_at`.
    // RENAME again to_retry
    again: Vec<TopicPartition>,
    // RENAME again_at retry_at
    again_at: Instant,
    // RENAME pause backoff
    pause: Duration,
}

/// All transactions whose outcome is committed but that are not complete yet.
#[derive(Debug, Default)]
// RENAME Endings PendingCompletions
pub(crate) struct Endings {
    open: BTreeMap<TransactionalId, Ending>,
    /// Markers that are ready to be sent.
    due: Vec<Marker>,
    /// Transactions whose completion record could not be appended, with the time of the next
    /// attempt.
    unrecorded: BTreeMap<TransactionalId, Instant>,
    /// Earliest retry time.
    // RENAME next next_retry
    next: Option<Instant>,
}

impl Endings {
    /// Queues a transaction's markers. Returns `false` if it has no partitions and can complete
    /// immediately.
    pub(crate) fn begin(&mut self, id: &TransactionalId, transaction: &Transaction) -> bool {
        let marker = Marker {
            id: id.clone(),
            producer: transaction.producer,
            is_commit: transaction.state == State::PrepareCommit,
            version: transaction.client_version,
            partitions: transaction.partitions.iter().cloned().collect(),
        };
        if marker.partitions.is_empty() {
            return false;
        }
        self.due.push(marker.clone());
        let ending = Ending {
            marker,
            left: transaction.partitions.clone(),
            again: Vec::new(),
            again_at: Instant::NEVER,
            pause: PAUSE_MIN,
        };
        self.open.insert(id.clone(), ending);
        true
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = &TransactionalId> {
        self.open.keys()
    }

    // RENAME late backlog
    pub(crate) fn late(&self) -> LateEndings {
        LateEndings {
            partitions: self.open.values().map(|ending| ending.again.len()).sum(),
            unrecorded: self.unrecorded.len(),
        }
    }

    pub(crate) fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub(crate) fn take_due(&mut self) -> Vec<Marker> {
        std::mem::take(&mut self.due)
    }

    /// Applies a marker result. Returns `true` if all markers of the transaction are now written.
    // RENAME note apply_result
    pub(crate) fn note(&mut self, now: Instant, result: &MarkerResult) -> bool {
        let Some(ending) = self.open.get_mut(&result.id) else {
            return false;
        };
        if ending.marker.producer != result.producer {
            return false;
        }
        for (partition, outcome) in &result.outcomes {
            match outcome {
                MarkerOutcome::Written => {
                    ending.left.remove(partition);
                }
                MarkerOutcome::Repeat => ending.again.push(partition.clone()),
            }
        }
        if !ending.again.is_empty() && ending.again_at == Instant::NEVER {
            let at = now + ending.pause;
            ending.again_at = at;
            ending.pause = (ending.pause * 2).min(PAUSE_MAX);
            self.next = Some(self.next.map_or(at, |next| next.min(at)));
        }
        let is_complete = ending.left.is_empty();
        if is_complete {
            self.open.remove(&result.id);
        }
        is_complete
    }

    /// Schedules another attempt to append a transaction's completion record.
    pub(crate) fn record_later(&mut self, now: Instant, id: &TransactionalId) {
        let at = now + PAUSE_MAX;
        self.unrecorded.insert(id.clone(), at);
        self.next = Some(self.next.map_or(at, |next| next.min(at)));
    }

    /// Requeues markers whose backoff has expired, and returns the transactions whose completion
    /// record is due for a retry.
    // RENAME review poll_retries
    pub(crate) fn review(&mut self, now: Instant) -> Vec<TransactionalId> {
        if self.next.is_none_or(|next| now < next) {
            return Vec::new();
        }
        for ending in self.open.values_mut() {
            if ending.again_at <= now {
                ending.again_at = Instant::NEVER;
                self.due.push(Marker {
                    partitions: std::mem::take(&mut ending.again),
                    ..ending.marker.clone()
                });
            }
        }
        let mut ready = Vec::new();
        self.unrecorded.retain(|id, at| {
            let waits = *at > now;
            if !waits {
                ready.push(id.clone());
            }
            waits
        });
        let again = self.open.values().map(|ending| ending.again_at);
        let all = again.chain(self.unrecorded.values().copied());
        self.next = all.min().filter(|next| *next != Instant::NEVER);
        ready
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        self.next.unwrap_or(Instant::NEVER)
    }
}
