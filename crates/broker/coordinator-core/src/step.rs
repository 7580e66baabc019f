//! Collects the records and responses of one shard operation.

use types::Now;

use crate::writes::{BatchContent, PendingWrites};
use crate::{Producer, Shard, TransactionEnd};

/// Caller-assigned ID that matches a response to its request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ticket(pub u64);

/// Computes a response from the shard's state.
type ResponseFn<S> = Box<dyn FnOnce(&S) -> <S as Shard>::Response + Send>;

/// A response that has not been sent yet.
pub(crate) enum PendingResponse<S: Shard> {
    Ready(Ticket, S::Response),
    /// The response is computed from the shard's state when it is released.
    Read(Ticket, ResponseFn<S>),
}

impl<S: Shard> PendingResponse<S> {
    pub(crate) fn resolve(self, shard: &S) -> (Ticket, S::Response) {
        match self {
            Self::Ready(ticket, response) => (ticket, response),
            Self::Read(ticket, read) => (ticket, read(shard)),
        }
    }
}

/// Collects the records and responses of one shard operation.
pub struct Step<'a, S: Shard> {
    pub now: Now,
    writes: &'a mut PendingWrites<S>,
    ready_responses: Vec<PendingResponse<S>>,
    has_appended: bool,
}

impl<'a, S: Shard> Step<'a, S> {
    pub(crate) fn new(now: Now, writes: &'a mut PendingWrites<S>) -> Self {
        Self {
            now,
            writes,
            ready_responses: Vec::new(),
            has_appended: false,
        }
    }

    /// Returns the responses that can be sent immediately.
    pub(crate) fn into_ready_responses(self) -> Vec<PendingResponse<S>> {
        self.ready_responses
    }

    /// Queues records to be appended as one batch after this step. Does nothing if `records` is
    /// empty.
    pub fn append(&mut self, records: Vec<S::Record>) {
        if !records.is_empty() {
            self.queue_batch(BatchContent::Records(records.into()));
        }
    }

    /// Queues several batches and skips empty ones. If one cannot be appended, the later ones fail
    /// too, so the log always has a prefix of them.
    pub fn append_in_order(&mut self, batches: impl IntoIterator<Item = Vec<S::Record>>) {
        let batches = batches.into_iter().filter(|records| !records.is_empty());
        for (index, records) in batches.enumerate() {
            self.append(records);
            if index > 0 {
                self.writes.make_last_batch_dependent();
            }
        }
    }

    /// Like [`Step::append`], but as part of a producer's transaction.
    pub fn append_in_transaction(&mut self, producer: Producer, records: Vec<S::Record>) {
        if !records.is_empty() {
            self.queue_batch(BatchContent::InTransaction(producer, records.into()));
        }
    }

    /// Queues a transaction marker to be appended after this step.
    pub fn end_transaction(&mut self, end: TransactionEnd) {
        self.queue_batch(BatchContent::End(end));
    }

    fn queue_batch(&mut self, content: BatchContent<S::Record>) {
        self.writes.push_batch(self.now.instant, content);
        self.has_appended = true;
    }

    /// Returns whether this step has queued a write.
    #[must_use]
    pub fn has_appended(&self) -> bool {
        self.has_appended
    }

    /// Responds once all writes queued so far, including those of this step, are committed.
    pub fn respond(&mut self, ticket: Ticket, response: S::Response) {
        self.respond_after_commit(PendingResponse::Ready(ticket, response));
    }

    /// Like [`Step::respond`], but computes the response from the state at the time of release.
    pub fn respond_with(
        &mut self,
        ticket: Ticket,
        read: impl FnOnce(&S) -> S::Response + Send + 'static,
    ) {
        self.respond_after_commit(PendingResponse::Read(ticket, Box::new(read)));
    }

    /// Responds immediately. The response must not depend on uncommitted state.
    pub fn respond_now(&mut self, ticket: Ticket, response: S::Response) {
        self.ready_responses
            .push(PendingResponse::Ready(ticket, response));
    }

    fn respond_after_commit(&mut self, response: PendingResponse<S>) {
        self.writes.renew_expired_deadline(self.now.instant);
        match self.writes.last_batch_responses() {
            Some(waiting) => waiting.push(response),
            None => self.ready_responses.push(response),
        }
    }
}
