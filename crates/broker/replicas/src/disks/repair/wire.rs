//! The fetch requests with which a replica reads from another one, and their responses.

use codec::Records;
use environment::CallError;
use protocol::ErrorCode;
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData, ReplicaState,
};
use records::Batch;
use types::{BrokerId, Offset};

use crate::PartitionKey;
use crate::runtime::calls::describe_call_error;

pub(super) type FetchResult = Result<FetchResponse, CallError>;

/// Builds a fetch request that is served like a consumer's. A follower fetch would move the
/// position that the leader tracks.
pub(super) fn repair_request(
    (topic_id, index): PartitionKey,
    offset: Offset,
    max_bytes: i32,
) -> FetchRequest {
    let partition = FetchPartition {
        partition: index.0,
        current_leader_epoch: -1,
        fetch_offset: offset.0,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: max_bytes,
        ..FetchPartition::default()
    };
    FetchRequest {
        replica_state: ReplicaState {
            replica_id: BrokerId::DEBUGGING.0,
            replica_epoch: -1,
        },
        max_wait_ms: 0,
        min_bytes: 0,
        max_bytes,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic_id,
            partitions: vec![partition],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}

pub(super) fn partition_data(result: &FetchResult) -> Option<&PartitionData> {
    let topics = result.iter().flat_map(|it| &it.responses);
    topics.flat_map(|it| &it.partitions).next()
}

pub(super) fn has_error(result: &FetchResult, error: ErrorCode) -> bool {
    partition_data(result).is_some_and(|it| it.error_code == error.code())
}

pub(super) fn decode_batches(result: &FetchResult) -> Result<Vec<Batch>, String> {
    let response = result.as_ref().map_err(|error| {
        let error = describe_call_error(error);
        format!("the other replica did not respond: {error}")
    })?;
    let partition = partition_data(result);
    let code = partition.map_or(response.error_code, |data| data.error_code);
    let Some(data) = partition.filter(|_| code == ErrorCode::None.code()) else {
        let code = ErrorCode::from_code(code).map_or("an unknown error", ErrorCode::name);
        return Err(format!("the other replica returned {code}"));
    };
    let bytes = data.records.clone().map(Records::into_bytes);
    let bytes = bytes.and_then(Result::ok).unwrap_or_default();
    Batch::split_stored(bytes)
        .collect::<Result<_, _>>()
        .map_err(|error| error.to_string())
}
