//! The ZooKeeper client. Each session is a task that connects to a server, keeps the connection
//! alive with pings, and delivers results to its node.

mod connection;
// RENAME login digest_md5
mod login;
mod session;
mod tls;
mod wire;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use environment::{
    EnsembleError, EnsembleEvent, EnsembleRequest, Event, Operation, OperationId, SessionNumber,
};
use tokio::sync::mpsc;

use super::shared::{Shared, lock};
use session::Session;

/// A command from a node to its session task.
// RENAME Wish SessionCommand
pub(super) enum Wish {
    // RENAME Do Submit
    Do(OperationId, Operation),
    Close,
}

/// A handle to a node's open session.
// RENAME Open OpenSession
struct Open {
    number: SessionNumber,
    // RENAME wishes commands
    wishes: mpsc::UnboundedSender<Wish>,
}

/// Passes a node's operations to its session. Different threads may execute the node's outputs out
/// of order, so operations are buffered and sent in the order of their consecutive IDs.
// RENAME EnsembleHandle ZookeeperHandle
pub(super) struct EnsembleHandle {
    open: Option<Open>,
    // RENAME next next_id
    next: u64,
    // RENAME early out_of_order
    early: BTreeMap<u64, Operation>,
}

impl Default for EnsembleHandle {
    fn default() -> Self {
        Self {
            open: None,
            next: 1,
            early: BTreeMap::new(),
        }
    }
}

impl EnsembleHandle {
    /// Closes the open session, if any.
    pub(super) fn close(&mut self) {
        if let Some(open) = self.open.take() {
            let _ = open.wishes.send(Wish::Close);
        }
    }

    /// Sends all operations that are next in ID order. Returns the IDs of those that could not be
    /// sent because no session is open.
    fn send(&mut self, id: OperationId, operation: Operation) -> Vec<OperationId> {
        self.early.insert(id.0, operation);
        let mut refused = Vec::new();
        while let Some(operation) = self.early.remove(&self.next) {
            let id = OperationId(self.next);
            self.next += 1;
            let sent = self
                .open
                .as_ref()
                .map(|open| open.wishes.send(Wish::Do(id, operation)));
            if !matches!(sent, Some(Ok(()))) {
                refused.push(id);
            }
        }
        refused
    }
}

// RENAME ask handle_request
pub(super) fn ask(shared: &Arc<Shared>, node: usize, request: EnsembleRequest) {
    let mut handle = lock(&shared.node(node).ensemble);
    match request {
        EnsembleRequest::Open(number, settings) => {
            handle.close();
            let (wishes, receiver) = mpsc::unbounded_channel();
            handle.open = Some(Open { number, wishes });
            let session = Session::new(Arc::clone(shared), node, number, settings, receiver);
            shared.session_opened();
            shared.ensemble_runtime().spawn(session.run());
        }
        EnsembleRequest::Close(number) => {
            if handle
                .open
                .as_ref()
                .is_some_and(|open| open.number == number)
            {
                handle.close();
            }
        }
        EnsembleRequest::Do(id, operation) => {
            let refused = handle.send(id, operation);
            drop(handle);
            if refused.is_empty() {
                return;
            }
            let (shared, runtime) = (Arc::clone(shared), shared.ensemble_runtime().clone());
            runtime.spawn(async move {
                for id in refused {
                    let event = EnsembleEvent::Done(id, Err(EnsembleError::Expired));
                    shared.on(node, Event::Ensemble(event), None);
                }
            });
        }
    }
}
