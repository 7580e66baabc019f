//! Handles ShareGroupHeartbeat, with which a member joins, stays in and leaves a share group.

use std::fmt::Display;

use environment::Reply;
use group_core::share::{ShareHeartbeat, ShareHeartbeatSuccess};
use group_core::{GroupEpoch, GroupError, GroupResponse, MemberError};
use protocol::ErrorCode;
use protocol::messages::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse as Response,
    TopicPartitions,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use super::GroupCoordinator;
use super::consumer_group_heartbeat::authorize_member;
use super::convert::{
    client_host, client_id, error_message, partition_numbers, shared_str, to_topic_names,
};
use crate::api::request::Request;
use crate::api::{error_map, quotas};

/// The length of a UUID with hyphens.
const MEMBER_ID_LENGTH_MAX: usize = 36;

pub(crate) fn check_member_id(member: &str) -> Result<(), String> {
    match member.chars().count() {
        1..=MEMBER_ID_LENGTH_MAX => Ok(()),
        length => Err(format!(
            "The member ID has {length} characters, but must have 1 to {MEMBER_ID_LENGTH_MAX}; \
             use a UUID"
        )),
    }
}

pub(crate) fn share_group_heartbeat(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: ShareGroupHeartbeatRequest,
) -> Reply {
    let image = shared.image.load();
    if let Err(message) = image.check_share_groups() {
        return request.reply(&error_response(ErrorCode::UnsupportedVersion, message));
    }
    let topics = body
        .subscribed_topic_names
        .iter()
        .flatten()
        .map(|it| it.as_str());
    if let Err((error, message)) = authorize_member(request.access(&image), &body.group_id, topics)
    {
        return request.reply(&error_response(error, message));
    }
    let heartbeat = ShareHeartbeat {
        group: (&*body.group_id).into(),
        member: (&*body.member_id).into(),
        member_epoch: GroupEpoch(body.member_epoch),
        rack: body.rack_id.as_ref().map(shared_str),
        client_id: client_id(request),
        client_host: client_host(request),
        topics: body.subscribed_topic_names.as_deref().map(to_topic_names),
    };
    let checked = check_member_id(&body.member_id).map_err(MemberError::InvalidRequest);
    if let Err(error) = checked.and_then(|()| heartbeat.validate()) {
        return request.reply(&rejection_response(&error));
    }
    group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| groups.share_heartbeat(ticket, &heartbeat, step),
        |result| match result {
            Ok(GroupResponse::ShareHeartbeat(Ok(success))) => success_response(&success),
            Ok(GroupResponse::ShareHeartbeat(Err(error))) => rejection_response(&error),
            // The coordinator always returns the variant that matches the request.
            Ok(_) => rejection_response(&GroupError::NotAppended.into()),
            Err(unavailable) => Response {
                error_code: unavailable.error_code().code(),
                ..Response::default()
            },
        },
    )
}

fn success_response(success: &ShareHeartbeatSuccess) -> Response {
    let assignment = success.assignment.as_ref().map(|assignment| {
        let topics = assignment
            .topics()
            .map(|(topic_id, partitions)| TopicPartitions {
                topic_id,
                partitions: partition_numbers(partitions),
            });
        Assignment {
            topic_partitions: topics.collect(),
        }
    });
    Response {
        // librdkafka reads the ID up to the next zero byte, which is normally the first of the
        // epoch. Epochs are higher after a rollback. Members choose their own IDs anyway.
        member_id: (success.member_epoch.0 < 1 << 24).then(|| success.member.as_str().into()),
        member_epoch: success.member_epoch.0,
        heartbeat_interval_ms: quotas::milliseconds(success.heartbeat_interval),
        assignment,
        ..Response::default()
    }
}

fn rejection_response(error: &MemberError) -> Response {
    error_response(error_map::member_error(error), error)
}

fn error_response(error: ErrorCode, message: impl Display) -> Response {
    Response {
        error_code: error.code(),
        error_message: error_message(message),
        ..Response::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_id_is_omitted_before_an_epoch_without_a_leading_zero() {
        for (epoch, has_id) in [(0x00ff_ffff, true), (0x0100_0000, false)] {
            let success = ShareHeartbeatSuccess {
                member: group_core::MemberId::new("a"),
                member_epoch: GroupEpoch(epoch),
                heartbeat_interval: std::time::Duration::ZERO,
                assignment: None,
            };
            assert_eq!(success_response(&success).member_id.is_some(), has_id);
        }
    }
}
