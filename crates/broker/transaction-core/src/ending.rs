//! Transactions that are ending: the partitions whose leaders have not written the marker yet.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use types::{Instant, TopicPartition};

use crate::{Producer, State, Transaction, TransactionVersion, TransactionalId};

/// The pause before a leader is asked again that could not write; it doubles with each attempt.
const PAUSE_MIN: Duration = Duration::from_millis(20);
/// The longest pause.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// What the leaders of partitions are to write at the end of a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Marker {
    /// Whose transaction.
    pub id: TransactionalId,
    /// The producer, with the epoch of the marker.
    pub producer: Producer,
    /// Whether the transaction is committed.
    pub is_commit: bool,
    /// What the client speaks: leaders compare the epoch by it.
    pub version: TransactionVersion,
    /// The partitions.
    pub partitions: Vec<TopicPartition>,
}

/// What has become of a marker in one partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MarkerOutcome {
    /// It is written, or there is nothing that it could end.
    Written,
    /// The leader could not write it: again later, to the broker that leads then.
    Repeat,
}

/// The answer for one marker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MarkerResult {
    /// Whose transaction.
    pub id: TransactionalId,
    /// The producer of the marker.
    pub producer: Producer,
    /// For each partition.
    pub outcomes: Vec<(TopicPartition, MarkerOutcome)>,
}

/// Ends that could not be written at the first attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LateEndings {
    /// Partitions whose leaders are to be asked again.
    pub partitions: usize,
    /// Transactions that are complete, and not recorded as such.
    pub unrecorded: usize,
}

#[derive(Debug)]
struct Ending {
    marker: Marker,
    /// Partitions that have no marker yet.
    left: BTreeSet<TopicPartition>,
    /// Those of them whose leaders are to be asked again.
    again: Vec<TopicPartition>,
    again_at: Instant,
    pause: Duration,
}

/// All transactions whose end is committed, and not complete.
#[derive(Debug, Default)]
pub(crate) struct Endings {
    open: BTreeMap<TransactionalId, Ending>,
    /// What is to be sent now.
    due: Vec<Marker>,
    /// Complete, but the record of it was not taken: again at this time.
    unrecorded: BTreeMap<TransactionalId, Instant>,
    /// No pause is over before.
    next: Option<Instant>,
}

impl Endings {
    /// Has the markers of a transaction sent. False when it has no partitions, and is complete at once.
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

    /// Takes in an answer. True when it was the last that was missing.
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

    /// The log did not take the record of a complete transaction.
    pub(crate) fn record_later(&mut self, now: Instant, id: &TransactionalId) {
        let at = now + PAUSE_MAX;
        self.unrecorded.insert(id.clone(), at);
        self.next = Some(self.next.map_or(at, |next| next.min(at)));
    }

    /// Has markers sent again whose pause is over, and returns the transactions whose completion is to be recorded again.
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
