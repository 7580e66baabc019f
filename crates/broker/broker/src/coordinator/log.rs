//! Appends a coordinator's records to its partition.

use std::sync::Arc;

use coordinator_core::{Log, NotCommitted, Producer, TransactionEnd, Written};
use log_state::{AppendOrigin, SequenceError, Verification};
use records::{Batch, BatchBuilder};
use replica_core::{AckOutcome, Acks, AppendRefusal};
use replicas::partitions::{AppendFailure, Appended, HostedPartition, Marker, NewBatch};
use replicas::runtime::context::Effects;
use replicas::runtime::shared::{ImageView, Shared};
use replicas::waiting::Waiter;
use types::{Now, Offset};

use super::{Storage, Stored};
use crate::api::error_map;

/// Write access to a coordinator's partition for the duration of one operation.
pub(super) struct PartitionWriter<'a> {
    pub(super) shared: &'a Shared,
    pub(super) partition: &'a Arc<HostedPartition>,
    pub(super) now: Now,
    pub(super) effects: &'a mut Effects,
    /// Result of verifying the request's transaction with the transaction coordinator.
    pub(super) verification: Verification,
}

/// A coordinator writes on behalf of a producer, so its batches have no sequence number.
const NO_SEQUENCE: i32 = -1;

impl<S: Stored> Log<S> for PartitionWriter<'_> {
    fn append(&mut self, records: &[S::Record]) -> Result<Written, NotCommitted> {
        self.append_batch::<S>(records, BatchBuilder::new(Offset::ZERO))
    }

    fn append_in_transaction(
        &mut self,
        producer: Producer,
        records: &[S::Record],
    ) -> Result<Written, NotCommitted> {
        let builder = BatchBuilder::new(Offset::ZERO);
        let builder = builder.producer(producer.id, producer.epoch, NO_SEQUENCE);
        self.append_batch::<S>(records, builder.transactional())
    }

    fn append_end(&mut self, end: &TransactionEnd) -> Result<Written, NotCommitted> {
        let marker = Marker {
            producer_id: end.producer.id,
            producer_epoch: end.producer.epoch,
            new_epoch: end.new_epoch,
            coordinator_epoch: end.coordinator_epoch,
            committed: end.committed,
        };
        let image = self.shared.image.load();
        let appended = self.partition.append_marker(
            self.now,
            &marker,
            || Waiter::Coordinator,
            &ImageView(&image),
            self.effects,
        );
        self.written::<S>(appended, 1)
    }
}

impl PartitionWriter<'_> {
    fn append_batch<S: Stored>(
        &mut self,
        records: &[S::Record],
        builder: BatchBuilder,
    ) -> Result<Written, NotCommitted> {
        let storage = S::storage(&self.shared.config);
        let batch = batch::<S>(self.now, &storage, builder, records);
        let batch = batch.ok_or(NotCommitted::Refused)?;
        let new = NewBatch {
            batch: &batch,
            acks: Acks::AllInSync,
            origin: AppendOrigin::Coordinator,
            verification: self.verification,
        };
        let image = self.shared.image.load();
        let appended = self.partition.append(
            self.now,
            &new,
            || Waiter::Coordinator,
            &ImageView(&image),
            self.effects,
        );
        self.written::<S>(appended, i64::from(batch.header().record_count))
    }

    // RENAME written to_write_result
    fn written<S: Stored>(
        &mut self,
        appended: Result<Appended, AppendFailure>,
        records: i64,
    ) -> Result<Written, NotCommitted> {
        match appended {
            Ok(appended) => Ok(Written {
                end: appended.base_offset + records,
                is_committed: is_committed(appended.outcome),
            }),
            Err(failure) => {
                let partition = &self.partition.name;
                let (_, why) = error_map::append_failure(partition, &failure);
                if !matches!(failure, AppendFailure::Sequence(_)) {
                    tracing::warn!(%partition, "cannot store {}: {why}", S::CONTENT);
                }
                if let AppendFailure::Log(error) = &failure {
                    self.effects.note_disk_failure(self.partition, error);
                }
                Err(not_committed(&failure))
            }
        }
    }
}

/// Builds a batch with base offset 0. Returns `None` if a record cannot be encoded.
// RENAME batch build_batch
fn batch<S: Stored>(
    now: Now,
    storage: &Storage,
    builder: BatchBuilder,
    records: &[S::Record],
) -> Option<Batch> {
    let mut builder = builder.compression(storage.compression);
    for record in records {
        let (key, value) = S::encode(record).ok()?;
        builder.append(now.wall, Some(&key), value.as_deref(), &[]);
    }
    Batch::first(&builder.build()).ok()
}

pub(super) fn is_committed(outcome: AckOutcome) -> bool {
    matches!(
        outcome,
        AckOutcome::Done | AckOutcome::DoneBelowMinimum { .. }
    )
}

/// Maps an append failure to the coordinator's error type.
fn not_committed(failure: &AppendFailure) -> NotCommitted {
    match failure {
        AppendFailure::Refused(AppendRefusal::NotLeader) => NotCommitted::NotCoordinator,
        AppendFailure::Refused(AppendRefusal::NotEnoughInSync { .. } | AppendRefusal::Isolated) => {
            NotCommitted::NotAvailable
        }
        AppendFailure::Sequence(error) => match error {
            SequenceError::InvalidProducerEpoch { .. } => NotCommitted::ProducerFenced,
            SequenceError::NotVerified { .. } | SequenceError::NotInTransaction { .. } => {
                NotCommitted::NotInTransaction
            }
            SequenceError::CoordinatorFenced { .. } => NotCommitted::CoordinatorFenced,
            SequenceError::OutOfOrderSequence { .. } => NotCommitted::Refused,
        },
        AppendFailure::Batch(_) => NotCommitted::Refused,
        // Another broker may have become the leader.
        AppendFailure::Log(error)
            if error_map::log_error(error) == protocol::ErrorCode::KafkaStorageError =>
        {
            NotCommitted::NotCoordinator
        }
        AppendFailure::Log(_) => NotCommitted::Refused,
    }
}
