//! Builds Fetch and FetchSnapshot requests for the metadata log, and decodes their responses.

use std::time::Duration;

use codec::Text;
use environment::CallError;
use metadata::Record;
use metadata::internal_topics::{CLUSTER_METADATA, CLUSTER_METADATA_ID};
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, ReplicaState,
};
use protocol::messages::fetch_snapshot::FetchSnapshotRequest;
use protocol::messages::fetch_snapshot::request::{PartitionSnapshot, SnapshotId, TopicSnapshot};
use records::Batch;
use replicas::runtime::shared::Shared;
use types::{BrokerId, ControllerEpoch, Offset, Uuid};

/// Maximum decompressed size of a metadata batch. Highwater's controllers write small, uncompressed
/// batches.
const DECOMPRESSED_BYTES_MAX: u64 = 64 << 20;

/// Where the next fetch starts.
#[derive(Clone, Copy, Debug)]
pub(super) struct FetchPosition {
    /// The quorum whose log this is, if the broker has learned of it from ZooKeeper.
    migration_id: Option<Uuid>,
    pub(super) next_offset: Offset,
    /// The epoch of the last applied record.
    pub(super) last_epoch: ControllerEpoch,
    /// The highest known epoch of the active controller.
    pub(super) leader_epoch: ControllerEpoch,
}

impl FetchPosition {
    pub(super) fn start(migration_id: Option<Uuid>, leader_epoch: ControllerEpoch) -> Self {
        Self {
            migration_id,
            next_offset: Offset::ZERO,
            last_epoch: ControllerEpoch(0),
            leader_epoch,
        }
    }
}

/// Returns the replica ID for metadata fetches. If this node is also a controller, the broker
/// fetches as a client: the local controller already uses the node ID, and the broker's fetch
/// offset must not count towards the quorum.
fn metadata_replica_id(shared: &Shared) -> i32 {
    if shared.config.roles.controller && shared.config.zookeeper.is_none() {
        BrokerId::NONE.0
    } else {
        shared.id.0
    }
}

/// Returns a directory ID that no voter has. This node may have been a voter, and Kafka and earlier
/// releases would count a fetch with its real ID, although a broker does not store the log.
fn observer_directory_id(shared: &Shared) -> Uuid {
    Uuid(shared.directory_id.0.map(|byte| !byte))
}

pub(super) fn metadata_fetch_request(
    shared: &Shared,
    position: FetchPosition,
    wait: Duration,
    max_bytes: i32,
) -> FetchRequest {
    let partition = FetchPartition {
        partition: 0,
        current_leader_epoch: position.leader_epoch.0,
        fetch_offset: position.next_offset.0,
        last_fetched_epoch: position.last_epoch.0.max(0),
        log_start_offset: 0,
        partition_max_bytes: max_bytes,
        replica_directory_id: observer_directory_id(shared),
        ..FetchPartition::default()
    };
    let topic = FetchTopic {
        topic: Text::from(CLUSTER_METADATA),
        topic_id: CLUSTER_METADATA_ID,
        partitions: vec![partition],
    };
    FetchRequest {
        cluster_id: shared.cluster_id().map(Text::from),
        replica_state: ReplicaState {
            replica_id: metadata_replica_id(shared),
            replica_epoch: -1,
        },
        max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
        // A controller recognizes a broker by this, and never counts it as a voter.
        min_bytes: i32::from(!wait.is_zero()),
        max_bytes,
        topics: vec![topic],
        // After a rollback, another quorum may have the same addresses. It rejects this ID.
        rack_id: position
            .migration_id
            .map(|id| id.to_string().into())
            .unwrap_or_default(),
        ..FetchRequest::default()
    }
}

pub(super) fn snapshot_request(
    shared: &Shared,
    end_offset: Offset,
    epoch: ControllerEpoch,
    leader_epoch: ControllerEpoch,
    position: usize,
) -> FetchSnapshotRequest {
    let partition = PartitionSnapshot {
        partition: 0,
        current_leader_epoch: leader_epoch.0,
        snapshot_id: SnapshotId {
            end_offset: end_offset.0,
            epoch: epoch.0,
        },
        position: i64::try_from(position).unwrap_or(i64::MAX),
        ..PartitionSnapshot::default()
    };
    let name = Text::from(CLUSTER_METADATA);
    FetchSnapshotRequest {
        cluster_id: shared.cluster_id().map(Text::from),
        replica_id: metadata_replica_id(shared),
        max_bytes: shared.config.quorum.fetch_snapshot_bytes_max,
        topics: vec![TopicSnapshot {
            name,
            partitions: vec![partition],
        }],
    }
}

/// Returns the end offset of the committed metadata log, if the response contains it.
pub(crate) fn metadata_end(call_result: Result<FetchResponse, CallError>) -> Option<Offset> {
    let topic = call_result.ok()?.responses.into_iter().next()?;
    let partition = topic.partitions.into_iter().next()?;
    (partition.error_code == 0 && partition.high_watermark >= 0)
        .then_some(Offset(partition.high_watermark))
}

pub(super) fn decode_records(batch: &Batch) -> Result<Vec<Record>, String> {
    if batch.header().is_control() {
        return Ok(Vec::new());
    }
    batch.verify_crc().map_err(|error| error.to_string())?;
    let records = batch
        .records(DECOMPRESSED_BYTES_MAX)
        .map_err(|error| error.to_string())?;
    records
        .map(|record| {
            let value = record
                .map_err(|error| error.to_string())?
                .value
                .unwrap_or_default();
            Record::decode(value).map_err(|error| error.to_string())
        })
        .collect()
}
