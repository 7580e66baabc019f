//! Handles LeaveGroup, sent by a leaving member or by an administrator who removes members
//! (KIP-345).

use codec::Text;
use environment::Reply;
use group_core::{GroupResponse, Leave, LeaveOutcome, LeavingMember};
use protocol::ErrorCode;
use protocol::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse, MemberResponse};
use replicas::runtime::context::Context;

use super::GroupCoordinator;
use super::convert::{extract_outcome, instance_text, to_instance_id};
use crate::api::access::{Operation, Resource};
use crate::api::error_map;
use crate::api::request::Request;
use crate::coordinator::Unavailable;

/// First version that supports multiple members, each with its own error code.
const BATCHED_VERSION: i16 = 3;

pub(crate) fn leave_group(
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: LeaveGroupRequest,
) -> Reply {
    let version = request.version();
    if let Err(error) = request.check(Operation::Read, Resource::group(&body.group_id)) {
        return request.reply(&LeaveGroupResponse {
            error_code: error.code(),
            ..LeaveGroupResponse::default()
        });
    }
    let members = if version < BATCHED_VERSION {
        vec![LeavingMember {
            member: (&*body.member_id).into(),
            instance_id: None,
        }]
    } else {
        let members = body.members.iter().map(|member| LeavingMember {
            member: (&*member.member_id).into(),
            instance_id: to_instance_id(member.group_instance_id.as_ref()),
        });
        members.collect()
    };
    let leave = Leave {
        group: (&*body.group_id).into(),
        members,
    };
    group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| groups.leave(ticket, &leave, step),
        move |result| build_response(version, result),
    )
}

fn build_response(version: i16, result: Result<GroupResponse, Unavailable>) -> LeaveGroupResponse {
    let outcome = extract_outcome(result, |result| match result {
        GroupResponse::Leave(outcome) => Some(outcome),
        _ => None,
    });
    let code = |outcome: &LeaveOutcome| {
        outcome
            .error
            .map_or(ErrorCode::None, error_map::group_error)
            .code()
    };
    match outcome {
        Ok(outcomes) if version < BATCHED_VERSION => {
            let error_code = outcomes.first().map_or(0, code);
            LeaveGroupResponse {
                error_code,
                ..LeaveGroupResponse::default()
            }
        }
        Ok(outcomes) => {
            let members = outcomes.iter().map(|outcome| MemberResponse {
                member_id: Text::from(outcome.member.as_str()),
                group_instance_id: instance_text(outcome.instance_id.as_ref()),
                error_code: code(outcome),
            });
            LeaveGroupResponse {
                members: members.collect(),
                ..LeaveGroupResponse::default()
            }
        }
        Err(error) => LeaveGroupResponse {
            error_code: error.code(),
            ..LeaveGroupResponse::default()
        },
    }
}
