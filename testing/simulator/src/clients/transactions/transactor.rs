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
use super::wire::{self, Identity, TransactionVersion};
use super::{Ending, Written, group_of};
use crate::clients::{Ask, Context, Failure, Task, Turn};

#[derive(Clone, Debug)]
// RENAME TransactorSettings TransactionalProducerSettings
pub struct TransactorSettings {
    /// The producer number, which is part of every record value.
    pub number: u32,
    /// Producers that share a transactional ID fence each other whenever they initialize.
    pub transactional_id: Arc<str>,
    /// Whether the producer uses `transaction.version` 1, and so adds partitions explicitly.
    // RENAME is_old uses_transaction_v1
    pub is_old: bool,
    /// The transaction timeout.
    pub timeout: Duration,
    /// Maximum time between two transactions.
    pub pause_max: Duration,
    /// The transactions to run.
    pub script: Script,
}

/// A batch that has not been acknowledged yet.
struct Batch {
    partition: i32,
    records: Vec<Option<KeyedRecord>>,
    bytes: Option<Bytes>,
}

/// The transaction in progress.
// RENAME Open OpenTransaction
struct Open {
    // RENAME written summary
    written: Written,
    batches: VecDeque<Batch>,
    /// Partitions added with `AddPartitionsToTxn`, in transaction version 1.
    added: BTreeSet<i32>,
    has_added_offsets: bool,
    /// Whether the offset still has to be committed.
    // RENAME owes_offset needs_offset_commit
    owes_offset: bool,
    commits: bool,
    /// Whether any request of this transaction has been sent.
    has_begun: bool,
    /// Whether a commit was requested and its result is unknown.
    may_be_committed: bool,
    /// The earliest time at which the transaction may end. Retry timeouts count from this time.
    since: Instant,
}

impl Open {
    /// Discards the remaining writes before an abort. Returns whether a batch may be in flight.
    // RENAME forget discard_writes
    fn forget(&mut self) -> bool {
        let is_under_way = |batch: &Batch| batch.bytes.is_some();
        let is_unsure = self.batches.front().is_some_and(is_under_way);
        self.batches.clear();
        self.owes_offset = false;
        is_unsure
    }
}

/// The type of the producer's request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME Asked RequestKind
enum Asked {
    // RENAME Coordinator FindCoordinator
    Coordinator,
    // RENAME GroupCoordinator FindGroupCoordinator
    GroupCoordinator,
    // RENAME Identity InitProducerId
    Identity,
    AddPartition(i32),
    // RENAME Send Produce
    Send,
    AddOffsets,
    // RENAME Offset CommitOffset
    Offset,
    // RENAME End EndTxn
    End,
}

/// A transactional producer with at most one request in flight.
// RENAME Transactor TransactionalProducer
pub(crate) struct Transactor {
    settings: TransactorSettings,
    group: Arc<str>,
    coordinator: Option<BrokerId>,
    group_coordinator: Option<BrokerId>,
    identity: Option<Identity>,
    /// The next sequence number of each partition.
    sequences: BTreeMap<i32, i32>,
    next: u64,
    open: Option<Open>,
    /// Whether a batch has an unknown result. In transaction version 1, the producer then needs a
    /// new epoch to reset its sequence numbers.
    // RENAME is_unsure needs_new_epoch
    is_unsure: bool,
    // RENAME asked request_kind
    asked: Asked,
}

// RENAME RETRY RETRY_BACKOFF
const RETRY: Duration = Duration::from_millis(100);
// RENAME PATIENCE REQUEST_TIMEOUT
const PATIENCE: Duration = Duration::from_secs(4);
/// A transaction is aborted after retrying for this long, and abandoned after twice as long.
// RENAME TRIES_FOR RETRY_TIMEOUT
const TRIES_FOR: Duration = Duration::from_secs(20);

impl Transactor {
    pub(in crate::clients) fn new(settings: TransactorSettings) -> Self {
        Self {
            group: group_of(settings.number),
            settings,
            coordinator: None,
            group_coordinator: None,
            identity: None,
            sequences: BTreeMap::new(),
            next: 1,
            open: None,
            is_unsure: false,
            asked: Asked::Coordinator,
        }
    }

    fn version(&self) -> TransactionVersion {
        if self.settings.is_old {
            TransactionVersion::V1
        } else {
            TransactionVersion::V2
        }
    }

    fn begin(&mut self, context: &mut Context<'_>) {
        let value = Value(self.settings.number, self.next);
        self.next += 1;
        let planned = self.settings.script.transaction(value.1, context.random);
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
        self.is_unsure |= planned.restarts;
        context.shared.unfinished += 1;
        self.open = Some(Open {
            written: Written {
                value,
                counts,
                offset: has_offset.then(|| i64::try_from(value.1).unwrap_or(0)),
                ending: Ending::Unknown,
            },
            batches,
            added: BTreeSet::new(),
            has_added_offsets: false,
            owes_offset: has_offset,
            commits: planned.commits,
            has_begun: false,
            may_be_committed: false,
            since: context.now.instant.max(planned.open_until),
        });
    }

    fn finish(&mut self, context: &mut Context<'_>, ending: Ending) {
        let Some(open) = self.open.take() else {
            return;
        };
        context.shared.unfinished -= 1;
        if self.settings.script == Script::Ledger {
            context.shared.ledger.written.push(Written {
                ending,
                ..open.written
            });
            return;
        }
        let status = match ending {
            Ending::Committed => TransactionStatus::Committed,
            Ending::Aborted => TransactionStatus::Aborted,
            Ending::Unknown => TransactionStatus::CommitRequested,
        };
        let statuses = &mut context.shared.table.statuses;
        statuses.insert(open.written.value, status);
    }

    /// Abandons the transaction without learning whether its last request took effect.
    fn give_up(&mut self, context: &mut Context<'_>) {
        let may_be_committed = self.open.as_ref().is_some_and(|it| it.may_be_committed);
        let ending = match may_be_committed {
            true => Ending::Unknown,
            false => Ending::Aborted,
        };
        self.finish(context, ending);
        self.identity = None;
    }

    /// Returns the next request type, or `None` if the producer has finished.
    // RENAME choose choose_request
    fn choose(&mut self, context: &mut Context<'_>) -> Option<Asked> {
        let has_more = self.settings.script.has_transaction(self.next);
        if self.open.is_none() && (context.shared.winds_down || !has_more) {
            return None;
        }
        if self.coordinator.is_none() {
            return Some(Asked::Coordinator);
        }
        if self.identity.is_none() {
            return Some(Asked::Identity);
        }
        if self.open.is_none() {
            self.begin(context);
        }
        let open = self.open.as_mut()?;
        if context.now.instant.since(open.since) > TRIES_FOR && !open.may_be_committed {
            open.commits = false;
        }
        let may_end = context.now.instant >= open.since;
        if may_end && !open.commits && !open.may_be_committed && context.random.below(3) == 0 {
            self.is_unsure |= open.forget();
        }
        Some(match open.batches.front() {
            Some(batch) if self.settings.is_old && !open.added.contains(&batch.partition) => {
                Asked::AddPartition(batch.partition)
            }
            Some(_) => Asked::Send,
            None if !open.owes_offset => Asked::End,
            None if self.group_coordinator.is_none() => Asked::GroupCoordinator,
            None if self.settings.is_old && !open.has_added_offsets => Asked::AddOffsets,
            None => Asked::Offset,
        })
    }

    fn request(&mut self, context: &mut Context<'_>) -> Option<Ask> {
        let id = &*self.settings.transactional_id;
        let version = self.version();
        let (identity, topic) = (self.identity, self.settings.script.topic());
        let (to, frame) = match self.asked {
            Asked::Coordinator => {
                let to = context.shared.any_broker(context.random);
                (to, wire::find(id, wire::OF_TRANSACTIONS))
            }
            Asked::GroupCoordinator => {
                let to = context.shared.any_broker(context.random);
                (to, wire::find(&self.group, wire::OF_GROUP))
            }
            Asked::Identity => {
                let timeout = i32::try_from(self.settings.timeout.as_millis());
                (
                    self.coordinator?,
                    wire::init(id, timeout.unwrap_or(i32::MAX)),
                )
            }
            Asked::AddPartition(partition) => (
                self.coordinator?,
                wire::add_partition(id, identity?, (topic, partition)),
            ),
            Asked::Send => {
                let open = self.open.as_mut()?;
                let batch = open.batches.front_mut()?;
                let place = (Arc::from(topic), batch.partition);
                let leader = context.shared.leader(&place)?;
                let sequence = *self.sequences.entry(batch.partition).or_default();
                let (value, records) = (open.written.value, &batch.records);
                let (now, identity) = (context.now, identity?);
                let bytes = batch
                    .bytes
                    .get_or_insert_with(|| wire::batch(now, value, records, identity, sequence));
                let frame = wire::produce(version, id, (topic, batch.partition), bytes.clone());
                (leader.broker, frame)
            }
            Asked::AddOffsets => (
                self.coordinator?,
                wire::add_offsets(id, identity?, &self.group),
            ),
            Asked::Offset => {
                let offset = self.open.as_ref()?.written.offset?;
                let frame = wire::commit_offset(version, id, identity?, &self.group, offset);
                (self.group_coordinator?, frame)
            }
            Asked::End => {
                let open = self.open.as_ref()?;
                if open.commits && self.settings.script != Script::Ledger {
                    let statuses = &mut context.shared.table.statuses;
                    statuses.insert(open.written.value, TransactionStatus::CommitRequested);
                }
                (
                    self.coordinator?,
                    wire::end(version, id, identity?, open.commits),
                )
            }
        };
        Some(Ask {
            to,
            frame,
            patience: PATIENCE,
        })
    }

    // RENAME on_answer handle_response
    // RENAME answer response
    fn on_answer(&mut self, context: &mut Context<'_>, answer: Bytes) -> Result<(), Failure> {
        let version = self.version();
        match self.asked {
            Asked::Coordinator => self.coordinator = Some(wire::found(answer)?),
            Asked::GroupCoordinator => self.group_coordinator = Some(wire::found(answer)?),
            Asked::Identity => {
                self.identity = Some(wire::initiated(answer)?);
                self.sequences.clear();
            }
            Asked::AddPartition(partition) => {
                wire::added_partition(answer)?;
                if let Some(open) = &mut self.open {
                    open.added.insert(partition);
                }
            }
            Asked::Send => self.on_sent(context, wire::produced(version, answer)?),
            Asked::AddOffsets => {
                wire::added_offsets(answer)?;
                if let Some(open) = &mut self.open {
                    open.has_added_offsets = true;
                }
            }
            Asked::Offset => {
                wire::committed_offset(version, answer)?;
                if let Some(open) = &mut self.open {
                    open.owes_offset = false;
                }
            }
            Asked::End => {
                if let Some(next) = wire::ended(version, answer)? {
                    self.identity = Some(next);
                    self.sequences.clear();
                }
                let commits = self.open.as_ref().is_some_and(|open| open.commits);
                let ending = match commits {
                    true => Ending::Committed,
                    false => Ending::Aborted,
                };
                self.finish(context, ending);
                if std::mem::take(&mut self.is_unsure) && version == TransactionVersion::V1 {
                    self.identity = None;
                }
            }
        }
        Ok(())
    }

    fn on_sent(&mut self, context: &mut Context<'_>, base_offset: i64) {
        let Some(open) = &mut self.open else {
            return;
        };
        let Some(batch) = open.batches.pop_front() else {
            return;
        };
        let sequence = self.sequences.entry(batch.partition).or_default();
        *sequence += i32::try_from(batch.records.len()).unwrap_or(0);
        let writes = &mut context.shared.table.writes;
        for (offset, record) in (base_offset..).zip(batch.records.into_iter().flatten()) {
            writes.insert((batch.partition, offset), (record, open.written.value));
        }
    }

    fn on_failure(&mut self, context: &mut Context<'_>, failure: &Failure) -> Duration {
        context.shared.note("transactor", failure);
        let asked_for_end = self.asked == Asked::End;
        // With transaction version 1, a delayed request could end the next transaction. That is a
        // documented limit, which a new epoch avoids.
        self.is_unsure |= asked_for_end && self.settings.script == Script::Table;
        if !matches!(failure, Failure::Odd(_)) && wire::may_pass(failure) {
            match self.asked {
                Asked::Coordinator | Asked::GroupCoordinator | Asked::Send => {}
                Asked::Offset => self.group_coordinator = None,
                _ => self.coordinator = None,
            }
            let now = context.now.instant;
            let Some(open) = &mut self.open else {
                return RETRY;
            };
            if asked_for_end {
                open.may_be_committed |= open.commits;
            }
            if now.since(open.since) > 2 * TRIES_FOR {
                self.give_up(context);
            }
            return RETRY;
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
                let (least, most) = (Duration::from_millis(200), Duration::from_secs(8));
                context.random.between(least, most)
            }
            _ if asked_for_end || self.asked == Asked::Identity => {
                self.give_up(context);
                RETRY
            }
            _ => {
                if let Some(open) = &mut self.open {
                    open.commits = false;
                    self.is_unsure |= open.forget();
                }
                RETRY
            }
        }
    }
}

impl Task for Transactor {
    fn turn(&mut self, context: &mut Context<'_>) -> Turn {
        let Some(asked) = self.choose(context) else {
            return Turn::Done;
        };
        self.asked = asked;
        let has_begun = self.open.as_ref().is_some_and(|open| open.has_begun);
        if asked == Asked::End && !has_begun {
            // No broker knows about the transaction.
            self.finish(context, Ending::Aborted);
            return Turn::Wait(RETRY);
        }
        let now = context.now.instant;
        if let Some(open) = &self.open
            && asked == Asked::End
            && open.since > now
        {
            return Turn::Wait(open.since.since(now));
        }
        let Some(ask) = self.request(context) else {
            context.shared.is_stale = true;
            let since = self.open.as_ref().map(|open| open.since);
            if since.is_some_and(|since| context.now.instant.since(since) > 2 * TRIES_FOR) {
                self.give_up(context);
            }
            return Turn::Wait(RETRY);
        };
        if let Some(open) = &mut self.open {
            open.has_begun |= !matches!(asked, Asked::GroupCoordinator);
        }
        Turn::Ask(ask)
    }

    fn heard(&mut self, context: &mut Context<'_>, outcome: Result<Bytes, CallError>) -> Duration {
        let outcome = outcome.map_err(Failure::Call);
        let heard = outcome.and_then(|answer| self.on_answer(context, answer));
        match heard {
            Ok(()) if self.open.is_none() && self.asked == Asked::End => {
                let least = Duration::from_micros(100);
                context.random.between(least, self.settings.pause_max)
            }
            Ok(()) => Duration::ZERO,
            Err(failure) => self.on_failure(context, &failure),
        }
    }
}
