//! Handles DeleteRecords, which advances the log start offset (KIP-107). The response waits for all
//! in-sync replicas, so the records cannot reappear after a leader change.

use std::sync::{Arc, Weak};
use std::time::Duration;

use authorizer_core::Change;
use environment::{Output, Reply};
use metadata::internal_topics::{BROKER_WRITTEN_TOPICS, REMOTE_LOG_METADATA};
use protocol::ErrorCode;
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest,
    DeleteRecordsResponse, DeleteRecordsTopicResult,
};
use replica_core::{AckCondition, AckOutcome, ReplicaEffects, Role};
use replicas::Replicas;
use replicas::partitions::{HostedPartition, PartitionState, ReadFailure};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::TimerEvent;
use replicas::runtime::shared::Shared;
use replicas::waiting::{PendingDelete, PendingRequest, Slot, Waiter};
use types::{Now, Offset, PartitionIndex, TopicId};

use crate::api::access::{Operation, Resource};
use crate::api::error_map;
use crate::api::parts::PartitionResult;
use crate::api::request::Request;

/// Special offset that means the high watermark.
const HIGH_WATERMARK_OFFSET: i64 = -1;

pub(crate) fn delete_records(
    shared: &Shared,
    replicas: &Replicas,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: DeleteRecordsRequest,
) -> Reply {
    let image = shared.image.load();
    let pending = Arc::new(PendingRequest::new(
        request.to,
        &request.from.listener,
        response_template(&body),
    ));
    let mut changes = Vec::new();
    for (topic_index, topic) in body.topics.iter().enumerate() {
        for (partition_index, requested) in topic.partitions.iter().enumerate() {
            let index = PartitionIndex(requested.partition_index);
            let topics = request.topics(&image);
            let resolved = topics.by_name_and_partition(&topic.name, index, Operation::Delete);
            let slot = Slot {
                topic: topic_index,
                partition: partition_index,
            };
            let hosted = resolved
                .as_ref()
                .ok()
                .and_then(|it| replicas.partitions.get(it.id, index));
            let is_protected = !hosted.is_some_and(|it| only_skips_missing(&it, requested.offset));
            let result = match resolved {
                Err(error) => Err(error),
                Ok(_) if is_protected && BROKER_WRITTEN_TOPICS.contains(&&*topic.name) => {
                    Err(ErrorCode::InvalidTopicException)
                }
                // Remote segments cannot be read without their entries.
                Ok(_)
                    if is_protected
                        && shared.config.tiering.enabled
                        && &*topic.name == REMOTE_LOG_METADATA =>
                {
                    Err(ErrorCode::PolicyViolation)
                }
                Ok(resolved) => delete_from_partition(
                    replicas,
                    cx,
                    resolved.id,
                    requested,
                    &pending,
                    slot,
                    &mut changes,
                ),
            };
            let (deleted, error) = match result {
                Ok(deleted) => (deleted, ErrorCode::None),
                Err(error) => (PartitionResult::complete(Offset::NONE), error),
            };
            let result = DeleteRecordsPartitionResult {
                partition_index: requested.partition_index,
                low_watermark: deleted.response.0,
                error_code: error.code(),
            };
            pending.record_result(slot, result, deleted.is_waiting);
        }
    }
    request.origin().record_changes(changes);
    match pending.finish_handling() {
        Some(response) => request.reply(&response),
        None => {
            let timeout = Duration::from_millis(u64::try_from(body.timeout_ms).unwrap_or(0));
            let event = TimerEvent::Delete(Arc::downgrade(&pending));
            let at = cx.now.instant + timeout;
            shared.deadlines.schedule(at, event, cx.out);
            Reply::Later
        }
    }
}

/// Returns whether the files of all records below `offset` are missing. Every topic allows deleting
/// such records, because that is how an operator accepts their loss.
fn only_skips_missing(hosted: &HostedPartition, offset: i64) -> bool {
    let log = &hosted.lock().log;
    (log.log_start_offset().next()..=log.missing_prefix_end()).contains(&Offset(offset))
}

/// Deletes records from one partition and adds any deletion to `changes`. Returns the new log start
/// offset and whether the response must wait for the followers.
fn delete_from_partition(
    replicas: &Replicas,
    cx: &mut Context<'_>,
    topic: TopicId,
    requested: &DeleteRecordsPartition,
    pending: &Arc<PendingDelete>,
    slot: Slot,
    changes: &mut Vec<Change>,
) -> Result<PartitionResult<Offset>, ErrorCode> {
    let index = PartitionIndex(requested.partition_index);
    let hosted = replicas
        .partitions
        .get(topic, index)
        .ok_or_else(|| replicas.not_hosted_error(topic, index))?;
    let settings = hosted.lock().settings.topic.clone();
    if !settings.cleanup_policy.delete && !only_skips_missing(&hosted, requested.offset) {
        // As in Kafka, records cannot be deleted from a topic whose cleanup policy is only
        // `compact`.
        return Err(ErrorCode::PolicyViolation);
    }
    let started = hosted.change(cx.now, &mut cx.effects, |hosted| {
        let old_start = hosted.replica.offsets().log_start;
        let deleted = delete_below(hosted, cx.now, requested.offset);
        let started = deleted.map(|below| {
            let (condition, epoch) = (AckCondition::Deleted, hosted.replica.leader_epoch());
            let outcome = hosted.complete_or_wait(condition, below, epoch, || {
                // Register the waiter under the partition lock. Once the lock is released, a
                // follower fetch may complete the wait.
                pending.mark_waiting(slot);
                Waiter::Delete(pending.clone(), slot)
            });
            let is_waiting = outcome == AckOutcome::Waiting;
            (old_start, hosted.replica.offsets().log_start, is_waiting)
        });
        (started, ReplicaEffects::default())
    });
    let (old_start, log_start, is_waiting) =
        started.map_err(|failure| error_map::read_error(&failure))?;
    if log_start > old_start {
        replicas.report_log_start(cx, &hosted);
        let change = Change::of(
            "delete_records",
            Resource::topic(hosted.name.topic.as_str()),
        );
        changes.push(
            change
                .with("partition", index.0)
                .with("before_offset", log_start.0),
        );
    }
    Ok(PartitionResult {
        response: log_start,
        is_waiting,
    })
}

/// Records the outcome for one partition, and sends the response if it was the last.
pub(crate) fn complete_partition(
    pending: &PendingDelete,
    slot: Slot,
    partition: &HostedPartition,
    outcome: AckOutcome,
    out: &mut Vec<Output>,
) {
    let (error, _) = error_map::ack_error(&partition.name, outcome);
    let completed = pending.complete(slot, |result| mark_failed(result, error));
    if let Some(response) = completed {
        pending.to.send(&response, out);
    }
}

/// Responds to a request that has timed out. The records are deleted on the leader, but not yet on
/// every replica.
pub(crate) fn expire(pending: &Weak<PendingDelete>, out: &mut Vec<Output>) {
    let Some(pending) = pending.upgrade() else {
        return;
    };
    let completed = pending.expire(|result| mark_failed(result, ErrorCode::RequestTimedOut));
    if let Some(response) = completed {
        pending.to.send(&response, out);
    }
}

fn mark_failed(result: &mut DeleteRecordsPartitionResult, error: ErrorCode) {
    if !error.is_none() {
        result.error_code = error.code();
        result.low_watermark = Offset::NONE.0;
    }
}

/// Builds a response with an entry for every requested partition.
fn response_template(body: &DeleteRecordsRequest) -> DeleteRecordsResponse {
    let topics = body.topics.iter().map(|topic| DeleteRecordsTopicResult {
        name: topic.name.clone(),
        partitions: vec![DeleteRecordsPartitionResult::default(); topic.partitions.len()],
    });
    DeleteRecordsResponse {
        topics: topics.collect(),
        ..DeleteRecordsResponse::default()
    }
}

/// Advances the local log start offset. Returns `offset` with [`HIGH_WATERMARK_OFFSET`] resolved.
pub(crate) fn delete_below(
    hosted: &mut PartitionState,
    now: Now,
    offset: i64,
) -> Result<Offset, ReadFailure> {
    if !matches!(hosted.replica.role(), Role::Leader(_)) {
        return Err(ReadFailure::NotLeader);
    }
    let offsets = hosted.replica.offsets();
    let below = if offset == HIGH_WATERMARK_OFFSET {
        offsets.high_watermark
    } else {
        Offset(offset)
    };
    if below < Offset::ZERO || below > offsets.high_watermark {
        return Err(hosted.out_of_range());
    }
    if below > offsets.log_start {
        hosted
            .log
            .advance_log_start(below, now)
            .map_err(ReadFailure::Log)?;
        hosted.replica.advance_log_start(below);
    }
    Ok(below)
}
