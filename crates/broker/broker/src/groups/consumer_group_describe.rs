//! Handles ConsumerGroupDescribe, which describes only groups of the consumer protocol (KIP-848).

use std::collections::BTreeSet;
use std::fmt::Display;

use codec::Text;
use environment::Reply;
use group_core::{
    Assignment, DescribedConsumer, DescribedConsumerGroup, GroupError, GroupId, Groups,
};
use protocol::ErrorCode;
use protocol::messages::consumer_group_describe::{
    Assignment as WireAssignment, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse,
    DescribedGroup, Member, TopicPartitions,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::TopicId;

use super::GroupCoordinator;
use super::consumer_group_heartbeat::check_protocol_enabled;
use super::convert::{error_message, instance_text, partition_numbers, topic_texts};
use crate::api::access::{Access, Operation, Resource, Topics};
use crate::api::error_map;
use crate::api::request::Request;

/// Values of the `MemberType` field (KIP-1099).
const CLASSIC_MEMBER_TYPE: i8 = 0;
const CONSUMER_MEMBER_TYPE: i8 = 1;

/// The error code and message of one group.
pub(crate) struct Rejection(pub(super) ErrorCode, pub(super) Option<Text>);

impl Rejection {
    /// The rejection of a group whose type is disabled.
    pub(super) fn disabled(message: impl Display) -> Self {
        Self(ErrorCode::UnsupportedVersion, error_message(message))
    }
}

impl From<ErrorCode> for Rejection {
    fn from(error: ErrorCode) -> Self {
        Self(error, None)
    }
}

pub(crate) fn consumer_group_describe(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: ConsumerGroupDescribeRequest,
) -> Reply {
    let image = shared.image.load();
    let access = request.access(&image);
    let availability = check_protocol_enabled(shared, &image).map_err(error_message);
    let mut groups = Vec::new();
    // Repeating a large group would let a small request exhaust the memory.
    let mut groups_with_members = BTreeSet::new();
    for group_id in &body.group_ids {
        if groups_with_members.contains(group_id) {
            continue;
        }
        let found = match &availability {
            Ok(()) => find_group(
                group_coordinator,
                access,
                group_id,
                Groups::describe_consumer_group,
            ),
            Err(message) => Err(Rejection(ErrorCode::UnsupportedVersion, message.clone())),
        };
        if found.as_ref().is_ok_and(|group| !group.members.is_empty()) {
            groups_with_members.insert(group_id);
        }
        let mut described = match found.and_then(|group| authorize_topics(access, group)) {
            Ok(group) => group_response(Topics::new(&image), &group),
            Err(Rejection(error, error_message)) => DescribedGroup {
                error_code: error.code(),
                error_message,
                ..DescribedGroup::default()
            },
        };
        described.group_id = group_id.clone();
        if body.include_authorized_operations && described.error_code == 0 {
            described.authorized_operations =
                access.authorized_operations(Resource::group(group_id));
        }
        groups.push(described);
    }
    request.reply(&ConsumerGroupDescribeResponse {
        groups,
        ..ConsumerGroupDescribeResponse::default()
    })
}

/// Skips repeated group IDs, with which a small request could exhaust the memory.
pub(super) fn distinct_groups(ids: &[Text]) -> impl Iterator<Item = &Text> {
    let mut seen = BTreeSet::new();
    ids.iter().filter(move |id| seen.insert(*id))
}

/// Authorizes the client, and looks up a group with `describe`.
pub(super) fn find_group<T>(
    group_coordinator: &GroupCoordinator,
    access: Access<'_>,
    group_id: &str,
    describe: impl FnOnce(&Groups, &GroupId) -> Result<T, GroupError>,
) -> Result<T, Rejection> {
    access.check(Operation::Describe, Resource::group(group_id))?;
    if group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    let found = group_coordinator
        .read(group_id, |groups| describe(groups, &group_id.into()))
        .map_err(|unavailable| unavailable.error_code())?;
    found.map_err(|error| {
        // Kafka's tools print these messages, so scripts may depend on them.
        let reason = match error {
            GroupError::NotConsumerGroup => "is not a consumer group".to_owned(),
            GroupError::WrongGroupType(expected) => format!("is not a {expected} group"),
            _ => "not found".to_owned(),
        };
        let message = error_message(format_args!("Group {group_id} {reason}."));
        Rejection(error_map::group_error(error), message)
    })
}

/// Rejects the whole group if the client may not describe one of its assigned topics, as in Kafka.
fn authorize_topics(
    access: Access<'_>,
    group: DescribedConsumerGroup,
) -> Result<DescribedConsumerGroup, Rejection> {
    if has_denied_topic(access, &group) {
        let message = "The client needs the Describe permission on every topic that is assigned \
                       to the group's members";
        return Err(Rejection(
            ErrorCode::TopicAuthorizationFailed,
            error_message(message),
        ));
    }
    Ok(group)
}

/// Returns whether the client may not describe one of the topics that are assigned in a group.
pub(crate) fn has_denied_topic(access: Access<'_>, group: &DescribedConsumerGroup) -> bool {
    let members = group.members.iter();
    let assignments = members.flat_map(|member| [&member.assignment, &member.target_assignment]);
    let topics = assignments.flat_map(Assignment::topics);
    let topics: BTreeSet<TopicId> = topics.map(|(id, _)| id).collect();
    let denial = ErrorCode::TopicAuthorizationFailed;
    let is_denied = |id: &TopicId| access.topics().by_id(*id, Operation::Describe) == Err(denial);
    // Check every topic, so that each denial is recorded.
    topics.into_iter().filter(is_denied).count() > 0
}

fn group_response(topics: Topics<'_>, group: &DescribedConsumerGroup) -> DescribedGroup {
    let members = group.members.iter();
    DescribedGroup {
        group_state: Text::from(group.state.name()),
        group_epoch: group.group_epoch.0,
        assignment_epoch: group.assignment_epoch.0,
        assignor_name: Text::from(group.assignor.name()),
        members: members.map(|it| member_response(topics, it)).collect(),
        ..DescribedGroup::default()
    }
}

fn member_response(topics: Topics<'_>, member: &DescribedConsumer) -> Member {
    let metadata = &member.metadata;
    Member {
        member_id: Text::from(member.member.as_str()),
        instance_id: instance_text(metadata.instance_id.as_ref()),
        rack_id: metadata.rack.as_deref().map(Text::from),
        member_epoch: member.member_epoch.0,
        client_id: Text::from(&*metadata.client_id),
        client_host: Text::from(&*metadata.client_host),
        subscribed_topic_names: topic_texts(&metadata.topics),
        subscribed_topic_regex: Some(Text::from(metadata.regex.as_deref().unwrap_or_default())),
        assignment: assignment_response(topics, &member.assignment),
        target_assignment: assignment_response(topics, &member.target_assignment),
        member_type: match metadata.classic {
            Some(_) => CLASSIC_MEMBER_TYPE,
            None => CONSUMER_MEMBER_TYPE,
        },
    }
}

/// Converts an assignment whose topics have been authorized. Deleted topics are omitted.
fn assignment_response(topics: Topics<'_>, assignment: &Assignment) -> WireAssignment {
    let assigned = assignment.topics().filter_map(|(topic_id, partitions)| {
        let topic = topics.by_id(topic_id, Operation::Describe).ok()?;
        Some(TopicPartitions {
            topic_id,
            topic_name: Text::from(topic.name.as_str()),
            partitions: partition_numbers(partitions),
        })
    });
    WireAssignment {
        topic_partitions: assigned.collect(),
    }
}
