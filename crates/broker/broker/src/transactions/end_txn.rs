//! Handles EndTxn, which commits or aborts a transaction. The response is sent once the decision is
//! durable, and the markers are written afterwards.

use environment::Reply;
use metadata::internal_topics::TRANSACTION_STATE;
use protocol::ErrorCode;
use protocol::messages::end_txn::{EndTxnRequest, EndTxnResponse};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use transaction_core::{EndTransaction, TransactionVersion};

use super::TransactionCoordinator;
use super::convert::{CoordinatorResult, error_code_for_version, flatten_result, producer};
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

/// First version that supports PRODUCER_FENCED.
const FENCED_VERSION: i16 = 2;
/// First version that bumps the producer epoch after each transaction.
const EPOCH_BUMP_VERSION: i16 = 5;

pub(crate) fn end_txn(
    shared: &Shared,
    txn_coordinator: &TransactionCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: EndTxnRequest,
) -> Reply {
    let id = Resource::transactional_id(&body.transactional_id);
    let allowed = request.check(Operation::Write, id);
    let allowed = match id.name {
        "" => allowed.and(Err(ErrorCode::InvalidRequest)),
        _ => allowed,
    };
    if let Err(error) = allowed {
        return request.reply(&EndTxnResponse {
            error_code: error.code(),
            ..EndTxnResponse::default()
        });
    }
    let version = request.version();
    let producer = producer(body.producer_id, body.producer_epoch);
    let image = shared.image.load();
    let restored_topics = image.topics_restored_since(producer.id);
    let end = EndTransaction {
        id: (&*body.transactional_id).into(),
        producer,
        is_commit: body.committed,
        is_coordinator_restored: restored_topics.iter().any(|it| it == TRANSACTION_STATE),
        restored_topics,
        version: match version {
            EPOCH_BUMP_VERSION.. => TransactionVersion::EPOCH_BUMP,
            _ => TransactionVersion::INITIAL,
        },
    };
    txn_coordinator.submit(
        cx,
        request.to,
        &body.transactional_id,
        |transactions, ticket, step| transactions.end_transaction(ticket, &end, step),
        move |result| build_response(version, result),
    )
}

fn build_response(version: i16, result: CoordinatorResult) -> EndTxnResponse {
    match flatten_result(result) {
        Ok(granted) => EndTxnResponse {
            producer_id: granted.producer.id.0,
            producer_epoch: granted.producer.epoch.0,
            ..EndTxnResponse::default()
        },
        Err(error) => EndTxnResponse {
            error_code: error_code_for_version(version, FENCED_VERSION, error),
            ..EndTxnResponse::default()
        },
    }
}
