//! Handles ListGroups, which lists the groups that this broker coordinates, filtered by state and
//! type.

use codec::Text;
use environment::Reply;
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use super::GroupCoordinator;
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

pub(crate) fn list_groups(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: ListGroupsRequest,
) -> Reply {
    let matches_filter = |filter: &[Text], value: &str| {
        filter.is_empty()
            || filter
                .iter()
                .any(|matching| matching.trim().eq_ignore_ascii_case(value))
    };
    let image = shared.image.load();
    let access = request.access(&image);
    let may_describe_all = access.is_allowed(Operation::Describe, Resource::CLUSTER);
    let may_describe = |group: &str| {
        may_describe_all || access.is_allowed(Operation::Describe, Resource::group(group))
    };
    let mut listed = Vec::new();
    let result = group_coordinator.read_all(|groups| {
        let groups = groups.list();
        let matching = groups.filter(|group| {
            matches_filter(&body.states_filter, group.state.name())
                && matches_filter(&body.types_filter, group.state.group_type())
                && may_describe(group.group.as_str())
        });
        listed.extend(matching.map(|group| ListedGroup {
            group_id: Text::from(group.group.as_str()),
            protocol_type: Text::from(&*group.protocol_type),
            group_state: Text::from(group.state.name()),
            group_type: Text::from(group.state.group_type()),
        }));
    });
    let response = match result {
        Ok(()) => ListGroupsResponse {
            groups: listed,
            ..ListGroupsResponse::default()
        },
        Err(error) => ListGroupsResponse {
            error_code: error.error_code().code(),
            ..ListGroupsResponse::default()
        },
    };
    request.reply(&response)
}
