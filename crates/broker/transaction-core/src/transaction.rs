//! What the log keeps of a transactional id, and how it changes. Each change gives a new value; nothing is changed in place.

use std::collections::BTreeSet;
use std::sync::Arc;

use types::{ProducerEpoch, ProducerId, Timestamp, TopicPartition};

use crate::{InitProducer, Producer, State, TransactionError, TransactionVersion, TransactionalId};

/// Everything that is known of a transactional id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Transaction {
    /// Who may write.
    pub producer: Producer,
    /// The epoch before the present one, if the same producer had it: a repeated request may still name it. Not in the log.
    pub last_epoch: ProducerEpoch,
    /// The producer id before the last change.
    pub previous_id: ProducerId,
    /// The producer id after this transaction, when the epochs of the present one are used up.
    pub next_id: ProducerId,
    /// How long a transaction may take.
    pub timeout_ms: i32,
    /// Where it is.
    pub state: State,
    /// The partitions of the transaction.
    pub partitions: BTreeSet<TopicPartition>,
    /// When the transaction began.
    pub started: Timestamp,
    /// When anything changed last.
    pub updated: Timestamp,
    /// What the client speaks that changed it last.
    pub client_version: TransactionVersion,
}

/// One record of the log: a transactional id has a new value, or is gone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionRecord {
    /// Whose.
    pub id: TransactionalId,
    /// Its value; none when it is gone.
    pub value: Option<Arc<Transaction>>,
    /// The cluster's `transaction.version`, which says in what form the record is written.
    pub version: TransactionVersion,
}

/// A time-out that never ends a transaction: Kafka keeps it for two-phase commit.
const NO_TIMEOUT: i32 = i32::MAX;

impl Transaction {
    /// A transactional id that nobody has used yet.
    pub(crate) fn unused(id: ProducerId) -> Self {
        Self {
            producer: Producer {
                id,
                epoch: ProducerEpoch::NONE,
            },
            last_epoch: ProducerEpoch::NONE,
            previous_id: ProducerId::NONE,
            next_id: ProducerId::NONE,
            timeout_ms: 0,
            state: State::Empty,
            partitions: BTreeSet::new(),
            started: Timestamp::NONE,
            updated: Timestamp::NONE,
            client_version: TransactionVersion::FIRST,
        }
    }

    /// The next value, as far as every change makes it.
    fn next(&self, state: State, now: Timestamp) -> Self {
        Self {
            previous_id: self.producer.id,
            state,
            updated: now,
            ..self.clone()
        }
    }

    /// Whether a producer that says who it has been may go on.
    pub(crate) fn is_of(&self, expected: Producer) -> bool {
        let is_retry_of_last_epoch = expected.id == self.previous_id && expected.is_exhausted();
        self.producer.epoch == ProducerEpoch::NONE
            || expected.id == self.producer.id
            || is_retry_of_last_epoch
    }

    /// Whether the next [`Transaction::initialized`] needs a new producer id.
    pub(crate) fn needs_id_to_initialize(&self, expected: Option<Producer>) -> bool {
        let is_current = expected.is_none_or(|expected| expected.epoch == self.producer.epoch);
        self.producer.is_exhausted() && is_current
    }

    /// A producer begins with the next epoch, or with `new_id` where the epochs are used up.
    pub(crate) fn initialized(
        &self,
        request: &InitProducer,
        new_id: Option<ProducerId>,
        now: Timestamp,
    ) -> Result<Self, TransactionError> {
        let current = self.producer.epoch;
        let expected = request.expected.map(|expected| expected.epoch);
        let mut producer = self.producer;
        let mut last_epoch = match expected {
            Some(_) => current,
            None => ProducerEpoch::NONE,
        };
        if let Some(id) = new_id {
            producer = Producer {
                id,
                epoch: ProducerEpoch(0),
            };
        } else if expected
            .is_none_or(|expected| expected == current || current == ProducerEpoch::NONE)
        {
            producer.epoch = raised(current);
        } else if expected == Some(self.last_epoch) {
            // The answer to the same request was lost.
            last_epoch = self.last_epoch;
        } else {
            return Err(TransactionError::ProducerFenced);
        }
        Ok(Self {
            producer,
            last_epoch,
            timeout_ms: request.timeout_ms,
            partitions: BTreeSet::new(),
            started: Timestamp::NONE,
            ..self.next(State::Empty, now)
        })
    }

    pub(crate) fn with_partitions(
        &self,
        added: &[TopicPartition],
        client_version: TransactionVersion,
        now: Timestamp,
    ) -> Self {
        let mut next = self.next(State::Ongoing, now);
        next.partitions.extend(added.iter().cloned());
        next.client_version = client_version;
        if self.state != State::Ongoing {
            next.started = now;
        }
        next
    }

    /// The transaction will end. `next_id` is the producer id after it, where the epochs are used up.
    pub(crate) fn ending(
        &self,
        is_commit: bool,
        client_version: TransactionVersion,
        next_id: Option<ProducerId>,
        now: Timestamp,
    ) -> Self {
        let state = match is_commit {
            true => State::PrepareCommit,
            false => State::PrepareAbort,
        };
        let mut next = self.next(state, now);
        next.client_version = client_version;
        next.next_id = next_id.unwrap_or(ProducerId::NONE);
        if client_version.raises_epoch() {
            next.producer.epoch = raised(self.producer.epoch);
            next.last_epoch = self.producer.epoch;
        }
        if self.state != State::Ongoing {
            // An abort of a transaction that never had a partition.
            next.started = now;
        }
        next
    }

    /// The transaction will be aborted for a producer that does not know it: its epoch is used up.
    pub(crate) fn fenced(
        &self,
        version: TransactionVersion,
        next_id: Option<ProducerId>,
        now: Timestamp,
    ) -> Self {
        if version.raises_epoch() {
            return self.ending(false, version, next_id, now);
        }
        let mut next = self.ending(false, TransactionVersion::FIRST, None, now);
        next.producer.epoch = raised(self.producer.epoch);
        next.last_epoch = ProducerEpoch::NONE;
        next
    }

    /// All leaders have written their markers.
    pub(crate) fn completed(&self, now: Timestamp) -> Self {
        let state = match self.state {
            State::PrepareCommit => State::CompleteCommit,
            _ => State::CompleteAbort,
        };
        Self {
            producer: self.producer_after_end(),
            next_id: ProducerId::NONE,
            partitions: BTreeSet::new(),
            ..self.next(state, now)
        }
    }

    /// What the producer is when the transaction that is ending has ended.
    pub(crate) fn producer_after_end(&self) -> Producer {
        if self.client_version.raises_epoch() && self.next_id != ProducerId::NONE {
            Producer {
                id: self.next_id,
                epoch: ProducerEpoch(0),
            }
        } else {
            self.producer
        }
    }

    /// Whether the transaction takes longer than its producer wants.
    pub(crate) fn is_overdue(&self, now: Timestamp) -> bool {
        let until = self.started.0.saturating_add(i64::from(self.timeout_ms));
        self.state == State::Ongoing && self.timeout_ms != NO_TIMEOUT && until < now.0
    }
}

/// The next epoch; the highest stays.
fn raised(epoch: ProducerEpoch) -> ProducerEpoch {
    ProducerEpoch(epoch.0.saturating_add(1))
}
