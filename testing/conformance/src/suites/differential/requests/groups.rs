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
    DeleteGroupsRequest, DescribeGroupsRequest, FindCoordinatorRequest, GroupId, HeartbeatRequest,
    JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest, OffsetCommitRequest,
    OffsetDeleteRequest, OffsetFetchRequest, RequestKind, SyncGroupRequest, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::by_topic;
use crate::suites::differential::ask::{GroupAsk, Join, Place, Who};
use crate::suites::differential::known::{Known, Member};

/// Rebalance timeout: how long the coordinator waits for members to rejoin.
// RENAME REBALANCE_MS REBALANCE_TIMEOUT_MS
const REBALANCE_MS: i32 = 60_000;
/// Protocol type of consumer groups.
const CONSUMER: StrBytes = StrBytes::from_static_str("consumer");

// RENAME known context
// RENAME ask spec
pub(super) fn request(ask: &GroupAsk, version: i16, known: &Known) -> RequestKind {
    let group = |number: &u8| GroupId(known.group(*number));
    match ask {
        GroupAsk::Find(groups) => {
            let mut keys = groups.iter().map(|group| known.group(*group));
            let request = FindCoordinatorRequest::default();
            RequestKind::FindCoordinator(match version < 4 {
                true => request.with_key(keys.next().unwrap_or_default()),
                false => request.with_coordinator_keys(keys.collect()),
            })
        }
        GroupAsk::Heartbeat(who, generation) => {
            let member = known.member(*who);
            RequestKind::Heartbeat(
                HeartbeatRequest::default()
                    .with_group_id(group(&who.group))
                    .with_generation_id(member.generation + generation)
                    .with_member_id(StrBytes::from_string(member.id))
                    .with_group_instance_id(instance(*who).filter(|_| version >= 3)),
            )
        }
        GroupAsk::Leave(members) => leave(members, version, known),
        GroupAsk::Commit { .. } => commit(ask, version, known),
        GroupAsk::Offsets { group, of } => offsets(*group, of.as_deref(), version, known),
        GroupAsk::DeleteOffsets { group, of } => {
            let topics = by_topic(of, |place| *place)
                .into_iter()
                .map(|(topic, places)| {
                    let partitions = places.iter().map(|place| {
                        OffsetDeleteRequestPartition::default()
                            .with_partition_index(place.partition)
                    });
                    OffsetDeleteRequestTopic::default()
                        .with_name(TopicName(known.topic(topic)))
                        .with_partitions(partitions.collect())
                });
            RequestKind::OffsetDelete(
                OffsetDeleteRequest::default()
                    .with_group_id(GroupId(known.group(*group)))
                    .with_topics(topics.collect()),
            )
        }
        GroupAsk::Describe { groups, operations } => RequestKind::DescribeGroups(
            DescribeGroupsRequest::default()
                .with_groups(groups.iter().map(group).collect())
                .with_include_authorized_operations(*operations && version >= 3),
        ),
        GroupAsk::List(states) => {
            let states = states.iter().map(|state| StrBytes::from_static_str(state));
            let request = ListGroupsRequest::default();
            RequestKind::ListGroups(match version < 4 {
                true => request,
                false => request.with_states_filter(states.collect()),
            })
        }
        GroupAsk::Delete(groups) => RequestKind::DeleteGroups(
            DeleteGroupsRequest::default().with_groups_names(groups.iter().map(group).collect()),
        ),
    }
}

/// Returns the group instance ID of a static member, or `None` for a dynamic member.
// RENAME instance instance_id
// RENAME who member_ref
fn instance(who: Who) -> Option<StrBytes> {
    let name = || StrBytes::from_string(format!("instance-{}", who.member));
    who.is_static().then(name)
}

// RENAME known context
fn leave(members: &[Who], version: i16, known: &Known) -> RequestKind {
    let group = members.first().map_or(0, |who| who.group);
    let id = |who: Who| StrBytes::from_string(known.member(who).id);
    let request = LeaveGroupRequest::default().with_group_id(GroupId(known.group(group)));
    RequestKind::LeaveGroup(match version < 3 {
        true => request.with_member_id(members.first().map_or(StrBytes::new(), |who| id(*who))),
        false => {
            let identities = members.iter().map(|who| {
                MemberIdentity::default()
                    .with_member_id(id(*who))
                    .with_group_instance_id(instance(*who))
            });
            request.with_members(identities.collect())
        }
    })
}

// RENAME known context
// RENAME ask spec
fn commit(ask: &GroupAsk, version: i16, known: &Known) -> RequestKind {
    let GroupAsk::Commit {
        by,
        generation,
        of,
        metadata,
    } = ask
    else {
        return RequestKind::OffsetCommit(OffsetCommitRequest::default());
    };
    let member = known.member(*by);
    let topics = by_topic(of, |(place, _)| *place)
        .into_iter()
        .map(|(topic, of)| {
            let partitions = of.into_iter().map(|(place, offset)| {
                OffsetCommitRequestPartition::default()
                    .with_partition_index(place.partition)
                    .with_committed_offset(offset)
                    .with_committed_metadata(metadata.map(StrBytes::from_static_str))
            });
            OffsetCommitRequestTopic::default()
                .with_name(TopicName(known.topic(topic)))
                .with_partitions(partitions.collect())
        });
    RequestKind::OffsetCommit(
        OffsetCommitRequest::default()
            .with_group_id(GroupId(known.group(by.group)))
            .with_generation_id_or_member_epoch(member.generation + generation)
            .with_member_id(StrBytes::from_string(member.id))
            .with_group_instance_id(instance(*by).filter(|_| version >= 7))
            .with_topics(topics.collect()),
    )
}

// RENAME known context
fn offsets(group: u8, of: Option<&[Place]>, version: i16, known: &Known) -> RequestKind {
    let id = GroupId(known.group(group));
    let topics = of.map(|of| by_topic(of, |place| *place));
    let name = |topic: u8| TopicName(known.topic(topic));
    let partitions = |places: Vec<Place>| places.iter().map(|place| place.partition).collect();
    let request = OffsetFetchRequest::default();
    if version >= 8 {
        let topics = topics.map(|topics| {
            let topics = topics.into_iter().map(|(topic, places)| {
                OffsetFetchRequestTopics::default()
                    .with_name(name(topic))
                    .with_partition_indexes(partitions(places))
            });
            topics.collect()
        });
        let group = OffsetFetchRequestGroup::default()
            .with_group_id(id)
            .with_topics(topics);
        return RequestKind::OffsetFetch(request.with_groups(vec![group]));
    }
    let topics = topics.map(|topics| {
        let topics = topics.into_iter().map(|(topic, places)| {
            OffsetFetchRequestTopic::default()
                .with_name(name(topic))
                .with_partition_indexes(partitions(places))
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
// RENAME known context
pub(in crate::suites::differential) fn join(join: &Join, id: &str, known: &Known) -> RequestKind {
    let topics = format!("{}t0", known.prefix);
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
            .with_group_id(GroupId(known.group(join.who.group)))
            .with_session_timeout_ms(join.session_timeout_ms)
            .with_rebalance_timeout_ms(REBALANCE_MS)
            .with_member_id(StrBytes::from_string(id.to_owned()))
            .with_group_instance_id(instance(join.who).filter(|_| join.version >= 5))
            .with_protocol_type(CONSUMER)
            .with_protocols(protocols.collect()),
    )
}

/// Builds a SyncGroup request. The leader's request includes the assignments of all members.
pub(in crate::suites::differential) fn sync(
    // RENAME who member_ref
    who: Who,
    version: i16,
    member: &Member,
    // RENAME known context
    known: &Known,
) -> RequestKind {
    // The coordinator lists members in arbitrary order, so derive each assignment from the member
    // number.
    let number = |id: &String| {
        let mut members = known.members.iter();
        let found = members.find(|(_, member)| member.id == *id);
        found.map_or(u8::MAX, |(who, _)| who.member)
    };
    let assignments = member.followers.iter().map(|id| {
        SyncGroupRequestAssignment::default()
            .with_member_id(StrBytes::from_string(id.clone()))
            .with_assignment(Bytes::from(vec![0, 0, number(id)]))
    });
    RequestKind::SyncGroup(
        SyncGroupRequest::default()
            .with_group_id(GroupId(known.group(who.group)))
            .with_generation_id(member.generation)
            .with_member_id(StrBytes::from_string(member.id.clone()))
            .with_group_instance_id(instance(who).filter(|_| version >= 3))
            .with_protocol_type((version >= 5).then_some(CONSUMER))
            .with_protocol_name(
                (version >= 5).then(|| StrBytes::from_string(member.protocol.clone())),
            )
            .with_assignments(assignments.collect()),
    )
}
