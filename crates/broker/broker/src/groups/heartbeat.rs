//! Handles Heartbeat, which keeps a member's session alive and notifies it of rebalances.

use environment::Reply;
use group_core::{Generation, GroupResponse, Heartbeat};
use protocol::ErrorCode;
use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use replicas::runtime::context::Context;

use super::GroupCoordinator;
use super::convert::{extract_outcome, to_instance_id};
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;
use crate::coordinator::Unavailable;

pub(crate) fn heartbeat(
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: HeartbeatRequest,
) -> Reply {
    if let Err(error) = request.check(Operation::Read, Resource::group(&body.group_id)) {
        return request.reply(&HeartbeatResponse {
            error_code: error.code(),
            ..HeartbeatResponse::default()
        });
    }
    let heartbeat = Heartbeat {
        group: (&*body.group_id).into(),
        member: (&*body.member_id).into(),
        instance_id: to_instance_id(body.group_instance_id.as_ref()),
        generation: Generation(body.generation_id),
    };
    group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| groups.heartbeat(ticket, &heartbeat, step),
        build_response,
    )
}

fn build_response(result: Result<GroupResponse, Unavailable>) -> HeartbeatResponse {
    let error_code = match result {
        // Report success: all sessions restart after loading, so no member can expire meanwhile.
        Err(Unavailable::Loading) => ErrorCode::None,
        result => extract_outcome(result, |result| match result {
            GroupResponse::Heartbeat(outcome) => Some(outcome),
            _ => None,
        })
        .err()
        .unwrap_or_default(),
    };
    HeartbeatResponse {
        error_code: error_code.code(),
        ..HeartbeatResponse::default()
    }
}
