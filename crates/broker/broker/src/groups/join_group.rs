//! Handles JoinGroup, with which a member joins a group or rejoins it during a rebalance.

use codec::Text;
use environment::Reply;
use group_core::{GroupResponse, Join, JoinProtocol, JoinSuccess};
use protocol::ErrorCode;
use protocol::messages::join_group::{
    JoinGroupRequest, JoinGroupResponse, JoinGroupResponseMember,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use super::GroupCoordinator;
use super::convert::{
    client_host, client_id, copy_bytes, instance_text, release_buffer, shared_str, to_instance_id,
};
use crate::api::access::{Operation, Resource};
use crate::api::error_map;
use crate::api::request::Request;
use crate::coordinator::Unavailable;

/// First version with a rebalance timeout.
const REBALANCE_TIMEOUT_VERSION: i16 = 1;
/// First version in which a new member must rejoin with an assigned member ID (KIP-394).
const KNOWN_MEMBER_ID_VERSION: i16 = 4;
/// First version in which the protocol name is nullable.
const NULLABLE_PROTOCOL_VERSION: i16 = 7;
/// First version in which the leader can be told to skip the assignment (KIP-814).
const SKIP_ASSIGNMENT_VERSION: i16 = 9;

pub(crate) fn join_group(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: JoinGroupRequest,
) -> Reply {
    let version = request.version();
    if let Err(error) = request.check(Operation::Read, Resource::group(&body.group_id)) {
        return request.reply(&error_response(version, Text::EMPTY, error));
    }
    let protocols = body.protocols.iter().map(|protocol| JoinProtocol {
        name: shared_str(&protocol.name),
        metadata: copy_bytes(&protocol.metadata),
    });
    let has_rebalance_timeout = version >= REBALANCE_TIMEOUT_VERSION;
    let join = Join {
        group: (&*body.group_id).into(),
        member: (&*body.member_id).into(),
        instance_id: to_instance_id(body.group_instance_id.as_ref()),
        client_id: client_id(request),
        client_host: client_host(request),
        session_timeout_ms: body.session_timeout_ms,
        rebalance_timeout_ms: if has_rebalance_timeout {
            body.rebalance_timeout_ms
        } else {
            body.session_timeout_ms
        },
        protocol_type: shared_str(&body.protocol_type),
        protocols: protocols.collect(),
        requires_known_member_id: version >= KNOWN_MEMBER_ID_VERSION,
        supports_skipping_assignment: version >= SKIP_ASSIGNMENT_VERSION,
        member_id_entropy: shared.random_id(),
    };
    let member = body.member_id.detached();
    release_buffer(group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| groups.join(ticket, join, step),
        move |result| build_response(version, member, result),
    ))
}

fn build_response(
    version: i16,
    member_id: Text,
    result: Result<GroupResponse, Unavailable>,
) -> JoinGroupResponse {
    match result {
        Ok(GroupResponse::Join(Ok(joined))) => joined_response(version, joined),
        Ok(GroupResponse::Join(Err(rejection))) => {
            let code = error_map::group_error(rejection.error);
            error_response(version, Text::from(rejection.member.as_str()), code)
        }
        Ok(_) => error_response(version, member_id, ErrorCode::UnknownServerError),
        Err(error) => error_response(version, member_id, error.error_code()),
    }
}

fn error_response(version: i16, member_id: Text, error: ErrorCode) -> JoinGroupResponse {
    JoinGroupResponse {
        error_code: error.code(),
        protocol_name: nullable_name(version, None),
        member_id,
        ..JoinGroupResponse::default()
    }
}

/// Replaces a missing protocol name with an empty string for versions in which it is not nullable.
fn nullable_name(version: i16, name: Option<Text>) -> Option<Text> {
    if version < NULLABLE_PROTOCOL_VERSION {
        Some(name.unwrap_or_default())
    } else {
        name
    }
}

fn joined_response(version: i16, joined: JoinSuccess) -> JoinGroupResponse {
    let protocol_name = joined.protocol.as_deref().map(Text::from);
    let members = joined
        .members
        .into_iter()
        .map(|member| JoinGroupResponseMember {
            member_id: Text::from(member.member.as_str()),
            group_instance_id: instance_text(member.instance_id.as_ref()),
            metadata: member.metadata,
        });
    JoinGroupResponse {
        generation_id: joined.generation.0,
        protocol_type: joined.protocol_type.as_deref().map(Text::from),
        protocol_name: nullable_name(version, protocol_name),
        leader: Text::from(joined.leader.as_str()),
        skip_assignment: joined.skip_assignment,
        member_id: Text::from(joined.member.as_str()),
        members: members.collect(),
        ..JoinGroupResponse::default()
    }
}
