//! Encodes the requests of the group workload and decodes the responses.

use std::collections::BTreeMap;

use bytes::Bytes;
use codec::{Frame, Text};
use environment::Endpoint;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use protocol::{ErrorCode, Request, decode_response, encode_request};
use types::BrokerId;

const GROUP: &str = "readers";

/// Returns the highest version of a request that does not require topic IDs.
fn request_version<R: Request>() -> i16 {
    R::KEY.versions().highest.min(match R::NAME {
        "OffsetCommitRequest" | "OffsetFetchRequest" => 9,
        _ => i16::MAX,
    })
}

fn encode<R: Request>(request: &R) -> Frame {
    // The correlation ID is constant because each connection has one request in flight. The
    // requests built here always encode successfully.
    encode_request(request_version::<R>(), 1, Some("consumer"), request).unwrap_or_default()
}

fn decode<R: Request>(response: Bytes) -> Result<R::Response, ErrorCode> {
    let decoded = decode_response::<R>(request_version::<R>(), response);
    decoded
        .map(|(_, response)| response)
        .map_err(|_| ErrorCode::CorruptMessage)
}

fn check_error_code(code: i16) -> Result<(), ErrorCode> {
    match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => Ok(()),
        Some(error) => Err(error),
        None => Err(ErrorCode::UnknownServerError),
    }
}

fn text(text: &str) -> Text {
    Text::from(text)
}

pub(super) fn create_topic(topic: &str, partitions: i32) -> Frame {
    let topic = CreatableTopic {
        name: text(topic),
        num_partitions: partitions,
        replication_factor: -1,
        ..CreatableTopic::default()
    };
    encode(&CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 2000,
        ..CreateTopicsRequest::default()
    })
}

pub(super) fn decode_create_topic(response: Bytes) -> Result<(), ErrorCode> {
    let response = decode::<CreateTopicsRequest>(response)?;
    let topic = response
        .topics
        .first()
        .ok_or(ErrorCode::UnknownServerError)?;
    if topic.error_code == ErrorCode::TopicAlreadyExists.code() {
        Ok(())
    } else {
        check_error_code(topic.error_code)
    }
}

pub(super) fn find_coordinator() -> Frame {
    encode(&FindCoordinatorRequest {
        coordinator_keys: vec![text(GROUP)],
        ..FindCoordinatorRequest::default()
    })
}

pub(super) fn decode_find_coordinator(response: Bytes) -> Result<(BrokerId, Endpoint), ErrorCode> {
    let response = decode::<FindCoordinatorRequest>(response)?;
    let coordinator = response
        .coordinators
        .first()
        .ok_or(ErrorCode::UnknownServerError)?;
    check_error_code(coordinator.error_code)?;
    let port = u16::try_from(coordinator.port).map_err(|_| ErrorCode::UnknownServerError)?;
    Ok((
        BrokerId(coordinator.node_id),
        Endpoint {
            host: coordinator.host.to_string(),
            port,
        },
    ))
}

/// Encodes a consumer protocol subscription to one topic.
fn subscription(topic: &str) -> Bytes {
    let mut bytes = vec![0, 1, 0, 0, 0, 1];
    bytes.extend(u16::try_from(topic.len()).unwrap_or(0).to_be_bytes());
    bytes.extend_from_slice(topic.as_bytes());
    bytes.into()
}

pub(super) fn join(member: &str, topic: &str) -> Frame {
    let range = JoinGroupRequestProtocol {
        name: text("range"),
        metadata: subscription(topic),
    };
    encode(&JoinGroupRequest {
        group_id: text(GROUP),
        session_timeout_ms: 6_000,
        rebalance_timeout_ms: 5_000,
        member_id: text(member),
        protocol_type: text("consumer"),
        protocols: vec![range],
        ..JoinGroupRequest::default()
    })
}

pub(super) struct JoinResult {
    pub(super) member: String,
    pub(super) generation: i32,
    pub(super) members: Vec<String>,
}

/// Decodes a `JoinGroup` response. An error includes the member ID to retry with.
pub(super) fn decode_join(response: Bytes) -> Result<JoinResult, (ErrorCode, String)> {
    let response = decode::<JoinGroupRequest>(response).map_err(|error| (error, String::new()))?;
    check_error_code(response.error_code)
        .map_err(|error| (error, response.member_id.to_string()))?;
    Ok(JoinResult {
        member: response.member_id.to_string(),
        generation: response.generation_id,
        members: response
            .members
            .iter()
            .map(|member| member.member_id.to_string())
            .collect(),
    })
}

pub(super) fn sync(member: &str, generation: i32, assigned: &[(String, String)]) -> Frame {
    let assignments = assigned
        .iter()
        .map(|(member, partitions)| SyncGroupRequestAssignment {
            member_id: text(member),
            assignment: Bytes::copy_from_slice(partitions.as_bytes()),
        });
    encode(&SyncGroupRequest {
        group_id: text(GROUP),
        generation_id: generation,
        member_id: text(member),
        protocol_type: Some(text("consumer")),
        protocol_name: Some(text("range")),
        assignments: assignments.collect(),
        ..SyncGroupRequest::default()
    })
}

pub(super) fn decode_sync(response: Bytes) -> Result<Vec<i32>, ErrorCode> {
    let response = decode::<SyncGroupRequest>(response)?;
    check_error_code(response.error_code)?;
    let partitions = String::from_utf8_lossy(&response.assignment);
    partitions
        .split_whitespace()
        .map(|word| word.parse().map_err(|_| ErrorCode::CorruptMessage))
        .collect()
}

pub(super) fn heartbeat(member: &str, generation: i32) -> Frame {
    encode(&HeartbeatRequest {
        group_id: text(GROUP),
        generation_id: generation,
        member_id: text(member),
        ..HeartbeatRequest::default()
    })
}

pub(super) fn decode_heartbeat(response: Bytes) -> Result<(), ErrorCode> {
    check_error_code(decode::<HeartbeatRequest>(response)?.error_code)
}

pub(super) fn leave(member: &str) -> Frame {
    let member = MemberIdentity {
        member_id: text(member),
        ..MemberIdentity::default()
    };
    encode(&LeaveGroupRequest {
        group_id: text(GROUP),
        members: vec![member],
        ..LeaveGroupRequest::default()
    })
}

pub(super) fn commit(
    member: &str,
    generation: i32,
    topic: &str,
    partition: i32,
    offset: i64,
) -> Frame {
    let partition = OffsetCommitRequestPartition {
        partition_index: partition,
        committed_offset: offset,
        // The offsets are counters, which a loss of records must not limit to the end of the log.
        committed_leader_epoch: i32::MAX,
        ..OffsetCommitRequestPartition::default()
    };
    let topic = OffsetCommitRequestTopic {
        name: text(topic),
        partitions: vec![partition],
        ..OffsetCommitRequestTopic::default()
    };
    encode(&OffsetCommitRequest {
        group_id: text(GROUP),
        generation_id_or_member_epoch: generation,
        member_id: text(member),
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    })
}

pub(super) fn decode_commit(response: Bytes) -> Result<(), ErrorCode> {
    let response = decode::<OffsetCommitRequest>(response)?;
    let partition = response
        .topics
        .first()
        .and_then(|topic| topic.partitions.first());
    check_error_code(partition.ok_or(ErrorCode::UnknownServerError)?.error_code)
}

pub(super) fn fetch_offsets(topic: &str, partitions: i32, require_stable: bool) -> Frame {
    let topic = OffsetFetchRequestTopics {
        name: text(topic),
        partition_indexes: (0..partitions).collect(),
        ..OffsetFetchRequestTopics::default()
    };
    let group = OffsetFetchRequestGroup {
        group_id: text(GROUP),
        topics: Some(vec![topic]),
        ..OffsetFetchRequestGroup::default()
    };
    encode(&OffsetFetchRequest {
        groups: vec![group],
        require_stable,
        ..OffsetFetchRequest::default()
    })
}

pub(super) fn decode_offsets(response: Bytes) -> Result<BTreeMap<i32, i64>, ErrorCode> {
    let response = decode::<OffsetFetchRequest>(response)?;
    let group = response
        .groups
        .first()
        .ok_or(ErrorCode::UnknownServerError)?;
    check_error_code(group.error_code)?;
    let mut offsets = BTreeMap::new();
    for partition in group.topics.iter().flat_map(|topic| &topic.partitions) {
        check_error_code(partition.error_code)?;
        offsets.insert(partition.partition_index, partition.committed_offset);
    }
    Ok(offsets)
}
