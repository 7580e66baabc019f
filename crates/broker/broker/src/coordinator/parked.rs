//! The requests that wait for a result from one coordinator.

use std::collections::BTreeMap;

use coordinator_core::Ticket;
use environment::{Output, Reply, RequestId};

use super::Unavailable;

/// Builds the reply from a coordinator's result. Returns [`Reply::Later`] while other parts of the
/// request are outstanding.
type ReplyBuilder<A> = Box<dyn FnOnce(Result<A, Unavailable>) -> Reply + Send>;

pub(super) struct ParkedRequests<A> {
    last_ticket: u64,
    requests: BTreeMap<Ticket, (RequestId, ReplyBuilder<A>)>,
}

impl<A> ParkedRequests<A> {
    pub(super) fn new() -> Self {
        Self {
            last_ticket: 0,
            requests: BTreeMap::new(),
        }
    }

    pub(super) fn park(&mut self, request: RequestId, respond: ReplyBuilder<A>) -> Ticket {
        self.last_ticket += 1;
        let ticket = Ticket(self.last_ticket);
        self.requests.insert(ticket, (request, respond));
        ticket
    }

    /// Sends a response for each result. The reply to the `current` request is returned instead of
    /// being sent.
    pub(super) fn respond(
        &mut self,
        results: Vec<(Ticket, A)>,
        current: Option<Ticket>,
        out: &mut Vec<Output>,
    ) -> Reply {
        let mut current_reply = Reply::Later;
        for (ticket, result) in results {
            let Some((request, respond)) = self.requests.remove(&ticket) else {
                continue;
            };
            let reply = respond(Ok(result));
            if Some(ticket) == current {
                current_reply = reply;
            } else {
                send_reply(request, reply, out);
            }
        }
        current_reply
    }

    pub(super) fn fail_all(self, reason: Unavailable, out: &mut Vec<Output>) {
        for (request, respond) in self.requests.into_values() {
            send_reply(request, respond(Err(reason)), out);
        }
    }
}

fn send_reply(request: RequestId, reply: Reply, out: &mut Vec<Output>) {
    if !matches!(reply, Reply::Later) {
        out.push(Output::Reply(request, reply));
    }
}
