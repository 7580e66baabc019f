//! Appends a coordinator's records to its partition.

use std::sync::Arc;

use coordinator_core::{AppendedBatch, Log, Producer, TransactionEnd, WriteFailure};
use log_state::{AppendOrigin, SequenceError, Verification};
use records::{Batch, BatchBuilder};
use replica_core::{AckOutcome, Acks, AppendRejection};
use replicas::partitions::{AppendFailure, AppendInfo, HostedPartition, Marker, NewBatch};
use replicas::runtime::context::Effects;
use replicas::runtime::shared::{ImageView, Shared};
use replicas::waiting::Waiter;
use types::{Now, Offset};

use super::{StorageConfig, StoredShard};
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

impl<S: StoredShard> Log<S> for PartitionWriter<'_> {
    fn append(&mut self, records: &[S::Record]) -> Result<AppendedBatch, WriteFailure> {
        self.append_batch::<S>(records, BatchBuilder::new(Offset::ZERO))
    }

    fn append_in_transaction(
        &mut self,
        producer: Producer,
        records: &[S::Record],
    ) -> Result<AppendedBatch, WriteFailure> {
        let builder = BatchBuilder::new(Offset::ZERO);
        let builder = builder.producer(producer.id, producer.epoch, NO_SEQUENCE);
        self.append_batch::<S>(records, builder.transactional())
    }

    fn append_marker(&mut self, end: &TransactionEnd) -> Result<AppendedBatch, WriteFailure> {
        let marker = Marker {
            producer_id: end.producer.id,
            producer_epoch: end.producer.epoch,
            is_epoch_bumped: end.is_epoch_bumped,
            coordinator_epoch: end.coordinator_epoch,
            committed: end.committed,
            decided_at: end.decided_at,
        };
        let image = self.shared.image.load();
        let appended = self.partition.append_marker(
            self.now,
            &marker,
            || Waiter::Coordinator,
            &ImageView(&image),
            self.effects,
        );
        self.write_result::<S>(appended, 1)
    }
}

impl PartitionWriter<'_> {
    fn append_batch<S: StoredShard>(
        &mut self,
        records: &[S::Record],
        builder: BatchBuilder,
    ) -> Result<AppendedBatch, WriteFailure> {
        let storage = S::storage_config(&self.shared.config);
        let batch = build_batch::<S>(self.now, &storage, builder, records);
        let batch = batch.ok_or(WriteFailure::Rejected)?;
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
        self.write_result::<S>(appended, i64::from(batch.header().record_count))
    }

    fn write_result<S: StoredShard>(
        &mut self,
        appended: Result<AppendInfo, AppendFailure>,
        records: i64,
    ) -> Result<AppendedBatch, WriteFailure> {
        match appended {
            Ok(appended) => Ok(AppendedBatch {
                end_offset: appended.base_offset + records,
                is_committed: is_committed(appended.outcome),
            }),
            Err(failure) => {
                let partition = &self.partition.name;
                let (_, reason) = error_map::append_error(partition, &failure);
                if !matches!(failure, AppendFailure::Sequence(_)) {
                    tracing::warn!(%partition, "cannot store {}: {reason}", S::CONTENT_DESCRIPTION);
                }
                if let AppendFailure::Log(error) = &failure {
                    self.effects.note_disk_failure(self.partition, error);
                }
                Err(to_write_failure(&failure))
            }
        }
    }
}

/// Builds a batch with base offset 0. Returns `None` if a record cannot be encoded.
fn build_batch<S: StoredShard>(
    now: Now,
    storage: &StorageConfig,
    builder: BatchBuilder,
    records: &[S::Record],
) -> Option<Batch> {
    let mut builder = builder.compression(storage.compression);
    for record in records {
        let (key, value) = S::encode(record).ok()?;
        builder.append(now.wall, Some(&key), value.as_deref(), &[]);
    }
    Batch::parse_first(&builder.build()).ok()
}

pub(super) fn is_committed(outcome: AckOutcome) -> bool {
    matches!(
        outcome,
        AckOutcome::Done | AckOutcome::DoneUnderMinIsr { .. }
    )
}

/// Maps an append failure to the coordinator's error type.
fn to_write_failure(failure: &AppendFailure) -> WriteFailure {
    match failure {
        AppendFailure::Rejected(AppendRejection::NotLeader) => WriteFailure::NotCoordinator,
        AppendFailure::Rejected(
            AppendRejection::NotEnoughReplicas { .. } | AppendRejection::Isolated,
        ) => WriteFailure::NotAvailable,
        AppendFailure::Sequence(error) => match error {
            SequenceError::InvalidProducerEpoch { .. } => WriteFailure::ProducerFenced,
            SequenceError::NotVerified { .. } | SequenceError::NotInTransaction { .. } => {
                WriteFailure::NotInTransaction
            }
            SequenceError::CoordinatorFenced { .. } => WriteFailure::CoordinatorFenced,
            SequenceError::OutOfOrderSequence { .. } => WriteFailure::Rejected,
        },
        AppendFailure::Batch(_) => WriteFailure::Rejected,
        // Another broker may have become the leader.
        AppendFailure::Log(error)
            if error_map::log_error(error) == protocol::ErrorCode::KafkaStorageError =>
        {
            WriteFailure::NotCoordinator
        }
        AppendFailure::Log(_) => WriteFailure::Rejected,
    }
}
