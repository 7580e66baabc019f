//! Handles OffsetForLeaderEpoch, with which followers and consumers detect log divergence (KIP-101,
//! KIP-320).

use std::sync::Arc;

use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopicResult,
};
use replicas::Replicas;
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::{LeaderEpoch, PartitionIndex, TopicId};

use crate::api::access::{Operation, Resource, topic_without_acl_check};
use crate::api::error_map;
use crate::api::request::Request;

pub(crate) fn offset_for_leader_epoch(
    shared: &Shared,
    replicas: &Replicas,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: OffsetForLeaderEpochRequest,
) -> Reply {
    let image = shared.image.load();
    let access = request.access(&image);
    let is_broker = access.is_allowed(Operation::ClusterAction, Resource::CLUSTER);
    let topics = body.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|requested| {
            let index = PartitionIndex(requested.partition);
            let resolved = match is_broker {
                true => topic_without_acl_check(&image, &topic.topic)
                    .filter(|resolved| resolved.partition(index).is_some())
                    .ok_or(ErrorCode::UnknownTopicOrPartition),
                false => {
                    let topics = access.topics();
                    topics.by_name_and_partition(&topic.topic, index, Operation::Describe)
                }
            };
            match resolved {
                Ok(resolved) => end_of_epoch(replicas, resolved.id, requested),
                Err(error) => undefined_end_offset(requested, error),
            }
        });
        OffsetForLeaderTopicResult {
            topic: topic.topic.clone(),
            partitions: partitions.collect(),
        }
    });
    let mut response = OffsetForLeaderEpochResponse {
        topics: topics.collect(),
        ..OffsetForLeaderEpochResponse::default()
    };
    if !(is_broker && body.requires_intact_log) {
        return request.reply(&response);
    }
    let (to, image) = (request.to, Arc::clone(&image));
    replicas.offload(cx, move |replicas, cx| {
        for topic in &mut response.topics {
            if let Some(resolved) = topic_without_acl_check(&image, &topic.topic) {
                check_logs(replicas, cx, resolved.id, &mut topic.partitions);
            }
        }
        to.send(&response, cx.out);
    });
    Reply::Later
}

/// Completes the results for a removed replica, which deletes its log if they have no error.
fn check_logs(
    replicas: &Replicas,
    cx: &mut Context<'_>,
    topic: TopicId,
    results: &mut [EpochEndOffset],
) {
    for result in results
        .iter_mut()
        .filter(|it| it.error_code == ErrorCode::None.code())
    {
        match replicas.check_log_intact(cx, topic, PartitionIndex(result.partition)) {
            Ok(last_unclean) => result.last_unclean_epoch = last_unclean.0,
            Err(error) => result.error_code = error.code(),
        }
    }
}

fn end_of_epoch(
    replicas: &Replicas,
    topic: TopicId,
    requested: &OffsetForLeaderPartition,
) -> EpochEndOffset {
    let index = PartitionIndex(requested.partition);
    let Some(hosted) = replicas.partitions.get(topic, index) else {
        return undefined_end_offset(requested, replicas.not_hosted_error(topic, index));
    };
    let mut hosted = hosted.lock();
    if let Err(failure) = hosted.check_epoch(LeaderEpoch(requested.current_leader_epoch)) {
        return undefined_end_offset(requested, error_map::read_error(&failure));
    }
    if !hosted.is_serving_leader() {
        return undefined_end_offset(requested, ErrorCode::NotLeaderOrFollower);
    }
    match hosted.log.end_of_epoch(LeaderEpoch(requested.leader_epoch)) {
        Ok(Some(epoch_end)) => EpochEndOffset {
            partition: requested.partition,
            leader_epoch: epoch_end.epoch.0,
            end_offset: epoch_end.end_offset.0,
            ..EpochEndOffset::default()
        },
        Ok(None) => undefined_end_offset(requested, ErrorCode::None),
        Err(error) => undefined_end_offset(requested, error_map::log_error(&error)),
    }
}

fn undefined_end_offset(requested: &OffsetForLeaderPartition, error: ErrorCode) -> EpochEndOffset {
    EpochEndOffset {
        error_code: error.code(),
        partition: requested.partition,
        ..EpochEndOffset::default()
    }
}
