//! What a shard decides at one moment.

use types::Now;

use crate::writes::{Content, Writes};
use crate::{Producer, Shard, TransactionEnd};

/// One request, named by the caller; its answer carries the same.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ticket(pub u64);

/// Reads an answer from the state.
type Read<S> = Box<dyn FnOnce(&S) -> <S as Shard>::Answer + Send>;

/// An answer that is to leave.
pub(crate) enum Pending<S: Shard> {
    Answer(Ticket, S::Answer),
    /// The answer is read from the state when it may leave.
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

/// Takes the records and answers that a shard decides on at one moment.
pub struct Step<'a, S: Shard> {
    /// The moment.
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

    /// The answers that need not wait.
    pub(crate) fn into_due(self) -> Vec<Pending<S>> {
        self.due
    }

    /// Has records written after this step, as one batch. None are no batch.
    pub fn append(&mut self, records: Vec<S::Record>) {
        if !records.is_empty() {
            self.propose(Content::Records(records.into()));
        }
    }

    /// As [`Step::append`], in the transaction of a producer.
    pub fn append_in_transaction(&mut self, producer: Producer, records: Vec<S::Record>) {
        if !records.is_empty() {
            self.propose(Content::InTransaction(producer, records.into()));
        }
    }

    /// Has the end of a transaction written after this step.
    pub fn end_transaction(&mut self, end: TransactionEnd) {
        self.propose(Content::End(end));
    }

    fn propose(&mut self, content: Content<S::Record>) {
        self.writes.propose(self.now.instant, content);
        self.has_appended = true;
    }

    /// Whether this step has appended anything.
    #[must_use]
    pub fn has_appended(&self) -> bool {
        self.has_appended
    }

    /// Answers a request when everything is committed that the state knows, and what this step has appended.
    pub fn answer(&mut self, ticket: Ticket, answer: S::Answer) {
        self.wait(Pending::Answer(ticket, answer));
    }

    /// Answers a request at the same time as [`Step::answer`] does, with what the state says then.
    pub fn answer_with(
        &mut self,
        ticket: Ticket,
        read: impl FnOnce(&S) -> S::Answer + Send + 'static,
    ) {
        self.wait(Pending::Read(ticket, Box::new(read)));
    }

    /// Answers a request at once: the answer rests on nothing that may be lost.
    pub fn answer_now(&mut self, ticket: Ticket, answer: S::Answer) {
        self.due.push(Pending::Answer(ticket, answer));
    }

    fn wait(&mut self, answer: Pending<S>) {
        match self.writes.last_waiting() {
            Some(waiting) => waiting.push(answer),
            None => self.due.push(answer),
        }
    }
}
