//! Builders for group requests at all protocol versions.

use std::time::{Duration, Instant};

use bytes::Bytes;
use codec::Text;
use protocol::Uuid;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};

use crate::Failure;
use crate::clients::wire::Connection;

/// The single-partition topic for which the groups commit offsets.
pub(super) const TOPIC: &str = "wire";
/// A topic ID that does not exist.
const UNKNOWN_TOPIC_ID: Uuid = Uuid::from_u128(0x1234_5678_0000_0000_9999_0000_0000_0001);
/// First version of OffsetCommit and OffsetFetch that identifies topics by ID.
const TOPIC_ID_VERSION: i16 = 10;

pub(super) fn text(text: &str) -> Text {
    Text::from(text)
}

/// Creates the topic, waits for it and for a group coordinator, and returns the topic ID.
pub(super) fn create_topic(bootstrap: &str) -> Result<Uuid, Failure> {
    let mut connection = Connection::open(bootstrap)?;
    let topic = CreatableTopic {
        name: text(TOPIC),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let create = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 10_000,
        validate_only: false,
    };
    connection.call(7, &create)?;
    let find = FindCoordinatorRequest {
        coordinator_keys: vec![text("any")],
        ..FindCoordinatorRequest::default()
    };
    let name = MetadataRequestTopic {
        name: Some(text(TOPIC)),
        ..MetadataRequestTopic::default()
    };
    let metadata = MetadataRequest {
        topics: Some(vec![name]),
        ..MetadataRequest::default()
    };
    let start = Instant::now();
    while start.elapsed() < Duration::from_secs(20) {
        let coordinator = connection.call(4, &find)?;
        let reported = connection.call(12, &metadata)?;
        let topic = reported
            .topics
            .first()
            .filter(|topic| topic.error_code == 0 && !topic.partitions.is_empty());
        if let (Some(topic), Some(0)) = (
            topic,
            coordinator
                .coordinators
                .first()
                .map(|coordinator| coordinator.error_code),
        ) {
            return Ok(topic.topic_id);
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    Err("timed out waiting for the topic and the coordinator".into())
}

/// Returns a serialized consumer subscription to [`TOPIC`].
fn subscription() -> Bytes {
    let mut bytes = vec![0, 1, 0, 0, 0, 1, 0, 4];
    bytes.extend_from_slice(TOPIC.as_bytes());
    bytes.extend_from_slice(&[0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0]);
    bytes.into()
}

pub(super) fn join(group: &str, member: &str) -> JoinGroupRequest {
    let range = JoinGroupRequestProtocol {
        name: text("range"),
        metadata: subscription(),
    };
    JoinGroupRequest {
        group_id: text(group),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 3_000,
        member_id: text(member),
        protocol_type: text("consumer"),
        protocols: vec![range],
        ..JoinGroupRequest::default()
    }
}

/// Builds a SyncGroup request with the leader's assignments. Versions 5 and later include the
/// protocol.
pub(super) fn sync(
    version: i16,
    group: &str,
    member: &str,
    generation: i32,
    member_assignments: &[(&str, &str)],
) -> SyncGroupRequest {
    let assignments =
        member_assignments
            .iter()
            .map(|(member, assignment)| SyncGroupRequestAssignment {
                member_id: text(member),
                assignment: Bytes::copy_from_slice(assignment.as_bytes()),
            });
    SyncGroupRequest {
        group_id: text(group),
        generation_id: generation,
        member_id: text(member),
        protocol_type: (version >= 5).then(|| text("consumer")),
        protocol_name: (version >= 5).then(|| text("range")),
        assignments: assignments.collect(),
        ..SyncGroupRequest::default()
    }
}

pub(super) fn heartbeat(group: &str, member: &str, generation: i32) -> HeartbeatRequest {
    HeartbeatRequest {
        group_id: text(group),
        generation_id: generation,
        member_id: text(member),
        ..HeartbeatRequest::default()
    }
}

/// Builds a LeaveGroup request from member IDs and instance IDs. Versions before 3 carry only the
/// last member.
pub(super) fn leave(
    version: i16,
    group: &str,
    members: &[(&str, Option<&str>)],
) -> LeaveGroupRequest {
    let identities = members.iter().map(|(member, instance)| MemberIdentity {
        member_id: text(member),
        group_instance_id: instance.map(text),
        reason: None,
    });
    let batched = version >= 3;
    LeaveGroupRequest {
        group_id: text(group),
        member_id: if batched {
            Text::EMPTY
        } else {
            members
                .last()
                .map(|(member, _)| text(member))
                .unwrap_or_default()
        },
        members: if batched {
            identities.collect()
        } else {
            Vec::new()
        },
    }
}

/// Builds an OffsetCommit request for one partition. A `topic` of `None` refers to a missing topic.
pub(super) fn commit(
    version: i16,
    topic: Option<Uuid>,
    (group, member, generation): (&str, &str, i32),
    (partition, offset, metadata): (i32, i64, &str),
) -> OffsetCommitRequest {
    let by_id = version >= TOPIC_ID_VERSION;
    let name = if topic.is_some() { TOPIC } else { "missing" };
    let partition = OffsetCommitRequestPartition {
        partition_index: partition,
        committed_offset: offset,
        committed_metadata: Some(text(metadata)),
        ..OffsetCommitRequestPartition::default()
    };
    let topic = OffsetCommitRequestTopic {
        name: if by_id { Text::EMPTY } else { text(name) },
        topic_id: if by_id {
            topic.unwrap_or(UNKNOWN_TOPIC_ID)
        } else {
            Uuid::ZERO
        },
        partitions: vec![partition],
    };
    OffsetCommitRequest {
        group_id: text(group),
        generation_id_or_member_epoch: generation,
        member_id: text(member),
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    }
}

/// Builds an OffsetFetch request. If `partitions` is `None`, it requests all committed offsets.
pub(super) fn fetch(
    version: i16,
    topic: Option<Uuid>,
    group: &str,
    partitions: Option<&[i32]>,
) -> OffsetFetchRequest {
    let by_id = version >= TOPIC_ID_VERSION;
    let name = if topic.is_some() { TOPIC } else { "missing" };
    if version < 8 {
        let topics = partitions.map(|partitions| {
            vec![OffsetFetchRequestTopic {
                name: text(name),
                partition_indexes: partitions.to_vec(),
            }]
        });
        return OffsetFetchRequest {
            group_id: text(group),
            topics,
            ..OffsetFetchRequest::default()
        };
    }
    let topics = partitions.map(|partitions| {
        vec![OffsetFetchRequestTopics {
            name: if by_id { Text::EMPTY } else { text(name) },
            topic_id: if by_id {
                topic.unwrap_or(UNKNOWN_TOPIC_ID)
            } else {
                Uuid::ZERO
            },
            partition_indexes: partitions.to_vec(),
        }]
    });
    let group = OffsetFetchRequestGroup {
        group_id: text(group),
        topics,
        ..OffsetFetchRequestGroup::default()
    };
    OffsetFetchRequest {
        groups: vec![group],
        require_stable: version == 9,
        ..OffsetFetchRequest::default()
    }
}

pub(super) fn delete_offset(group: &str, topic: &str, partition: i32) -> OffsetDeleteRequest {
    let partitions = vec![OffsetDeleteRequestPartition {
        partition_index: partition,
    }];
    let topics = vec![OffsetDeleteRequestTopic {
        name: text(topic),
        partitions,
    }];
    OffsetDeleteRequest {
        group_id: text(group),
        topics,
    }
}
