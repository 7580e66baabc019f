//! Corrects the state of a coordinator that may have lost records.
//!
//! After an unclean election or a rewind of its partition, it may lack a transaction's partitions,
//! a decision, or whole producer epochs. The leaders of the partitions know most of that, so each
//! transactional ID is reconciled with their producer state once, and its producer waits until
//! then.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use coordinator_core::Step;
use types::{Instant, LeaderEpoch, ProducerEpoch, ProducerId, Timestamp, TopicPartition};

use super::{RECORDS_PER_BATCH_MAX, Transactions};
use crate::{
    Producer, State, Transaction, TransactionError, TransactionRecord, TransactionVersion,
    TransactionalId,
};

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
    /// When a transaction last ended without an epoch bump in `epoch`, or `NONE`.
    pub last_marker_at: Timestamp,
}

/// The responses of the leaders to one lookup.
#[derive(Clone, Debug, Default)]
pub struct ProducerReports {
    /// Has an entry for each producer that was looked up.
    pub by_producer: BTreeMap<ProducerId, Vec<ProducerReport>>,
    /// Whether the leaders of all partitions have responded.
    pub is_complete: bool,
}

#[derive(Debug, Default)]
pub(super) struct Reconciliation {
    pub(super) epochs: LossEpochs,
    /// The IDs to look up. A recorded decision stands, so they join only after its markers.
    pending: BTreeSet<TransactionalId>,
    /// When the first lookup since the last complete one began.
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
        } else {
            self.pending.remove(id);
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

    /// Fills in the field that Kafka and earlier releases drop, from the epoch of the record's
    /// batch.
    pub fn infer_reconciled_epoch(&self, record: &mut TransactionRecord, batch_epoch: LeaderEpoch) {
        if let Some(value) = record
            .value
            .as_mut()
            .filter(|it| it.reconciled_epoch == LeaderEpoch(0))
        {
            Arc::make_mut(value).reconciled_epoch = batch_epoch
                .min(self.reconciliation.epochs.branch)
                .max(LeaderEpoch(0));
        }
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

    /// Applies the result of a lookup, and returns the reconciled IDs' producers. An incomplete
    /// result counts only after a timeout.
    pub fn reconcile(
        &mut self,
        reports: &ProducerReports,
        step: &mut Step<'_, Self>,
    ) -> Vec<Producer> {
        let now = step.now.instant;
        let elapsed = now.since(self.reconciliation.started_at.unwrap_or(now));
        let backoff = (elapsed / 2).clamp(BACKOFF_MIN, BACKOFF_MAX);
        self.reconciliation.phase = Phase::BackoffUntil(now + backoff);
        if reports.is_complete {
            self.reconciliation.started_at = None;
        } else if elapsed < LOOKUP_TIMEOUT {
            return Vec::new();
        }
        let mut records = Vec::new();
        for id in self.reconciliation.pending.clone() {
            let stored = self.by_id[&id].clone();
            if let Some(own) = reports.by_producer.get(&stored.producer.id)
                && let Ok(next) = self.corrected(&stored, own, reports.is_complete, step.now.wall)
            {
                records.push(self.build_record(&id, Some(next)));
            }
        }
        for batch in records.chunks(RECORDS_PER_BATCH_MAX) {
            step.append(batch.to_vec());
        }
        records
            .iter()
            .filter_map(|it| Some(it.value.as_ref()?.producer))
            .collect()
    }

    fn corrected(
        &mut self,
        stored: &Transaction,
        reports: &[ProducerReport],
        is_complete: bool,
        now: Timestamp,
    ) -> Result<Transaction, TransactionError> {
        if let Some(epoch) = find_lost_commit(stored, reports) {
            // Another lookup follows these markers.
            let open = with_open_partitions(stored, epoch..=epoch, reports, now);
            let next_id = open
                .producer
                .is_exhausted()
                .then(|| self.next_producer_id())
                .transpose()?;
            return Ok(open.prepared(
                State::PrepareCommit,
                TransactionVersion::EPOCH_BUMP,
                next_id,
                now,
            ));
        }
        let LossEpochs { branch, rewind } = self.reconciliation.epochs;
        let epoch = stored.producer.epoch;
        let mut next = with_open_partitions(stored, epoch..=epoch, reports, now);
        let is_open = next.state == State::Ongoing;
        let has_lost_decision = reports.iter().any(|it| match it.epoch.cmp(&epoch) {
            Ordering::Greater => true,
            Ordering::Equal => is_open && it.last_marker_at > stored.updated_at,
            Ordering::Less => it.is_unresolved(stored),
        });
        // An unclean election prefers availability. After a rewind, only the records of an open
        // transaction are worth any risk.
        let is_rewound = stored.reconciled_epoch.max(LeaderEpoch(0)) < rewind;
        if has_lost_decision || is_rewound && !(is_complete && is_open) {
            // The highest epoch also fences those that no leader has reported.
            let all = ProducerEpoch(0)..=ProducerEpoch(i16::MAX);
            next = with_open_partitions(stored, all, reports, now);
            // The original log may return, so leave the abort to a new producer or to the leaders.
            match is_rewound && next.state == State::Ongoing {
                true => next.started_at = now,
                false => next = next.fenced(TransactionVersion::INITIAL, None, now),
            }
        }
        next.reconciled_epoch = branch;
        Ok(next)
    }
}

impl ProducerReport {
    /// A leader commits a hanging transaction by itself if `stored` proves that outcome.
    fn is_unresolved(&self, stored: &Transaction) -> bool {
        self.has_open_transaction && stored.outcome_of_epoch(self.epoch) != Some(true)
    }
}

/// Returns the first epoch that a partition has committed, but that is still open in another one or
/// in `stored`.
fn find_lost_commit(stored: &Transaction, reports: &[ProducerReport]) -> Option<ProducerEpoch> {
    let open = reports
        .iter()
        .filter(|it| it.has_open_transaction)
        .map(|it| it.epoch);
    let open = BTreeSet::from_iter(
        open.chain((stored.state == State::Ongoing).then_some(stored.producer.epoch)),
    );
    let committed = reports
        .iter()
        .filter(|it| it.has_committed_previous_epoch && it.epoch > stored.producer.epoch);
    committed
        .map(|it| ProducerEpoch(it.epoch.0 - 1))
        .filter(|it| open.contains(it))
        .min()
}

/// Returns `stored` in the last of `epochs`, with the partitions in which any of them is open.
fn with_open_partitions(
    stored: &Transaction,
    epochs: RangeInclusive<ProducerEpoch>,
    reports: &[ProducerReport],
    now: Timestamp,
) -> Transaction {
    let mut base = stored.clone();
    base.producer.epoch = *epochs.end();
    if !epochs.contains(&stored.producer.epoch) {
        base.partitions.clear();
    }
    let open = reports
        .iter()
        .filter(|it| epochs.contains(&it.epoch) && it.is_unresolved(stored));
    let open = Vec::from_iter(open.map(|it| it.partition.clone()));
    match open.is_empty() {
        true => base,
        false => base.with_partitions(&open, base.client_version, now),
    }
}
