//! Handles OffsetDelete, which removes a group's offsets for topics that it is not subscribed to
//! (KIP-496).

use std::collections::BTreeMap;

use authorizer_core::Change;
use codec::Text;
use environment::Reply;
use group_core::{DeleteOffsets, GroupResponse, PartitionOutcome};
use protocol::ErrorCode;
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteResponse, OffsetDeleteResponsePartition,
    OffsetDeleteResponseTopic,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::{PartitionIndex, TopicName};

use super::GroupCoordinator;
use super::convert::extract_outcome;
use super::deletion_audit::DeletionAudit;
use crate::api::access::{Operation, Resource};
use crate::api::error_map;
use crate::api::request::Request;

pub(crate) fn offset_delete(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: OffsetDeleteRequest,
) -> Reply {
    if let Err(error) = request.check(Operation::Delete, Resource::group(&body.group_id)) {
        return request.reply(&OffsetDeleteResponse {
            error_code: error.code(),
            ..OffsetDeleteResponse::default()
        });
    }
    let image = shared.image.load();
    let mut rejected = Vec::new();
    let mut deleted: Vec<(TopicName, Vec<PartitionIndex>)> = Vec::new();
    for topic in &body.topics {
        let topics = request.topics(&image);
        let resolved = topics.by_name(&topic.name, Operation::Read);
        let mut to_delete = Vec::new();
        let mut unknown = Vec::new();
        for partition in &topic.partitions {
            let index = PartitionIndex(partition.partition_index);
            match resolved.map(|resolved| resolved.partition(index)) {
                Ok(Some(_)) => to_delete.push(index),
                Ok(None) => {
                    unknown.push(partition_result(index, ErrorCode::UnknownTopicOrPartition))
                }
                Err(error) => unknown.push(partition_result(index, error)),
            }
        }
        if !unknown.is_empty() {
            rejected.push(OffsetDeleteResponseTopic {
                name: topic.name.detached(),
                partitions: unknown,
            });
        }
        if let Some(resolved) = resolved.ok().filter(|_| !to_delete.is_empty()) {
            deleted.push((resolved.name.clone(), to_delete));
        }
    }
    let delete = DeleteOffsets {
        group: (&*body.group_id).into(),
        topics: deleted,
    };
    let (requested, audit) = (delete.clone(), DeletionAudit::new(request));
    let started = audit.clone();
    group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| {
            started.mark_started();
            groups.delete_offsets(ticket, &delete, step);
        },
        move |result| {
            let outcome = extract_outcome(result, |result| match result {
                GroupResponse::DeleteOffsets(outcome) => Some(outcome),
                _ => None,
            });
            audit_deletion(&audit, &requested, &outcome);
            build_response(rejected, outcome)
        },
    )
}

fn audit_deletion(
    audit: &DeletionAudit,
    requested: &DeleteOffsets,
    outcome: &Result<Vec<PartitionOutcome>, ErrorCode>,
) {
    let change = |topic: &TopicName, partition: PartitionIndex| {
        Change::of("delete_offset", Resource::group(requested.group.as_str()))
            .with("topic", topic)
            .with("partition", partition.0)
    };
    match outcome {
        Ok(outcomes) => {
            let deleted = outcomes.iter().filter(|it| it.error.is_none());
            audit.finish(
                ErrorCode::None,
                deleted.map(|it| change(&it.topic, it.partition)),
            );
        }
        Err(error) => {
            let changes = requested.topics.iter().flat_map(|(topic, partitions)| {
                partitions.iter().map(|partition| change(topic, *partition))
            });
            audit.finish(*error, changes);
        }
    }
}

fn partition_result(partition: PartitionIndex, error: ErrorCode) -> OffsetDeleteResponsePartition {
    OffsetDeleteResponsePartition {
        partition_index: partition.0,
        error_code: error.code(),
    }
}

fn build_response(
    rejected: Vec<OffsetDeleteResponseTopic>,
    outcome: Result<Vec<PartitionOutcome>, ErrorCode>,
) -> OffsetDeleteResponse {
    let outcomes = match outcome {
        Ok(outcomes) => outcomes,
        Err(error) => {
            return OffsetDeleteResponse {
                error_code: error.code(),
                ..OffsetDeleteResponse::default()
            };
        }
    };
    let mut topics: BTreeMap<Text, Vec<OffsetDeleteResponsePartition>> = BTreeMap::new();
    for topic in rejected {
        topics
            .entry(topic.name)
            .or_default()
            .extend(topic.partitions);
    }
    for outcome in outcomes {
        let error = outcome
            .error
            .map_or(ErrorCode::None, error_map::group_error);
        let topic = topics
            .entry(Text::from(outcome.topic.as_str()))
            .or_default();
        topic.push(partition_result(outcome.partition, error));
    }
    let topics = topics
        .into_iter()
        .map(|(name, partitions)| OffsetDeleteResponseTopic { name, partitions });
    OffsetDeleteResponse {
        topics: topics.collect(),
        ..OffsetDeleteResponse::default()
    }
}
