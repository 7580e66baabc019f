//! Handles ShareGroupDescribe.

use environment::Reply;
use group_core::share::ShareGroup;
use protocol::ErrorCode;
use protocol::messages::share_group_describe::{
    Assignment, DescribedGroup, Member, ShareGroupDescribeRequest, ShareGroupDescribeResponse,
    TopicPartitions,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use super::GroupCoordinator;
use super::consumer_group_describe::{Rejection, distinct_groups, find_group};
use super::convert::{error_message, partition_numbers, topic_texts};
use crate::api::access::{Operation, Resource, Topics};
use crate::api::request::Request;

pub(crate) fn share_group_describe(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: ShareGroupDescribeRequest,
) -> Reply {
    let image = shared.image.load();
    let access = request.access(&image);
    let groups = distinct_groups(&body.group_ids).map(|group_id| {
        let found = (image.check_share_groups().map_err(Rejection::disabled))
            .and_then(|()| {
                find_group(group_coordinator, access, group_id, |it, id| {
                    it.share_group(id)
                })
            })
            .and_then(|group| group_response(access.topics(), &group));
        let mut described =
            found.unwrap_or_else(|Rejection(error, error_message)| DescribedGroup {
                error_code: error.code(),
                error_message,
                ..DescribedGroup::default()
            });
        described.group_id = group_id.clone();
        if body.include_authorized_operations && described.error_code == 0 {
            described.authorized_operations =
                access.authorized_operations(Resource::group(group_id));
        }
        described
    });
    request.reply(&ShareGroupDescribeResponse {
        groups: groups.collect(),
        ..ShareGroupDescribeResponse::default()
    })
}

/// Rejects the whole group if the client may not describe one of its assigned topics, as in Kafka.
fn group_response(topics: Topics<'_>, group: &ShareGroup) -> Result<DescribedGroup, Rejection> {
    let mut members = Vec::new();
    for (id, member) in &group.members {
        let current = group.current_of(id);
        let mut topic_partitions = Vec::new();
        for (topic_id, partitions) in current.partitions.topics() {
            match topics.by_id(topic_id, Operation::Describe) {
                Ok(topic) => topic_partitions.push(TopicPartitions {
                    topic_id,
                    topic_name: topic.name.as_str().into(),
                    partitions: partition_numbers(partitions),
                }),
                Err(ErrorCode::UnknownTopicId) => {}
                Err(error) => {
                    let message = "The client needs the Describe permission on every topic \
                                   that is assigned to the group's members";
                    return Err(Rejection(error, error_message(message)));
                }
            }
        }
        members.push(Member {
            member_id: id.as_str().into(),
            rack_id: member.rack.as_deref().map(Into::into),
            member_epoch: current.epoch.0,
            client_id: (*member.client_id).into(),
            client_host: (*member.client_host).into(),
            subscribed_topic_names: topic_texts(&member.topics),
            assignment: Assignment { topic_partitions },
        });
    }
    Ok(DescribedGroup {
        group_state: group.state_name().into(),
        group_epoch: group.group_epoch().0,
        assignment_epoch: group.assignment_epoch().0,
        assignor_name: "simple".into(),
        members,
        ..DescribedGroup::default()
    })
}
