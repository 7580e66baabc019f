//! The ZooKeeper client. Each session is a task that connects to a server, keeps the connection
//! alive with pings, and delivers results to its node.

mod connection;
mod digest_md5;
mod session;
mod tls;
mod wire;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use environment::{
    Event, Operation, OperationId, SessionNumber, ZookeeperError, ZookeeperEvent, ZookeeperRequest,
};
use tokio::sync::mpsc;

use super::shared::Shared;
use session::Session;

/// A command from a node to its session task.
pub(super) enum SessionCommand {
    Submit(OperationId, Operation),
    Close,
}

/// A handle to a node's open session.
struct OpenSession {
    number: SessionNumber,
    commands: mpsc::UnboundedSender<SessionCommand>,
}

/// Passes a node's operations to its session. Different threads may execute the node's outputs out
/// of order, so operations are buffered and sent in the order of their consecutive IDs.
pub(super) struct ZookeeperHandle {
    session: Option<OpenSession>,
    next_id: u64,
    out_of_order: BTreeMap<u64, Operation>,
}

impl Default for ZookeeperHandle {
    fn default() -> Self {
        Self {
            session: None,
            next_id: 1,
            out_of_order: BTreeMap::new(),
        }
    }
}

impl ZookeeperHandle {
    pub(super) fn close(&mut self) {
        if let Some(open) = self.session.take() {
            let _ = open.commands.send(SessionCommand::Close);
        }
    }

    /// Sends all operations that are next in ID order. Returns the IDs of those that could not be
    /// sent because no session is open.
    fn send(&mut self, id: OperationId, operation: Operation) -> Vec<OperationId> {
        self.out_of_order.insert(id.0, operation);
        let mut unsent = Vec::new();
        while let Some(operation) = self.out_of_order.remove(&self.next_id) {
            let id = OperationId(self.next_id);
            self.next_id += 1;
            let sent = self
                .session
                .as_ref()
                .map(|open| open.commands.send(SessionCommand::Submit(id, operation)));
            if !matches!(sent, Some(Ok(()))) {
                unsent.push(id);
            }
        }
        unsent
    }
}

pub(super) fn handle_request(shared: &Arc<Shared>, node: usize, request: ZookeeperRequest) {
    let mut handle = shared.node(node).zookeeper.lock();
    match request {
        ZookeeperRequest::Open(number, settings) => {
            handle.close();
            let (sender, receiver) = mpsc::unbounded_channel();
            handle.session = Some(OpenSession {
                number,
                commands: sender,
            });
            let session = Session::new(Arc::clone(shared), node, number, settings, receiver);
            shared.session_opened();
            shared.zookeeper_runtime().spawn(session.run());
        }
        ZookeeperRequest::Close(number) => {
            if handle
                .session
                .as_ref()
                .is_some_and(|open| open.number == number)
            {
                handle.close();
            }
        }
        ZookeeperRequest::Submit(id, operation) => {
            let unsent = handle.send(id, operation);
            drop(handle);
            if unsent.is_empty() {
                return;
            }
            let (shared, runtime) = (Arc::clone(shared), shared.zookeeper_runtime().clone());
            runtime.spawn(async move {
                for id in unsent {
                    let event = ZookeeperEvent::Done(id, Err(ZookeeperError::Expired));
                    shared.deliver_event(node, Event::Zookeeper(event), None);
                }
            });
        }
    }
}
