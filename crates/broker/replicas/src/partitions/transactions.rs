//! The partition's part in transactions: verifying a producer's first batch, and writing markers.

use std::sync::Arc;

use log_state::{
    AppendOrigin, EpochPolicy, FirstBatch, ProducerAppend, ProducerView, Producers, SequenceError,
    SequenceOutcome, TransactionEnd, Verification, VerificationGuard,
};
use partition_log::LeaderBatch;
use records::{Batch, BatchError, EndTransactionMarker};
use replica_core::{Acks, AppendRejection, BrokerView, ReplicaEffects, Role};
use types::{Now, Offset, ProducerEpoch, ProducerId, Timestamp, TopicPartition};

use super::append::CompletedWrite;
use super::{AppendFailure, AppendInfo, HostedPartition, PartitionState};
use crate::runtime::context::Effects;
use crate::waiting::Waiter;

/// Maximum number of open transactions that are logged per partition.
const LOGGED_TRANSACTIONS_MAX: usize = 10;

/// A transaction marker that a coordinator has requested.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Marker {
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
    /// Whether the coordinator bumped the producer epoch to end the transaction
    /// (`transaction.version=2`).
    pub is_epoch_bumped: bool,
    pub coordinator_epoch: i32,
    /// True for a commit, false for an abort.
    pub committed: bool,
    /// When the coordinator decided the outcome, or `NONE`. The marker's timestamp is no earlier.
    pub decided_at: Timestamp,
}

impl Marker {
    fn to_batch(self, now: Now) -> Result<Batch, BatchError> {
        let end = EndTransactionMarker {
            committed: self.committed,
            coordinator_epoch: self.coordinator_epoch,
        };
        let (id, epoch) = (self.producer_id, self.producer_epoch);
        let timestamp = now.wall.max(self.decided_at);
        Batch::parse_first(&end.to_batch(Offset::ZERO, timestamp, id, epoch))
    }
}

/// A transaction that is open in a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OpenTransaction {
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
    /// Epoch of the coordinator that ended the producer's previous transaction in this partition,
    /// or 0.
    pub coordinator_epoch: i32,
    pub first_offset: Offset,
    /// The last offset of the producer's newest batch, if it has one in its current epoch.
    pub last_offset: Option<Offset>,
    /// Timestamp of the producer's newest batch.
    pub last_timestamp: Timestamp,
}

impl OpenTransaction {
    pub(super) fn from_producer(producer: &ProducerView) -> Option<Self> {
        Some(Self {
            producer_id: producer.producer_id,
            producer_epoch: producer.producer_epoch,
            coordinator_epoch: producer.coordinator_epoch.max(0),
            first_offset: producer.transaction_first_offset?,
            last_offset: producer.last_offset,
            last_timestamp: producer.last_timestamp,
        })
    }
}

impl HostedPartition {
    /// Returns a guard if the batch would open a transaction in this partition, in which case the
    /// coordinator must verify it before the append. `bumps_epoch` means that the producer gets a
    /// new epoch for every transaction.
    pub fn begin_verification(
        &self,
        now: Now,
        batch: &FirstBatch,
        bumps_epoch: bool,
    ) -> Result<Option<VerificationGuard>, AppendFailure> {
        let mut hosted = self.lock();
        if hosted.is_retired
            || !matches!(hosted.replica.role(), Role::Leader(_))
            || hosted.awaits_outcome(batch.producer_id)
        {
            return Err(AppendFailure::Rejected(AppendRejection::NotLeader));
        }
        let producers = hosted.log.producers().map_err(AppendFailure::Log)?;
        let is_open = producers.has_open_transaction(batch.producer_id, batch.producer_epoch);
        let verifications = &mut hosted.verifications;
        let policy = EpochPolicy::bump_if(bumps_epoch);
        Ok((!is_open).then(|| verifications.begin(batch, policy, now.wall)))
    }

    /// Returns the open transactions. The result is empty if this replica is not the leader, or if
    /// a slow disk operation holds the partition lock.
    pub fn open_transactions_if_leader(&self) -> Vec<OpenTransaction> {
        let Some(mut hosted) = self.lock_unless_stalled() else {
            return Vec::new();
        };
        if hosted.is_retired || !matches!(hosted.replica.role(), Role::Leader(_)) {
            return Vec::new();
        }
        let Ok(producers) = hosted.log.producers() else {
            return Vec::new();
        };
        if producers.oldest_transaction().is_none() {
            return Vec::new();
        }
        let open = producers
            .iter()
            .filter_map(|it| OpenTransaction::from_producer(&it));
        open.collect()
    }

    /// Writes a marker for a hanging transaction, and returns whether it succeeded. Does nothing if
    /// the producer has written since `transaction` was read, because those records may belong to a
    /// live transaction.
    pub fn end_hanging_transaction(
        self: &Arc<Self>,
        now: Now,
        transaction: &OpenTransaction,
        committed: bool,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) -> bool {
        let marker = Marker {
            producer_id: transaction.producer_id,
            producer_epoch: transaction.producer_epoch,
            is_epoch_bumped: false,
            coordinator_epoch: transaction.coordinator_epoch,
            committed,
            decided_at: Timestamp::NONE,
        };
        let Ok(batch) = marker.to_batch(now) else {
            return false;
        };
        self.change(now, effects, |hosted| {
            let producer = hosted.log.producers();
            let producer = producer.ok().and_then(|all| all.get(marker.producer_id));
            if producer.and_then(|it| OpenTransaction::from_producer(&it)) != Some(*transaction) {
                return (false, ReplicaEffects::default());
            }
            match hosted.write_marker(now, &marker, &batch, brokers) {
                Ok((_, replica_effects)) => (true, replica_effects),
                Err(_) => (false, ReplicaEffects::default()),
            }
        })
    }

    /// Rejects the batches that are being verified, as the marker would if it were written.
    pub fn skip_marker(&self, marker: &Marker) {
        self.lock()
            .verifications
            .end_transaction(marker.producer_id, marker.producer_epoch);
    }

    /// Appends a transaction marker. As with `acks=all`, `waiter` waits until the marker is
    /// committed.
    pub fn append_marker(
        self: &Arc<Self>,
        now: Now,
        marker: &Marker,
        waiter: impl FnOnce() -> Waiter,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) -> Result<AppendInfo, AppendFailure> {
        let batch = marker.to_batch(now).map_err(AppendFailure::Batch)?;
        self.append_and_wait(now, waiter, effects, |hosted| {
            hosted.write_marker(now, marker, &batch, brokers)
        })
    }
}

impl PartitionState {
    /// Checks a batch's producer epoch and sequence, and that its transaction has been verified.
    pub(super) fn check_producer(
        &mut self,
        append: &ProducerAppend,
        origin: AppendOrigin,
        verification: Verification,
    ) -> Result<SequenceOutcome, AppendFailure> {
        let id = append.producer_id;
        if append.transactional
            && (self.has_lost_marker(id)
                || origin == AppendOrigin::Client && self.awaits_outcome(id))
        {
            return Err(AppendFailure::Rejected(AppendRejection::NotLeader));
        }
        let producers = self.log.producers().map_err(AppendFailure::Log)?;
        let outcome = producers.check(append, origin);
        // Fencing comes before verification: a client recovers from INVALID_PRODUCER_EPOCH, but
        // treats INVALID_TXN_STATE as fatal (KAFKA-19690).
        let is_fenced = matches!(outcome, Err(SequenceError::InvalidProducerEpoch { .. }));
        if is_fenced || matches!(outcome, Ok(SequenceOutcome::Duplicate { .. })) {
            return outcome.map_err(AppendFailure::Sequence);
        }
        if append.transactional && !producers.has_open_transaction(id, append.producer_epoch) {
            if self.verifications.predates_leader_change(verification) {
                return Err(AppendFailure::Rejected(AppendRejection::NotLeader));
            }
            let verified = self.verifications.check(id, verification);
            verified.map_err(AppendFailure::Sequence)?;
        }
        if origin == AppendOrigin::Client {
            let sequence_check = self.verifications.check_sequence(append, producers);
            sequence_check.map_err(AppendFailure::Sequence)?;
        }
        outcome.map_err(AppendFailure::Sequence)
    }

    fn write_marker(
        &mut self,
        now: Now,
        marker: &Marker,
        batch: &Batch,
        brokers: &dyn BrokerView,
    ) -> Result<(CompletedWrite, ReplicaEffects), AppendFailure> {
        if self.awaits_remote_records()
            || marker.committed && self.has_lost_marker(marker.producer_id)
        {
            return Err(AppendFailure::Rejected(AppendRejection::NotLeader));
        }
        let condition = self.replica.decide_append(Acks::AllInSync);
        let condition = condition.map_err(AppendFailure::Rejected)?;
        let end = TransactionEnd {
            producer_id: marker.producer_id,
            producer_epoch: marker.producer_epoch,
            coordinator_epoch: marker.coordinator_epoch,
            committed: marker.committed,
            timestamp: now.wall,
        };
        let producers = self.log.producers().map_err(AppendFailure::Log)?;
        let checked = producers.check_marker(&end, EpochPolicy::bump_if(marker.is_epoch_bumped));
        checked.map_err(AppendFailure::Sequence)?;
        self.write(now, LeaderBatch::trusted(batch), condition, brokers)
    }
}

/// Returns each producer with an open transaction, and the transaction's first offset.
fn open_transactions(producers: &Producers) -> impl Iterator<Item = (ProducerView, Offset)> + '_ {
    producers
        .iter()
        .filter_map(|producer| Some((producer, producer.transaction_first_offset?)))
}

/// Logs the open transactions of a newly opened log, since they block `read_committed` consumers.
pub(super) fn log_open_transactions(partition: &TopicPartition, producers: &Producers) {
    for (producer, first_offset) in open_transactions(producers).take(LOGGED_TRANSACTIONS_MAX) {
        tracing::info!(
            %partition, %first_offset, producer_id = %producer.producer_id,
            producer_epoch = producer.producer_epoch.0,
            "a transaction is open: consumers with isolation.level=read_committed wait at its \
             first offset until it ends"
        );
    }
    let more = open_transactions(producers)
        .skip(LOGGED_TRANSACTIONS_MAX)
        .count();
    if more > 0 {
        tracing::info!(%partition, more, "a partition has more open transactions");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn open_transactions_omits_non_transactional_producers() {
        let mut producers = Producers::new();
        for (id, transactional) in [(1, false), (2, true), (3, false)] {
            let append = ProducerAppend {
                producer_id: ProducerId(id),
                producer_epoch: ProducerEpoch(0),
                base_sequence: 0,
                last_sequence: 0,
                last_offset_delta: 0,
                max_timestamp: Timestamp(1),
                transactional,
            };
            producers.replay(&append, Offset(10 * id));
        }
        let open: Vec<_> = open_transactions(&producers)
            .map(|(producer, first)| (producer.producer_id, first))
            .collect();
        assert_eq!(open, [(ProducerId(2), Offset(20))]);
    }

    #[test]
    fn marker_is_no_earlier_than_its_decision() {
        let now = Now {
            instant: types::Instant(0),
            wall: Timestamp(1_000),
        };
        for (decided_at, expected) in [(-1, 1_000), (900, 1_000), (1_100, 1_100)] {
            let marker = Marker {
                producer_id: ProducerId(1),
                producer_epoch: ProducerEpoch(0),
                is_epoch_bumped: false,
                coordinator_epoch: 0,
                committed: true,
                decided_at: Timestamp(decided_at),
            };
            let batch = marker.to_batch(now).unwrap();
            assert_eq!(batch.header().max_timestamp, Timestamp(expected));
        }
    }
}
