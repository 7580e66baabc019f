//! Describes groups of all types in one form.

use protocol::ErrorCode;
use protocol::messages::consumer_group_describe::{self, ConsumerGroupDescribeRequest};
use protocol::messages::describe_groups::{self, DescribeGroupsRequest};
use protocol::records::consumer::ConsumerProtocolAssignment;

use crate::admin::{check_error_code, empty_response_error};
use crate::group::decode;
use crate::{ClientError, Cluster, PartitionName};

/// The rebalance protocol of a group or of one member.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum GroupType {
    #[default]
    Classic,
    Consumer,
    Share,
    Streams,
}

impl GroupType {
    /// Returns the name of the type, as in a ListGroups response.
    pub fn name(self) -> &'static str {
        match self {
            Self::Classic => "classic",
            Self::Consumer => "consumer",
            Self::Share => "share",
            Self::Streams => "streams",
        }
    }
}

/// The state and members of a group.
#[derive(Clone, Debug, Default)]
pub struct GroupState {
    pub group_type: GroupType,
    pub state: String,
    /// The assignor's name, which a classic group calls its protocol. Empty if unknown.
    pub assignor: String,
    pub coordinator: i32,
    /// `None` for a classic group, whose generation the coordinator does not report.
    pub group_epoch: Option<i32>,
    /// The group epoch for which the target assignment was computed.
    pub assignment_epoch: Option<i32>,
    pub members: Vec<GroupMember>,
    /// Whether `members` is empty only because the user may not describe one of their topics.
    pub are_members_hidden: bool,
}

#[derive(Clone, Debug, Default)]
pub struct GroupMember {
    pub id: String,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
    pub client_id: String,
    pub host: String,
    /// `None` if the coordinator does not report it.
    pub member_type: Option<GroupType>,
    /// `None` in a classic group.
    pub epoch: Option<i32>,
    pub assigned: Vec<PartitionName>,
    /// The assignment that the member converges to, or `None` in a classic or share group.
    pub target: Option<Vec<PartitionName>>,
}

impl GroupState {
    /// Returns whether no rebalance is in progress and the group has members.
    pub fn is_stable(&self) -> bool {
        self.state == "Stable"
    }
}

impl Cluster {
    /// Returns a group's state and members. Fails if the group does not exist.
    pub fn describe_group(&mut self, group: &str) -> Result<GroupState, ClientError> {
        self.with_retries(|cluster| {
            let coordinator = cluster.coordinator(group)?;
            let error = match cluster.describe_consumer_group(coordinator, group) {
                Ok(state) => return Ok(state),
                Err(error) => error,
            };
            match error.code() {
                // The coordinator reports a classic group as not found. Only a classic group can
                // have the empty ID, which ConsumerGroupDescribe rejects.
                Some(
                    ErrorCode::GroupIdNotFound
                    | ErrorCode::InvalidGroupId
                    | ErrorCode::UnsupportedVersion,
                ) => cluster.describe_other_type(coordinator, group),
                None if error.is_unsupported() => cluster.describe_other_type(coordinator, group),
                Some(ErrorCode::TopicAuthorizationFailed) => {
                    let listed = cluster.describe_from_listing(coordinator, group)?;
                    let listed = listed.ok_or_else(|| group_not_found_error(group))?;
                    Ok(GroupState {
                        are_members_hidden: true,
                        ..listed
                    })
                }
                _ => Err(error),
            }
        })
    }

    fn describe_consumer_group(
        &mut self,
        coordinator: i32,
        group: &str,
    ) -> Result<GroupState, ClientError> {
        let request = ConsumerGroupDescribeRequest {
            group_ids: vec![group.into()],
            ..Default::default()
        };
        let response = self.call(coordinator, &request, i16::MAX)?;
        let result = response.groups.into_iter().next();
        let result = result.ok_or_else(|| empty_response_error("ConsumerGroupDescribe"))?;
        let message = result.error_message.as_deref();
        check_error_code(format!("group {group}"), result.error_code, message)?;
        Ok(GroupState {
            group_type: GroupType::Consumer,
            state: result.group_state.to_string(),
            assignor: result.assignor_name.to_string(),
            coordinator,
            group_epoch: Some(result.group_epoch),
            assignment_epoch: Some(result.assignment_epoch),
            members: sort_members(result.members.iter().map(convert_consumer_member)),
            are_members_hidden: false,
        })
    }

    fn describe_classic_group(
        &mut self,
        coordinator: i32,
        group: &str,
    ) -> Result<GroupState, ClientError> {
        let request = DescribeGroupsRequest {
            groups: vec![group.into()],
            ..Default::default()
        };
        let response = self.call(coordinator, &request, i16::MAX)?;
        let result = response.groups.into_iter().next();
        let result = result.ok_or_else(|| empty_response_error("DescribeGroups"))?;
        let message = result.error_message.as_deref();
        check_error_code(format!("group {group}"), result.error_code, message)?;
        // Before version 6, a missing group is reported as a state instead of an error.
        if result.group_state == "Dead" {
            return Err(group_not_found_error(group));
        }
        Ok(GroupState {
            state: result.group_state.to_string(),
            assignor: result.protocol_data.to_string(),
            coordinator,
            members: sort_members(result.members.iter().map(convert_classic_member)),
            ..GroupState::default()
        })
    }

    /// Describes a group that ConsumerGroupDescribe does not describe.
    fn describe_other_type(
        &mut self,
        coordinator: i32,
        group: &str,
    ) -> Result<GroupState, ClientError> {
        let not_found = match self.describe_classic_group(coordinator, group) {
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => error,
            result => return result,
        };
        let Some(listed) = self.describe_from_listing(coordinator, group)? else {
            return Err(not_found);
        };
        let described = match listed.group_type {
            GroupType::Share => self.describe_share_group(coordinator, group),
            GroupType::Streams => self.describe_streams_group(coordinator, group),
            GroupType::Consumer if listed.state == "Empty" => return Ok(listed),
            GroupType::Consumer | GroupType::Classic => Err(not_found),
        };
        match described.as_ref().err().and_then(ClientError::code) {
            // Empty groups remain after their protocol is disabled.
            Some(ErrorCode::UnsupportedVersion) if listed.state == "Empty" => Ok(listed),
            Some(ErrorCode::TopicAuthorizationFailed) => Ok(GroupState {
                are_members_hidden: true,
                ..listed
            }),
            _ => described,
        }
    }

    /// Reads the group's type and state from ListGroups. The other requests reject the whole group
    /// if the user may not describe one of its topics, but the other topics' lag is still of use.
    fn describe_from_listing(
        &mut self,
        coordinator: i32,
        group: &str,
    ) -> Result<Option<GroupState>, ClientError> {
        let mut groups = self.list_groups_of_broker(coordinator)?.into_iter();
        Ok(groups
            .find(|listed| listed.name == group)
            .map(|listed| GroupState {
                group_type: listed.group_type(),
                state: listed.state,
                coordinator,
                ..GroupState::default()
            }))
    }
}

fn group_not_found_error(group: &str) -> ClientError {
    let code = ErrorCode::GroupIdNotFound.code();
    let message = Some("there is no such group");
    ClientError::rejected(format!("group {group}"), code, message)
}

/// Orders members by client, so that their position does not depend on the coordinator.
pub(crate) fn sort_members(members: impl Iterator<Item = GroupMember>) -> Vec<GroupMember> {
    let mut members: Vec<GroupMember> = members.collect();
    members.sort_by(|a, b| (&a.client_id, &a.id).cmp(&(&b.client_id, &b.id)));
    members
}

fn convert_consumer_member(member: &consumer_group_describe::response::Member) -> GroupMember {
    let list_partitions = |assignment: &consumer_group_describe::response::Assignment| {
        let topics = assignment.topic_partitions.iter();
        flatten_topics(topics.map(|topic| (topic.topic_name.as_str(), &topic.partitions[..])))
    };
    GroupMember {
        id: member.member_id.to_string(),
        instance_id: member.instance_id.as_ref().map(ToString::to_string),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        member_type: match member.member_type {
            0 => Some(GroupType::Classic),
            1 => Some(GroupType::Consumer),
            _ => None,
        },
        epoch: Some(member.member_epoch),
        assigned: list_partitions(&member.assignment),
        target: Some(list_partitions(&member.target_assignment)),
    }
}

fn convert_classic_member(member: &describe_groups::DescribedGroupMember) -> GroupMember {
    // Groups of other protocol types use other formats. Show their members as unassigned.
    let assignment: ConsumerProtocolAssignment =
        decode(member.member_assignment.clone()).unwrap_or_default();
    let topics = assignment.assigned_partitions.iter();
    GroupMember {
        id: member.member_id.to_string(),
        instance_id: member.group_instance_id.as_ref().map(ToString::to_string),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        member_type: Some(GroupType::Classic),
        epoch: None,
        assigned: flatten_topics(topics.map(|topic| (topic.topic.as_str(), &topic.partitions[..]))),
        target: None,
    }
}

pub(crate) fn flatten_topics<'a>(
    topics: impl Iterator<Item = (&'a str, &'a [i32])>,
) -> Vec<PartitionName> {
    let mut partitions = Vec::new();
    for (topic, indexes) in topics {
        partitions.extend(indexes.iter().map(|&index| PartitionName {
            topic: topic.to_owned(),
            index,
        }));
    }
    partitions.sort();
    partitions.dedup();
    partitions
}
