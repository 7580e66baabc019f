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
use types::{EpochSet, Instant, LeaderEpoch, ProducerEpoch, ProducerId, Timestamp, TopicPartition};

use super::{RECORDS_PER_BATCH_MAX, Transactions};
use crate::late_markers::LATE_MARKERS_MAX;
use crate::{
    Producer, State, Transaction, TransactionError, TransactionRecord, TransactionVersion,
    TransactionalId,
};

/// How long producers wait for partitions that are offline. It is half of Java's `max.block.ms`.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(30);
const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(2);

/// The epoch after a lost decision. It also fences the epochs that no leader has reported.
pub const FENCING_EPOCH: ProducerEpoch = ProducerEpoch(i16::MAX);

/// The commits that a reconciliation has found. They outlast their producer, because a partition
/// that is offline may still lack their markers.
#[derive(PartialEq, Eq, Debug)]
pub struct RecoveredCommits {
    pub producer_id: ProducerId,
    pub epochs: EpochSet,
}

impl RecoveredCommits {
    /// Returns `None` if there are no epochs.
    #[must_use]
    pub fn shared(producer_id: ProducerId, epochs: EpochSet) -> Option<Arc<Self>> {
        (!epochs.is_empty()).then(|| {
            Arc::new(Self {
                producer_id,
                epochs,
            })
        })
    }
}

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
    /// The epochs that are known to have ended with a commit.
    pub committed_epochs: EpochSet,
    /// When a transaction last ended without an epoch bump in `epoch`, or `NONE`.
    pub last_marker_at: Timestamp,
}

/// The responses of the leaders to one lookup.
#[derive(Clone, Debug)]
pub struct ProducerReports {
    /// Has an entry for each producer that was looked up.
    pub by_producer: BTreeMap<ProducerId, Vec<ProducerReport>>,
    pub coverage: Coverage,
}

/// Whether the leaders of all partitions have reported their producers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Coverage {
    Complete,
    /// These partitions have no leader, or their leader has not responded yet.
    Pending(Vec<TopicPartition>),
    /// All missing reports were denied for lack of access, so waiting does not help.
    Denied,
}

impl Coverage {
    fn pending(&self) -> &[TopicPartition] {
        match self {
            Self::Pending(partitions) => partitions,
            Self::Complete | Self::Denied => &[],
        }
    }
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

    /// Notes that the records which follow the replayed ones are lost, and may have changed any
    /// transactional ID.
    pub fn replay_lost_records(&mut self) {
        for (id, transaction) in &mut self.by_id {
            Arc::make_mut(transaction).reconciled_epoch = LeaderEpoch::NONE;
            self.reconciliation.replay(id, Some(transaction));
        }
    }

    /// Returns whether the state of a transactional ID may be outdated.
    #[must_use]
    pub fn needs_reconciliation(&self, transaction: &Transaction) -> bool {
        self.reconciliation.is_needed(transaction)
    }

    /// Fails with a retriable error until the transactional ID is reconciled.
    pub(super) fn check_reconciled(
        &self,
        transaction: &Transaction,
    ) -> Result<(), TransactionError> {
        match self.needs_reconciliation(transaction) {
            true => Err(TransactionError::ConcurrentTransactions),
            false => Ok(()),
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

    /// Applies the result of a lookup, and returns the reconciled IDs' producers. A pending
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
        let coverage = &reports.coverage;
        if coverage.pending().is_empty() {
            self.reconciliation.started_at = None;
        } else if elapsed < LOOKUP_TIMEOUT {
            return Vec::new();
        }
        let mut records = Vec::new();
        for id in self.reconciliation.pending.clone() {
            let stored = self.by_id[&id].clone();
            if let Some(own) = reports.by_producer.get(&stored.producer.id)
                && let Ok(next) = self.corrected(&stored, own, coverage, step.now.wall)
            {
                records.push(self.build_record(&id, Some(next)));
            }
        }
        // Each record may list all pending partitions.
        let records_max = RECORDS_PER_BATCH_MAX.div_ceil(coverage.pending().len().max(1));
        for batch in records.chunks(records_max) {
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
        coverage: &Coverage,
        now: Timestamp,
    ) -> Result<Transaction, TransactionError> {
        let mut stored = with_recovered_commits(stored, reports);
        let reports = &check_late_markers(&mut stored, reports);
        let stored = &stored;
        if let Some(epoch) = find_lost_commit(stored, reports) {
            // Another lookup follows these markers.
            let mut open = with_open_partitions(stored, epoch..=epoch, reports, now);
            // The markers that prove the commit may not be replicated yet.
            let ended = reports.iter().filter(|it| it.has_just_committed(epoch));
            open.partitions.extend(ended.map(|it| it.partition.clone()));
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
        let is_complete = *coverage == Coverage::Complete;
        let forgotten = match is_open {
            true => forgotten_partitions(&next, coverage),
            // A pending partition may have all records of a forgotten transaction.
            false => coverage.pending().is_empty().then(Vec::new),
        };
        let has_lost_decision = reports.iter().any(|it| match it.epoch.cmp(&epoch) {
            Ordering::Greater => true,
            Ordering::Equal => is_open && it.last_marker_at > stored.updated_at,
            Ordering::Less => it.is_unresolved(stored),
        });
        // An unclean election prefers availability. After a rewind, only the records of an open
        // transaction are worth any risk.
        let is_rewound = stored.reconciled_epoch.max(LeaderEpoch(0)) < rewind;
        // The next transaction would take over the records of a partition that has not responded.
        let previous = ProducerEpoch(epoch.0.saturating_sub(1));
        let recovered = stored.recovered_epochs(stored.producer.id);
        let may_lack_marker = !is_complete && recovered.is_some_and(|it| it.contains(previous))
            || forgotten.is_none();
        if has_lost_decision || may_lack_marker || is_rewound && !(is_complete && is_open) {
            let all = ProducerEpoch(0)..=FENCING_EPOCH;
            next = with_open_partitions(stored, all, reports, now);
            if is_committed(stored, previous) {
                // The new epoch no longer shows this.
                update_recovered_epochs(&mut next, |it| it.insert(previous));
            }
            // The original log may return, so leave the abort to a new producer or to the leaders.
            match is_rewound && next.state == State::Ongoing {
                true => next.started_at = now,
                false => next = next.fenced(TransactionVersion::INITIAL, None, now),
            }
        } else {
            (next.late_markers).extend(forgotten.into_iter().flatten().map(|it| (it, None)));
        }
        next.reconciled_epoch = branch;
        Ok(next)
    }
}

impl ProducerReport {
    /// A leader commits a hanging transaction by itself if `stored` proves that outcome.
    fn is_unresolved(&self, stored: &Transaction) -> bool {
        self.has_open_transaction
            && (self.epoch >= stored.producer.epoch || !is_committed(stored, self.epoch))
    }

    /// Returns whether the producer's last batch is the commit marker of `epoch`.
    fn has_just_committed(&self, epoch: ProducerEpoch) -> bool {
        !self.has_open_transaction
            && epoch.0.checked_add(1) == Some(self.epoch.0)
            && self.committed_epochs.contains(epoch)
    }
}

/// Returns the pending partitions that need the late marker of an `open` transaction, because
/// they may be a part of it. Returns `None` if late markers cannot keep it atomic.
fn forgotten_partitions(open: &Transaction, coverage: &Coverage) -> Option<Vec<TopicPartition>> {
    let mut forgotten = Vec::new();
    for partition in coverage.pending() {
        match open.late_markers.get(partition) {
            // It may have got that marker, and then joined this transaction.
            Some(Some(_)) => return None,
            None if !open.partitions.contains(partition) => forgotten.push(partition.clone()),
            Some(None) | None => {}
        }
    }
    // Without an epoch bump, a late commit could end an earlier transaction that was aborted.
    let is_distinct = open.client_version.bumps_epoch();
    let fits = open.late_markers.len() + forgotten.len() <= LATE_MARKERS_MAX;
    (forgotten.is_empty() || is_distinct && fits).then_some(forgotten)
}

/// Removes from `stored` the late markers that `reports` show to be written. Sending one again
/// could end a later transaction. Returns the reports of the partitions that await no late marker.
fn check_late_markers(stored: &mut Transaction, reports: &[ProducerReport]) -> Vec<ProducerReport> {
    let mut remaining = Vec::new();
    for report in reports {
        if let Some(Some(decision)) = stored.late_markers.get(&report.partition) {
            if report.epoch < decision.producer.epoch {
                continue;
            }
            stored.late_markers.remove(&report.partition);
        }
        remaining.push(report.clone());
    }
    remaining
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
    open.range(stored.producer.epoch..).copied().find(|epoch| {
        reports
            .iter()
            .any(|it| it.committed_epochs.contains(*epoch))
    })
}

fn is_committed(stored: &Transaction, epoch: ProducerEpoch) -> bool {
    stored.outcome(Producer {
        epoch,
        ..stored.producer
    }) == Some(true)
}

/// Returns `stored` with the reported commits that it lacks.
fn with_recovered_commits(stored: &Transaction, reports: &[ProducerReport]) -> Transaction {
    let mut next = stored.clone();
    update_recovered_epochs(&mut next, |epochs| {
        for report in reports {
            epochs.merge(&report.committed_epochs, stored.producer.epoch);
        }
    });
    next
}

/// Changes the recovered commits of the current producer. If it has any, they replace those of an
/// earlier producer.
fn update_recovered_epochs(transaction: &mut Transaction, update: impl FnOnce(&mut EpochSet)) {
    let id = transaction.producer.id;
    let mut epochs = transaction
        .recovered_epochs(id)
        .cloned()
        .unwrap_or_default();
    update(&mut epochs);
    if let Some(recovered) = RecoveredCommits::shared(id, epochs) {
        transaction.recovered_commits = Some(recovered);
    }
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
