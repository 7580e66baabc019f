//! Builds group membership, offset and group admin requests.

use bytes::Bytes;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, DeleteGroupsRequest, DescribeGroupsRequest,
    FindCoordinatorRequest, GroupId, HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest,
    ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, RequestKind,
    SyncGroupRequest, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::group_by_topic;
use crate::suites::differential::context::{Member, RunContext};
use crate::suites::differential::spec::{GroupRequest, Join, MemberRef, PartitionRef};

/// Rebalance timeout: how long the coordinator waits for members to rejoin.
pub(super) const REBALANCE_TIMEOUT_MS: i32 = 60_000;
const CONSUMER_PROTOCOL: StrBytes = StrBytes::from_static_str("consumer");

pub(super) fn request(spec: &GroupRequest, version: i16, context: &RunContext) -> RequestKind {
    let group = |number: &u8| GroupId(context.group(*number));
    match spec {
        GroupRequest::FindCoordinator(groups) => {
            let mut keys = groups.iter().map(|group| context.group(*group));
            let request = FindCoordinatorRequest::default();
            RequestKind::FindCoordinator(match version < 4 {
                true => request.with_key(keys.next().unwrap_or_default()),
                false => request.with_coordinator_keys(keys.collect()),
            })
        }
        GroupRequest::Heartbeat(member_ref, generation) => {
            let member = context.member(*member_ref);
            RequestKind::Heartbeat(
                HeartbeatRequest::default()
                    .with_group_id(group(&member_ref.group))
                    .with_generation_id(member.generation + generation)
                    .with_member_id(StrBytes::from_string(member.id))
                    .with_group_instance_id(instance_id(*member_ref).filter(|_| version >= 3)),
            )
        }
        GroupRequest::Leave(members) => leave_request(members, version, context),
        GroupRequest::Commit { .. } => commit_request(spec, version, context),
        GroupRequest::FetchOffsets {
            group,
            partitions: entries,
            member,
        } => offset_fetch(*group, entries.as_deref(), *member, version, context),
        GroupRequest::DeleteOffsets {
            group,
            partitions: entries,
        } => {
            let topics = group_by_topic(entries, |partition_ref| *partition_ref)
                .into_iter()
                .map(|(topic, partition_refs)| {
                    let partitions = partition_refs.iter().map(|partition_ref| {
                        OffsetDeleteRequestPartition::default()
                            .with_partition_index(partition_ref.index)
                    });
                    OffsetDeleteRequestTopic::default()
                        .with_name(TopicName(context.topic(topic)))
                        .with_partitions(partitions.collect())
                });
            RequestKind::OffsetDelete(
                OffsetDeleteRequest::default()
                    .with_group_id(GroupId(context.group(*group)))
                    .with_topics(topics.collect()),
            )
        }
        GroupRequest::Describe { groups, operations } => RequestKind::DescribeGroups(
            DescribeGroupsRequest::default()
                .with_groups(groups.iter().map(group).collect())
                .with_include_authorized_operations(*operations && version >= 3),
        ),
        GroupRequest::DescribeConsumerGroups { groups, operations } => {
            RequestKind::ConsumerGroupDescribe(
                ConsumerGroupDescribeRequest::default()
                    .with_group_ids(groups.iter().map(group).collect())
                    .with_include_authorized_operations(*operations),
            )
        }
        GroupRequest::List { states, types } => list_request(states, types, version),
        GroupRequest::Delete(groups) => RequestKind::DeleteGroups(
            DeleteGroupsRequest::default().with_groups_names(groups.iter().map(group).collect()),
        ),
    }
}

/// Returns the group instance ID of a static member, or `None` for a dynamic member.
pub(super) fn instance_id(member_ref: MemberRef) -> Option<StrBytes> {
    let name = || StrBytes::from_string(format!("instance-{}", member_ref.index));
    member_ref.is_static().then(name)
}

fn list_request(states: &[&'static str], types: &[&'static str], version: i16) -> RequestKind {
    let to_filter = |names: &[&'static str], version_min: i16| {
        let names = names.iter().filter(|_| version >= version_min);
        names.map(|name| StrBytes::from_static_str(name)).collect()
    };
    RequestKind::ListGroups(
        ListGroupsRequest::default()
            .with_states_filter(to_filter(states, 4))
            .with_types_filter(to_filter(types, 5)),
    )
}

fn leave_request(members: &[MemberRef], version: i16, context: &RunContext) -> RequestKind {
    let group = members.first().map_or(0, |member_ref| member_ref.group);
    let id = |member_ref: MemberRef| StrBytes::from_string(context.member(member_ref).id);
    let request = LeaveGroupRequest::default().with_group_id(GroupId(context.group(group)));
    RequestKind::LeaveGroup(match version < 3 {
        true => request.with_member_id(
            members
                .first()
                .map_or(StrBytes::new(), |member_ref| id(*member_ref)),
        ),
        false => {
            let identities = members.iter().map(|member_ref| {
                MemberIdentity::default()
                    .with_member_id(id(*member_ref))
                    .with_group_instance_id(instance_id(*member_ref))
            });
            request.with_members(identities.collect())
        }
    })
}

fn commit_request(spec: &GroupRequest, version: i16, context: &RunContext) -> RequestKind {
    let GroupRequest::Commit {
        member: member_ref,
        generation_delta: generation,
        offsets: entries,
        metadata,
    } = spec
    else {
        return RequestKind::OffsetCommit(OffsetCommitRequest::default());
    };
    let member = context.member(*member_ref);
    let topics = group_by_topic(entries, |(partition_ref, _)| *partition_ref)
        .into_iter()
        .map(|(topic, entries)| {
            let partitions = entries.into_iter().map(|(partition_ref, offset)| {
                OffsetCommitRequestPartition::default()
                    .with_partition_index(partition_ref.index)
                    .with_committed_offset(offset)
                    .with_committed_metadata(metadata.map(StrBytes::from_static_str))
            });
            OffsetCommitRequestTopic::default()
                .with_name(TopicName(context.topic(topic)))
                .with_partitions(partitions.collect())
        });
    RequestKind::OffsetCommit(
        OffsetCommitRequest::default()
            .with_group_id(GroupId(context.group(member_ref.group)))
            .with_generation_id_or_member_epoch(member.generation + generation)
            .with_member_id(StrBytes::from_string(member.id))
            .with_group_instance_id(instance_id(*member_ref).filter(|_| version >= 7))
            .with_topics(topics.collect()),
    )
}

fn offset_fetch(
    group: u8,
    entries: Option<&[PartitionRef]>,
    member: Option<(MemberRef, i32)>,
    version: i16,
    context: &RunContext,
) -> RequestKind {
    let id = GroupId(context.group(group));
    let topics = entries.map(|entries| group_by_topic(entries, |partition_ref| *partition_ref));
    let name = |topic: u8| TopicName(context.topic(topic));
    let partitions = |partition_refs: Vec<PartitionRef>| {
        partition_refs
            .iter()
            .map(|partition_ref| partition_ref.index)
            .collect()
    };
    let request = OffsetFetchRequest::default();
    if version >= 8 {
        let topics = topics.map(|topics| {
            let topics = topics.into_iter().map(|(topic, partition_refs)| {
                OffsetFetchRequestTopics::default()
                    .with_name(name(topic))
                    .with_partition_indexes(partitions(partition_refs))
            });
            topics.collect()
        });
        let mut group = OffsetFetchRequestGroup::default()
            .with_group_id(id)
            .with_topics(topics);
        if let Some((member_ref, epoch_delta)) = member.filter(|_| version >= 9) {
            let member = context.member(member_ref);
            group.member_epoch = member.generation + epoch_delta;
            group.member_id = Some(StrBytes::from_string(member.id));
        }
        return RequestKind::OffsetFetch(request.with_groups(vec![group]));
    }
    let topics = topics.map(|topics| {
        let topics = topics.into_iter().map(|(topic, partition_refs)| {
            OffsetFetchRequestTopic::default()
                .with_name(name(topic))
                .with_partition_indexes(partitions(partition_refs))
        });
        topics.collect()
    });
    // Version 1 cannot request all topics.
    let topics = if version < 2 {
        Some(topics.unwrap_or_default())
    } else {
        topics
    };
    RequestKind::OffsetFetch(request.with_group_id(id).with_topics(topics))
}

/// Builds a JoinGroup request with the member ID `id`.
pub(in crate::suites::differential) fn join(
    join: &Join,
    id: &str,
    context: &RunContext,
) -> RequestKind {
    let topics = format!("{}t0", context.prefix);
    // A version 0 subscription with one topic and no user data.
    let mut subscription = vec![0, 0, 0, 0, 0, 1];
    subscription.extend(u16::try_from(topics.len()).unwrap_or(0).to_be_bytes());
    subscription.extend(topics.as_bytes());
    subscription.extend([0xff; 4]);
    let subscription = Bytes::from(subscription);
    let protocols = join.protocols.iter().map(|name| {
        JoinGroupRequestProtocol::default()
            .with_name(StrBytes::from_static_str(name))
            .with_metadata(subscription.clone())
    });
    RequestKind::JoinGroup(
        JoinGroupRequest::default()
            .with_group_id(GroupId(context.group(join.member.group)))
            .with_session_timeout_ms(join.session_timeout_ms)
            .with_rebalance_timeout_ms(REBALANCE_TIMEOUT_MS)
            .with_member_id(StrBytes::from_string(id.to_owned()))
            .with_group_instance_id(instance_id(join.member).filter(|_| join.version >= 5))
            .with_protocol_type(CONSUMER_PROTOCOL)
            .with_protocols(protocols.collect()),
    )
}

/// Builds a SyncGroup request. The leader's request includes the assignments of all members.
pub(in crate::suites::differential) fn sync(
    member_ref: MemberRef,
    version: i16,
    member: &Member,
    context: &RunContext,
) -> RequestKind {
    // The coordinator lists members in arbitrary order, so derive each assignment from the member
    // number.
    let number = |id: &String| {
        let mut members = context.members.iter();
        let entry = members.find(|(_, member)| member.id == *id);
        entry.map_or(u8::MAX, |(who, _)| who.index)
    };
    let assignments = member.member_ids.iter().map(|id| {
        SyncGroupRequestAssignment::default()
            .with_member_id(StrBytes::from_string(id.clone()))
            .with_assignment(Bytes::from(vec![0, 0, number(id)]))
    });
    RequestKind::SyncGroup(
        SyncGroupRequest::default()
            .with_group_id(GroupId(context.group(member_ref.group)))
            .with_generation_id(member.generation)
            .with_member_id(StrBytes::from_string(member.id.clone()))
            .with_group_instance_id(instance_id(member_ref).filter(|_| version >= 3))
            .with_protocol_type((version >= 5).then_some(CONSUMER_PROTOCOL))
            .with_protocol_name(
                (version >= 5).then(|| StrBytes::from_string(member.protocol.clone())),
            )
            .with_assignments(assignments.collect()),
    )
}
