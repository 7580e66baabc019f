//! The stored state of a transactional ID and its transitions. Values are immutable: each
//! transition returns a new one.

use std::collections::BTreeSet;
use std::sync::Arc;

use types::{EpochSet, LeaderEpoch, ProducerEpoch, ProducerId, Timestamp, TopicPartition};

use crate::{
    Decision, InitProducer, LateMarkers, Producer, RecoveredCommits, State, TransactionError,
    TransactionVersion, TransactionalId, WrittenLateMarker, WrittenMarker,
};

/// The metadata of one transactional ID.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Transaction {
    /// The producer ID and epoch that may currently write.
    pub producer: Producer,
    /// The same producer's previous epoch, which a retried request may still carry. Not stored in
    /// the log.
    pub last_epoch: ProducerEpoch,
    /// The producer ID before the last transition.
    pub previous_producer_id: ProducerId,
    /// The producer ID to use after this transaction, if the current ID's epochs are exhausted.
    pub next_producer_id: ProducerId,
    /// The branch of the coordinator's partition in which the producer ID was assigned.
    pub branch_epoch: LeaderEpoch,
    /// The latest branch in which this state is known to be current. Kafka and earlier releases
    /// store none, which reads as 0. In a later branch, `NONE` therefore stands for the first one.
    pub reconciled_epoch: LeaderEpoch,
    pub recovered_commits: Option<Arc<RecoveredCommits>>,
    pub late_markers: LateMarkers,
    pub timeout_ms: i32,
    pub state: State,
    pub partitions: BTreeSet<TopicPartition>,
    pub started_at: Timestamp,
    /// Time of the last transition.
    pub updated_at: Timestamp,
    /// Transaction version of the client that caused the last transition.
    pub client_version: TransactionVersion,
}

/// A `__transaction_state` record that updates or deletes a transactional ID.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionRecord {
    pub id: TransactionalId,
    /// `None` for a tombstone.
    pub value: Option<Arc<Transaction>>,
    /// The cluster's `transaction.version`, which selects the record format.
    pub version: TransactionVersion,
    /// The markers of the transaction that this record completes.
    pub markers: Vec<WrittenMarker>,
    /// The late markers that were written since the previous record.
    pub late_markers: Vec<WrittenLateMarker>,
}

/// Timeout value that disables the timeout. Kafka reserves it for two-phase commit.
const NO_TIMEOUT: i32 = i32::MAX;

impl Transaction {
    /// Creates the state of a transactional ID that has never been used.
    pub(crate) fn new_unused(id: ProducerId, branch_epoch: LeaderEpoch) -> Self {
        Self {
            producer: Producer {
                id,
                epoch: ProducerEpoch::NONE,
            },
            last_epoch: ProducerEpoch::NONE,
            previous_producer_id: ProducerId::NONE,
            next_producer_id: ProducerId::NONE,
            branch_epoch,
            reconciled_epoch: branch_epoch,
            recovered_commits: None,
            late_markers: LateMarkers::new(),
            timeout_ms: 0,
            state: State::Empty,
            partitions: BTreeSet::new(),
            started_at: Timestamp::NONE,
            updated_at: Timestamp::NONE,
            client_version: TransactionVersion::INITIAL,
        }
    }

    /// Returns a copy in `state`, with the other fields that every transition changes also updated.
    fn transition_to(&self, state: State, now: Timestamp) -> Self {
        Self {
            previous_producer_id: self.producer.id,
            state,
            updated_at: now,
            ..self.clone()
        }
    }

    /// Returns whether a producer that claims this ID and epoch may reinitialize.
    pub(crate) fn accepts_producer(&self, expected: Producer) -> bool {
        let is_retry_of_last_epoch =
            expected.id == self.previous_producer_id && expected.is_exhausted();
        self.producer.epoch == ProducerEpoch::NONE
            || expected.id == self.producer.id
            || is_retry_of_last_epoch
    }

    /// Returns whether [`Transaction::initialized`] needs a new producer ID.
    pub(crate) fn needs_id_to_initialize(
        &self,
        request: &InitProducer,
        branch_epoch: LeaderEpoch,
    ) -> bool {
        let expected = request.expected_producer;
        let is_current = expected.is_none_or(|expected| expected.epoch == self.producer.epoch);
        let may_lack_epochs =
            self.producer.id < request.producer_id_min || self.branch_epoch < branch_epoch;
        self.producer.is_exhausted() && is_current || expected.is_none() && may_lack_epochs
    }

    /// Returns the state after InitProducerId: the next epoch, or `new_id` and its branch.
    pub(crate) fn initialized(
        &self,
        request: &InitProducer,
        new_id: Option<(ProducerId, LeaderEpoch)>,
        now: Timestamp,
    ) -> Result<Self, TransactionError> {
        let current = self.producer.epoch;
        let expected = request.expected_producer.map(|expected| expected.epoch);
        let mut producer = self.producer;
        let mut last_epoch = match expected {
            Some(_) => current,
            None => ProducerEpoch::NONE,
        };
        if let Some((id, _)) = new_id {
            producer = Producer {
                id,
                epoch: ProducerEpoch(0),
            };
        } else if expected
            .is_none_or(|expected| expected == current || current == ProducerEpoch::NONE)
        {
            producer.epoch = bump_epoch(current);
        } else if expected == Some(self.last_epoch) {
            // This is a retry of a request whose response was lost.
            last_epoch = self.last_epoch;
        } else {
            return Err(TransactionError::ProducerFenced);
        }
        Ok(Self {
            producer,
            last_epoch,
            branch_epoch: new_id.map_or(self.branch_epoch, |(_, epoch)| epoch),
            timeout_ms: request.timeout_ms,
            partitions: BTreeSet::new(),
            started_at: Timestamp::NONE,
            ..self.transition_to(State::Empty, now)
        })
    }

    pub(crate) fn with_partitions(
        &self,
        added: &[TopicPartition],
        client_version: TransactionVersion,
        now: Timestamp,
    ) -> Self {
        let mut next = self.transition_to(State::Ongoing, now);
        next.partitions.extend(added.iter().cloned());
        // These get the transaction's own markers.
        (next.late_markers).retain(|it, decision| decision.is_some() || !added.contains(it));
        next.client_version = client_version;
        if self.state != State::Ongoing {
            next.started_at = now;
        }
        next
    }

    /// Moves to `PrepareCommit` or `PrepareAbort`. `next_id` is the producer ID to use
    /// afterwards if the epochs are exhausted.
    pub(crate) fn prepared(
        &self,
        state: State,
        client_version: TransactionVersion,
        next_id: Option<ProducerId>,
        now: Timestamp,
    ) -> Self {
        let mut next = self.transition_to(state, now);
        next.client_version = client_version;
        next.next_producer_id = next_id.unwrap_or(ProducerId::NONE);
        if now < self.updated_at {
            // The markers must be later than the open transaction, whichever clock has dated that.
            next.updated_at = Timestamp(self.updated_at.0.saturating_add(1));
        }
        if client_version.bumps_epoch() {
            next.producer.epoch = bump_epoch(self.producer.epoch);
            next.last_epoch = self.producer.epoch;
        }
        if self.state != State::Ongoing {
            // The client aborts a transaction to which it never added a partition.
            next.started_at = now;
        }
        next
    }

    /// Returns the `PrepareAbort` state with a bumped epoch, which fences the current producer.
    pub(crate) fn fenced(
        &self,
        version: TransactionVersion,
        next_id: Option<ProducerId>,
        now: Timestamp,
    ) -> Self {
        if version.bumps_epoch() {
            return self.prepared(State::PrepareAbort, version, next_id, now);
        }
        let mut next = self.prepared(State::PrepareAbort, TransactionVersion::INITIAL, None, now);
        next.producer.epoch = bump_epoch(self.producer.epoch);
        next.last_epoch = ProducerEpoch::NONE;
        next
    }

    /// Returns the state after all markers have been written.
    pub(crate) fn completed(&self, may_be_outdated: bool, now: Timestamp) -> Self {
        let state = match self.state {
            State::PrepareCommit => State::CompleteCommit,
            _ => State::CompleteAbort,
        };
        let mut producer = self.producer_after_end();
        // These markers may have aborted a part of a later transaction in the same epoch.
        if may_be_outdated && state == State::CompleteAbort && !self.client_version.bumps_epoch() {
            producer.epoch = bump_epoch(producer.epoch);
        }
        let mut late_markers = self.late_markers.clone();
        for decision in late_markers.values_mut() {
            decision.get_or_insert(Decision {
                producer: self.producer,
                is_commit: state == State::CompleteCommit,
                version: self.client_version,
            });
        }
        Self {
            producer,
            late_markers,
            next_producer_id: ProducerId::NONE,
            // The reconciliation looks for markers that are later than the stored decision.
            updated_at: if may_be_outdated {
                self.updated_at
            } else {
                now
            },
            partitions: BTreeSet::new(),
            ..self.transition_to(state, now)
        }
    }

    /// Returns the producer ID and epoch that apply once the prepared transaction completes.
    pub(crate) fn producer_after_end(&self) -> Producer {
        if self.client_version.bumps_epoch() && self.next_producer_id != ProducerId::NONE {
            Producer {
                id: self.next_producer_id,
                epoch: ProducerEpoch(0),
            }
        } else {
            self.producer
        }
    }

    /// Returns the producer IDs for which [`Self::outcome_in`] can have a result.
    pub fn producer_ids(&self) -> impl Iterator<Item = ProducerId> {
        let late = self.late_markers.values().flatten();
        self.recovered_commits
            .iter()
            .map(|it| it.producer_id)
            .chain([self.producer.id])
            .chain(late.map(|it| it.producer.id))
    }

    /// Like [`Self::outcome`], but a partition's late marker for that epoch takes precedence.
    #[must_use]
    pub fn outcome_in(&self, partition: Option<&TopicPartition>, open: Producer) -> Option<bool> {
        match partition.and_then(|it| self.late_markers.get(it)) {
            Some(Some(it)) if it.ends(open) => Some(it.is_commit),
            Some(None) if open == self.producer => None,
            _ => self.outcome(open),
        }
    }

    pub(crate) fn decided_late_markers(&self) -> impl Iterator<Item = (&TopicPartition, Decision)> {
        let all = self.late_markers.iter();
        all.filter_map(|(partition, decision)| Some((partition, (*decision)?)))
    }

    /// Returns the partitions of the transaction, including those that it may have forgotten.
    #[must_use]
    pub fn possible_partitions(&self) -> BTreeSet<TopicPartition> {
        let undecided = self.late_markers.iter().filter(|(_, it)| it.is_none());
        let undecided = undecided.map(|(partition, _)| partition);
        self.partitions.iter().chain(undecided).cloned().collect()
    }

    /// Returns whether the transaction of an earlier epoch is known to be committed, or `None` if
    /// it may still get its markers.
    #[must_use]
    pub fn outcome(&self, Producer { id, epoch }: Producer) -> Option<bool> {
        if self
            .recovered_epochs(id)
            .is_some_and(|it| it.contains(epoch))
        {
            return Some(true);
        }
        let is_last = epoch.0.checked_add(1) == Some(self.producer.epoch.0);
        let has_ended = id == self.producer.id
            && epoch < self.producer.epoch
            && !(is_last && self.state.is_ending());
        has_ended.then(|| {
            is_last && self.state == State::CompleteCommit && self.client_version.bumps_epoch()
        })
    }

    pub(crate) fn recovered_epochs(&self, id: ProducerId) -> Option<&EpochSet> {
        let recovered = self.recovered_commits.as_deref()?;
        (recovered.producer_id == id).then_some(&recovered.epochs)
    }

    /// Returns whether the transaction is open and has exceeded its timeout.
    pub(crate) fn has_timed_out(&self, now: Timestamp) -> bool {
        let deadline = self.started_at.0.saturating_add(i64::from(self.timeout_ms));
        self.state == State::Ongoing && self.timeout_ms != NO_TIMEOUT && deadline < now.0
    }
}

/// Returns the next epoch, saturating at the maximum.
fn bump_epoch(epoch: ProducerEpoch) -> ProducerEpoch {
    ProducerEpoch(epoch.0.saturating_add(1))
}
