//! What a kind of coordinator implements, and the log that it is kept in.

use types::{Instant, Offset, ProducerEpoch, ProducerId};

use crate::Step;

/// The producer in whose transaction records are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Producer {
    /// Its id.
    pub id: ProducerId,
    /// Its epoch.
    pub epoch: ProducerEpoch,
}

/// The end of a transaction in this partition, as the transaction's coordinator has it written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TransactionEnd {
    /// Whose transaction.
    pub producer: Producer,
    /// Whether the epoch was raised to end it (`transaction.version=2`).
    pub new_epoch: bool,
    /// The epoch of the transaction's coordinator.
    pub coordinator_epoch: i32,
    /// Commit, or else abort.
    pub committed: bool,
}

/// The state of one partition of an internal topic, which decides on requests.
///
/// A decision changes nothing that the log keeps: it appends records, and they change the state. By default they do so as soon as
/// they are in the log, so that the next decision sees them. Nothing has to be taken back: where the leadership ends before they
/// are committed, the whole state is dropped, and loaded again from the log.
pub trait Shard: Sized + Send + 'static {
    /// One fact that the log keeps, without its encoding.
    type Record: Send + Sync;
    /// The answer to a request.
    type Answer: Send;

    /// Takes in one record of the log, in its order. One of a transaction counts when the transaction of that producer is
    /// committed.
    fn replay(&mut self, record: &Self::Record, transaction: Option<ProducerId>);

    /// The log says how the transaction of a producer has ended, and this is committed.
    fn transaction_ended(&mut self, _producer: ProducerId, _is_committed: bool) {}

    /// The whole log is replayed: requests may come.
    fn loaded(&mut self, _step: &mut Step<'_, Self>) {}

    /// When [`Shard::tick`] has something to do; it may come early and find that there is nothing.
    fn next_deadline(&self) -> Instant {
        Instant::NEVER
    }

    /// Does what is due.
    fn tick(&mut self, _step: &mut Step<'_, Self>) {}

    /// A batch is in the log, and not committed yet.
    fn written(&mut self, records: &[Self::Record]) {
        for record in records {
            self.replay(record, None);
        }
    }

    /// A batch that belongs to a transaction is in the log, and not committed yet.
    fn written_in_transaction(&mut self, _records: &[Self::Record]) {}

    /// A batch that belongs to a transaction is committed. What it says counts when the transaction is, too:
    /// see [`Shard::transaction_ended`].
    fn committed_in_transaction(
        &mut self,
        producer: ProducerId,
        records: &[Self::Record],
        _step: &mut Step<'_, Self>,
    ) {
        for record in records {
            self.replay(record, Some(producer));
        }
    }

    /// A batch is committed. Only now may anybody outside learn of it, beside those whose answers wait for it.
    fn committed(&mut self, _records: &[Self::Record], _step: &mut Step<'_, Self>) {}

    /// A batch is not in the log and never will be, or after [`NotCommitted::TimedOut`] perhaps later. The answers that wait for it
    /// fail by themselves.
    fn not_committed(
        &mut self,
        _records: &[Self::Record],
        _why: NotCommitted,
        _step: &mut Step<'_, Self>,
    ) {
    }

    /// The leadership is over: answers requests that no record would have answered.
    fn resign(&mut self, _step: &mut Step<'_, Self>) {}

    /// What is answered in place of `answer`, which rests on records that are not committed.
    fn failed(answer: &Self::Answer, why: NotCommitted) -> Self::Answer;
}

/// The partition that a coordinator is kept in.
pub trait Log<S: Shard> {
    /// Appends records as one batch.
    ///
    /// # Errors
    /// The records are not in the log, and never will be.
    fn append(&mut self, records: &[S::Record]) -> Result<Written, NotCommitted>;

    /// Appends records as one batch in the transaction of a producer.
    ///
    /// # Errors
    /// As [`Log::append`]; by default a log has no transactions.
    fn append_in_transaction(
        &mut self,
        _producer: Producer,
        _records: &[S::Record],
    ) -> Result<Written, NotCommitted> {
        Err(NotCommitted::Refused)
    }

    /// Appends the end of a transaction.
    ///
    /// # Errors
    /// As [`Log::append_in_transaction`].
    fn append_end(&mut self, _end: &TransactionEnd) -> Result<Written, NotCommitted> {
        Err(NotCommitted::Refused)
    }
}

/// A batch is in the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Written {
    /// The offset after it.
    pub end: Offset,
    /// Whether it is committed already.
    pub is_committed: bool,
}

/// Why records are not committed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotCommitted {
    /// Too few replicas are in sync: the request may succeed later.
    NotAvailable,
    /// The replicas take too long. They may still have the records some time.
    TimedOut,
    /// This broker does not lead the partition any more.
    NotCoordinator,
    /// The log does not take the records: they are too large, for example.
    Refused,
    /// A newer epoch of the producer has written.
    ProducerFenced,
    /// The producer has no transaction that this partition belongs to.
    NotInTransaction,
    /// A newer epoch of the transaction's coordinator has written.
    CoordinatorFenced,
}
