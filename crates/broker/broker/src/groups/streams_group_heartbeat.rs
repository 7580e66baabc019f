//! Handles StreamsGroupHeartbeat, with which a member of a Kafka Streams application joins its
//! group and receives its tasks (KIP-1071). It also creates the application's internal topics.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::{Arc, OnceLock};

use environment::Reply;
use group_core::streams::{
    Endpoint, InternalTopic, StatusCode, StreamsHeartbeat, StreamsHeartbeatSuccess, TaskId, Tasks,
    Topology,
};
use group_core::{GroupEpoch, GroupError, GroupResponse, MemberError};
use metadata::Image;
use metadata::internal_topics::BROKER_WRITTEN_TOPICS;
use protocol::ErrorCode;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse as Response, TaskOffset, response,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::TopicName;

use super::GroupCoordinator;
use super::consumer_group_heartbeat::authorize_member;
use super::convert::{client_host, client_id, error_message, shared_str, to_instance_id};
use super::streams_convert::{from_wire_pairs, from_wire_tasks, from_wire_topology, to_wire_tasks};
use crate::api::access::{Access, Operation, Resource};
use crate::api::error_map;
use crate::api::quotas::milliseconds;
use crate::api::request::Request;

/// First version whose clients know the status `MISSING_CLIENT_TAGS`.
const CLIENT_TAGS_STATUS_VERSION: i16 = 1;

/// Creates topics on behalf of a request.
pub(crate) trait TopicCreator {
    /// Returns the error of the last attempt for a topic, if that has failed.
    fn last_error(&self, name: &str) -> Option<ErrorCode>;

    fn create(&self, cx: &mut Context<'_>, request: &Request<'_>, topics: Vec<CreatableTopic>);
}

/// Fails with a message for the client if this broker or the cluster has disabled the protocol.
pub(super) fn check_protocol_enabled(shared: &Shared, image: &Image) -> Result<(), String> {
    if !shared.config.streams_group.is_enabled {
        return Err(format!(
            "Streams groups are disabled on broker {}; add streams to its \
             group.coordinator.rebalance.protocols, or set group.protocol=classic in the \
             application",
            shared.id
        ));
    }
    image.check_streams_groups().map_err(str::to_owned)
}

pub(crate) fn streams_group_heartbeat(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    creator: &Arc<impl TopicCreator>,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: StreamsGroupHeartbeatRequest,
) -> Reply {
    let image = shared.image.load();
    let access = request.access(&image);
    let heartbeat = to_heartbeat(request, &body);
    if let Err(response) = check_request(shared, (&image, access), &body, &heartbeat) {
        return request.reply(&*response);
    }
    // Why the internal topics are still missing. It is known before the response is built.
    let obstacle: Arc<OnceLock<String>> = Arc::default();
    let (reported, version) = (Arc::clone(&obstacle), request.version());
    let mut to_create = Vec::new();
    let reply = group_coordinator.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| {
            let missing = groups.streams_heartbeat(ticket, &heartbeat, step);
            if let Some(topic) = missing.iter().find(|it| !may_create(access, &it.name)) {
                obstacle.get_or_init(|| {
                    format!(
                        "the client needs the Create permission on topic {}",
                        topic.name
                    )
                });
                return;
            }
            let mut failed = missing
                .iter()
                .filter_map(|it| Some((&it.name, creator.last_error(it.name.as_str())?)));
            if let Some((name, error)) = failed.next() {
                obstacle.get_or_init(|| format!("creating {name} failed with {}", error.name()));
            }
            to_create = missing.iter().map(creatable_topic).collect();
        },
        move |result| match result {
            Ok(GroupResponse::StreamsHeartbeat(Ok(success))) => {
                success_response(&success, reported.get(), version)
            }
            Ok(GroupResponse::StreamsHeartbeat(Err(error))) => rejection_response(&error),
            // The coordinator always returns the variant that matches the request.
            Ok(_) => rejection_response(&GroupError::NotAppended.into()),
            Err(unavailable) => Response {
                error_code: unavailable.error_code().code(),
                ..Response::default()
            },
        },
    );
    if !to_create.is_empty() {
        creator.create(cx, request, to_create);
    }
    reply
}

fn check_request(
    shared: &Shared,
    (image, access): (&Image, Access<'_>),
    body: &StreamsGroupHeartbeatRequest,
    heartbeat: &StreamsHeartbeat,
) -> Result<(), Box<Response>> {
    let reject = |error, message: &dyn Display| Box::new(error_response(error, message));
    check_protocol_enabled(shared, image)
        .map_err(|it| reject(ErrorCode::UnsupportedVersion, &it))?;
    let topics = heartbeat
        .topology
        .iter()
        .flat_map(|it| Topology::topics(it));
    let topics: BTreeSet<&str> = topics.map(TopicName::as_str).collect();
    authorize_member(access, &body.group_id, topics.iter().copied())
        .map_err(|(error, it)| reject(error, &it))?;
    for topic in topics {
        let invalid = ErrorCode::StreamsInvalidTopology;
        TopicName::new(topic).map_err(|it| reject(invalid, &it))?;
        if BROKER_WRITTEN_TOPICS.contains(&topic) {
            return Err(reject(
                invalid,
                &format_args!("A topology cannot use the internal topic {topic}"),
            ));
        }
    }
    heartbeat
        .validate()
        .map_err(|it| reject(error_map::member_error(&it), &it))?;
    let lists = [&body.active_tasks, &body.standby_tasks, &body.warmup_tasks];
    if heartbeat.owned.is_none() && lists.iter().any(|it| it.is_some()) {
        return Err(reject(
            ErrorCode::InvalidRequest,
            &"A member must send all three lists of tasks, or none",
        ));
    }
    Ok(())
}

fn may_create(access: Access<'_>, topic: &TopicName) -> bool {
    access.is_allowed(Operation::Create, Resource::CLUSTER)
        || access
            .check(Operation::Create, Resource::topic(topic.as_str()))
            .is_ok()
}

fn creatable_topic(topic: &InternalTopic) -> CreatableTopic {
    let configs = topic
        .configs
        .iter()
        .map(|(name, value)| CreatableTopicConfig {
            name: name.as_str().into(),
            value: Some(value.as_str().into()),
        });
    CreatableTopic {
        name: topic.name.as_str().into(),
        num_partitions: topic.partitions,
        replication_factor: if topic.replication_factor == 0 {
            -1
        } else {
            topic.replication_factor
        },
        configs: configs.collect(),
        ..CreatableTopic::default()
    }
}

fn to_heartbeat(request: &Request<'_>, body: &StreamsGroupHeartbeatRequest) -> StreamsHeartbeat {
    let owned = match (&body.active_tasks, &body.standby_tasks, &body.warmup_tasks) {
        (Some(active), Some(standby), Some(warmup)) => Some(Tasks {
            active: from_wire_tasks!(active),
            standby: from_wire_tasks!(standby),
            warmup: from_wire_tasks!(warmup),
        }),
        _ => None,
    };
    let offsets = |offsets: &[TaskOffset]| -> BTreeMap<TaskId, i64> {
        let task = |it: &TaskOffset| TaskId {
            subtopology: shared_str(&it.subtopology_id),
            partition: it.partition,
        };
        offsets.iter().map(|it| (task(it), it.offset)).collect()
    };
    StreamsHeartbeat {
        group: (&*body.group_id).into(),
        member: (&*body.member_id).into(),
        member_epoch: GroupEpoch(body.member_epoch),
        endpoint_epoch: body.endpoint_information_epoch,
        instance_id: to_instance_id(body.instance_id.as_ref()),
        rack: body.rack_id.as_ref().map(shared_str),
        client_id: client_id(request),
        client_host: client_host(request),
        rebalance_timeout_ms: Some(body.rebalance_timeout_ms).filter(|it| *it != -1),
        topology: body.topology.as_ref().map(|it| from_wire_topology!(it)),
        owned,
        process_id: body.process_id.as_ref().map(shared_str),
        endpoint: body.user_endpoint.as_ref().map(|it| Endpoint {
            host: shared_str(&it.host),
            port: it.port,
        }),
        tags: body.client_tags.as_ref().map(|it| from_wire_pairs!(it)),
        task_positions: body.task_offsets.as_deref().map(offsets),
        task_ends: body.task_end_offsets.as_deref().map(offsets),
        shuts_down_application: body.shutdown_application,
    }
}

fn success_response(
    success: &StreamsHeartbeatSuccess,
    obstacle: Option<&String>,
    version: i16,
) -> Response {
    let statuses = success.statuses.iter();
    let statuses = statuses.filter(|it| {
        it.code != StatusCode::MissingClientTags || version >= CLIENT_TAGS_STATUS_VERSION
    });
    let statuses = statuses.map(|it| {
        let detail = match obstacle.filter(|_| it.code == StatusCode::MissingInternalTopics) {
            Some(obstacle) => error_message(format_args!("{}; {obstacle}", it.detail)),
            None => error_message(&it.detail),
        };
        response::Status {
            status_code: it.code as i8,
            status_detail: detail.unwrap_or_default(),
        }
    });
    let partitions = |topics: &BTreeMap<TopicName, Vec<i32>>| {
        let topics = topics
            .iter()
            .map(|(topic, partitions)| response::TopicPartition {
                topic: topic.as_str().into(),
                partitions: partitions.clone(),
            });
        topics.collect()
    };
    let endpoints = success.endpoints.as_ref().map(|endpoints| {
        let endpoints = endpoints.iter().map(|it| response::EndpointToPartitions {
            user_endpoint: response::Endpoint {
                host: (*it.endpoint.host).into(),
                port: it.endpoint.port,
            },
            active_partitions: partitions(&it.active),
            standby_partitions: partitions(&it.standby),
        });
        endpoints.collect()
    });
    let tasks = success.tasks.as_ref();
    Response {
        member_id: success.member.as_str().into(),
        member_epoch: success.member_epoch.0,
        heartbeat_interval_ms: milliseconds(success.heartbeat_interval),
        task_offset_interval_ms: milliseconds(success.task_offset_interval),
        acceptable_recovery_lag: success.acceptable_lag.unwrap_or(-1),
        status: Some(statuses.collect()),
        active_tasks: tasks.map(|it| to_wire_tasks!(response, it.active)),
        standby_tasks: tasks.map(|it| to_wire_tasks!(response, it.standby)),
        warmup_tasks: tasks.map(|it| to_wire_tasks!(response, it.warmup)),
        endpoint_information_epoch: success.endpoint_epoch,
        partitions_by_user_endpoint: endpoints,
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
