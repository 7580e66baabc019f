//! Handles ConsumerGroupHeartbeat, with which a member joins, stays in and leaves a consumer group,
//! and receives its partitions (KIP-848).

use std::fmt::Display;
use std::sync::Arc;

use authorizer_core::Requester;
use codec::Text;
use environment::Reply;
use group_core::{
    ConsumerHeartbeat, ConsumerHeartbeatError, ConsumerHeartbeatSuccess, GroupEpoch, GroupError,
    GroupResponse,
};
use metadata::Image;
use protocol::ErrorCode;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, response,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::Uuid;

use super::GroupCoordinator;
use super::convert::{
    client_host, client_id, error_message, partition_numbers, shared_str, to_assignment,
    to_instance_id, to_topic_names,
};
use super::pattern::TopicPattern;
use super::storage::enabled_assignors;
use crate::api::access::{Access, Operation, Resource};
use crate::api::error_map;
use crate::api::request::Request;
use crate::coordinator::Unavailable;

/// First version in which the client generates its member ID (KIP-1082).
const CLIENT_MEMBER_ID_VERSION: i16 = 1;
/// The rebalance timeout of a member whose timeout has not changed.
const UNCHANGED_TIMEOUT_MS: i32 = -1;
/// Maximum number of characters of a pattern that an error message quotes.
const QUOTED_CHARACTERS_MAX: usize = 200;

pub(crate) fn consumer_group_heartbeat(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: ConsumerGroupHeartbeatRequest,
) -> Reply {
    let image = shared.image.load();
    if let Err(message) = check_protocol_enabled(shared, &image) {
        return request.reply(&error_response(ErrorCode::UnsupportedVersion, message));
    }
    let topics = body
        .subscribed_topic_names
        .iter()
        .flatten()
        .map(Text::as_str);
    if let Err((error, message)) = authorize_member(request.access(&image), &body.group_id, topics)
    {
        return request.reply(&error_response(error, message));
    }
    let heartbeat = to_heartbeat(shared, request, &body);
    // Kafka rejects an invalid request even if this broker is not the coordinator.
    if let Err(error) = heartbeat.validate(&enabled_assignors(&shared.config)) {
        return request.reply(&rejection_response(&error));
    }
    group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| groups.consumer_heartbeat(ticket, heartbeat, step),
        build_response,
    )
}

/// Fails with a message for the client if this broker or the cluster has disabled the protocol.
pub(super) fn check_protocol_enabled(shared: &Shared, image: &Image) -> Result<(), String> {
    if !shared.config.consumer_group.is_enabled {
        return Err(format!(
            "The consumer group protocol is disabled on broker {}; add consumer to its \
             group.coordinator.rebalance.protocols, or set group.protocol=classic on the client",
            shared.id
        ));
    }
    let checked = image.check_consumer_protocol();
    checked.map_err(|reason| reason.to_string())
}

/// Checks that the client may read the group and describe every topic that it subscribes to.
pub(super) fn authorize_member<'a>(
    access: Access<'_>,
    group: &str,
    topics: impl Iterator<Item = &'a str>,
) -> Result<(), (ErrorCode, String)> {
    if let Err(error) = access.check(Operation::Read, Resource::group(group)) {
        return Err((
            error,
            "The client needs the Read permission on the group".to_owned(),
        ));
    }
    // Check every topic, so that each denial is recorded.
    let denied: Vec<&str> = topics
        .filter(|topic| {
            access
                .check(Operation::Describe, Resource::topic(topic))
                .is_err()
        })
        .collect();
    match denied.first() {
        None => Ok(()),
        Some(topic) => Err((
            ErrorCode::TopicAuthorizationFailed,
            format!(
                "The client needs the Describe permission on every subscribed topic, and lacks it \
                 on {topic:?}"
            ),
        )),
    }
}

fn to_heartbeat(
    shared: &Shared,
    request: &Request<'_>,
    body: &ConsumerGroupHeartbeatRequest,
) -> ConsumerHeartbeat {
    let owned_partitions = body
        .topic_partitions
        .as_ref()
        .map(|topics| to_assignment(topics.iter().map(|it| (it.topic_id, &*it.partitions))));
    let regex = body.subscribed_topic_regex.as_ref();
    ConsumerHeartbeat {
        group: (&*body.group_id).into(),
        member: (&*body.member_id).into(),
        member_epoch: GroupEpoch(body.member_epoch),
        instance_id: to_instance_id(body.instance_id.as_ref()),
        rack: body.rack_id.as_ref().map(shared_str),
        client_id: client_id(request),
        client_host: client_host(request),
        rebalance_timeout_ms: Some(body.rebalance_timeout_ms)
            .filter(|timeout_ms| *timeout_ms != UNCHANGED_TIMEOUT_MS),
        topics: body.subscribed_topic_names.as_deref().map(to_topic_names),
        regex: regex.map(shared_str),
        regex_error: regex.and_then(|regex| find_regex_error(regex)),
        assignor: body.server_assignor.as_ref().map(shared_str),
        owned_partitions,
        requires_member_id: request.version() >= CLIENT_MEMBER_ID_VERSION,
        member_id_entropy: if body.member_id.is_empty() {
            shared.random_id()
        } else {
            Uuid::ZERO
        },
        requester: match request.requester {
            Requester::Client(_) => Some(Arc::new(request.origin())),
            Requester::Trusted => None,
        },
    }
}

/// Returns the message for the client if `regex` is invalid.
fn find_regex_error(regex: &str) -> Option<Arc<str>> {
    let error = TopicPattern::validate(regex).err()?;
    let quoted: String = regex.chars().take(QUOTED_CHARACTERS_MAX).collect();
    let ellipsis = if quoted.len() < regex.len() {
        "..."
    } else {
        ""
    };
    Some(format!("The regular expression {quoted:?}{ellipsis} is invalid: {error}").into())
}

fn build_response(result: Result<GroupResponse, Unavailable>) -> ConsumerGroupHeartbeatResponse {
    match result {
        Ok(GroupResponse::ConsumerHeartbeat(Ok(success))) => success_response(&success),
        Ok(GroupResponse::ConsumerHeartbeat(Err(error))) => rejection_response(&error),
        // The coordinator always returns the variant that matches the request.
        Ok(_) => rejection_response(&GroupError::NotAppended.into()),
        Err(unavailable) => ConsumerGroupHeartbeatResponse {
            error_code: unavailable.error_code().code(),
            ..ConsumerGroupHeartbeatResponse::default()
        },
    }
}

fn success_response(success: &ConsumerHeartbeatSuccess) -> ConsumerGroupHeartbeatResponse {
    let assignment = success.assignment.as_ref().map(|assignment| {
        let topics = assignment.topics();
        let topics = topics.map(|(topic_id, partitions)| response::TopicPartitions {
            topic_id,
            partitions: partition_numbers(partitions),
        });
        response::Assignment {
            topic_partitions: topics.collect(),
        }
    });
    let interval_ms = success.heartbeat_interval.as_millis();
    ConsumerGroupHeartbeatResponse {
        member_id: Some(Text::from(success.member.as_str())),
        member_epoch: success.member_epoch.0,
        heartbeat_interval_ms: i32::try_from(interval_ms).unwrap_or(i32::MAX),
        assignment,
        ..ConsumerGroupHeartbeatResponse::default()
    }
}

fn rejection_response(error: &ConsumerHeartbeatError) -> ConsumerGroupHeartbeatResponse {
    error_response(error_map::consumer_heartbeat_error(error), error)
}

fn error_response(error: ErrorCode, message: impl Display) -> ConsumerGroupHeartbeatResponse {
    ConsumerGroupHeartbeatResponse {
        error_code: error.code(),
        error_message: error_message(message),
        ..ConsumerGroupHeartbeatResponse::default()
    }
}
