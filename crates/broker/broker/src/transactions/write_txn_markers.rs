//! Handles WriteTxnMarkers, with which a transaction coordinator writes commit or abort markers to
//! a transaction's partitions.

use std::sync::{Arc, Weak};

use coordinator_core::{Producer, TransactionEnd};
use environment::{Output, Reply};
use group_core::GroupResponse;
use metadata::Image;
use metadata::internal_topics::CONSUMER_OFFSETS;
use protocol::ErrorCode;
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WriteTxnMarkersRequest,
};
use replica_core::AckOutcome;
use replicas::Replicas;
use replicas::partitions::{HostedPartition, Marker};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::TimerEvent;
use replicas::runtime::shared::{ImageView, Shared};
use replicas::waiting::{MarkerResults, PendingMarkers, Slot, Waiter};
use types::{PartitionIndex, ProducerEpoch, ProducerId, Timestamp};

use crate::api::access::{Operation, Resource, topic_without_acl_check};
use crate::api::error_map;
use crate::api::parts::PartitionResult;
use crate::api::request::Request;
use crate::groups::GroupCoordinator;
use crate::groups::convert::extract_outcome;

/// First `transaction.version` level in which markers carry a bumped producer epoch.
const EPOCH_BUMP_VERSION: i8 = 2;

pub(crate) fn write_txn_markers(
    shared: &Shared,
    replicas: &Replicas,
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: WriteTxnMarkersRequest,
) -> Reply {
    let image = shared.image.load();
    let access = request.access(&image);
    // As in Kafka, ALTER on the cluster also suffices, so that operators can abort hanging
    // transactions.
    if !access.is_allowed(Operation::Alter, Resource::CLUSTER)
        && let Err(error) = access.check(Operation::ClusterAction, Resource::CLUSTER)
    {
        return request.reply(&MarkerResults::rejected(body, error).into_response());
    }
    let markers = MarkerResults::new(body.clone());
    let pending = PendingMarkers::new(request.to, &request.from.listener, markers);
    let pending = Arc::new(pending);
    let writer = MarkerWriter {
        replicas,
        group_coordinator,
        request,
        image: &image,
        pending: &pending,
        sender_keeps_positions: body.keeps_positions,
    };
    let mut partition = 0;
    for requested in &body.markers {
        let marker = to_marker(requested);
        for topic in &requested.topics {
            for &index in &topic.partition_indexes {
                let slot = Slot {
                    topic: 0,
                    partition,
                };
                partition += 1;
                if let Err(error) =
                    writer.write(cx, &marker, &topic.name, PartitionIndex(index), slot)
                {
                    let result = WritableTxnMarkerPartitionResult {
                        error_code: error.code(),
                        ..Default::default()
                    };
                    pending.record_result(slot, result, false);
                }
            }
        }
    }
    match pending.finish_handling() {
        Some(markers) => request.reply(&markers.into_response()),
        None => {
            let event = TimerEvent::Markers(Arc::downgrade(&pending));
            let at = cx.now.instant + shared.config.request_timeout;
            shared.deadlines.schedule(at, event, cx.out);
            Reply::Later
        }
    }
}

fn to_marker(requested: &WritableTxnMarker) -> Marker {
    Marker {
        producer_id: ProducerId(requested.producer_id),
        producer_epoch: ProducerEpoch(requested.producer_epoch),
        is_epoch_bumped: requested.transaction_version >= EPOCH_BUMP_VERSION,
        coordinator_epoch: requested.coordinator_epoch,
        committed: requested.transaction_result,
        decided_at: Timestamp(requested.decided_at),
    }
}

/// The state shared by all markers of a request.
struct MarkerWriter<'a> {
    replicas: &'a Replicas,
    group_coordinator: &'a GroupCoordinator,
    request: &'a Request<'a>,
    image: &'a Image,
    pending: &'a Arc<PendingMarkers>,
    /// False for Kafka, earlier releases and operators, which know no outcome to wait for.
    sender_keeps_positions: bool,
}

impl MarkerWriter<'_> {
    /// Writes one marker, and records its provisional result.
    fn write(
        &self,
        cx: &mut Context<'_>,
        marker: &Marker,
        topic: &str,
        index: PartitionIndex,
        slot: Slot,
    ) -> Result<(), ErrorCode> {
        if marker.producer_id < ProducerId(0) || marker.producer_epoch < ProducerEpoch(0) {
            return Err(ErrorCode::InvalidRequest);
        }
        let resolved = topic_without_acl_check(self.image, topic);
        let hosted = resolved.and_then(|resolved| self.replicas.partitions.get(resolved.id, index));
        if let (Some(resolved), None) = (resolved, &hosted) {
            self.replicas.deferred_logs.request((resolved.id, index));
        }
        let hosted = hosted.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let position = hosted
            .marker_position(marker.producer_id)
            .filter(|it| !(it.awaits_outcome && self.sender_keeps_positions))
            .ok_or(ErrorCode::NotLeaderOrFollower)?;
        let result = if position.first.is_none()
            && self.replicas.awaits_original(&hosted, position.offset)
        {
            // After any write, the log would be preferred to its original.
            hosted.skip_marker(marker);
            PartitionResult::complete(ErrorCode::None)
        } else if topic == CONSUMER_OFFSETS {
            self.write_via_group_coordinator(cx, marker, index, slot);
            PartitionResult::waiting(ErrorCode::None)
        } else {
            self.append(cx, marker, &hosted, slot)
        };
        let (first_epoch, first_offset) = position
            .first
            .unwrap_or((position.leader_epoch, position.offset));
        let response = WritableTxnMarkerPartitionResult {
            partition_index: index.0,
            error_code: result.response.code(),
            topic_id: hosted.topic_id(),
            leader_epoch: position.leader_epoch.0,
            offset: position.offset.0,
            first_offset: first_offset.0,
            first_epoch: first_epoch.0,
        };
        self.pending
            .record_result(slot, response, result.is_waiting);
        Ok(())
    }

    fn append(
        &self,
        cx: &mut Context<'_>,
        marker: &Marker,
        hosted: &Arc<HostedPartition>,
        slot: Slot,
    ) -> PartitionResult<ErrorCode> {
        let waiter = || {
            // Register the waiter under the partition lock. Once the lock is released, a follower
            // fetch on another thread may complete the wait.
            self.pending.mark_waiting(slot);
            Waiter::Markers(Arc::clone(self.pending), slot)
        };
        let view = ImageView(self.image);
        match hosted.append_marker(cx.now, marker, waiter, &view, &mut cx.effects) {
            Ok(appended) if appended.outcome == AckOutcome::Waiting => {
                PartitionResult::waiting(ErrorCode::None)
            }
            Ok(appended) => {
                let (error, _) = error_map::ack_error(&hosted.name, appended.outcome);
                PartitionResult::complete(error)
            }
            Err(failure) => {
                if let replicas::partitions::AppendFailure::Log(error) = &failure {
                    cx.effects.note_disk_failure(hosted, error);
                }
                let (error, message) = error_map::append_error(&hosted.name, &failure);
                tracing::debug!(partition = %hosted.name, producer_id = %marker.producer_id,
                    "cannot end a transaction: {message}");
                PartitionResult::complete(error)
            }
        }
    }

    /// Writes a marker to `__consumer_offsets` through the group coordinator, which must apply or
    /// discard the transaction's pending offsets.
    fn write_via_group_coordinator(
        &self,
        cx: &mut Context<'_>,
        marker: &Marker,
        index: PartitionIndex,
        slot: Slot,
    ) {
        let end = TransactionEnd {
            producer: Producer {
                id: marker.producer_id,
                epoch: marker.producer_epoch,
            },
            is_epoch_bumped: marker.is_epoch_bumped,
            coordinator_epoch: marker.coordinator_epoch,
            committed: marker.committed,
            decided_at: marker.decided_at,
        };
        self.pending.mark_waiting(slot);
        let pending = Arc::clone(self.pending);
        let to = self.request.to;
        let reply = self.group_coordinator.submit_to_partition(
            cx,
            to,
            index,
            |groups, ticket, step| groups.end_transaction(ticket, end, step),
            move |result| {
                let outcome = extract_outcome(result, |result| match result {
                    GroupResponse::EndTransaction(outcome) => Some(outcome),
                    _ => None,
                });
                let error = outcome.err().map_or(ErrorCode::None, to_partition_error);
                let markers = pending.complete(slot, |it| it.error_code = error.code());
                markers.map(MarkerResults::into_response)
            },
        );
        debug_assert!(
            matches!(reply, Reply::Later),
            "the request cannot complete before all its partitions are added"
        );
    }
}

/// Maps group coordinator errors to NOT_LEADER_OR_FOLLOWER, because the transaction coordinator
/// addresses partition leaders.
fn to_partition_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::CoordinatorNotAvailable
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::NotCoordinator => ErrorCode::NotLeaderOrFollower,
        other => other,
    }
}

/// Records the outcome for one marker, and sends the response if it was the last.
pub(crate) fn complete_marker(
    pending: &PendingMarkers,
    slot: Slot,
    partition: &HostedPartition,
    outcome: AckOutcome,
    out: &mut Vec<Output>,
) {
    let (error, _) = error_map::ack_error(&partition.name, outcome);
    let result = pending.complete(slot, |it| it.error_code = error.code());
    if let Some(markers) = result {
        pending.to.send(&markers.into_response(), out);
    }
}

/// Responds to a request that has timed out. The markers have been appended and may still be
/// committed.
pub(crate) fn expire(pending: &Weak<PendingMarkers>, out: &mut Vec<Output>) {
    let Some(pending) = pending.upgrade() else {
        return;
    };
    if let Some(markers) = pending.expire(|it| it.error_code = ErrorCode::RequestTimedOut.code()) {
        pending.to.send(&markers.into_response(), out);
    }
}
