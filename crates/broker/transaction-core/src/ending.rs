//! Tracks the outstanding markers of prepared transactions and retries failed ones with backoff.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use types::{Instant, Timestamp, TopicPartition};

use crate::{
    Decision, Producer, State, Transaction, TransactionVersion, TransactionalId, WrittenMarker,
};

/// Initial backoff before a failed marker is resent. It doubles with each attempt.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_secs(1);

/// A commit or abort marker that partition leaders must write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Marker {
    pub id: TransactionalId,
    /// The producer ID and epoch to write in the marker.
    pub producer: Producer,
    pub is_commit: bool,
    /// The client's transaction version, which determines how leaders validate the epoch.
    pub version: TransactionVersion,
    /// The marker's earliest timestamp, or `NONE`. Without an epoch bump, only that shows a
    /// coordinator that it has lost the decision.
    pub decided_at: Timestamp,
    /// Whether this is one of the [`crate::LateMarkers`] of a transaction that is complete.
    pub is_late: bool,
    pub partitions: Vec<TopicPartition>,
}

impl Marker {
    #[must_use]
    pub fn decision(&self) -> Decision {
        Decision {
            producer: self.producer,
            is_commit: self.is_commit,
            version: self.version,
        }
    }
}

/// The result of sending a marker to one partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MarkerOutcome {
    /// The marker was written or is not needed.
    Written,
    /// The partition no longer exists.
    Deleted,
    /// The write failed and must be retried later with the then-current leader.
    Retry,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MarkerResult {
    pub id: TransactionalId,
    pub decision: Decision,
    pub is_late: bool,
    pub outcomes: Vec<(TopicPartition, MarkerOutcome)>,
    /// The written markers that their leaders have described.
    pub written: Vec<WrittenMarker>,
}

impl MarkerResult {
    /// Returns the markers to store. Their number shows whether all are known, so each deleted
    /// partition has one too.
    pub(crate) fn markers_to_store(&self) -> impl Iterator<Item = WrittenMarker> {
        let outcomes = self.outcomes.iter();
        let deleted = outcomes.filter(|it| it.1 == MarkerOutcome::Deleted);
        let placeholders = deleted.map(|it| WrittenMarker::for_deleted(it.0.partition));
        self.written.iter().copied().chain(placeholders)
    }
}

/// Counts of transaction completions that failed and await a retry.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CompletionBacklog {
    /// Number of partitions whose markers must be resent.
    pub marker_retries: usize,
    /// Number of transactions whose markers are written but whose completion record is not.
    pub record_retries: usize,
}

#[derive(Debug)]
struct PendingCompletion {
    marker: Marker,
    /// Partitions whose marker has not been written yet.
    unwritten_partitions: BTreeSet<TopicPartition>,
    /// The remaining partitions whose marker must be resent at `retry_at`.
    to_retry: Vec<TopicPartition>,
    retry_at: Instant,
    backoff: Duration,
}

/// All transactions whose outcome is committed but that are not complete yet.
#[derive(Debug, Default)]
pub(crate) struct PendingCompletions {
    by_id: BTreeMap<TransactionalId, PendingCompletion>,
    /// Markers that are ready to be sent.
    due_markers: Vec<Marker>,
    /// Transactions whose completion record could not be appended, with the time of the next
    /// attempt.
    record_retry_times: BTreeMap<TransactionalId, Instant>,
    next_retry_at: Option<Instant>,
    /// The written markers of each transaction, until its completion is recorded.
    pub(crate) written: BTreeMap<TransactionalId, Vec<WrittenMarker>>,
}

impl PendingCompletions {
    /// Queues a transaction's markers. Returns `false` if it has no partitions and can complete
    /// immediately.
    pub(crate) fn begin(&mut self, id: &TransactionalId, transaction: &Transaction) -> bool {
        let marker = Marker {
            id: id.clone(),
            producer: transaction.producer,
            is_commit: transaction.state == State::PrepareCommit,
            version: transaction.client_version,
            decided_at: match transaction.client_version.bumps_epoch() {
                true => Timestamp::NONE,
                false => transaction.updated_at,
            },
            is_late: false,
            partitions: transaction.partitions.iter().cloned().collect(),
        };
        if marker.partitions.is_empty() {
            return false;
        }
        self.due_markers.push(marker.clone());
        let completion = PendingCompletion {
            marker,
            unwritten_partitions: transaction.partitions.clone(),
            to_retry: Vec::new(),
            retry_at: Instant::NEVER,
            backoff: BACKOFF_MIN,
        };
        self.by_id.insert(id.clone(), completion);
        true
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = &TransactionalId> {
        self.by_id.keys()
    }

    pub(crate) fn backlog(&self) -> CompletionBacklog {
        CompletionBacklog {
            marker_retries: self
                .by_id
                .values()
                .map(|completion| completion.to_retry.len())
                .sum(),
            record_retries: self.record_retry_times.len(),
        }
    }

    pub(crate) fn has_due(&self) -> bool {
        !self.due_markers.is_empty()
    }

    pub(crate) fn take_due(&mut self) -> Vec<Marker> {
        std::mem::take(&mut self.due_markers)
    }

    /// Returns whether a result belongs to a transaction that waits for its markers.
    pub(crate) fn awaits(&self, result: &MarkerResult) -> bool {
        self.by_id
            .get(&result.id)
            .is_some_and(|it| it.marker.producer == result.decision.producer)
    }

    /// Applies an awaited result. Returns `true` if all markers of the transaction are now written.
    pub(crate) fn apply_result(&mut self, now: Instant, result: &MarkerResult) -> bool {
        let Some(completion) = self.by_id.get_mut(&result.id) else {
            return false;
        };
        self.written
            .entry(result.id.clone())
            .or_default()
            .extend(result.markers_to_store());
        for (partition, outcome) in &result.outcomes {
            match outcome {
                MarkerOutcome::Written | MarkerOutcome::Deleted => {
                    completion.unwritten_partitions.remove(partition);
                }
                MarkerOutcome::Retry => completion.to_retry.push(partition.clone()),
            }
        }
        if !completion.to_retry.is_empty() && completion.retry_at == Instant::NEVER {
            let at = now + completion.backoff;
            completion.retry_at = at;
            completion.backoff = (completion.backoff * 2).min(BACKOFF_MAX);
            self.next_retry_at = Some(self.next_retry_at.map_or(at, |next| next.min(at)));
        }
        let is_complete = completion.unwritten_partitions.is_empty();
        if is_complete {
            self.by_id.remove(&result.id);
        }
        is_complete
    }

    /// Schedules another attempt to append a transaction's completion record.
    pub(crate) fn schedule_record_retry(&mut self, now: Instant, id: &TransactionalId) {
        let at = now + BACKOFF_MAX;
        self.record_retry_times.insert(id.clone(), at);
        self.next_retry_at = Some(self.next_retry_at.map_or(at, |next| next.min(at)));
    }

    /// Requeues markers whose backoff has expired, and returns the transactions whose completion
    /// record is due for a retry.
    pub(crate) fn poll_retries(&mut self, now: Instant) -> Vec<TransactionalId> {
        if self.next_retry_at.is_none_or(|next| now < next) {
            return Vec::new();
        }
        for completion in self.by_id.values_mut() {
            if completion.retry_at <= now {
                completion.retry_at = Instant::NEVER;
                self.due_markers.push(Marker {
                    partitions: std::mem::take(&mut completion.to_retry),
                    ..completion.marker.clone()
                });
            }
        }
        let mut ready = Vec::new();
        self.record_retry_times.retain(|id, at| {
            let waits = *at > now;
            if !waits {
                ready.push(id.clone());
            }
            waits
        });
        let marker_retries = self.by_id.values().map(|completion| completion.retry_at);
        let all = marker_retries.chain(self.record_retry_times.values().copied());
        self.next_retry_at = all.min().filter(|next| *next != Instant::NEVER);
        ready
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        self.next_retry_at.unwrap_or(Instant::NEVER)
    }
}
