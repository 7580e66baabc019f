//! Collects the records and responses of one shard operation.

use types::Now;

use crate::writes::{Content, Writes};
use crate::{Producer, Shard, TransactionEnd};

/// Caller-assigned ID that matches a response to its request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ticket(pub u64);

/// Computes a response from the shard's state.
// RENAME Read ReadResponse
type Read<S> = Box<dyn FnOnce(&S) -> <S as Shard>::Answer + Send>;

/// A response that has not been sent yet.
// RENAME Pending PendingResponse
pub(crate) enum Pending<S: Shard> {
    Answer(Ticket, S::Answer),
    /// The response is computed from the shard's state when it is released.
    Read(Ticket, Read<S>),
}

impl<S: Shard> Pending<S> {
    pub(crate) fn resolve(self, shard: &S) -> (Ticket, S::Answer) {
        match self {
            Self::Answer(ticket, answer) => (ticket, answer),
            Self::Read(ticket, read) => (ticket, read(shard)),
        }
    }
}

/// Collects the records and responses of one shard operation.
pub struct Step<'a, S: Shard> {
    pub now: Now,
    writes: &'a mut Writes<S>,
    due: Vec<Pending<S>>,
    has_appended: bool,
}

impl<'a, S: Shard> Step<'a, S> {
    pub(crate) fn new(now: Now, writes: &'a mut Writes<S>) -> Self {
        Self {
            now,
            writes,
            due: Vec::new(),
            has_appended: false,
        }
    }

    /// Returns the responses that can be sent immediately.
    pub(crate) fn into_due(self) -> Vec<Pending<S>> {
        self.due
    }

    /// Queues records to be appended as one batch after this step. Does nothing if `records` is
    /// empty.
    pub fn append(&mut self, records: Vec<S::Record>) {
        if !records.is_empty() {
            self.propose(Content::Records(records.into()));
        }
    }

    /// Like [`Step::append`], but as part of a producer's transaction.
    pub fn append_in_transaction(&mut self, producer: Producer, records: Vec<S::Record>) {
        if !records.is_empty() {
            self.propose(Content::InTransaction(producer, records.into()));
        }
    }

    /// Queues a transaction marker to be appended after this step.
    pub fn end_transaction(&mut self, end: TransactionEnd) {
        self.propose(Content::End(end));
    }

    fn propose(&mut self, content: Content<S::Record>) {
        self.writes.propose(self.now.instant, content);
        self.has_appended = true;
    }

    /// Returns whether this step has queued a write.
    #[must_use]
    pub fn has_appended(&self) -> bool {
        self.has_appended
    }

    /// Responds once all writes queued so far, including those of this step, are committed.
    // RENAME answer respond
    pub fn answer(&mut self, ticket: Ticket, answer: S::Answer) {
        self.wait(Pending::Answer(ticket, answer));
    }

    /// Like [`Step::respond`], but computes the response from the state at the time of release.
    // RENAME answer_with respond_with
    pub fn answer_with(
        &mut self,
        ticket: Ticket,
        read: impl FnOnce(&S) -> S::Answer + Send + 'static,
    ) {
        self.wait(Pending::Read(ticket, Box::new(read)));
    }

    /// Responds immediately. The response must not depend on uncommitted state.
    // RENAME answer_now respond_now
    pub fn answer_now(&mut self, ticket: Ticket, answer: S::Answer) {
        self.due.push(Pending::Answer(ticket, answer));
    }

    // RENAME wait respond_after_commit
    fn wait(&mut self, answer: Pending<S>) {
        match self.writes.last_waiting() {
            Some(waiting) => waiting.push(answer),
            None => self.due.push(answer),
        }
    }
}
