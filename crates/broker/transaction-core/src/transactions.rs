//! Request handling and timeouts for the transactional IDs of one coordinator partition.

mod completion;
mod end_txn;
pub(crate) mod reconciliation;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use coordinator_core::{Shard, Step, Ticket, WriteFailure};
use types::{Instant, LeaderEpoch, PartitionIndex, ProducerId, Timestamp, TopicId};

use self::reconciliation::Reconciliation;
use crate::ending::{CompletionBacklog, PendingCompletions};
use crate::invariants::{assert_transition, is_reconciliation};
use crate::late_markers::LateDeliveries;
use crate::outcomes::Outcomes;
use crate::parked::{ParkedRequest, ParkedRequests};
use crate::{
    AddPartitions, InitProducer, LogPosition, Marker, Producer, ProducerIds, State, Transaction,
    TransactionError, TransactionRecord, TransactionSettings, TransactionSuccess,
    TransactionVersion, TransactionalId, VerifyPartitions,
};

/// Maximum number of transactional IDs that are expired or reconciled per batch.
const RECORDS_PER_BATCH_MAX: usize = 500;

type TransactionResult = Result<TransactionSuccess, TransactionError>;

/// The state of one partition of `__transaction_state`.
#[derive(Debug)]
pub struct Transactions {
    settings: TransactionSettings,
    /// The cluster's `transaction.version`.
    version: TransactionVersion,
    outcomes: Outcomes,
    by_id: BTreeMap<TransactionalId, Arc<Transaction>>,
    /// Transactional IDs in the `Ongoing` state.
    ongoing: BTreeSet<TransactionalId>,
    completions: PendingCompletions,
    late: LateDeliveries,
    parked: ParkedRequests,
    reconciliation: Reconciliation,
    producer_ids: Box<dyn ProducerIds>,
    next_timeout_check: Instant,
    next_expiration_check: Instant,
}

impl Transactions {
    /// Creates an empty shard that takes new producer IDs from `ids`.
    #[must_use]
    pub fn new(settings: TransactionSettings, ids: Box<dyn ProducerIds>) -> Self {
        Self {
            settings,
            version: TransactionVersion::INITIAL,
            outcomes: Outcomes::default(),
            by_id: BTreeMap::new(),
            ongoing: BTreeSet::new(),
            completions: PendingCompletions::default(),
            late: LateDeliveries::default(),
            parked: ParkedRequests::default(),
            reconciliation: Reconciliation::default(),
            producer_ids: ids,
            next_timeout_check: Instant(0),
            next_expiration_check: Instant(0),
        }
    }

    pub fn set_version(&mut self, version: TransactionVersion) {
        self.version = version;
    }

    /// Replaces [`TransactionSettings::expiration`].
    pub fn set_expiration(&mut self, expiration: Duration) {
        self.settings.expiration = expiration;
    }

    /// Returns whether a transaction is known to be committed, or `None` if it may still be open.
    /// `start` is its first offset in the partition, with the leader epoch of any of its batches.
    #[must_use]
    pub fn outcome(
        &self,
        producer: Producer,
        partition: (TopicId, PartitionIndex),
        start: LogPosition,
    ) -> Option<bool> {
        self.outcomes.find(producer, partition, start)
    }

    #[must_use]
    pub fn has_markers(&self) -> bool {
        self.completions.has_due() || self.late.has_due()
    }

    pub fn take_markers(&mut self) -> Vec<Marker> {
        let mut markers = self.completions.take_due();
        markers.extend(self.late.take_due());
        markers
    }

    /// Iterates over all transactional IDs in sorted order.
    pub fn iter(&self) -> impl Iterator<Item = (&TransactionalId, &Transaction)> {
        self.by_id.iter().map(|(id, value)| (id, &**value))
    }

    /// Iterates over the transactions that are ongoing or waiting for markers.
    pub fn open_transactions(&self) -> impl Iterator<Item = &Transaction> {
        let ongoing = self.ongoing.iter().chain(self.completions.ids());
        ongoing.filter_map(|id| self.get(id.as_str()))
    }

    /// Returns how many markers and completion records await a retry.
    #[must_use]
    pub fn completion_backlog(&self) -> CompletionBacklog {
        self.completions.backlog()
    }

    #[must_use]
    pub fn get(&self, id: &str) -> Option<&Transaction> {
        self.by_id.get(id).map(|value| &**value)
    }
}

impl Transactions {
    /// Handles InitProducerId. The new epoch fences the previous owner of the transactional ID.
    pub fn init_producer(
        &mut self,
        ticket: Ticket,
        request: InitProducer,
        step: &mut Step<'_, Self>,
    ) {
        if request.timeout_ms <= 0 || request.timeout_ms > self.settings.timeout_ms_max {
            return step.respond_now(ticket, Err(TransactionError::InvalidTimeout));
        }
        let state = self.by_id.get(&request.id).map(|it| it.state);
        if state.is_some_and(State::is_ending) {
            let id = request.id.clone();
            let waiting = ParkedRequest::Init(request);
            return self.parked.park(step.now.instant, id, ticket, waiting);
        }
        match self.decide_init(&request, step.now.wall) {
            Ok(next) => {
                // If an open transaction has to be aborted first, the client must retry.
                let response = match next.state {
                    State::Empty => Ok(TransactionSuccess::with_producer(next.producer)),
                    _ => Err(TransactionError::ConcurrentTransactions),
                };
                step.append(vec![self.build_record(&request.id, Some(next))]);
                step.respond(ticket, response);
            }
            Err(error) => step.respond(ticket, Err(error)),
        }
    }

    fn decide_init(
        &mut self,
        request: &InitProducer,
        now: Timestamp,
    ) -> Result<Transaction, TransactionError> {
        let branch_epoch = self.reconciliation.epochs.branch;
        let Some(transaction) = self.by_id.get(&request.id).cloned() else {
            let unused = Transaction::new_unused(self.next_producer_id()?, branch_epoch);
            return unused.initialized(request, None, now);
        };
        self.check_reconciled(&transaction)?;
        if request
            .expected_producer
            .is_some_and(|expected| !transaction.accepts_producer(expected))
        {
            return Err(TransactionError::ProducerFenced);
        }
        if transaction.state == State::Ongoing {
            // A fenced producer must not abort the transaction of its successor.
            if request
                .expected_producer
                .is_some_and(|it| it != transaction.producer)
            {
                return Err(TransactionError::ProducerFenced);
            }
            return self.fence_producer(&transaction, now);
        }
        let needs_id = transaction.needs_id_to_initialize(request, branch_epoch);
        let new_id = needs_id.then(|| self.next_producer_id()).transpose()?;
        transaction.initialized(request, new_id.map(|id| (id, branch_epoch)), now)
    }

    /// Handles AddPartitionsToTxn, starting a transaction if none is open.
    pub fn add_partitions(
        &mut self,
        ticket: Ticket,
        request: AddPartitions,
        step: &mut Step<'_, Self>,
    ) {
        // Wait for the previous transaction before validating the producer, because the request may
        // already carry the ID and epoch that apply after it completes.
        let transaction = self.by_id.get(&request.id);
        if transaction.is_some_and(|transaction| transaction.state.is_ending()) {
            let id = request.id.clone();
            let waiting = ParkedRequest::Add(request);
            return self.parked.park(step.now.instant, id, ticket, waiting);
        }
        self.add_partitions_and_respond(&[ticket], &request, step);
    }

    fn add_partitions_and_respond(
        &mut self,
        tickets: &[Ticket],
        request: &AddPartitions,
        step: &mut Step<'_, Self>,
    ) {
        let response = self.decide_add(request, step.now.wall).map(|record| {
            step.append(record.into_iter().collect());
            TransactionSuccess::UNCHANGED
        });
        if response == Err(TransactionError::ConcurrentTransactions) {
            self.late.limit_backoff(&request.id, step.now.instant);
        }
        for ticket in tickets {
            step.respond(*ticket, response.clone());
        }
    }

    /// Returns the record that must be committed before a retry succeeds. Without epoch bumps, the
    /// request may belong to a later transaction that a new coordinator has begun. The unchanged
    /// state is then appended again, which a replaced coordinator cannot commit.
    fn confirm_retry(
        &self,
        id: &TransactionalId,
        version: TransactionVersion,
    ) -> Option<TransactionRecord> {
        (!version.bumps_epoch()).then(|| self.build_record(id, self.get(id.as_str()).cloned()))
    }

    /// Returns the record to append, if the request needs one.
    fn decide_add(
        &self,
        request: &AddPartitions,
        now: Timestamp,
    ) -> Result<Option<TransactionRecord>, TransactionError> {
        let transaction = self.by_id.get(&request.id);
        let transaction = transaction.ok_or(TransactionError::InvalidProducerIdMapping)?;
        self.check_reconciled(transaction)?;
        check_producer(transaction, request.producer)?;
        let is_awaited = |it| self.late.is_awaited((&request.id, transaction), it);
        if request.partitions.iter().any(is_awaited) {
            return Err(TransactionError::ConcurrentTransactions);
        }
        let mut partitions = request.partitions.iter();
        let has_all = partitions.all(|partition| transaction.partitions.contains(partition));
        if transaction.state == State::Ongoing && has_all {
            return Ok(self.confirm_retry(&request.id, request.version));
        }
        let next = transaction.with_partitions(&request.partitions, request.version, now);
        Ok(Some(self.build_record(&request.id, Some(next))))
    }

    /// Responds with the requested partitions that are not part of the open transaction.
    pub fn verify_partitions(
        &mut self,
        ticket: Ticket,
        request: &VerifyPartitions,
        step: &mut Step<'_, Self>,
    ) {
        step.respond(ticket, self.verify(request));
    }

    fn verify(&self, request: &VerifyPartitions) -> TransactionResult {
        let transaction = self.by_id.get(&request.id);
        let transaction = transaction.ok_or(TransactionError::InvalidProducerIdMapping)?;
        self.check_reconciled(transaction)?;
        check_producer(transaction, request.producer)?;
        if transaction.state.is_ending() {
            return Err(TransactionError::ConcurrentTransactions);
        }
        let partitions = request.partitions.iter();
        let missing = partitions.filter(|partition| !transaction.partitions.contains(partition));
        Ok(TransactionSuccess {
            producer: Producer::NONE,
            missing_partitions: missing.cloned().collect(),
        })
    }
}

/// Fails parked requests with a retriable error.
fn reject_parked(
    waiting: impl Iterator<Item = (Ticket, ParkedRequest)>,
    step: &mut Step<'_, Transactions>,
) {
    for (ticket, _) in waiting {
        step.respond_now(ticket, Err(TransactionError::ConcurrentTransactions));
    }
}

fn check_producer(transaction: &Transaction, requested: Producer) -> Result<(), TransactionError> {
    if transaction.producer.id != requested.id {
        Err(TransactionError::InvalidProducerIdMapping)
    } else if transaction.producer.epoch != requested.epoch {
        Err(TransactionError::ProducerFenced)
    } else {
        Ok(())
    }
}

impl Transactions {
    /// Resumes the first parked request. AddPartitionsToTxn requests for the same transaction,
    /// which come from different partition leaders, are merged into one record; separate records
    /// built in the same step would overwrite each other. All other requests must retry.
    fn resume_parked(&mut self, id: &TransactionalId, step: &mut Step<'_, Self>) {
        // If the next transaction is already ending, the requests resume when it completes.
        if self.by_id.get(id).is_some_and(|it| it.state.is_ending()) {
            return;
        }
        let mut waiting = self.parked.take(id).into_iter();
        let (mut tickets, mut merged) = match waiting.next() {
            None => return,
            Some((ticket, ParkedRequest::Init(request))) => {
                self.init_producer(ticket, request, step);
                return reject_parked(waiting, step);
            }
            Some((ticket, ParkedRequest::Add(request))) => (vec![ticket], request),
        };
        let mut others = Vec::new();
        for (ticket, request) in waiting {
            match request {
                ParkedRequest::Add(same) if merged.is_same_transaction(&same) => {
                    tickets.push(ticket);
                    merged.partitions.extend(same.partitions);
                }
                other => others.push((ticket, other)),
            }
        }
        self.add_partitions_and_respond(&tickets, &merged, step);
        reject_parked(others.into_iter(), step);
    }

    /// Aborts transactions that have exceeded their timeout.
    fn abort_timed_out(&mut self, step: &mut Step<'_, Self>) {
        let now = step.now.wall;
        let ongoing = self.ongoing.iter();
        let overdue = ongoing.filter_map(|id| {
            let transaction = self.by_id.get(id).filter(|it| it.has_timed_out(now))?;
            self.check_reconciled(transaction).ok()?;
            Some((id.clone(), Arc::clone(transaction)))
        });
        let overdue: Vec<_> = overdue.collect();
        for (id, transaction) in overdue {
            // If no producer ID is available, try again at the next check.
            if let Ok(next) = self.fence_producer(&transaction, now) {
                // Reject parked requests, which could otherwise resume before the abort is written.
                reject_parked(self.parked.take(&id).into_iter(), step);
                // Each abort gets its own batch, because these records list all partitions and can
                // be large.
                step.append(vec![self.build_record(&id, Some(next))]);
            }
        }
    }

    fn fence_producer(
        &mut self,
        transaction: &Transaction,
        now: Timestamp,
    ) -> Result<Transaction, TransactionError> {
        let needs_id = self.version.bumps_epoch() && transaction.producer.is_exhausted();
        let next_id = needs_id.then(|| self.next_producer_id()).transpose()?;
        Ok(transaction.fenced(self.version, next_id, now))
    }

    /// Deletes transactional IDs that have been unused for `transactional.id.expiration.ms`.
    fn expire_unused_ids(&mut self, step: &mut Step<'_, Self>) {
        let expiration = i64::try_from(self.settings.expiration.as_millis()).unwrap_or(i64::MAX);
        let unused_since = step.now.wall.0.saturating_sub(expiration);
        let expired = self.by_id.iter().filter(|(id, transaction)| {
            let is_open = transaction.state == State::Ongoing || transaction.state.is_ending();
            let mut late = transaction.late_markers.keys();
            !is_open
                && transaction.updated_at.0 <= unused_since
                && !late.any(|it| self.late.is_awaited((id, transaction), it))
        });
        let expired: Vec<_> = expired.map(|(id, _)| self.build_record(id, None)).collect();
        for record in &expired {
            reject_parked(self.parked.take(&record.id).into_iter(), step);
        }
        for records in expired.chunks(RECORDS_PER_BATCH_MAX) {
            step.append(records.to_vec());
        }
    }

    fn next_producer_id(&mut self) -> Result<ProducerId, TransactionError> {
        let id = self.producer_ids.next();
        id.ok_or(TransactionError::NoProducerId)
    }

    fn build_record(
        &self,
        id: &TransactionalId,
        mut value: Option<Transaction>,
    ) -> TransactionRecord {
        if let Some(value) = &mut value
            && value.reconciled_epoch == LeaderEpoch(0)
            && self.needs_reconciliation(value)
        {
            // Zero is not stored, and would be inferred from the batch.
            value.reconciled_epoch = LeaderEpoch::NONE;
        }
        if let Some((value, stored)) = value.as_mut().zip(self.by_id.get(id)) {
            value.late_markers.retain(|partition, _| {
                !matches!(stored.late_markers.get(partition), Some(Some(_)))
                    || self.late.is_awaited((id, stored), partition)
            });
        }
        TransactionRecord {
            id: id.clone(),
            value: value.map(Arc::new),
            version: self.version,
            markers: self
                .completions
                .written
                .get(id)
                .cloned()
                .unwrap_or_default(),
            late_markers: self.late.written(id),
        }
    }
}

impl Shard for Transactions {
    type Record = TransactionRecord;
    type Response = TransactionResult;

    fn replay(&mut self, record: &TransactionRecord, _: Option<ProducerId>) {
        self.reconciliation
            .replay(&record.id, record.value.as_deref());
        let Some(value) = &record.value else {
            if let Some(removed) = self.by_id.remove(&record.id) {
                self.outcomes.remove(removed.producer.id);
            }
            self.ongoing.remove(&record.id);
            self.late.remove(&record.id);
            return;
        };
        if value.state == State::Ongoing {
            self.ongoing.insert(record.id.clone());
        } else {
            self.ongoing.remove(&record.id);
        }
        let previous = self.by_id.insert(record.id.clone(), Arc::clone(value));
        (self.outcomes).replay_late_markers(previous.as_deref(), value, &record.late_markers);
        if value.state.has_ended() || value.state == State::Empty {
            self.completions.written.remove(&record.id);
            self.outcomes
                .replay(previous.as_deref(), value, &record.markers);
        }
    }

    fn on_written(&mut self, records: &[TransactionRecord]) {
        for record in records {
            let previous = self.get(record.id.as_str());
            let outdated = previous.filter(|it| self.needs_reconciliation(it));
            if !outdated
                .zip(record.value.as_deref())
                .is_some_and(|(old, new)| is_reconciliation(old, new))
            {
                assert_transition(previous, record);
            }
            self.replay(record, None);
        }
    }

    fn on_loaded(&mut self, step: &mut Step<'_, Self>) {
        let now = step.now.instant;
        self.next_timeout_check = now + self.settings.timeout_check_interval;
        self.next_expiration_check = now + self.settings.expiration_check_interval;
        let all: Vec<_> = self.by_id.keys().cloned().collect();
        self.queue_markers(all.iter(), step);
        for (id, transaction) in &self.by_id {
            if !self.needs_reconciliation(transaction) {
                self.late.update((id, transaction), &[], now);
            }
        }
    }

    fn next_deadline(&self) -> Instant {
        let deadline_if = |is_needed: bool, at| if is_needed { at } else { Instant::NEVER };
        deadline_if(!self.ongoing.is_empty(), self.next_timeout_check)
            .min(deadline_if(
                !self.by_id.is_empty(),
                self.next_expiration_check,
            ))
            .min(self.completions.next_deadline())
            .min(self.late.next_deadline())
            .min(self.parked.next_deadline())
            .min(self.reconciliation.next_deadline())
    }

    fn tick(&mut self, step: &mut Step<'_, Self>) {
        let now = step.now.instant;
        self.reconciliation.tick(now);
        self.late.tick(now);
        let unrecorded = self.completions.poll_retries(now);
        self.complete_transactions(unrecorded.iter(), step);
        for ticket in self.parked.expire(now) {
            step.respond_now(ticket, Err(TransactionError::ConcurrentTransactions));
        }
        if self.next_timeout_check <= now {
            self.next_timeout_check = now + self.settings.timeout_check_interval;
            self.abort_timed_out(step);
        }
        if self.next_expiration_check <= now {
            self.next_expiration_check = now + self.settings.expiration_check_interval;
            self.expire_unused_ids(step);
        }
    }

    fn on_committed(&mut self, records: &[TransactionRecord], step: &mut Step<'_, Self>) {
        let state = |record: &TransactionRecord| record.value.as_ref().map(|value| value.state);
        let ending = records.iter();
        let ending = ending.filter(|record| state(record).is_some_and(State::is_ending));
        self.queue_markers(ending.map(|record| &record.id), step);
        for record in records {
            if let Some(value) = &record.value
                && !self.needs_reconciliation(value)
            {
                let now = step.now.instant;
                (self.late).update((&record.id, value), &record.late_markers, now);
            }
            if state(record).is_some_and(State::has_ended) {
                self.resume_parked(&record.id, step);
            }
        }
    }

    fn on_write_failed(
        &mut self,
        records: &[TransactionRecord],
        failure: WriteFailure,
        step: &mut Step<'_, Self>,
    ) {
        if failure == WriteFailure::TimedOut {
            return;
        }
        // The batch may exceed `max.message.bytes`. Its records belong to different transactional
        // ids, so they need not be written atomically.
        if failure == WriteFailure::Rejected && records.len() > 1 {
            for half in records.chunks(records.len().div_ceil(2)) {
                step.append(half.to_vec());
            }
            return;
        }
        for record in records {
            if failure == WriteFailure::Rejected {
                // Without the markers' positions, the record is smaller than the previous one.
                self.completions.written.remove(&record.id);
            }
            // The markers are already written, so the completion must be recorded eventually.
            let transaction = self.by_id.get(&record.id);
            if transaction.is_some_and(|transaction| transaction.state.is_ending()) {
                self.completions
                    .schedule_record_retry(step.now.instant, &record.id);
            }
        }
    }

    fn resign(&mut self, step: &mut Step<'_, Self>) {
        for ticket in self.parked.abandon() {
            step.respond_now(ticket, Err(TransactionError::NotCoordinator));
        }
    }

    fn error_response(_: &TransactionResult, failure: WriteFailure) -> TransactionResult {
        Err(failure.into())
    }
}
