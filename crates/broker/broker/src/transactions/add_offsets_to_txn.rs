//! Handles AddOffsetsToTxn, which adds a group's `__consumer_offsets` partition to a transaction.

use environment::Reply;
use metadata::internal_topics::CONSUMER_OFFSETS;
use protocol::ErrorCode;
use protocol::messages::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use transaction_core::{AddPartitions, TransactionVersion};
use types::{TopicName, TopicPartition};

use super::TransactionCoordinator;
use super::convert::{
    CoordinatorResult, authorize_offset_commit, error_code_for_version, flatten_result, producer,
};
use crate::api::request::Request;
use crate::coordinator::partition_for_key;
use crate::discovery::{Discovery, topic_creation};

/// First version that supports PRODUCER_FENCED.
const FENCED_VERSION: i16 = 2;

pub(crate) fn add_offsets_to_txn(
    shared: &Shared,
    discovery: &Discovery,
    txn_coordinator: &TransactionCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: AddOffsetsToTxnRequest,
) -> Reply {
    let version = request.version();

    if let Err(error) = authorize_offset_commit(request, &body.transactional_id, &body.group_id) {
        return request.reply(&error_response(version, error));
    }
    let image = shared.image.load();
    let offsets = request.topics(&image).internal_topic(CONSUMER_OFFSETS);
    let error = match offsets {
        _ if body.transactional_id.is_empty() => ErrorCode::InvalidRequest,
        None => {
            // The consumer may read from another cluster.
            topic_creation::create_internal_topic(discovery, cx, CONSUMER_OFFSETS);
            ErrorCode::CoordinatorNotAvailable
        }
        Some(_) => ErrorCode::None,
    };
    let Some(offsets) = offsets.filter(|_| error == ErrorCode::None) else {
        return request.reply(&error_response(version, error));
    };
    let add = AddPartitions {
        id: (&*body.transactional_id).into(),
        producer: producer(body.producer_id, body.producer_epoch),
        partitions: vec![TopicPartition {
            topic: TopicName::trusted(CONSUMER_OFFSETS),
            partition: partition_for_key(&body.group_id, offsets.partition_count()),
        }],
        // Only older clients send this request. For newer ones, the group coordinator adds the
        // partition.
        version: TransactionVersion::INITIAL,
    };
    txn_coordinator.submit(
        cx,
        request.to,
        &body.transactional_id,
        |transactions, ticket, step| transactions.add_partitions(ticket, add, step),
        move |result| build_response(version, result),
    )
}

fn build_response(version: i16, result: CoordinatorResult) -> AddOffsetsToTxnResponse {
    error_response(
        version,
        flatten_result(result).err().unwrap_or(ErrorCode::None),
    )
}

fn error_response(version: i16, error: ErrorCode) -> AddOffsetsToTxnResponse {
    AddOffsetsToTxnResponse {
        error_code: error_code_for_version(version, FENCED_VERSION, error),
        ..AddOffsetsToTxnResponse::default()
    }
}
