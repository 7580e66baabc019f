//! Extracts record batches from a Produce request, and builds the error parts of its response.

use bytes::Bytes;
use codec::{Piece, Text};
use protocol::ErrorCode;
use protocol::messages::produce::{
    BatchIndexAndErrorMessage, PartitionProduceData, PartitionProduceResponse, ProduceRequest,
    ProduceResponse, TopicProduceResponse,
};
use records::{Batch, BatchError, Compression};
use replicas::partitions::AppendFailure;
use types::{Offset, TopicPartition};

use crate::api::error_map;

/// Maximum number of invalid records per batch that get their own error message.
const ERROR_MESSAGES_MAX: usize = 100;

/// First version that supports zstd (KIP-110).
const ZSTD_VERSION: i16 = 7;

/// Returns a partition's records, which in a decoded request are a single slice of its buffer.
pub(super) fn record_bytes(data: &PartitionProduceData) -> Option<&Bytes> {
    match data.records.as_ref()?.pieces.first()? {
        Piece::Bytes(bytes) => Some(bytes),
        Piece::File(_) => None,
    }
}

/// Returns a partition's batch. From version 3, there must be exactly one.
pub(super) fn single_batch(
    data: &PartitionProduceData,
    version: i16,
) -> Result<Batch, (ErrorCode, String)> {
    let invalid = |message: &str| (ErrorCode::InvalidRecord, message.to_owned());
    let Some(bytes) = record_bytes(data).filter(|bytes| !bytes.is_empty()) else {
        return Err(invalid(
            "a produce request must contain exactly one record batch for each partition, this has \
             none",
        ));
    };
    // As in Kafka, a trailing partial batch is ignored.
    let mut batches = Batch::split_lenient(bytes.clone());
    let to_code =
        |error: records::BatchError| (error_map::batch_error(error.kind()), error.to_string());
    let first = batches
        .next()
        .ok_or_else(|| invalid("the record batch is missing"))?
        .map_err(to_code)?;
    match batches.next() {
        None if version < ZSTD_VERSION && first.header().compression() == Ok(Compression::Zstd) => {
            let message = format!(
                "zstd needs version {ZSTD_VERSION} or later of Produce, but the request has \
                 version {version}"
            );
            Err((ErrorCode::UnsupportedCompressionType, message))
        }
        None => Ok(first),
        Some(Err(error)) => Err(to_code(error)),
        Some(Ok(_)) => Err(invalid(
            "a produce request must contain exactly one record batch for each partition, this has \
             more",
        )),
    }
}

/// Builds a response with an entry for every requested partition.
pub(super) fn response_template(body: &ProduceRequest) -> ProduceResponse {
    let topics = body.topic_data.iter().map(|topic| TopicProduceResponse {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partition_responses: vec![PartitionProduceResponse::default(); topic.partition_data.len()],
    });
    ProduceResponse {
        responses: topics.collect(),
        ..ProduceResponse::default()
    }
}

pub(super) fn error_response(body: &ProduceRequest, error: ErrorCode) -> ProduceResponse {
    let mut response = response_template(body);
    for (topic, requested) in response.responses.iter_mut().zip(&body.topic_data) {
        for (entry, data) in topic
            .partition_responses
            .iter_mut()
            .zip(&requested.partition_data)
        {
            *entry = failed_partition(data.index, error, None);
        }
    }
    response
}

pub(super) fn has_errors(response: &ProduceResponse) -> bool {
    response
        .responses
        .iter()
        .flat_map(|topic| &topic.partition_responses)
        .any(|entry| entry.error_code != 0)
}

pub(super) fn failed_partition(
    index: i32,
    error: ErrorCode,
    message: Option<String>,
) -> PartitionProduceResponse {
    PartitionProduceResponse {
        index,
        error_code: error.code(),
        base_offset: Offset::NONE.0,
        log_append_time_ms: -1,
        log_start_offset: -1,
        error_message: message.map(Text::from),
        ..PartitionProduceResponse::default()
    }
}

pub(super) fn mark_failed(
    result: &mut PartitionProduceResponse,
    error: ErrorCode,
    message: Option<String>,
) {
    if !error.is_none() {
        *result = failed_partition(result.index, error, message);
    }
}

pub(super) fn append_error_response(
    name: &TopicPartition,
    index: i32,
    failure: &AppendFailure,
) -> PartitionProduceResponse {
    let (mut error, message) = error_map::append_error(name, failure);
    if let AppendFailure::Batch(BatchError::LargerThanSegment { .. }) = failure {
        error = ErrorCode::RecordListTooLarge;
    }
    let mut result = failed_partition(index, error, Some(message));
    if let AppendFailure::Batch(batch) = failure {
        let rejected = batch.rejected_records().iter().enumerate();
        let errors = rejected.map(|(at, record)| BatchIndexAndErrorMessage {
            batch_index: record.index,
            // For a record without a message, clients use the partition's error message.
            batch_index_error_message: (at < ERROR_MESSAGES_MAX)
                .then(|| Text::from(record.to_string())),
        });
        result.record_errors = errors.collect();
    }
    result
}

/// Returns whether a response with this error includes the log start offset. As in Kafka, errors
/// that are unrelated to the log's contents omit it.
pub(super) fn has_log_start(error_code: i16) -> bool {
    const ERRORS_WITHOUT_LOG_START: [ErrorCode; 5] = [
        ErrorCode::CorruptMessage,
        ErrorCode::NotLeaderOrFollower,
        ErrorCode::MessageTooLarge,
        ErrorCode::RecordListTooLarge,
        ErrorCode::KafkaStorageError,
    ];
    !ERRORS_WITHOUT_LOG_START
        .iter()
        .any(|error| error.code() == error_code)
}
