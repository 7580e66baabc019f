//! Handles InitProducerId, which assigns a producer ID and epoch. Transactional producers get them
//! from their coordinator.

use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use transaction_core::{InitProducer, Producer};

use super::availability::{self, RejectedTransactions};
use super::convert::producer;
use super::producer_ids::{InitProducerId, ProducerIdAllocator, error_response};
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

pub(crate) fn init_producer_id(
    shared: &Shared,
    producer_ids: &ProducerIdAllocator,
    rejected_transactions: &RejectedTransactions,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: InitProducerIdRequest,
) -> Reply {
    if let Err(error) = authorize(shared, request, &body) {
        return request.reply(&error_response(error.code()));
    }
    let expected = producer(body.producer_id, body.producer_epoch);
    let is_partially_set =
        (expected.id == Producer::NONE.id) != (expected.epoch == Producer::NONE.epoch);
    let id = body.transactional_id.as_deref();
    if is_partially_set || id.is_some_and(str::is_empty) {
        return request.reply(&error_response(ErrorCode::InvalidRequest.code()));
    }
    if let Some(id) = id
        && let Err(error) =
            availability::check_transaction_support(shared, rejected_transactions, request, id)
    {
        return request.reply(&error_response(error.code()));
    }
    let image = shared.image.load();
    let transactional = id.map(|id| InitProducer {
        id: id.into(),
        timeout_ms: body.transaction_timeout_ms,
        expected_producer: (expected != Producer::NONE).then_some(expected),
        producer_id_min: image.first_producer_id_after_rollback(),
    });
    let request = InitProducerId {
        to: request.to,
        transactional,
    };
    producer_ids.init_producer(cx, request)
}

/// Authorizes the request against its transactional ID. Without one, the client needs WRITE on any
/// topic or IDEMPOTENT_WRITE on the cluster.
fn authorize(
    shared: &Shared,
    request: &Request<'_>,
    body: &InitProducerIdRequest,
) -> Result<(), ErrorCode> {
    if let Some(id) = &body.transactional_id {
        let id = Resource::transactional_id(id);
        request.check(Operation::Write, id)?;
        return match body.enable2_pc {
            true => request.check(Operation::TwoPhaseCommit, id),
            false => Ok(()),
        };
    }
    let image = shared.image.load();
    let access = request.access(&image);
    if access.is_allowed_on_any_topic(Operation::Write) {
        return Ok(());
    }
    access.check(Operation::IdempotentWrite, Resource::CLUSTER)
}
