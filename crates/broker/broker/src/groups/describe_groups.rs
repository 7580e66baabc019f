//! Handles DescribeGroups, which describes only classic groups.

use codec::Text;
use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::describe_groups::{
    DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup, DescribedGroupMember,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use super::GroupCoordinator;
use super::convert::{error_message, instance_text};
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

/// First version that returns an error for a group that does not exist (KIP-1043).
const NOT_FOUND_VERSION: i16 = 6;

pub(crate) fn describe_groups(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: DescribeGroupsRequest,
) -> Reply {
    let image = shared.image.load();
    let access = request.access(&image);
    let groups = body.groups.iter().map(|group| {
        if let Err(error) = access.check(Operation::Describe, Resource::group(group)) {
            return DescribedGroup {
                error_code: error.code(),
                group_id: group.clone(),
                ..DescribedGroup::default()
            };
        }
        let described = describe_group(group_coordinator, request.version(), group);
        let includes_operations = body.include_authorized_operations && described.error_code == 0;
        let authorized_operations = if includes_operations {
            access.authorized_operations(Resource::group(group))
        } else {
            described.authorized_operations
        };
        DescribedGroup {
            authorized_operations,
            ..described
        }
    });
    request.reply(&DescribeGroupsResponse {
        groups: groups.collect(),
        ..DescribeGroupsResponse::default()
    })
}

fn describe_group(
    group_coordinator: &GroupCoordinator,
    version: i16,
    group_id: &Text,
) -> DescribedGroup {
    let group =
        match group_coordinator.read(group_id, |groups| groups.describe(&(&**group_id).into())) {
            Ok(Some(group)) => group,
            Ok(None) => return not_found_response(group_coordinator, version, group_id),
            Err(error) => {
                let error_code = error.error_code().code();
                return DescribedGroup {
                    error_code,
                    group_id: group_id.clone(),
                    ..DescribedGroup::default()
                };
            }
        };
    let members = group
        .members
        .into_iter()
        .map(|member| DescribedGroupMember {
            member_id: Text::from(member.member.as_str()),
            group_instance_id: instance_text(member.instance_id.as_ref()),
            client_id: Text::from(&*member.client_id),
            client_host: Text::from(&*member.client_host),
            member_metadata: member.metadata,
            member_assignment: member.assignment,
        });
    DescribedGroup {
        group_id: group_id.clone(),
        group_state: Text::from(group.state.name()),
        protocol_type: Text::from(&*group.protocol_type),
        protocol_data: Text::from(&*group.protocol),
        members: members.collect(),
        ..DescribedGroup::default()
    }
}

fn not_found_response(
    group_coordinator: &GroupCoordinator,
    version: i16,
    group_id: &Text,
) -> DescribedGroup {
    let described = DescribedGroup {
        group_id: group_id.clone(),
        group_state: Text::from("Dead"),
        ..DescribedGroup::default()
    };
    if version < NOT_FOUND_VERSION {
        return described;
    }
    let is_consumer_group = group_coordinator.read(group_id, |groups| {
        groups
            .describe_consumer_group(&(&**group_id).into())
            .is_ok()
    });
    let reason = match is_consumer_group {
        Ok(true) => "is not a classic group",
        _ => "not found",
    };
    DescribedGroup {
        error_code: ErrorCode::GroupIdNotFound.code(),
        error_message: error_message(format_args!("Group {group_id} {reason}.")),
        ..described
    }
}
