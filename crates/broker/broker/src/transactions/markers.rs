//! Sends transaction markers from the local coordinators to the partition leaders, and reports the
//! results back. The leader is looked up again for each attempt.

use std::collections::BTreeMap;
use std::sync::Arc;

use codec::Text;
use environment::CallError;
use metadata::Image;
use protocol::ErrorCode;
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerTopic,
    WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use replicas::runtime::calls::{CallIds, Calls, LANE_MARKERS};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use transaction_core::{LogPosition, Marker, MarkerOutcome, MarkerResult, WrittenMarker};
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicPartition};

use super::TransactionCoordinator;
use crate::coordinator::Leadership;

/// A marker and the coordinator that is waiting for its result.
type PendingMarker = (Leadership, Marker);

/// Sends WriteTxnMarkers requests for the transaction coordinators on this broker.
pub(crate) struct MarkerSender {
    shared: Arc<Shared>,
    txn_coordinator: Arc<TransactionCoordinator>,
    pub(crate) calls: Calls<Self>,
}

impl MarkerSender {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        txn_coordinator: &Arc<TransactionCoordinator>,
        calls: &CallIds,
    ) -> Self {
        Self {
            shared: Arc::clone(shared),
            txn_coordinator: Arc::clone(txn_coordinator),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
        }
    }

    pub(super) fn send(&self, cx: &mut Context<'_>, markers: Vec<PendingMarker>) {
        let image = self.shared.image.load_full();
        let mut by_leader: BTreeMap<BrokerId, Vec<PendingMarker>> = BTreeMap::new();
        let mut local_results: Vec<(Leadership, MarkerResult)> = Vec::new();
        for (leadership, marker) in markers {
            let mut partitions: BTreeMap<BrokerId, Vec<TopicPartition>> = BTreeMap::new();
            let mut outcomes = Vec::new();
            for partition in &marker.partitions {
                match find_leader(&image, partition) {
                    Ok(leader) => partitions
                        .entry(leader)
                        .or_default()
                        .push(partition.clone()),
                    Err(outcome) => outcomes.push((partition.clone(), outcome)),
                }
            }
            if !outcomes.is_empty() {
                local_results.push((leadership, marker_result(&marker, outcomes)));
            }
            for (leader, partitions) in partitions {
                let marker = Marker {
                    partitions,
                    ..marker.clone()
                };
                by_leader
                    .entry(leader)
                    .or_default()
                    .push((leadership, marker));
            }
        }
        self.report_results(cx, local_results);
        for (leader, markers) in by_leader {
            self.send_to_leader(cx, &image, leader, markers);
        }
    }

    fn send_to_leader(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        leader: BrokerId,
        markers: Vec<PendingMarker>,
    ) {
        let timeout = self.shared.config.request_timeout;
        let target = self
            .shared
            .broker_target(image, leader, LANE_MARKERS, timeout);
        let Some(target) = target else {
            return self.on_response(cx, markers, Err(CallError::Refused));
        };
        let request = WriteTxnMarkersRequest {
            markers: markers.iter().map(to_wire_marker).collect(),
            keeps_positions: true,
        };
        self.calls
            .send(cx, target, request, move |this, cx, response| {
                this.on_response(cx, markers, response);
            });
    }

    fn on_response(
        &self,
        cx: &mut Context<'_>,
        markers: Vec<PendingMarker>,
        call_result: Result<WriteTxnMarkersResponse, CallError>,
    ) {
        let errors = call_result.map(collect_errors).unwrap_or_default();
        let results = markers.into_iter().map(|(leadership, marker)| {
            let mut written = Vec::new();
            let partitions = marker.partitions.iter();
            let outcomes = partitions.map(|partition| {
                let mut errors = errors.get(&marker.producer.id.0).into_iter().flatten();
                let error = errors.find(|it| {
                    *it.topic == *partition.topic.as_str() && it.partition == partition.partition.0
                });
                written.extend(error.and_then(|it| it.written));
                let outcome = match error {
                    Some(error) => marker_outcome(&marker, partition, error.code),
                    None => MarkerOutcome::Retry,
                };
                (partition.clone(), outcome)
            });
            let outcomes = outcomes.collect();
            (
                leadership,
                MarkerResult {
                    written,
                    ..marker_result(&marker, outcomes)
                },
            )
        });
        self.report_results(cx, results.collect());
    }

    fn report_results(&self, cx: &mut Context<'_>, results: Vec<(Leadership, MarkerResult)>) {
        let mut by_leadership: BTreeMap<Leadership, Vec<MarkerResult>> = BTreeMap::new();
        for (leadership, result) in results {
            by_leadership.entry(leadership).or_default().push(result);
        }
        for (leadership, results) in by_leadership {
            self.txn_coordinator
                .write_in_epoch(cx, leadership, |transactions, step| {
                    transactions.on_marker_results(&results, step);
                });
        }
    }
}

/// Returns the partition's leader, or else the marker's outcome: a deleted partition needs no
/// marker, and one without a leader is retried.
fn find_leader(image: &Image, partition: &TopicPartition) -> Result<BrokerId, MarkerOutcome> {
    let topic = image.topic(partition.topic.as_str());
    let registration = topic.and_then(|topic| topic.partition(partition.partition));
    let registration = registration.ok_or(MarkerOutcome::Deleted)?;
    match registration.has_leader() {
        true => Ok(registration.leader),
        false => Err(MarkerOutcome::Retry),
    }
}

fn to_wire_marker((leadership, marker): &PendingMarker) -> WritableTxnMarker {
    let mut topics: Vec<WritableTxnMarkerTopic> = Vec::new();
    for partition in &marker.partitions {
        match topics.last_mut() {
            Some(topic) if *topic.name == *partition.topic.as_str() => {
                topic.partition_indexes.push(partition.partition.0);
            }
            _ => topics.push(WritableTxnMarkerTopic {
                name: Text::from(partition.topic.as_str()),
                partition_indexes: vec![partition.partition.0],
            }),
        }
    }
    WritableTxnMarker {
        producer_id: marker.producer.id.0,
        producer_epoch: marker.producer.epoch.0,
        transaction_result: marker.is_commit,
        topics,
        decided_at: marker.decided_at.0,
        coordinator_epoch: leadership.epoch.0,
        transaction_version: i8::try_from(marker.version.0).unwrap_or(i8::MAX),
    }
}

/// The error codes of a response, by producer ID.
type ErrorsByProducer = BTreeMap<i64, Vec<PartitionError>>;

struct PartitionError {
    topic: Text,
    partition: i32,
    code: i16,
    written: Option<WrittenMarker>,
}

fn collect_errors(response: WriteTxnMarkersResponse) -> ErrorsByProducer {
    let mut errors = ErrorsByProducer::new();
    for marker in response.markers {
        let producer_errors = errors.entry(marker.producer_id).or_default();
        for topic in marker.topics {
            let partitions = topic.partitions.iter();
            producer_errors.extend(partitions.map(|partition| PartitionError {
                topic: topic.name.clone(),
                partition: partition.partition_index,
                code: partition.error_code,
                written: written_marker(partition),
            }));
        }
    }
    errors
}

fn written_marker(result: &WritableTxnMarkerPartitionResult) -> Option<WrittenMarker> {
    (result.error_code == 0 && !result.topic_id.is_zero()).then_some(WrittenMarker {
        partition: (result.topic_id, PartitionIndex(result.partition_index)),
        position: LogPosition {
            leader_epoch: LeaderEpoch(result.leader_epoch),
            offset: Offset(result.offset),
        },
        first: LogPosition {
            leader_epoch: LeaderEpoch(result.first_epoch),
            offset: Offset(result.first_offset),
        },
    })
}

fn marker_outcome(marker: &Marker, partition: &TopicPartition, error: i16) -> MarkerOutcome {
    match ErrorCode::from_code(error) {
        Some(ErrorCode::None) => MarkerOutcome::Written,
        // A newer producer epoch has written to the partition, so no open transaction is left for
        // this marker to end.
        Some(ErrorCode::InvalidProducerEpoch) => {
            tracing::warn!(
                transactional_id = %marker.id, %partition,
                "a newer producer has written to a partition of a transaction that was ending"
            );
            MarkerOutcome::Written
        }
        _ => MarkerOutcome::Retry,
    }
}

fn marker_result(marker: &Marker, outcomes: Vec<(TopicPartition, MarkerOutcome)>) -> MarkerResult {
    MarkerResult {
        id: marker.id.clone(),
        decision: marker.decision(),
        is_late: marker.is_late,
        outcomes,
        written: Vec::new(),
    }
}
