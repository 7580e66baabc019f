//! InitProducerId: a producer gets its id and epoch. One with a transactional id gets them from its coordinator.

use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use replicas::runtime::context::Context;
use replicas::runtime::return_address::ReturnAddress;
use transaction_core::{InitProducer, Producer};
use types::ProducerEpoch;

use super::convert::{known_to, outcome_of, producer};
use super::{availability, producer_ids};
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;
use crate::broker::Broker;

/// From here on clients know the code for a fenced producer.
const FENCED_VERSION: i16 = 4;

/// A request that may have to wait for producer ids.
#[derive(Debug)]
pub(crate) struct InitProducerId {
    pub(crate) to: ReturnAddress,
    /// What a transactional producer asks of its coordinator.
    transactional: Option<InitProducer>,
}

impl InitProducerId {
    /// There are no producer ids.
    pub(crate) fn fail(&self) -> Reply {
        self.to
            .reply(&failed(ErrorCode::CoordinatorNotAvailable.code()))
    }
}

pub(crate) fn init_producer_id(
    broker: &Broker,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: InitProducerIdRequest,
) -> Reply {
    if let Err(error) = check(broker, request, &body) {
        return request.reply(&failed(error.code()));
    }
    let expected = producer(body.producer_id, body.producer_epoch);
    let is_half = (expected.id == Producer::NONE.id) != (expected.epoch == Producer::NONE.epoch);
    let id = body.transactional_id.as_deref();
    if is_half || id.is_some_and(str::is_empty) {
        return request.reply(&failed(ErrorCode::InvalidRequest.code()));
    }
    if let Some(id) = id
        && let Err(error) = availability::check(broker, request, id)
    {
        return request.reply(&failed(error.code()));
    }
    let transactional = id.map(|id| InitProducer {
        id: id.into(),
        timeout_ms: body.transaction_timeout_ms,
        expected: (expected != Producer::NONE).then_some(expected),
    });
    let request = InitProducerId {
        to: request.to,
        transactional,
    };
    match broker.clients.producer_ids.has_next() {
        true => init_with_ids(broker, cx, request),
        false => producer_ids::wait(broker, cx, request),
    }
}

/// Whether the client may write with a producer id: with its transactional id, else anywhere.
fn check(
    broker: &Broker,
    request: &Request<'_>,
    body: &InitProducerIdRequest,
) -> Result<(), ErrorCode> {
    if let Some(id) = &body.transactional_id {
        let id = Resource::transactional_id(id);
        request.check(broker, Operation::Write, id)?;
        return match body.enable2_pc {
            true => request.check(broker, Operation::TwoPhaseCommit, id),
            false => Ok(()),
        };
    }
    let image = broker.shared.image.load();
    let access = request.access(&image);
    if access.may_with_any_topic(Operation::Write) {
        return Ok(());
    }
    access.check(Operation::IdempotentWrite, Resource::CLUSTER)
}

/// Goes on where there are producer ids.
pub(crate) fn init_with_ids(
    broker: &Broker,
    cx: &mut Context<'_>,
    request: InitProducerId,
) -> Reply {
    let InitProducerId { to, transactional } = request;
    let Some(init) = transactional else {
        let epoch = ProducerEpoch(0);
        return match broker.clients.producer_ids.next() {
            Some(id) => to.reply(&given(Producer { id, epoch })),
            None => producer_ids::wait(broker, cx, InitProducerId { to, transactional }),
        };
    };
    let key = init.id.clone();
    broker.coordinators.transactions.ask(
        cx,
        to,
        key.as_str(),
        |transactions, ticket, step| transactions.init_producer(ticket, init, step),
        move |answer| match outcome_of(answer) {
            Ok(granted) => given(granted.producer),
            Err(error) => failed(known_to(to.version, FENCED_VERSION, error)),
        },
    )
}

fn given(producer: Producer) -> InitProducerIdResponse {
    InitProducerIdResponse {
        producer_id: producer.id.0,
        producer_epoch: producer.epoch.0,
        ..InitProducerIdResponse::default()
    }
}

fn failed(error_code: i16) -> InitProducerIdResponse {
    InitProducerIdResponse {
        error_code,
        producer_epoch: -1,
        ..InitProducerIdResponse::default()
    }
}
