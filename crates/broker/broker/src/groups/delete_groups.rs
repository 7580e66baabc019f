//! Handles DeleteGroups, which deletes empty groups and their offsets.

use authorizer_core::Change;
use environment::Reply;
use group_core::GroupResponse;
use protocol::ErrorCode;
use protocol::messages::delete_groups::{
    DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse,
};
use replicas::runtime::context::Context;

use super::GroupCoordinator;
use super::convert::extract_outcome;
use super::deletion_audit::DeletionAudit;
use crate::api::access::{Operation, Resource};
use crate::api::parts::ResponseParts;
use crate::api::request::Request;

pub(crate) fn delete_groups(
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: DeleteGroupsRequest,
) -> Reply {
    let results = body.groups_names.iter();
    let results: Vec<_> = results
        .map(|group| DeletableGroupResult {
            group_id: group.clone(),
            ..DeletableGroupResult::default()
        })
        .collect();
    if results.is_empty() {
        return request.reply(&DeleteGroupsResponse::default());
    }
    let results = ResponseParts::new(results);
    let mut reply = Reply::Later;
    for (index, group) in body.groups_names.iter().enumerate() {
        let id = (&**group).into();
        let allowed = request.check(Operation::Delete, Resource::group(group));
        if let Err(error) = allowed {
            let results = results.complete(index, |result| result.error_code = error.code());
            if let Some(results) = results {
                return request.reply(&DeleteGroupsResponse {
                    results,
                    ..DeleteGroupsResponse::default()
                });
            }
            continue;
        }
        let results = results.clone();
        let change = Change::of("delete_group", Resource::group(group));
        let audit = DeletionAudit::new(request);
        let started = audit.clone();
        reply = group_coordinator.submit_part(
            cx,
            request.to,
            group,
            |groups, ticket, step| {
                started.mark_started();
                groups.delete_group(ticket, &id, step);
            },
            move |group_response| {
                let outcome =
                    extract_outcome(group_response, |group_response| match group_response {
                        GroupResponse::DeleteGroup(outcome) => Some(outcome),
                        _ => None,
                    });
                let error = outcome.err().unwrap_or(ErrorCode::None);
                audit.finish(error, [change]);
                let results = results.complete(index, |result| result.error_code = error.code());
                results.map(|results| DeleteGroupsResponse {
                    results,
                    ..DeleteGroupsResponse::default()
                })
            },
        );
    }
    reply
}
