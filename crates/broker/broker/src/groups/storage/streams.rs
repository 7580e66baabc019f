//! The format of streams groups: record types 17 and 19 to 23. All keys and values have version 0.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Reader, Text};
use group_core::streams::{
    Endpoint, InternalTopic, StreamsAssignment, StreamsEpoch, StreamsMember, StreamsRecord, TaskId,
    TaskState, Tasks, Topology,
};
use group_core::{GroupEpoch, GroupId, GroupRecord, MemberId, TargetMetadata};
use protocol::records::CoordinatorKey;
use protocol::records::group::streams_group_current_member_assignment::{
    self as current, StreamsGroupCurrentMemberAssignmentKey as CurrentKey,
    StreamsGroupCurrentMemberAssignmentValue as CurrentValue,
};
use protocol::records::group::streams_group_member_metadata::{
    self as member, StreamsGroupMemberMetadataKey as MemberKey,
    StreamsGroupMemberMetadataValue as MemberValue,
};
use protocol::records::group::streams_group_metadata::{
    self as epoch, StreamsGroupMetadataKey as EpochKey, StreamsGroupMetadataValue as EpochValue,
};
use protocol::records::group::streams_group_target_assignment_member::{
    self as target, StreamsGroupTargetAssignmentMemberKey as TargetKey,
    StreamsGroupTargetAssignmentMemberValue as TargetValue,
};
use protocol::records::group::streams_group_target_assignment_metadata::{
    StreamsGroupTargetAssignmentMetadataKey as TargetEpochKey,
    StreamsGroupTargetAssignmentMetadataValue as TargetEpochValue,
};
use protocol::records::group::streams_group_topology::{
    self as topology, StreamsGroupTopologyKey as TopologyKey,
    StreamsGroupTopologyValue as TopologyValue,
};
use types::{Timestamp, TopicName};

use super::{EncodedRecord, decode_pair, encode_pair};
use crate::groups::convert::{instance_text, shared_str, to_instance_id};
use crate::groups::streams_convert::{
    by_subtopology, from_wire_pairs, from_wire_tasks, from_wire_topology, tasks_of, to_wire_pairs,
    to_wire_tasks,
};

pub(super) fn encode(
    group: &GroupId,
    record: &StreamsRecord,
) -> Result<EncodedRecord, EncodeError> {
    let group_id = Text::from(group.as_str());
    match record {
        StreamsRecord::Epoch(value) => {
            encode_pair(&EpochKey { group_id }, value.as_ref().map(epoch_value))
        }
        StreamsRecord::Member(member, value) => {
            let member_id = member.as_str().into();
            encode_pair(
                &MemberKey {
                    group_id,
                    member_id,
                },
                value.as_deref().map(member_value),
            )
        }
        StreamsRecord::TargetEpoch(value) => {
            let value = value.map(|it| TargetEpochValue {
                assignment_epoch: it.epoch.0,
                assignment_timestamp: it.timestamp.0,
            });
            encode_pair(&TargetEpochKey { group_id }, value)
        }
        StreamsRecord::Target(member, value) => {
            let member_id = member.as_str().into();
            encode_pair(
                &TargetKey {
                    group_id,
                    member_id,
                },
                value.as_deref().map(target_value),
            )
        }
        StreamsRecord::Current(member, value) => {
            let member_id = member.as_str().into();
            encode_pair(
                &CurrentKey {
                    group_id,
                    member_id,
                },
                value.as_deref().map(current_value),
            )
        }
        StreamsRecord::Inputs(value) => encode_pair(
            &TopologyKey { group_id },
            value.as_deref().map(topology_value),
        ),
    }
}

/// Decodes a record whose type has been read from `key`. Returns `None` for any other record type.
pub(super) fn decode(
    record_type: i16,
    key: &mut Reader,
    value: Option<Bytes>,
) -> Result<Option<GroupRecord>, DecodeError> {
    let (group_id, record) = match record_type {
        EpochKey::TYPE => {
            let (key, value) = decode_pair::<EpochKey>(key, value)?;
            (key.group_id, StreamsRecord::Epoch(value.map(streams_epoch)))
        }
        MemberKey::TYPE => {
            let (key, value) = decode_pair::<MemberKey>(key, value)?;
            (
                key.group_id,
                StreamsRecord::Member(MemberId::new(&key.member_id), value.map(streams_member)),
            )
        }
        TargetEpochKey::TYPE => {
            let (key, value) = decode_pair::<TargetEpochKey>(key, value)?;
            let value = value.map(|it| TargetMetadata {
                epoch: GroupEpoch(it.assignment_epoch),
                timestamp: Timestamp(it.assignment_timestamp),
            });
            (key.group_id, StreamsRecord::TargetEpoch(value))
        }
        TargetKey::TYPE => {
            let (key, value) = decode_pair::<TargetKey>(key, value)?;
            (
                key.group_id,
                StreamsRecord::Target(MemberId::new(&key.member_id), value.map(target_tasks)),
            )
        }
        CurrentKey::TYPE => {
            let (key, value) = decode_pair::<CurrentKey>(key, value)?;
            (
                key.group_id,
                StreamsRecord::Current(MemberId::new(&key.member_id), value.map(assignment)),
            )
        }
        TopologyKey::TYPE => {
            let (key, value) = decode_pair::<TopologyKey>(key, value)?;
            (
                key.group_id,
                StreamsRecord::Inputs(value.map(|it| from_wire_topology!(it))),
            )
        }
        _ => return Ok(None),
    };
    let group = GroupId::new(&group_id);
    Ok(Some(GroupRecord::Streams { group, record }))
}

fn epoch_value(value: &StreamsEpoch) -> EpochValue {
    EpochValue {
        epoch: value.epoch.0,
        metadata_hash: value.metadata_hash,
        validated_topology_epoch: value.validated_topology_epoch,
        last_assignment_configs: Some(to_wire_pairs!(
            epoch::LastAssignmentConfig,
            value.assignment_settings
        )),
        stored_description_topology_epoch: value.description_epochs.0,
        failed_description_topology_epoch: value.description_epochs.1,
    }
}

fn streams_epoch(value: EpochValue) -> StreamsEpoch {
    StreamsEpoch {
        epoch: GroupEpoch(value.epoch),
        metadata_hash: value.metadata_hash,
        validated_topology_epoch: value.validated_topology_epoch,
        assignment_settings: from_wire_pairs!(value.last_assignment_configs.unwrap_or_default()),
        description_epochs: (
            value.stored_description_topology_epoch,
            value.failed_description_topology_epoch,
        ),
    }
}

fn member_value(value: &StreamsMember) -> MemberValue {
    MemberValue {
        instance_id: instance_text(value.instance_id.as_ref()),
        rack_id: value.rack.as_deref().map(Text::from),
        client_id: (*value.client_id).into(),
        client_host: (*value.client_host).into(),
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        topology_epoch: value.topology_epoch,
        process_id: (*value.process_id).into(),
        user_endpoint: value.endpoint.as_ref().map(|it| member::Endpoint {
            host: (*it.host).into(),
            port: it.port,
        }),
        client_tags: to_wire_pairs!(member::KeyValue, value.tags),
    }
}

fn streams_member(value: MemberValue) -> Arc<StreamsMember> {
    Arc::new(StreamsMember {
        instance_id: to_instance_id(value.instance_id.as_ref()),
        rack: value.rack_id.as_ref().map(shared_str),
        client_id: shared_str(&value.client_id),
        client_host: shared_str(&value.client_host),
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        topology_epoch: value.topology_epoch,
        process_id: shared_str(&value.process_id),
        endpoint: value.user_endpoint.map(|it| Endpoint {
            host: shared_str(&it.host),
            port: it.port,
        }),
        tags: from_wire_pairs!(value.client_tags),
    })
}

fn target_value(tasks: &Tasks) -> TargetValue {
    TargetValue {
        active_tasks: to_wire_tasks!(target, tasks.active),
        standby_tasks: to_wire_tasks!(target, tasks.standby),
        warmup_tasks: to_wire_tasks!(target, tasks.warmup),
    }
}

fn target_tasks(value: TargetValue) -> Arc<Tasks> {
    Arc::new(Tasks {
        active: from_wire_tasks!(value.active_tasks),
        standby: from_wire_tasks!(value.standby_tasks),
        warmup: from_wire_tasks!(value.warmup_tasks),
    })
}

fn current_value(value: &StreamsAssignment) -> CurrentValue {
    let lists = |tasks: &BTreeSet<TaskId>, is_active: bool| {
        let lists = by_subtopology(tasks)
            .into_iter()
            .map(|(subtopology_id, partitions)| {
                let since = |task| value.active_since.get(&task).unwrap_or(&value.epoch).0;
                let epochs =
                    is_active.then(|| tasks_of(&subtopology_id, &partitions).map(since).collect());
                current::TaskIds {
                    subtopology_id,
                    partitions,
                    assignment_epochs: epochs.or(Some(Vec::new())),
                }
            });
        lists.collect()
    };
    CurrentValue {
        member_epoch: value.epoch.0,
        previous_member_epoch: value.previous_epoch.0,
        state: match value.state {
            TaskState::Stable => 1,
            TaskState::Unrevoked => 2,
            TaskState::Unreleased => 3,
        },
        active_tasks: lists(&value.assigned.active, true),
        standby_tasks: lists(&value.assigned.standby, false),
        warmup_tasks: lists(&value.assigned.warmup, false),
        active_tasks_pending_revocation: lists(&value.revoking.active, true),
        standby_tasks_pending_revocation: lists(&value.revoking.standby, false),
        warmup_tasks_pending_revocation: lists(&value.revoking.warmup, false),
    }
}

fn assignment(value: CurrentValue) -> Arc<StreamsAssignment> {
    // Older Kafka releases do not store the epochs of tasks.
    let default_epoch = value.member_epoch.max(0);
    let active = value
        .active_tasks
        .iter()
        .chain(&value.active_tasks_pending_revocation);
    let active_since = active.flat_map(|it| {
        let epochs = it
            .assignment_epochs
            .iter()
            .flatten()
            .copied()
            .chain(std::iter::repeat(default_epoch));
        tasks_of(&it.subtopology_id, &it.partitions).zip(epochs.map(GroupEpoch))
    });
    Arc::new(StreamsAssignment {
        epoch: GroupEpoch(value.member_epoch),
        previous_epoch: GroupEpoch(value.previous_member_epoch),
        state: match value.state {
            1 => TaskState::Stable,
            3 => TaskState::Unreleased,
            // In an unknown state, it is safest to wait until the member has revoked its tasks.
            _ => TaskState::Unrevoked,
        },
        assigned: Tasks {
            active: from_wire_tasks!(value.active_tasks),
            standby: from_wire_tasks!(value.standby_tasks),
            warmup: from_wire_tasks!(value.warmup_tasks),
        },
        revoking: Tasks {
            active: from_wire_tasks!(value.active_tasks_pending_revocation),
            standby: from_wire_tasks!(value.standby_tasks_pending_revocation),
            warmup: from_wire_tasks!(value.warmup_tasks_pending_revocation),
        },
        active_since: active_since.collect(),
    })
}

fn topology_value(value: &Topology) -> TopologyValue {
    let names = |names: &[TopicName]| names.iter().map(|it| it.as_str().into()).collect();
    let internal = |topics: &[InternalTopic]| {
        let topics = topics.iter().map(|it| topology::TopicInfo {
            name: it.name.as_str().into(),
            partitions: it.partitions,
            replication_factor: it.replication_factor,
            topic_configs: to_wire_pairs!(topology::TopicConfig, it.configs),
        });
        topics.collect()
    };
    let subtopologies = value.subtopologies.iter().map(|it| {
        let groups = it
            .copartition_groups
            .iter()
            .map(|it| topology::CopartitionGroup {
                source_topics: it.source_topics.clone(),
                source_topic_regex: it.source_patterns.clone(),
                repartition_source_topics: it.repartition_sources.clone(),
            });
        topology::Subtopology {
            subtopology_id: (*it.id).into(),
            source_topics: names(&it.source_topics),
            source_topic_regex: it
                .source_patterns
                .iter()
                .map(|it| it.as_str().into())
                .collect(),
            state_changelog_topics: internal(&it.changelog_topics),
            repartition_sink_topics: names(&it.repartition_sinks),
            repartition_source_topics: internal(&it.repartition_sources),
            copartition_groups: groups.collect(),
        }
    });
    TopologyValue {
        epoch: value.epoch,
        subtopologies: subtopologies.collect(),
    }
}
