//! Producer ids: handed out from blocks that the controller gives (KIP-730), to producers without a transactional id and to
//! coordinators of transactions.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use super::availability::RefusedTransactions;
use environment::{CallError, ConnectionId, Output, Reply};
use protocol::messages::allocate_producer_ids::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse,
};
use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::sync::Mutex;
use types::{BrokerEpoch, BrokerId, ProducerId};

use super::init_producer_id::{InitProducerId, init_with_ids};
use crate::broker::Broker;

/// The block in use and who waits for the next, under a leaf lock; the transactional ids that got none.
#[derive(Debug, Default)]
pub(crate) struct ProducerIds {
    state: Mutex<State>,
    pub(super) refused: RefusedTransactions,
}

#[derive(Debug, Default)]
struct State {
    block: Range<i64>,
    asking: bool,
    /// Somebody needed an id who does not wait here.
    missed: bool,
    waiting: VecDeque<InitProducerId>,
}

impl ProducerIds {
    /// A client hung up.
    pub(crate) fn forget(&self, connection: ConnectionId) {
        let mut state = locked(&self.state);
        state
            .waiting
            .retain(|request| request.to.id.connection != connection);
    }

    pub(crate) fn next(&self) -> Option<ProducerId> {
        locked(&self.state).block.next().map(ProducerId)
    }

    /// Whether there is an id at this moment.
    pub(crate) fn has_next(&self) -> bool {
        !locked(&self.state).block.is_empty()
    }

    /// The ids for one coordinator.
    pub(crate) fn source(self: Arc<Self>) -> Source {
        Source(self)
    }
}

/// Gives a coordinator ids.
#[derive(Debug)]
pub(crate) struct Source(Arc<ProducerIds>);

impl transaction_core::ProducerIds for Source {
    fn next(&mut self) -> Option<ProducerId> {
        let next = self.0.next();
        if next.is_none() {
            locked(&self.0.state).missed = true;
        }
        next
    }
}

/// Has a request go on when there are producer ids.
pub(crate) fn wait(broker: &Broker, cx: &mut Context<'_>, request: InitProducerId) -> Reply {
    locked(&broker.clients.producer_ids.state)
        .waiting
        .push_back(request);
    ask_for_block(broker, cx);
    Reply::Later
}

/// Asks for a block if a coordinator has needed an id in vain.
pub(crate) fn refill(broker: &Broker, cx: &mut Context<'_>) {
    let missed = std::mem::take(&mut locked(&broker.clients.producer_ids.state).missed);
    if missed && !broker.clients.producer_ids.has_next() {
        ask_for_block(broker, cx);
    }
}

fn ask_for_block(broker: &Broker, cx: &mut Context<'_>) {
    if std::mem::replace(&mut locked(&broker.clients.producer_ids.state).asking, true) {
        return;
    }
    let broker_epoch = broker
        .shared
        .controllers
        .broker_epoch()
        .unwrap_or(BrokerEpoch::NONE)
        .0;
    let request = AllocateProducerIdsRequest {
        broker_id: broker.shared.id.0,
        broker_epoch,
    };
    let to = broker.shared.controllers.update_request();
    let controller = to.node;
    broker
        .calls
        .ask(cx, to, request, move |broker, cx, answer| {
            on_block(broker, cx, controller, answer);
        });
}

fn on_block(
    broker: &Broker,
    cx: &mut Context<'_>,
    controller: BrokerId,
    answer: Result<AllocateProducerIdsResponse, CallError>,
) {
    let block = match answer {
        Ok(response) if response.error_code == 0 => {
            let len = i64::from(response.producer_id_len);
            response.producer_id_start..response.producer_id_start.saturating_add(len)
        }
        _ => {
            broker.shared.controllers.not_active(controller, None);
            0..0
        }
    };
    // Clients ask again by themselves; they must not wait for a controller that is not there.
    let is_failed = block.is_empty();
    let waiting = {
        let mut state = locked(&broker.clients.producer_ids.state);
        state.asking = false;
        state.block = block;
        std::mem::take(&mut state.waiting)
    };
    for request in waiting {
        let to = request.to;
        let reply = match is_failed {
            true => request.fail(),
            false => init_with_ids(broker, cx, request),
        };
        if !matches!(reply, Reply::Later) {
            cx.out.push(Output::Reply(to.id, reply));
        }
    }
}
