//! Handles OffsetCommit. Unknown and unauthorized partitions are rejected individually.

use std::sync::Arc;

use environment::Reply;
use group_core::{Commit, Generation, GroupResponse, OffsetToCommit, PartitionOutcome};
use metadata::Topic;
use protocol::ErrorCode;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestTopic, OffsetCommitResponse,
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use replicas::waiting::Slot;
use types::{LeaderEpoch, Offset, PartitionIndex};

use super::GroupCoordinator;
use super::convert::{extract_outcome, to_instance_id};
use crate::api::access::{Operation, Resource, Topics};
use crate::api::error_map;
use crate::api::request::Request;
use crate::coordinator::Unavailable;

/// First version that returns GROUP_ID_NOT_FOUND instead of ILLEGAL_GENERATION for an unknown
/// group.
const NOT_FOUND_VERSION: i16 = 9;
/// First version that members of a consumer group may use.
const MEMBER_EPOCH_VERSION: i16 = 9;
/// First version that identifies topics by ID.
const TOPIC_ID_VERSION: i16 = 10;

pub(crate) fn offset_commit(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: OffsetCommitRequest,
) -> Reply {
    let version = request.version();
    let mut response = response_template(&body);
    if let Err(error) = request.check(Operation::Read, Resource::group(&body.group_id)) {
        for entry in response.topics.iter_mut().flat_map(|it| &mut it.partitions) {
            entry.error_code = error.code();
        }
        return request.reply(&response);
    }
    let mut offsets = Vec::new();
    // The position in the response of each entry in `offsets`.
    let mut slots = Vec::new();
    let image = shared.image.load();
    for (topic_index, topic) in body.topics.iter().enumerate() {
        let resolved = find_topic(request.topics(&image), version, topic);
        for (partition_index, partition) in topic.partitions.iter().enumerate() {
            let index = PartitionIndex(partition.partition_index);
            let slot = Slot {
                topic: topic_index,
                partition: partition_index,
            };
            let checked = resolved.and_then(|resolved| {
                let exists = resolved.partition(index).is_some();
                exists
                    .then_some(resolved)
                    .ok_or(ErrorCode::UnknownTopicOrPartition)
            });
            match checked {
                Ok(resolved) => {
                    slots.push(slot);
                    offsets.push(offset_to_commit(
                        resolved,
                        index,
                        partition.committed_offset,
                        partition.committed_leader_epoch,
                        partition.committed_metadata.as_deref(),
                    ));
                }
                Err(error) => set_error(&mut response, slot, error),
            }
        }
    }
    if offsets.is_empty() {
        return request.reply(&response);
    }
    let commit = Commit {
        group: (&*body.group_id).into(),
        member: (&*body.member_id).into(),
        instance_id: to_instance_id(body.group_instance_id.as_ref()),
        generation: Generation(body.generation_id_or_member_epoch),
        supports_member_epoch: version >= MEMBER_EPOCH_VERSION,
        retention_ms: (body.retention_time_ms >= 0).then_some(body.retention_time_ms),
        offsets,
    };
    group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| groups.commit(ticket, commit, step),
        move |result| complete_response(version, response, &slots, result),
    )
}

/// Converts an offset from an OffsetCommit or TxnOffsetCommit request.
pub(crate) fn offset_to_commit(
    topic: &Topic,
    partition: PartitionIndex,
    offset: i64,
    leader_epoch: i32,
    metadata: Option<&str>,
) -> OffsetToCommit {
    OffsetToCommit {
        topic: topic.name.clone(),
        topic_id: topic.id,
        partition,
        offset: Offset(offset),
        leader_epoch: LeaderEpoch(leader_epoch.max(-1)),
        metadata: Arc::from(metadata.unwrap_or_default()),
    }
}

/// Looks up and authorizes a topic by name or ID, depending on the version.
fn find_topic<'a>(
    topics: Topics<'a>,
    version: i16,
    requested: &OffsetCommitRequestTopic,
) -> Result<&'a Topic, ErrorCode> {
    let topic_result = match version {
        TOPIC_ID_VERSION.. => topics.by_id(requested.topic_id, Operation::Read),
        _ => topics.by_name(&requested.name, Operation::Read),
    };
    topic_result.map(|topic| &**topic)
}

/// Builds a response with an entry for every requested partition.
fn response_template(body: &OffsetCommitRequest) -> OffsetCommitResponse {
    let topics = body.topics.iter().map(|topic| OffsetCommitResponseTopic {
        // Copy the name, because the response may outlive the request buffer.
        name: topic.name.detached(),
        topic_id: topic.topic_id,
        partitions: topic
            .partitions
            .iter()
            .map(|partition| OffsetCommitResponsePartition {
                partition_index: partition.partition_index,
                ..OffsetCommitResponsePartition::default()
            })
            .collect(),
    });
    OffsetCommitResponse {
        topics: topics.collect(),
        ..OffsetCommitResponse::default()
    }
}

fn set_error(response: &mut OffsetCommitResponse, slot: Slot, error: ErrorCode) {
    let topic = response.topics.get_mut(slot.topic);
    if let Some(entry) = topic.and_then(|topic| topic.partitions.get_mut(slot.partition)) {
        entry.error_code = error.code();
    }
}

fn complete_response(
    version: i16,
    mut response: OffsetCommitResponse,
    slots: &[Slot],
    result: Result<GroupResponse, Unavailable>,
) -> OffsetCommitResponse {
    let outcome = extract_outcome(result, |result| match result {
        GroupResponse::Commit(outcome) => Some(outcome),
        _ => None,
    });
    let code = |outcome: &PartitionOutcome| {
        outcome
            .error
            .map_or(ErrorCode::None, error_map::group_error)
    };
    match outcome {
        Ok(outcomes) => {
            for (slot, outcome) in slots.iter().zip(&outcomes) {
                set_error(&mut response, *slot, code(outcome));
            }
        }
        Err(error) => {
            let is_legacy_client =
                error == ErrorCode::GroupIdNotFound && version < NOT_FOUND_VERSION;
            let error = if is_legacy_client {
                ErrorCode::IllegalGeneration
            } else {
                error
            };
            for slot in slots {
                set_error(&mut response, *slot, error);
            }
        }
    }
    response
}
