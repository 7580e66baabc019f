//! A transactional producer that commits, aborts or abandons its transactions, as a real
//! application does.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use history::Value;
use protocol::ErrorCode;
use types::{BrokerId, Instant};

use super::script::{PlannedBatch, Script};
use super::table::{KeyedRecord, TransactionStatus};
use super::wire::{self, ProducerIdAndEpoch, TransactionVersion};
use super::{FinishedTransaction, TransactionOutcome, producer_group_id};
use crate::clients::{ClientRequest, Context, Failure, Task, TaskAction};

#[derive(Clone, Debug)]
pub struct TransactionalProducerSettings {
    /// The producer number, which is part of every record value.
    pub number: u32,
    /// Producers that share a transactional ID fence each other whenever they initialize.
    pub transactional_id: Arc<str>,
    /// Whether the producer uses `transaction.version` 1, and so adds partitions explicitly.
    pub uses_transaction_v1: bool,
    pub timeout: Duration,
    /// Maximum time between two transactions.
    pub pause_max: Duration,
    pub script: Script,
}

/// A batch that has not been acknowledged yet.
struct Batch {
    partition: i32,
    records: Vec<Option<KeyedRecord>>,
    bytes: Option<Bytes>,
}

struct OpenTransaction {
    summary: FinishedTransaction,
    batches: VecDeque<Batch>,
    /// Partitions added with `AddPartitionsToTxn`, in transaction version 1.
    added_partitions: BTreeSet<i32>,
    has_added_offsets: bool,
    /// Whether the offset still has to be committed.
    needs_offset_commit: bool,
    should_commit: bool,
    /// Whether any request of this transaction has been sent.
    has_begun: bool,
    /// Whether a commit was requested and its result is unknown.
    may_be_committed: bool,
    /// The earliest time at which the transaction may end. Retry timeouts count from this time.
    since: Instant,
}

impl OpenTransaction {
    /// Discards the remaining writes before an abort. Returns whether a batch may be in flight.
    fn discard_writes(&mut self) -> bool {
        let is_in_flight = |batch: &Batch| batch.bytes.is_some();
        let may_be_in_flight = self.batches.front().is_some_and(is_in_flight);
        self.batches.clear();
        self.needs_offset_commit = false;
        may_be_in_flight
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum RequestKind {
    FindCoordinator,
    FindGroupCoordinator,
    InitProducerId,
    AddPartition(i32),
    Produce,
    AddOffsets,
    CommitOffset,
    EndTxn,
}

/// A transactional producer with at most one request in flight.
pub(crate) struct TransactionalProducer {
    settings: TransactionalProducerSettings,
    group: Arc<str>,
    coordinator: Option<BrokerId>,
    group_coordinator: Option<BrokerId>,
    id_and_epoch: Option<ProducerIdAndEpoch>,
    /// The next sequence number of each partition.
    sequences: BTreeMap<i32, i32>,
    next_transaction_number: u64,
    open_transaction: Option<OpenTransaction>,
    /// Whether a batch has an unknown result. In transaction version 1, the producer then needs a
    /// new epoch to reset its sequence numbers.
    needs_new_epoch: bool,
    request_kind: RequestKind,
}

const RETRY_BACKOFF: Duration = Duration::from_millis(100);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);
/// A transaction is aborted after retrying for this long, and abandoned after twice as long.
const RETRY_TIMEOUT: Duration = Duration::from_secs(20);

impl TransactionalProducer {
    pub(in crate::clients) fn new(settings: TransactionalProducerSettings) -> Self {
        Self {
            group: producer_group_id(settings.number),
            settings,
            coordinator: None,
            group_coordinator: None,
            id_and_epoch: None,
            sequences: BTreeMap::new(),
            next_transaction_number: 1,
            open_transaction: None,
            needs_new_epoch: false,
            request_kind: RequestKind::FindCoordinator,
        }
    }

    fn version(&self) -> TransactionVersion {
        if self.settings.uses_transaction_v1 {
            TransactionVersion::V1
        } else {
            TransactionVersion::V2
        }
    }

    fn begin_transaction(&mut self, context: &mut Context<'_>) {
        let value = Value(self.settings.number, self.next_transaction_number);
        self.next_transaction_number += 1;
        let planned =
            self.settings
                .script
                .plan_transaction(value.1, context.now.instant, context.random);
        let mut batches = VecDeque::new();
        let mut counts = BTreeMap::new();
        for PlannedBatch { partition, records } in planned.batches {
            *counts.entry(partition).or_default() += records.len();
            batches.push_back(Batch {
                partition,
                records,
                bytes: None,
            });
        }
        let has_offset = planned.has_offset;
        self.needs_new_epoch |= planned.should_restart;
        context.shared.unfinished_count += 1;
        self.open_transaction = Some(OpenTransaction {
            summary: FinishedTransaction {
                value,
                counts,
                offset: has_offset.then(|| i64::try_from(value.1).unwrap_or(0)),
                outcome: TransactionOutcome::Unknown,
            },
            batches,
            added_partitions: BTreeSet::new(),
            has_added_offsets: false,
            needs_offset_commit: has_offset,
            should_commit: planned.should_commit,
            has_begun: false,
            may_be_committed: false,
            since: context.now.instant.max(planned.open_until),
        });
    }

    fn finish_transaction(&mut self, context: &mut Context<'_>, result: TransactionOutcome) {
        let Some(open) = self.open_transaction.take() else {
            return;
        };
        context.shared.unfinished_count -= 1;
        if self.settings.script == Script::Ledger {
            context
                .shared
                .ledger
                .transactions
                .push(FinishedTransaction {
                    outcome: result,
                    ..open.summary
                });
            return;
        }
        let status = match result {
            TransactionOutcome::Committed => TransactionStatus::Committed,
            TransactionOutcome::Aborted => TransactionStatus::Aborted,
            TransactionOutcome::Unknown => TransactionStatus::CommitRequested,
        };
        let statuses = &mut context.shared.table.statuses;
        statuses.insert(open.summary.value, status);
    }

    /// Abandons the transaction without learning whether its last request took effect.
    fn give_up(&mut self, context: &mut Context<'_>) {
        let may_be_committed = self
            .open_transaction
            .as_ref()
            .is_some_and(|it| it.may_be_committed);
        let result = match may_be_committed {
            true => TransactionOutcome::Unknown,
            false => TransactionOutcome::Aborted,
        };
        self.finish_transaction(context, result);
        self.id_and_epoch = None;
    }

    /// Returns the next request type, or `None` if the producer has finished.
    fn choose_request(&mut self, context: &mut Context<'_>) -> Option<RequestKind> {
        let has_more = self
            .settings
            .script
            .has_transaction(self.next_transaction_number);
        if self.open_transaction.is_none() && (context.shared.is_stopping || !has_more) {
            return None;
        }
        if self.coordinator.is_none() {
            return Some(RequestKind::FindCoordinator);
        }
        if self.id_and_epoch.is_none() {
            return Some(RequestKind::InitProducerId);
        }
        if self.open_transaction.is_none() {
            self.begin_transaction(context);
        }
        let open = self.open_transaction.as_mut()?;
        if context.now.instant.since(open.since) > RETRY_TIMEOUT && !open.may_be_committed {
            open.should_commit = false;
        }
        let may_end = context.now.instant >= open.since;
        // Like Kafka's client, retry a failed first add before an abort. In version 1, aborting a
        // transaction that the coordinator has not seen fails with `INVALID_TXN_STATE`.
        let is_first_add_pending = self.settings.uses_transaction_v1
            && open.has_begun
            && open.added_partitions.is_empty()
            && !open.has_added_offsets;
        if may_end
            && !open.should_commit
            && !open.may_be_committed
            && context.random.below(3) == 0
            && !is_first_add_pending
        {
            self.needs_new_epoch |= open.discard_writes();
        }
        Some(match open.batches.front() {
            Some(batch)
                if self.settings.uses_transaction_v1
                    && !open.added_partitions.contains(&batch.partition) =>
            {
                RequestKind::AddPartition(batch.partition)
            }
            Some(_) => RequestKind::Produce,
            None if !open.needs_offset_commit => RequestKind::EndTxn,
            None if self.group_coordinator.is_none() => RequestKind::FindGroupCoordinator,
            None if self.settings.uses_transaction_v1 && !open.has_added_offsets => {
                RequestKind::AddOffsets
            }
            None => RequestKind::CommitOffset,
        })
    }

    fn build_request(&mut self, context: &mut Context<'_>) -> Option<ClientRequest> {
        let id = &*self.settings.transactional_id;
        let version = self.version();
        let (identity, topic) = (self.id_and_epoch, self.settings.script.topic());
        let (to, frame) = match self.request_kind {
            RequestKind::FindCoordinator => {
                let to = context.shared.random_broker(context.random);
                (to, wire::find_coordinator(id, wire::TRANSACTION_KEY_TYPE))
            }
            RequestKind::FindGroupCoordinator => {
                let to = context.shared.random_broker(context.random);
                (
                    to,
                    wire::find_coordinator(&self.group, wire::GROUP_KEY_TYPE),
                )
            }
            RequestKind::InitProducerId => {
                let timeout = i32::try_from(self.settings.timeout.as_millis());
                (
                    self.coordinator?,
                    wire::init_producer_id(id, timeout.unwrap_or(i32::MAX)),
                )
            }
            RequestKind::AddPartition(partition) => (
                self.coordinator?,
                wire::add_partition(id, identity?, (topic, partition)),
            ),
            RequestKind::Produce => {
                let open = self.open_transaction.as_mut()?;
                let batch = open.batches.front_mut()?;
                let key = (Arc::from(topic), batch.partition);
                let leader = context.shared.leader(&key)?;
                let sequence = *self.sequences.entry(batch.partition).or_default();
                let (value, records) = (open.summary.value, &batch.records);
                let (now, identity) = (context.now, identity?);
                let bytes = batch.bytes.get_or_insert_with(|| {
                    wire::build_batch(now, value, records, identity, sequence)
                });
                let frame = wire::produce(version, id, (topic, batch.partition), bytes.clone());
                (leader.broker, frame)
            }
            RequestKind::AddOffsets => (
                self.coordinator?,
                wire::add_offsets(id, identity?, &self.group),
            ),
            RequestKind::CommitOffset => {
                let offset = self.open_transaction.as_ref()?.summary.offset?;
                let frame = wire::commit_offset(version, id, identity?, &self.group, offset);
                (self.group_coordinator?, frame)
            }
            RequestKind::EndTxn => {
                let open = self.open_transaction.as_ref()?;
                if open.should_commit && self.settings.script != Script::Ledger {
                    let statuses = &mut context.shared.table.statuses;
                    statuses.insert(open.summary.value, TransactionStatus::CommitRequested);
                }
                (
                    self.coordinator?,
                    wire::end_txn(version, id, identity?, open.should_commit),
                )
            }
        };
        Some(ClientRequest {
            to,
            frame,
            timeout: REQUEST_TIMEOUT,
        })
    }

    fn handle_response(
        &mut self,
        context: &mut Context<'_>,
        response: Bytes,
    ) -> Result<(), Failure> {
        let version = self.version();
        match self.request_kind {
            RequestKind::FindCoordinator => {
                self.coordinator = Some(wire::decode_find_coordinator(response)?)
            }
            RequestKind::FindGroupCoordinator => {
                self.group_coordinator = Some(wire::decode_find_coordinator(response)?)
            }
            RequestKind::InitProducerId => {
                self.id_and_epoch = Some(wire::decode_init_producer_id(response)?);
                self.sequences.clear();
            }
            RequestKind::AddPartition(partition) => {
                wire::decode_add_partition(response)?;
                if let Some(open) = &mut self.open_transaction {
                    open.added_partitions.insert(partition);
                }
            }
            RequestKind::Produce => self.on_sent(context, wire::decode_produce(version, response)?),
            RequestKind::AddOffsets => {
                wire::decode_add_offsets(response)?;
                if let Some(open) = &mut self.open_transaction {
                    open.has_added_offsets = true;
                }
            }
            RequestKind::CommitOffset => {
                wire::decode_commit_offset(version, response)?;
                if let Some(open) = &mut self.open_transaction {
                    open.needs_offset_commit = false;
                }
            }
            RequestKind::EndTxn => {
                if let Some(next) = wire::decode_end_txn(version, response)? {
                    self.id_and_epoch = Some(next);
                    self.sequences.clear();
                }
                let commits = self
                    .open_transaction
                    .as_ref()
                    .is_some_and(|open| open.should_commit);
                let result = match commits {
                    true => TransactionOutcome::Committed,
                    false => TransactionOutcome::Aborted,
                };
                self.finish_transaction(context, result);
                if std::mem::take(&mut self.needs_new_epoch) && version == TransactionVersion::V1 {
                    self.id_and_epoch = None;
                }
            }
        }
        Ok(())
    }

    fn on_sent(&mut self, context: &mut Context<'_>, base_offset: i64) {
        let Some(open) = &mut self.open_transaction else {
            return;
        };
        let Some(batch) = open.batches.pop_front() else {
            return;
        };
        let sequence = self.sequences.entry(batch.partition).or_default();
        let count = i32::try_from(batch.records.len()).unwrap_or(0);
        *sequence += count;
        if self.settings.script == Script::Expiring {
            let offsets = base_offset..base_offset + i64::from(count);
            (context.shared.expiring).record_write(open.summary.value, offsets);
        }
        let writes = &mut context.shared.table.writes;
        for (offset, record) in (base_offset..).zip(batch.records.into_iter().flatten()) {
            writes.insert((batch.partition, offset), (record, open.summary.value));
        }
    }

    fn on_failure(&mut self, context: &mut Context<'_>, failure: &Failure) -> Duration {
        context.shared.record_failure("transactor", failure);
        let was_end_txn = self.request_kind == RequestKind::EndTxn;
        // Bump the epoch. In transaction version 1, a delayed `EndTxn` request could otherwise end
        // the next transaction (a documented limitation).
        self.needs_new_epoch |=
            was_end_txn && matches!(self.settings.script, Script::Table | Script::Expiring);
        if !matches!(failure, Failure::Unexpected(_)) && wire::is_retriable(failure) {
            match self.request_kind {
                RequestKind::FindCoordinator
                | RequestKind::FindGroupCoordinator
                | RequestKind::Produce => {}
                RequestKind::CommitOffset => self.group_coordinator = None,
                _ => self.coordinator = None,
            }
            let now = context.now.instant;
            let Some(open) = &mut self.open_transaction else {
                return RETRY_BACKOFF;
            };
            if was_end_txn {
                open.may_be_committed |= open.should_commit;
            }
            if now.since(open.since) > 2 * RETRY_TIMEOUT {
                self.give_up(context);
            }
            return RETRY_BACKOFF;
        }
        match failure {
            // Another producer has taken over the transactional ID, or the transaction has timed
            // out.
            Failure::Code(
                ErrorCode::InvalidProducerEpoch
                | ErrorCode::ProducerFenced
                | ErrorCode::InvalidProducerIdMapping,
            ) => {
                self.give_up(context);
                let (min, max) = (Duration::from_millis(200), Duration::from_secs(8));
                context.random.between(min, max)
            }
            _ if was_end_txn || self.request_kind == RequestKind::InitProducerId => {
                self.give_up(context);
                RETRY_BACKOFF
            }
            _ => {
                if let Some(open) = &mut self.open_transaction {
                    open.should_commit = false;
                    self.needs_new_epoch |= open.discard_writes();
                }
                RETRY_BACKOFF
            }
        }
    }
}

impl Task for TransactionalProducer {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        let Some(kind) = self.choose_request(context) else {
            return TaskAction::Done;
        };
        self.request_kind = kind;
        let has_begun = self
            .open_transaction
            .as_ref()
            .is_some_and(|open| open.has_begun);
        if kind == RequestKind::EndTxn && !has_begun {
            // No request has been sent for this transaction, so no broker knows about it.
            self.finish_transaction(context, TransactionOutcome::Aborted);
            return TaskAction::Wait(RETRY_BACKOFF);
        }
        let now = context.now.instant;
        if let Some(open) = &self.open_transaction
            && kind == RequestKind::EndTxn
            && open.since > now
        {
            return TaskAction::Wait(open.since.since(now));
        }
        let Some(request) = self.build_request(context) else {
            context.shared.needs_metadata = true;
            let since = self.open_transaction.as_ref().map(|open| open.since);
            if since.is_some_and(|since| context.now.instant.since(since) > 2 * RETRY_TIMEOUT) {
                self.give_up(context);
            }
            return TaskAction::Wait(RETRY_BACKOFF);
        };
        if let Some(open) = &mut self.open_transaction {
            open.has_begun |= !matches!(kind, RequestKind::FindGroupCoordinator);
        }
        TaskAction::Send(request)
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let outcome = outcome.map_err(Failure::Call);
        let result = outcome.and_then(|response| self.handle_response(context, response));
        match result {
            Ok(())
                if self.open_transaction.is_none() && self.request_kind == RequestKind::EndTxn =>
            {
                let min = Duration::from_micros(100);
                context.random.between(min, self.settings.pause_max)
            }
            Ok(()) if self.request_kind == RequestKind::Produce => {
                self.settings.script.pause_after_batch(context.random)
            }
            Ok(()) => Duration::ZERO,
            Err(failure) => self.on_failure(context, &failure),
        }
    }
}
