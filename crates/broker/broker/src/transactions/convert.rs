//! Conversions and checks shared by the transaction API handlers.

use protocol::ErrorCode;
use transaction_core::{Producer, TransactionError, TransactionSuccess};
use types::{PartitionIndex, ProducerEpoch, ProducerId, TopicName, TopicPartition};

use crate::api::access::{Operation, Resource};
use crate::api::error_map;
use crate::api::request::Request;
use crate::coordinator::Unavailable;

pub(super) type CoordinatorResult =
    Result<Result<TransactionSuccess, TransactionError>, Unavailable>;

pub(super) fn producer(id: i64, epoch: i16) -> Producer {
    Producer {
        id: ProducerId(id),
        epoch: ProducerEpoch(epoch),
    }
}

pub(super) fn partition(topic: &TopicName, index: i32) -> TopicPartition {
    TopicPartition {
        topic: topic.clone(),
        partition: PartitionIndex(index),
    }
}

/// Checks that the client may commit a group's offsets in its transaction.
pub(super) fn authorize_offset_commit(
    request: &Request<'_>,
    transactional_id: &str,
    group_id: &str,
) -> Result<(), ErrorCode> {
    let id = Resource::transactional_id(transactional_id);
    request.check(Operation::Write, id)?;
    request.check(Operation::Read, Resource::group(group_id))
}

/// Flattens a coordinator's result and maps failures to error codes.
pub(super) fn flatten_result(result: CoordinatorResult) -> Result<TransactionSuccess, ErrorCode> {
    let result = result.map_err(Unavailable::error_code)?;
    result.map_err(error_map::transaction_error)
}

/// Returns the code for `error`, replacing PRODUCER_FENCED with INVALID_PRODUCER_EPOCH in versions
/// below `fenced_version`.
pub(super) fn error_code_for_version(version: i16, fenced_version: i16, error: ErrorCode) -> i16 {
    match error {
        ErrorCode::ProducerFenced if version < fenced_version => {
            ErrorCode::InvalidProducerEpoch.code()
        }
        error => error.code(),
    }
}
