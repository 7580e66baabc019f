//! Conversions for the Fetch (1) and FetchSnapshot (59) APIs on the metadata log.

use std::time::Duration;

use bytes::Bytes;
use codec::Text;
use metadata::HistoryStamp;
use metadata::internal_topics::{CLUSTER_METADATA, CLUSTER_METADATA_ID};
use protocol::ErrorCode;
use protocol::messages::{fetch, fetch_snapshot};
use quorum_core::{
    FetchPlan, FetchRequest, FetchResponse, LogPosition, QuorumError, ReplicaKey, SnapshotChunk,
    SnapshotRequest,
};
use types::{BrokerId, ControllerEpoch, LeaderEpoch, Offset, Uuid};

use super::{
    Voters, decode_node_id, encode_node_id, from_error_code, is_top_level, leader_endpoint,
    to_error_code, to_owned_string, to_text,
};
use crate::embedded::SnapshotPart;
use crate::{FetchedLog, LogFetch};

/// Maximum size of the records in a fetch response, even if the request allows more. A single batch
/// may exceed it.
const RESPONSE_BYTES_MAX: i32 = 8 << 20;

pub(super) fn fetch_request(
    request: &FetchRequest,
    wait: Duration,
    max_bytes: i32,
    epoch_history: Bytes,
) -> fetch::FetchRequest {
    let partition = fetch::request::FetchPartition {
        partition: 0,
        current_leader_epoch: request.leader_epoch.0,
        fetch_offset: request.log_end.offset.0,
        last_fetched_epoch: request.log_end.epoch.0,
        log_start_offset: 0,
        partition_max_bytes: max_bytes,
        replica_directory_id: request.replica.map_or(Uuid::ZERO, |it| it.directory),
        ..fetch::request::FetchPartition::default()
    };
    let topic = fetch::request::FetchTopic {
        topic: Text::EMPTY,
        topic_id: CLUSTER_METADATA_ID,
        partitions: vec![partition],
    };
    fetch::FetchRequest {
        cluster_id: to_text(&request.cluster_id),
        replica_state: fetch::request::ReplicaState {
            replica_id: encode_node_id(request.replica.map(|it| it.id)),
            replica_epoch: -1,
        },
        max_wait_ms: i32::try_from(wait.as_millis().max(1)).unwrap_or(i32::MAX),
        min_bytes: 0,
        max_bytes,
        topics: vec![topic],
        epoch_history,
        ..fetch::FetchRequest::default()
    }
}

pub(super) fn read_fetch_response(
    response: fetch::FetchResponse,
) -> (FetchResponse, Option<Bytes>) {
    let top_level_error = from_error_code(response.error_code);
    let partition = response.responses.into_iter().next();
    let partition = partition.and_then(|topic| topic.partitions.into_iter().next());
    let Some(partition) = partition else {
        let rejected = FetchResponse {
            epoch: LeaderEpoch::NONE,
            leader: None,
            error: Some(top_level_error.unwrap_or(QuorumError::Invalid)),
            high_watermark: None,
            diverging: None,
            snapshot: None,
            has_records: false,
        };
        return (rejected, None);
    };
    let position = |epoch: i32, offset: i64| {
        (epoch >= 0 && offset >= 0).then_some(LogPosition {
            epoch: LeaderEpoch(epoch),
            offset: Offset(offset),
        })
    };
    let records = partition
        .records
        .unwrap_or_default()
        .into_bytes()
        .unwrap_or_default();
    let high_watermark = partition.high_watermark;
    let response = FetchResponse {
        epoch: LeaderEpoch(partition.current_leader.leader_epoch),
        leader: decode_node_id(partition.current_leader.leader_id),
        error: top_level_error.or(from_error_code(partition.error_code)),
        high_watermark: (high_watermark >= 0).then_some(Offset(high_watermark)),
        diverging: position(
            partition.diverging_epoch.epoch,
            partition.diverging_epoch.end_offset,
        ),
        snapshot: position(
            partition.snapshot_id.epoch,
            partition.snapshot_id.end_offset,
        ),
        has_records: !records.is_empty(),
    };
    (response, Some(records))
}

pub(super) fn snapshot_request(
    request: &SnapshotRequest,
    max_bytes: i32,
) -> fetch_snapshot::FetchSnapshotRequest {
    use fetch_snapshot::request::{PartitionSnapshot, SnapshotId, TopicSnapshot};
    let partition = PartitionSnapshot {
        partition: 0,
        current_leader_epoch: request.leader_epoch.0,
        snapshot_id: SnapshotId {
            end_offset: request.snapshot.offset.0,
            epoch: request.snapshot.epoch.0,
        },
        position: i64::try_from(request.position).unwrap_or(i64::MAX),
        replica_directory_id: request.replica.directory,
    };
    fetch_snapshot::FetchSnapshotRequest {
        cluster_id: to_text(&request.cluster_id),
        replica_id: request.replica.id.0,
        max_bytes,
        topics: vec![TopicSnapshot {
            name: CLUSTER_METADATA.into(),
            partitions: vec![partition],
        }],
    }
}

/// Returns the snapshot request and its byte limit, or `None` if the request is malformed or not
/// for the metadata log.
#[must_use]
pub fn read_snapshot_request(
    request: &fetch_snapshot::FetchSnapshotRequest,
) -> Option<(SnapshotRequest, u64)> {
    let [topic] = request.topics.as_slice() else {
        return None;
    };
    let [partition] = topic.partitions.as_slice() else {
        return None;
    };
    let snapshot = &partition.snapshot_id;
    let is_metadata_log = topic.name.as_str() == CLUSTER_METADATA && partition.partition == 0;
    let position = u64::try_from(partition.position).ok()?;
    let bytes_max = u64::try_from(request.max_bytes).ok()?;
    is_metadata_log.then(|| {
        let parsed = SnapshotRequest {
            cluster_id: to_owned_string(&request.cluster_id),
            replica: ReplicaKey {
                id: BrokerId(request.replica_id),
                directory: partition.replica_directory_id,
            },
            leader_epoch: LeaderEpoch(partition.current_leader_epoch),
            snapshot: LogPosition {
                epoch: LeaderEpoch(snapshot.epoch),
                offset: Offset(snapshot.end_offset),
            },
            position,
        };
        (parsed, bytes_max)
    })
}

pub(super) fn read_snapshot_response(
    response: fetch_snapshot::FetchSnapshotResponse,
) -> (SnapshotChunk, Option<Bytes>) {
    let top_level_error = from_error_code(response.error_code);
    let partition = response.topics.into_iter().next();
    let partition = partition.and_then(|topic| topic.partitions.into_iter().next());
    let Some(partition) = partition else {
        let rejected = SnapshotChunk {
            epoch: LeaderEpoch::NONE,
            leader: None,
            error: Some(top_level_error.unwrap_or(QuorumError::Invalid)),
            size: 0,
            position: 0,
            len: 0,
        };
        return (rejected, None);
    };
    let bytes = partition.unaligned_records.into_bytes().unwrap_or_default();
    let chunk = SnapshotChunk {
        epoch: LeaderEpoch(partition.current_leader.leader_epoch),
        leader: decode_node_id(partition.current_leader.leader_id),
        error: top_level_error.or(from_error_code(partition.error_code)),
        size: u64::try_from(partition.size).unwrap_or(0),
        position: u64::try_from(partition.position).unwrap_or(0),
        len: bytes.len() as u64,
    };
    (chunk, Some(bytes))
}

/// A parsed Fetch request for the metadata log.
#[derive(Clone, Debug)]
pub struct MetadataFetchRequest {
    pub fetch: LogFetch,
    /// Maximum time to wait for records before responding.
    pub max_wait: Duration,
    /// The metadata that a running broker has applied.
    pub stamp: Option<HistoryStamp>,
    /// Topic name and ID from the request, echoed in the response.
    topic: (Text, Uuid),
}

/// Parses a Fetch request. Returns `None` unless it is for the metadata log and nothing else.
#[must_use]
pub fn read_fetch_request(
    request: &fetch::FetchRequest,
    version: i16,
) -> Option<MetadataFetchRequest> {
    let [topic] = request.topics.as_slice() else {
        return None;
    };
    let [partition] = topic.partitions.as_slice() else {
        return None;
    };
    let is_metadata_log = if version >= 13 {
        topic.topic_id == CLUSTER_METADATA_ID
    } else {
        topic.topic.as_str() == CLUSTER_METADATA
    };
    if !is_metadata_log || partition.partition != 0 {
        return None;
    }
    let replica = if version >= 15 {
        request.replica_state.replica_id
    } else {
        request.replica_id
    };
    let bytes = request
        .max_bytes
        .min(partition.partition_max_bytes)
        .clamp(1, RESPONSE_BYTES_MAX);
    let directory = partition.replica_directory_id;
    let parsed = FetchRequest {
        cluster_id: to_owned_string(&request.cluster_id),
        replica: decode_node_id(replica).map(|id| ReplicaKey { id, directory }),
        // Controllers and Kafka's nodes always wait without a minimum size. The brokers of all
        // Highwater releases either set a minimum or do not wait.
        stores_log: request.min_bytes == 0 && request.max_wait_ms > 0,
        leader_epoch: LeaderEpoch(partition.current_leader_epoch),
        log_end: LogPosition {
            epoch: LeaderEpoch(partition.last_fetched_epoch),
            offset: Offset(partition.fetch_offset),
        },
    };
    Some(MetadataFetchRequest {
        fetch: LogFetch {
            recorded_directory: None,
            request: parsed,
            history: Bytes::copy_from_slice(&request.epoch_history),
            bytes_max: u64::from(bytes.unsigned_abs()),
        },
        max_wait: Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0)),
        stamp: HistoryStamp::parse(&request.history_stamp),
        topic: (topic.topic.detached(), topic.topic_id),
    })
}

#[must_use]
pub fn fetch_response(
    request: &MetadataFetchRequest,
    fetched: FetchedLog,
    voters: &Voters,
) -> fetch::FetchResponse {
    use fetch::response::{
        EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
        SnapshotId,
    };
    let high_watermark = fetched.high_watermark.unwrap_or(Offset::NONE).0;
    let mut partition = PartitionData {
        partition_index: 0,
        high_watermark,
        last_stable_offset: high_watermark,
        log_start_offset: fetched.log_start_offset.0,
        current_leader: LeaderIdAndEpoch {
            leader_id: encode_node_id(fetched.leader),
            leader_epoch: fetched.epoch.0,
        },
        records: Some(fetched.records),
        ..PartitionData::default()
    };
    match fetched.outcome {
        FetchPlan::Read { .. } => {}
        FetchPlan::Diverging(end) => {
            partition.diverging_epoch = EpochEndOffset {
                epoch: end.epoch.0,
                end_offset: end.offset.0,
            };
        }
        FetchPlan::Snapshot(snapshot) => {
            partition.snapshot_id = SnapshotId {
                end_offset: snapshot.offset.0,
                epoch: snapshot.epoch.0,
            };
        }
        FetchPlan::Rejected(error) if is_top_level(error) => {
            let error_code = to_error_code(error).code();
            return fetch::FetchResponse {
                error_code,
                epoch_history: fetched.history,
                ..fetch::FetchResponse::default()
            };
        }
        FetchPlan::Rejected(error) => partition.error_code = to_error_code(error).code(),
    }
    let (topic, topic_id) = request.topic.clone();
    let endpoint = leader_endpoint(fetched.leader, voters);
    let endpoint = endpoint.map(|(node_id, host, port)| NodeEndpoint {
        node_id,
        host,
        port: i32::from(port),
        rack: None,
    });
    fetch::FetchResponse {
        responses: vec![FetchableTopicResponse {
            topic,
            topic_id,
            partitions: vec![partition],
        }],
        node_endpoints: endpoint.into_iter().collect(),
        epoch_history: fetched.history,
        ..fetch::FetchResponse::default()
    }
}

#[must_use]
pub fn snapshot_response(
    request: &SnapshotRequest,
    part: Result<SnapshotPart, QuorumError>,
    leader: (ControllerEpoch, Option<BrokerId>),
    voters: &Voters,
) -> fetch_snapshot::FetchSnapshotResponse {
    use fetch_snapshot::response::{
        LeaderIdAndEpoch, NodeEndpoint, PartitionSnapshot, SnapshotId, TopicSnapshot,
    };
    let (epoch, leader) = leader;
    let mut partition = PartitionSnapshot {
        index: 0,
        snapshot_id: SnapshotId {
            end_offset: request.snapshot.offset.0,
            epoch: request.snapshot.epoch.0,
        },
        current_leader: LeaderIdAndEpoch {
            leader_id: encode_node_id(leader),
            leader_epoch: epoch.0,
        },
        position: i64::try_from(request.position).unwrap_or(i64::MAX),
        ..PartitionSnapshot::default()
    };
    match part {
        Ok(part) => {
            partition.size = i64::try_from(part.size).unwrap_or(i64::MAX);
            partition.unaligned_records = part.bytes;
        }
        Err(error) if is_top_level(error) => {
            return snapshot_error_response(to_error_code(error));
        }
        Err(error) => partition.error_code = to_error_code(error).code(),
    }
    let endpoint = leader_endpoint(leader, voters);
    let endpoint = endpoint.map(|(node_id, host, port)| NodeEndpoint {
        node_id,
        host,
        port,
    });
    fetch_snapshot::FetchSnapshotResponse {
        topics: vec![TopicSnapshot {
            name: CLUSTER_METADATA.into(),
            partitions: vec![partition],
        }],
        node_endpoints: endpoint.into_iter().collect(),
        ..fetch_snapshot::FetchSnapshotResponse::default()
    }
}

/// Builds a FetchSnapshot response with a top-level error.
#[must_use]
pub fn snapshot_error_response(error: ErrorCode) -> fetch_snapshot::FetchSnapshotResponse {
    fetch_snapshot::FetchSnapshotResponse {
        error_code: error.code(),
        ..fetch_snapshot::FetchSnapshotResponse::default()
    }
}
