//! Records the operations of clients and their results.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use history::{ClientEvent, Entry, Operation, Outcome};
use types::Instant;

/// The history of all clients of a cluster. Clones share the same history.
#[derive(Clone, Debug, Default)]
pub struct Recorder {
    history: Arc<Mutex<History>>,
}

#[derive(Debug, Default)]
struct History {
    entries: Vec<Entry>,
    last_operation_id: u64,
}

impl Recorder {
    fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn push(&self, now: Instant, client: &Arc<str>, op: u64, event: ClientEvent) {
        let entry = Entry {
            at: now.0,
            client: client.clone(),
            op,
            event,
        };
        self.history().entries.push(entry);
    }

    pub(crate) fn invoke(&self, now: Instant, client: &Arc<str>, operation: Operation) -> u64 {
        let op = {
            let mut history = self.history();
            history.last_operation_id += 1;
            history.last_operation_id
        };
        self.push(now, client, op, ClientEvent::Invoke(operation));
        op
    }

    pub(crate) fn record_success(
        &self,
        now: Instant,
        client: &Arc<str>,
        op: u64,
        outcome: Outcome,
    ) {
        self.push(now, client, op, ClientEvent::Ok(outcome));
    }

    pub(crate) fn record_failure(&self, now: Instant, client: &Arc<str>, op: u64, reason: String) {
        self.push(now, client, op, ClientEvent::Fail(reason));
    }

    pub(crate) fn record_unknown_result(
        &self,
        now: Instant,
        client: &Arc<str>,
        op: u64,
        reason: String,
    ) {
        self.push(now, client, op, ClientEvent::Info(reason));
    }

    /// Adds an annotation, such as an injected fault.
    pub fn note(&self, now: Instant, message: String) {
        self.push(now, &Arc::from("world"), 0, ClientEvent::Note(message));
    }

    #[must_use]
    pub fn entries(&self) -> Vec<Entry> {
        self.history().entries.clone()
    }

    /// Calls `inspect` with the entries so far, without copying them.
    pub(super) fn inspect<T>(&self, inspect: impl FnOnce(&[Entry]) -> T) -> T {
        inspect(&self.history().entries)
    }

    #[must_use]
    pub fn take(&self) -> Vec<Entry> {
        std::mem::take(&mut self.history().entries)
    }
}
