//! Handles SyncGroup, in which the leader submits the assignments and each member receives its own.

use codec::Text;
use environment::Reply;
use group_core::{Generation, GroupResponse, Sync};
use protocol::ErrorCode;
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use replicas::runtime::context::Context;

use super::GroupCoordinator;
use super::convert::{copy_bytes, extract_outcome, release_buffer, shared_str, to_instance_id};
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;
use crate::coordinator::Unavailable;

/// First version that requires the protocol type and name (KIP-559).
const PROTOCOL_REQUIRED_VERSION: i16 = 5;

pub(crate) fn sync_group(
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: SyncGroupRequest,
) -> Reply {
    let has_protocol = body.protocol_type.is_some() && body.protocol_name.is_some();
    if request.version() >= PROTOCOL_REQUIRED_VERSION && !has_protocol {
        return request.reply(&error_response(ErrorCode::InconsistentGroupProtocol));
    }
    if let Err(error) = request.check(Operation::Read, Resource::group(&body.group_id)) {
        return request.reply(&error_response(error));
    }
    let assignments = body.assignments.iter();
    let assignments =
        assignments.map(|entry| ((&*entry.member_id).into(), copy_bytes(&entry.assignment)));
    let sync = Sync {
        group: (&*body.group_id).into(),
        member: (&*body.member_id).into(),
        instance_id: to_instance_id(body.group_instance_id.as_ref()),
        generation: Generation(body.generation_id),
        protocol_type: body.protocol_type.as_ref().map(shared_str),
        protocol: body.protocol_name.as_ref().map(shared_str),
        assignments: assignments.collect(),
    };
    release_buffer(group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| groups.sync(ticket, sync, step),
        build_response,
    ))
}

fn build_response(result: Result<GroupResponse, Unavailable>) -> SyncGroupResponse {
    let outcome = extract_outcome(result, |result| match result {
        GroupResponse::Sync(outcome) => Some(outcome),
        _ => None,
    });
    match outcome {
        Ok(synced) => SyncGroupResponse {
            protocol_type: synced.protocol_type.as_deref().map(Text::from),
            protocol_name: synced.protocol.as_deref().map(Text::from),
            assignment: synced.assignment,
            ..SyncGroupResponse::default()
        },
        Err(error) => error_response(error),
    }
}

fn error_response(error: ErrorCode) -> SyncGroupResponse {
    SyncGroupResponse {
        error_code: error.code(),
        ..SyncGroupResponse::default()
    }
}
