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
use super::convert::{instance, outcome_of};
use crate::api::access::{Operation, Resource, Topics};
use crate::api::error_map;
use crate::api::request::Request;
use crate::coordinator::Unavailable;

/// First version that returns GROUP_ID_NOT_FOUND instead of ILLEGAL_GENERATION for an unknown
/// group.
const NOT_FOUND_VERSION: i16 = 9;
/// First version that identifies topics by ID.
const TOPIC_ID_VERSION: i16 = 10;

// RENAME local place entry
// RENAME local asked slots
// RENAME local known resolved
// RENAME local at topic_index
// RENAME local partition_at partition_index
// RENAME local found checked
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
        for place in response.topics.iter_mut().flat_map(|it| &mut it.partitions) {
            place.error_code = error.code();
        }
        return request.reply(&response);
    }
    let mut offsets = Vec::new();
    // The position in the response of each entry in `offsets`.
    let mut asked = Vec::new();
    let image = shared.image.load();
    for (at, topic) in body.topics.iter().enumerate() {
        let known = find_topic(request.topics(&image), version, topic);
        for (partition_at, partition) in topic.partitions.iter().enumerate() {
            let index = PartitionIndex(partition.partition_index);
            let slot = Slot {
                topic: at,
                partition: partition_at,
            };
            let found = known.and_then(|known| {
                let exists = known.partition(index).is_some();
                exists
                    .then_some(known)
                    .ok_or(ErrorCode::UnknownTopicOrPartition)
            });
            match found {
                Ok(known) => {
                    asked.push(slot);
                    offsets.push(offset_to_commit(
                        known,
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
        instance: instance(body.group_instance_id.as_ref()),
        generation: Generation(body.generation_id_or_member_epoch),
        retention_ms: (body.retention_time_ms >= 0).then_some(body.retention_time_ms),
        offsets,
    };
    group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| groups.commit(ticket, commit, step),
        move |answer| complete_response(version, response, &asked, answer),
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
// RENAME local known topic_result
fn find_topic<'a>(
    topics: Topics<'a>,
    version: i16,
    requested: &OffsetCommitRequestTopic,
) -> Result<&'a Topic, ErrorCode> {
    let known = match version {
        TOPIC_ID_VERSION.. => topics.by_id(requested.topic_id, Operation::Read),
        _ => topics.by_name(&requested.name, Operation::Read),
    };
    known.map(|topic| &**topic)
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

// RENAME local place entry
fn set_error(response: &mut OffsetCommitResponse, slot: Slot, error: ErrorCode) {
    let topic = response.topics.get_mut(slot.topic);
    if let Some(place) = topic.and_then(|topic| topic.partitions.get_mut(slot.partition)) {
        place.error_code = error.code();
    }
}

// RENAME local place slot
// RENAME local requested slots
fn complete_response(
    version: i16,
    mut response: OffsetCommitResponse,
    requested: &[Slot],
    answer: Result<GroupResponse, Unavailable>,
) -> OffsetCommitResponse {
    let outcome = outcome_of(answer, |answer| match answer {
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
            for (place, outcome) in requested.iter().zip(&outcomes) {
                set_error(&mut response, *place, code(outcome));
            }
        }
        Err(error) => {
            let is_old = error == ErrorCode::GroupIdNotFound && version < NOT_FOUND_VERSION;
            let error = if is_old {
                ErrorCode::IllegalGeneration
            } else {
                error
            };
            for place in requested {
                set_error(&mut response, *place, error);
            }
        }
    }
    response
}
// RENAME all answer result
// RENAME all is_old is_legacy_client
