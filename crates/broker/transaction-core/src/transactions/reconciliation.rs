//! Corrects the state of a coordinator that may have lost records.
//!
//! After an unclean election or a rewind of its partition, it may lack a transaction's partitions,
//! a decision, or whole producer epochs. The leaders of the partitions know most of that, so each
//! transactional ID is reconciled with their producer state once, and its producer waits until
//! then.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use coordinator_core::Step;
use types::{Instant, LeaderEpoch, ProducerEpoch, ProducerId, Timestamp, TopicPartition};

use super::{RECORDS_PER_BATCH_MAX, Transactions};
use crate::{Producer, State, Transaction, TransactionError, TransactionVersion, TransactionalId};

/// How long producers wait for partitions that are offline. It is half of Java's `max.block.ms`.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(30);
const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(2);

/// The leader epochs in which the coordinator's partition may have lost records, or 0.
#[derive(Clone, Copy, Debug, Default)]
pub struct LossEpochs {
    /// The last unclean election or rewind.
    pub branch: LeaderEpoch,
    pub rewind: LeaderEpoch,
}

/// The state of a producer in one partition.
#[derive(Clone, Debug)]
pub struct ProducerReport {
    pub partition: TopicPartition,
    pub epoch: ProducerEpoch,
    pub has_open_transaction: bool,
    /// Whether the marker that began `epoch` is known to have committed a transaction.
    pub has_committed_previous_epoch: bool,
}

/// The responses of the leaders to one lookup.
#[derive(Clone, Debug, Default)]
pub struct ProducerReports {
    /// Has an entry for each producer that was looked up.
    pub by_producer: BTreeMap<ProducerId, Vec<ProducerReport>>,
    /// One of the partitions for which no leader has responded.
    pub missing_partition: Option<TopicPartition>,
}

#[derive(Debug, Default)]
pub(super) struct Reconciliation {
    pub(super) epochs: LossEpochs,
    /// The IDs to look up. A recorded decision stands, so they join only after its markers.
    pending: BTreeSet<TransactionalId>,
    /// When the first of the current series of lookups began.
    started_at: Option<Instant>,
    phase: Phase,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Phase {
    #[default]
    Ready,
    InFlight,
    BackoffUntil(Instant),
}

impl Reconciliation {
    pub(super) fn replay(&mut self, id: &TransactionalId, value: Option<&Transaction>) {
        if value.is_some_and(|it| self.is_needed(it) && !it.state.is_ending()) {
            self.pending.insert(id.clone());
        } else if self.pending.remove(id) && self.pending.is_empty() {
            self.started_at = None;
        }
    }

    fn is_needed(&self, transaction: &Transaction) -> bool {
        transaction.reconciled_epoch < self.epochs.branch
    }

    pub(super) fn next_deadline(&self) -> Instant {
        match self.phase {
            Phase::BackoffUntil(at) => at,
            Phase::Ready | Phase::InFlight => Instant::NEVER,
        }
    }

    pub(super) fn tick(&mut self, now: Instant) {
        if self.next_deadline() <= now {
            self.phase = Phase::Ready;
        }
    }
}

impl Transactions {
    /// Must be called before the log is replayed.
    pub fn set_loss_epochs(&mut self, epochs: LossEpochs) {
        self.reconciliation.epochs = epochs;
    }

    /// Returns whether the state of a transactional ID may be outdated.
    #[must_use]
    pub fn needs_reconciliation(&self, transaction: &Transaction) -> bool {
        self.reconciliation.is_needed(transaction)
    }

    /// Fails with a retriable error until the ID is reconciled.
    pub(super) fn check_reconciled(&self, id: &TransactionalId) -> Result<(), TransactionError> {
        match self.by_id.get(id) {
            Some(it) if self.needs_reconciliation(it) => {
                Err(TransactionError::ConcurrentTransactions)
            }
            _ => Ok(()),
        }
    }

    #[must_use]
    pub fn has_lookup(&self) -> bool {
        self.reconciliation.phase == Phase::Ready && !self.reconciliation.pending.is_empty()
    }

    /// Returns the producers to look up in all partitions. [`Self::reconcile`] must follow.
    pub fn take_lookup(&mut self, now: Instant) -> Option<Vec<ProducerId>> {
        self.has_lookup().then(|| {
            self.reconciliation.phase = Phase::InFlight;
            self.reconciliation.started_at.get_or_insert(now);
            let pending = self.reconciliation.pending.iter();
            pending.map(|id| self.by_id[id].producer.id).collect()
        })
    }

    /// Applies the result of a lookup, and returns the number of reconciled IDs. An incomplete
    /// result counts only after a timeout.
    pub fn reconcile(&mut self, reports: &ProducerReports, step: &mut Step<'_, Self>) -> usize {
        let now = step.now.instant;
        let elapsed = now.since(self.reconciliation.started_at.unwrap_or(now));
        let backoff = (elapsed / 2).clamp(BACKOFF_MIN, BACKOFF_MAX);
        self.reconciliation.phase = Phase::BackoffUntil(now + backoff);
        let is_complete = reports.missing_partition.is_none();
        if !is_complete && elapsed < LOOKUP_TIMEOUT {
            return 0;
        }
        let mut records = Vec::new();
        for id in self.reconciliation.pending.clone() {
            let stored = self.by_id[&id].clone();
            if let Some(own) = reports.by_producer.get(&stored.producer.id)
                && let Ok(mut next) = self.corrected(&stored, own, is_complete, step.now.wall)
            {
                next.reconciled_epoch = self.reconciliation.epochs.branch;
                records.push(self.build_record(&id, Some(next)));
            }
        }
        for batch in records.chunks(RECORDS_PER_BATCH_MAX) {
            step.append(batch.to_vec());
        }
        records.len()
    }

    fn corrected(
        &mut self,
        stored: &Transaction,
        reports: &[ProducerReport],
        is_complete: bool,
        now: Timestamp,
    ) -> Result<Transaction, TransactionError> {
        let latest = reports
            .iter()
            .map(|it| it.epoch)
            .fold(stored.producer.epoch, Ord::max);
        let current = state_in_epoch(stored, latest, reports, now);
        // An unclean election prefers availability, and has often lost nothing.
        if !is_complete && stored.reconciled_epoch < self.reconciliation.epochs.rewind {
            return self.fence_producer(&current, now);
        }
        if latest == stored.producer.epoch || current.state == State::Ongoing {
            return Ok(current);
        }
        // A decision is lost, and its markers may not have reached all partitions.
        let previous = state_in_epoch(stored, ProducerEpoch(latest.0 - 1), reports, now);
        if !reports
            .iter()
            .any(|it| it.epoch == latest && it.has_committed_previous_epoch)
        {
            return Ok(previous.fenced(TransactionVersion::INITIAL, None, now));
        }
        let needs_id = previous.producer.is_exhausted();
        let next_id = needs_id.then(|| self.next_producer_id()).transpose()?;
        Ok(previous.prepared(
            State::PrepareCommit,
            TransactionVersion::EPOCH_BUMP,
            next_id,
            now,
        ))
    }
}

/// Returns `stored` in the same or a later epoch, with all partitions in which that one is open.
fn state_in_epoch(
    stored: &Transaction,
    epoch: ProducerEpoch,
    reports: &[ProducerReport],
    now: Timestamp,
) -> Transaction {
    let base = match epoch == stored.producer.epoch {
        true => stored.clone(),
        false => Transaction {
            producer: Producer {
                epoch,
                ..stored.producer
            },
            last_epoch: ProducerEpoch::NONE,
            state: State::Empty,
            partitions: BTreeSet::new(),
            ..*stored
        },
    };
    let open = reports
        .iter()
        .filter(|it| it.epoch == epoch && it.has_open_transaction);
    let open = Vec::from_iter(open.map(|it| it.partition.clone()));
    match open.is_empty() {
        true => base,
        false => base.with_partitions(&open, base.client_version, now),
    }
}
