//! Handles OffsetForLeaderEpoch, with which followers and consumers detect log divergence (KIP-101,
//! KIP-320).

use std::sync::Arc;

use environment::Reply;
use metadata::{PartitionRegistration, Topic};
use partition_log::PartitionLog;
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopicResult, RangeSize,
};
use replicas::Replicas;
use replicas::runtime::context::Context;
use replicas::runtime::offload::QueueFull;
use replicas::runtime::shared::Shared;
use types::{LeaderEpoch, LogVersion, Offset, PartitionIndex, TopicId};

use crate::api::access::{Operation, Resource, topic_without_acl_check};
use crate::api::error_map;
use crate::api::request::Request;

/// The number of requests that may wait for a check of their logs.
const QUEUED_CHECKS_MAX: usize = 4;
/// The maximum number of local offset ranges whose sizes a removed replica gets.
const LOCAL_SIZES_MAX: usize = 256;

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
                Ok(resolved) => end_of_epoch(replicas, resolved, requested, body.replica_id < 0),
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
    let mut partitions = body.topics.iter().flat_map(|it| &it.partitions);
    let is_removal = body.requires_intact_log;
    if !(is_broker && (is_removal || partitions.any(|it| it.end_offset >= 0))) {
        return request.reply(&response);
    }
    let (to, image) = (request.to, Arc::clone(&image));
    let check = move |replicas: &Replicas, cx: &mut Context<'_>| {
        for (topic, requested) in response.topics.iter_mut().zip(&body.topics) {
            let id =
                topic_without_acl_check(&image, &topic.topic).map_or(TopicId::ZERO, |it| it.id);
            for (result, requested) in topic.partitions.iter_mut().zip(&requested.partitions) {
                if result.error_code == ErrorCode::None.code() {
                    *result =
                        compare_log(replicas, cx, (id, requested), is_removal, result.clone())
                            .unwrap_or_else(|error| undefined_end_offset(requested, error));
                }
            }
        }
        to.send(&response, cx.out);
    };
    match replicas
        .removed_logs
        .leader_checks
        .push(replicas, cx, QUEUED_CHECKS_MAX, check)
    {
        Ok(()) => Reply::Later,
        // The sender retries the partitions that are missing from the response.
        Err(QueueFull) => request.reply(&OffsetForLeaderEpochResponse::default()),
    }
}

/// Adds this leader's sizes to the `result` for another replica. The result is undefined if that
/// replica has other records in the requested epoch. Fails unless the leader's log is intact, which
/// is verified only for a removal.
fn compare_log(
    replicas: &Replicas,
    cx: &mut Context<'_>,
    (topic, requested): (TopicId, &OffsetForLeaderPartition),
    is_removal: bool,
    mut result: EpochEndOffset,
) -> Result<EpochEndOffset, ErrorCode> {
    let index = PartitionIndex(requested.partition);
    let hosted = replicas
        .partitions
        .get(topic, index)
        .ok_or(ErrorCode::NotLeaderOrFollower)?;
    if is_removal {
        replicas.check_log_intact(cx, &hosted)?;
    }
    let mut state = hosted
        .lock_unless_stalled()
        .ok_or(ErrorCode::OffsetNotAvailable)?;
    let (log, end) = (&mut state.log, Offset(requested.end_offset));
    let to_code = |error| error_map::log_error(&error);
    if let Ok(crc) = u32::try_from(requested.last_batch_crc)
        && (end > log.log_end_offset()
            || (log.batch_crc_before(end).map_err(to_code)?).is_some_and(|it| it != crc))
    {
        return Ok(undefined_end_offset(requested, ErrorCode::None));
    }
    // A removed replica decides for itself whether compaction explains a difference.
    if !is_removal && log.topic_was_compacted() {
        return Ok(result);
    }
    let end = end.min(Offset(result.end_offset));
    // A removed log may be smaller as a whole, and still have the records of one gap.
    let count_max = if is_removal { LOCAL_SIZES_MAX } else { 1 };
    let mut local = Vec::new();
    for offsets in log.split_at_segments(log.local_start_offset()..end, count_max) {
        local.push((offsets.clone(), log.bytes_in(offsets).map_err(to_code)?));
    }
    let lineage = state.lineage().map_err(to_code)?;
    drop(state);
    let remote = (replicas.remote_sizes(&hosted, &lineage)).ok_or(ErrorCode::OffsetNotAvailable)?;
    let sizes = remote.into_iter().chain(local);
    result.sizes = Vec::from_iter(sizes.map(|(offsets, bytes)| RangeSize {
        start_offset: offsets.start.0,
        end_offset: offsets.end.min(end).0,
        bytes: bytes.cast_signed(),
    }));
    Ok(result)
}

/// Returns where a consumer must resume that has read `epoch`, if that is in an earlier branch. A
/// client detects a truncation only if its position is beyond the end of its epoch (KIP-320).
fn find_common_end(
    log: &mut PartitionLog,
    partition: &PartitionRegistration,
    epoch: LeaderEpoch,
) -> Option<Offset> {
    if epoch >= partition.branch_epoch() {
        return None;
    }
    let end = partition
        .branches
        .common_end(LogVersion::at(epoch), |epoch| {
            let found = log.end_of_epoch(epoch).ok()??;
            Some((found.epoch, found.end_offset))
        })?;
    Some(end.max(log.log_start_offset()))
}

fn end_of_epoch(
    replicas: &Replicas,
    topic: &Topic,
    requested: &OffsetForLeaderPartition,
    is_consumer: bool,
) -> EpochEndOffset {
    let index = PartitionIndex(requested.partition);
    let Some(hosted) = replicas.partitions.get(topic.id, index) else {
        return undefined_end_offset(requested, replicas.not_hosted_error(topic.id, index));
    };
    let mut hosted = hosted.lock();
    if let Err(failure) = hosted.check_epoch(LeaderEpoch(requested.current_leader_epoch)) {
        return undefined_end_offset(requested, error_map::read_error(&failure));
    }
    if !hosted.is_serving_leader() {
        return undefined_end_offset(requested, ErrorCode::NotLeaderOrFollower);
    }
    let epoch = LeaderEpoch(requested.leader_epoch);
    match hosted.log.end_of_epoch(epoch) {
        Ok(Some(epoch_end)) if is_consumer => {
            let common_end = topic
                .partition(index)
                .and_then(|it| find_common_end(&mut hosted.log, it, epoch));
            EpochEndOffset {
                partition: requested.partition,
                leader_epoch: epoch_end.epoch.0,
                end_offset: epoch_end
                    .end_offset
                    .min(common_end.unwrap_or(Offset::MAX))
                    .0,
                ..EpochEndOffset::default()
            }
        }
        Ok(Some(epoch_end)) => EpochEndOffset {
            partition: requested.partition,
            leader_epoch: epoch_end.epoch.0,
            end_offset: epoch_end.end_offset.0,
            log_start_offset: hosted.log.log_start_offset().0,
            starts_after_purge: hosted.log.starts_after_purge(),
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
