//! Handles DescribeTopicPartitions, which returns paginated partition metadata including the ELR
//! (KIP-966).

use codec::Text;
use environment::Reply;
use metadata::internal_topics::BROKER_WRITTEN_TOPICS;
use metadata::{Image, PartitionRegistration, Topic};
use protocol::ErrorCode;
use protocol::messages::describe_topic_partitions::response::Cursor;
use protocol::messages::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
    DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::{BrokerId, PartitionIndex, TopicName};

use super::metadata::is_offline;
use crate::api::access::{Access, OPERATIONS_OMITTED, Operation, Resource};
use crate::api::request::Request;

pub(crate) fn describe_topic_partitions(
    shared: &Shared,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: DescribeTopicPartitionsRequest,
) -> Reply {
    if let Some(cursor) = &body.cursor {
        let all = body.topics.is_empty();
        let is_requested = all || body.topics.iter().any(|it| it.name == cursor.topic_name);
        if cursor.partition_index < 0 || !is_requested {
            return request.reply(&error_response(&body, ErrorCode::InvalidRequest));
        }
    }
    let image = shared.image.load();
    let mut names: Vec<Text> = body.topics.iter().map(|topic| topic.name.clone()).collect();
    if names.is_empty() {
        names = request
            .topics(&image)
            .all()
            .map(|topic| Text::from(topic.name.as_str()))
            .collect();
    }
    names.sort();
    names.dedup();
    let cursor = body.cursor.as_ref();
    let start = cursor.map(|cursor| (cursor.topic_name.clone(), cursor.partition_index));
    if let Some((topic, _)) = &start {
        names.retain(|name| name >= topic);
    }
    let requested_limit = u32::try_from(body.response_partition_limit).unwrap_or(0);
    let limit = requested_limit.min(shared.config.network.request_partitions_max);
    let mut response = DescribeTopicPartitionsResponse::default();
    let mut remaining = usize::try_from(limit.max(1)).unwrap_or(usize::MAX);
    for name in names {
        let from = match &start {
            Some((topic, partition)) if *topic == name => *partition,
            _ => 0,
        };
        if remaining == 0 {
            response.next_cursor = Some(Cursor {
                topic_name: name,
                partition_index: 0,
            });
            break;
        }
        let access = request.access(&image);
        let topic = match access.topics().by_name(&name, Operation::Describe) {
            Ok(topic) => topic,
            Err(error) => {
                response.topics.push(topic_error(access, name, error));
                continue;
            }
        };
        let (mut described, next) =
            describe_page(&image, &request.from.listener, topic, from, remaining);
        described.topic_authorized_operations =
            access.authorized_operations(Resource::topic(&name));
        remaining -= described.partitions.len();
        response.topics.push(described);
        if let Some(partition_index) = next {
            response.next_cursor = Some(Cursor {
                topic_name: name,
                partition_index,
            });
            break;
        }
    }
    request.reply(&response)
}

/// Builds a response that fails every requested topic with `error`.
fn error_response(
    body: &DescribeTopicPartitionsRequest,
    error: ErrorCode,
) -> DescribeTopicPartitionsResponse {
    let topics = body.topics.iter();
    let topics = topics.map(|topic| DescribeTopicPartitionsResponseTopic {
        error_code: error.code(),
        name: Some(topic.name.clone()),
        topic_authorized_operations: OPERATIONS_OMITTED,
        ..DescribeTopicPartitionsResponseTopic::default()
    });
    DescribeTopicPartitionsResponse {
        topics: topics.collect(),
        ..DescribeTopicPartitionsResponse::default()
    }
}

fn topic_error(
    access: Access<'_>,
    name: Text,
    error: ErrorCode,
) -> DescribeTopicPartitionsResponseTopic {
    if error == ErrorCode::TopicAuthorizationFailed {
        return DescribeTopicPartitionsResponseTopic {
            error_code: error.code(),
            name: Some(name),
            topic_authorized_operations: OPERATIONS_OMITTED,
            ..DescribeTopicPartitionsResponseTopic::default()
        };
    }
    let error = match TopicName::new(&name) {
        Ok(_) => error,
        Err(_) => ErrorCode::InvalidTopicException,
    };
    DescribeTopicPartitionsResponseTopic {
        error_code: error.code(),
        is_internal: BROKER_WRITTEN_TOPICS.contains(&&*name),
        topic_authorized_operations: access.authorized_operations(Resource::topic(&name)),
        name: Some(name),
        ..DescribeTopicPartitionsResponseTopic::default()
    }
}

/// Describes up to `limit` partitions starting at index `from`. Also returns the first index of the
/// next page, if there is one.
fn describe_page(
    image: &Image,
    listener: &str,
    topic: &Topic,
    from: i32,
    limit: usize,
) -> (DescribeTopicPartitionsResponseTopic, Option<i32>) {
    let mut rest = topic.partitions.iter().filter(|(index, _)| index.0 >= from);
    let partitions: Vec<_> = rest
        .by_ref()
        .take(limit)
        .map(|(index, registered)| describe_partition(image, listener, *index, registered))
        .collect();
    let next = rest.next().map(|(index, _)| index.0);
    let described = DescribeTopicPartitionsResponseTopic {
        name: Some(Text::from(topic.name.as_str())),
        topic_id: topic.id,
        is_internal: BROKER_WRITTEN_TOPICS.contains(&topic.name.as_str()),
        partitions,
        ..DescribeTopicPartitionsResponseTopic::default()
    };
    (described, next)
}

fn describe_partition(
    image: &Image,
    listener: &str,
    index: PartitionIndex,
    registered: &PartitionRegistration,
) -> DescribeTopicPartitionsResponsePartition {
    let ids = |brokers: &[BrokerId]| brokers.iter().map(|id| id.0).collect::<Vec<i32>>();
    let reachable = |id: BrokerId| {
        image
            .broker(id)
            .is_some_and(|broker| !broker.fenced && broker.endpoint(listener).is_some())
    };
    let has_leader = registered.has_leader() && reachable(registered.leader);
    let error = if has_leader {
        ErrorCode::None
    } else {
        ErrorCode::LeaderNotAvailable
    };
    DescribeTopicPartitionsResponsePartition {
        error_code: error.code(),
        partition_index: index.0,
        leader_id: if has_leader {
            registered.leader.0
        } else {
            BrokerId::NONE.0
        },
        leader_epoch: registered.leader_epoch.0,
        replica_nodes: ids(&registered.replicas),
        isr_nodes: ids(&registered.in_sync),
        eligible_leader_replicas: Some(ids(&registered.eligible_leaders)),
        last_known_elr: Some(ids(&registered.last_known_eligible_leaders)),
        offline_replicas: registered
            .replicas
            .iter()
            .filter(|id| is_offline(image, listener, registered, **id))
            .map(|id| id.0)
            .collect(),
    }
}
