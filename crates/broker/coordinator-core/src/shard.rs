//! The traits that a coordinator's state machine and its log implement.

use types::{Instant, Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::Step;

/// The producer that owns a transactional write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Producer {
    pub id: ProducerId,
    pub epoch: ProducerEpoch,
}

/// A transaction marker that the transaction coordinator wants written to this partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TransactionEnd {
    pub producer: Producer,
    /// Whether the producer epoch was bumped to end the transaction (`transaction.version=2`).
    pub is_epoch_bumped: bool,
    pub coordinator_epoch: i32,
    pub committed: bool,
    /// When the coordinator decided the outcome, or `NONE`. The marker's timestamp is no earlier.
    pub decided_at: Timestamp,
}

/// The state machine of one partition of an internal topic.
///
/// Request handlers never change persistent state directly: they append records, and replaying
/// those changes the state. By default a record is replayed as soon as it is in the log, so that
/// the next request sees it. No rollback is needed: if leadership is lost before the commit, the
/// whole shard is dropped and later reloaded from the log.
pub trait Shard: Sized + Send + 'static {
    type Record: Send + Sync;
    type Response: Send;

    /// Applies one record, in log order. A transactional record takes effect only when its
    /// producer's transaction commits.
    fn replay(&mut self, record: &Self::Record, transaction: Option<ProducerId>);

    /// Called when the commit or abort marker of a producer's transaction has been replicated.
    fn on_transaction_end(&mut self, _producer: ProducerId, _is_committed: bool) {}

    /// Called after the whole log has been replayed and before the first request.
    fn on_loaded(&mut self, _step: &mut Step<'_, Self>) {}

    /// Returns the earliest time at which [`Shard::tick`] may have work to do.
    fn next_deadline(&self) -> Instant {
        Instant::NEVER
    }

    /// Runs expired timers.
    fn tick(&mut self, _step: &mut Step<'_, Self>) {}

    /// Called when a batch has been appended but is not committed yet.
    fn on_written(&mut self, records: &[Self::Record]) {
        for record in records {
            self.replay(record, None);
        }
    }

    /// Called when a transactional batch has been appended but is not committed yet.
    fn on_written_in_transaction(&mut self, _records: &[Self::Record]) {}

    /// Called when a transactional batch has been replicated. Its records take effect only when the
    /// transaction commits; see [`Shard::on_transaction_end`].
    fn on_committed_in_transaction(
        &mut self,
        producer: ProducerId,
        records: &[Self::Record],
        _step: &mut Step<'_, Self>,
    ) {
        for record in records {
            self.replay(record, Some(producer));
        }
    }

    /// Called when a batch is committed. Its effects must not be visible externally before this.
    fn on_committed(&mut self, _records: &[Self::Record], _step: &mut Step<'_, Self>) {}

    /// Called when a batch could not be appended or was not committed in time. After
    /// [`WriteFailure::TimedOut`] it may still be committed later. The coordinator itself fails the
    /// responses that wait for the batch.
    fn on_write_failed(
        &mut self,
        _records: &[Self::Record],
        _failure: WriteFailure,
        _step: &mut Step<'_, Self>,
    ) {
    }

    /// Called when leadership is lost. Fails pending requests that are not waiting for a write.
    fn resign(&mut self, _step: &mut Step<'_, Self>) {}

    /// Returns the error response that replaces a response whose records were not committed.
    fn error_response(response: &Self::Response, failure: WriteFailure) -> Self::Response;
}

/// The partition log that stores a coordinator's records.
pub trait Log<S: Shard> {
    /// Appends records as one batch. After an error, the records are definitely not in the log.
    fn append(&mut self, records: &[S::Record]) -> Result<AppendedBatch, WriteFailure>;

    /// Appends records as one batch of a producer's transaction. Fails by default, for logs that do
    /// not support transactions.
    fn append_in_transaction(
        &mut self,
        _producer: Producer,
        _records: &[S::Record],
    ) -> Result<AppendedBatch, WriteFailure> {
        Err(WriteFailure::Rejected)
    }

    /// Appends a transaction marker. Fails by default, like [`Log::append_in_transaction`].
    fn append_marker(&mut self, _end: &TransactionEnd) -> Result<AppendedBatch, WriteFailure> {
        Err(WriteFailure::Rejected)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AppendedBatch {
    /// Offset that follows the batch's last record.
    pub end_offset: Offset,
    pub is_committed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WriteFailure {
    /// Too few replicas are in sync. A retry may succeed.
    NotAvailable,
    /// Replication timed out. The records may still be committed later.
    TimedOut,
    /// This broker no longer leads the partition.
    NotCoordinator,
    /// The log rejected the records, for example because they are too large.
    Rejected,
    /// The log already has records from a newer producer epoch.
    ProducerFenced,
    /// The partition is not part of an open transaction of the producer.
    NotInTransaction,
    /// The log already has a marker from a newer coordinator epoch.
    CoordinatorFenced,
}
