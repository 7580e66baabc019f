//! Handles Metadata requests. If a request triggers automatic topic creation, the response waits
//! for the new topic.

use std::collections::BTreeSet;

use authorizer_core::Requester;
use codec::Text;
use environment::Reply;
use metadata::internal_topics::BROKER_WRITTEN_TOPICS;
use metadata::{BrokerRegistration, Image, PartitionRegistration, Topic};
use protocol::ErrorCode;
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
    MetadataResponsePartition, MetadataResponseTopic,
};
use replicas::Replicas;
use replicas::runtime::context::Context;
use replicas::runtime::return_address::ReturnAddress;
use replicas::runtime::shared::Shared;
use types::{BrokerId, Now, PartitionIndex, TopicName, Uuid};

use super::leader_queries::{self, LeaderQuery, WaitingRequest};
use super::{Discovery, topic_creation};
use crate::api::access::{Access, OPERATIONS_OMITTED, Operation, Resource};
use crate::api::request::Request;

/// First version that supports topic IDs (KIP-516).
const TOPIC_ID_VERSION: i16 = 12;

pub(crate) fn metadata(
    discovery: &Discovery,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: MetadataRequest,
) -> Reply {
    let is_invalid = |topic: &MetadataRequestTopic| {
        let by_id = !topic.topic_id.is_zero();
        topic.name.is_none() && !by_id || by_id && request.version() < TOPIC_ID_VERSION
    };
    if body.topics.iter().flatten().any(is_invalid) {
        return request.reply(&error_response(&body, ErrorCode::InvalidRequest));
    }
    let image = discovery.shared.image.load();
    let missing =
        if discovery.shared.config.replica.auto_create_topics && body.allow_auto_topic_creation {
            missing_topics(request.access(&image), request.version(), &body)
        } else {
            BTreeSet::new()
        };
    drop(image);
    if missing.is_empty() {
        let request = WaitingRequest::new(request, LeaderQuery::Metadata(body));
        return leader_queries::respond_or_park(discovery, cx, request);
    }
    let (query, missing) = (LeaderQuery::Metadata(body), missing.into_iter().collect());
    topic_creation::create_and_park(discovery, cx, request, query, missing);
    Reply::Later
}

/// Builds the response from the current metadata image.
pub(crate) fn metadata_response(
    discovery: &Discovery,
    now: Now,
    to: ReturnAddress,
    requester: &Requester,
    listener: &str,
    body: &MetadataRequest,
) -> MetadataResponse {
    let image = discovery.shared.image.load();
    let access = Access::from_config(&discovery.shared.config, requester, &image);
    // List recently fenced brokers only if the request includes topics. Tools that request just the
    // broker list may contact every broker in it.
    let requests_topics = body.topics.as_ref().is_none_or(|it| !it.is_empty());
    let fenced = &discovery.leader_queries.fenced;
    let limit = discovery.shared.config.session_timeout;
    let is_listed = |broker: &BrokerRegistration| {
        !broker.fenced || requests_topics && fenced.contains(broker, now.instant, limit)
    };
    let all = image.brokers().values();
    let brokers = all
        .filter(|broker| is_listed(broker))
        .filter_map(|broker| describe_broker(broker, listener));
    let auto_create =
        discovery.shared.config.replica.auto_create_topics && body.allow_auto_topic_creation;
    let mut topics = match &body.topics {
        None => all_topics(access, &image, listener),
        // Version 0 has no null list, so an empty list means all topics.
        Some(topics) if topics.is_empty() && to.version == 0 => {
            all_topics(access, &image, listener)
        }
        Some(topics) => {
            let mut seen = BTreeSet::new();
            let topics = topics
                .iter()
                .filter(|requested| seen.insert((&requested.name, requested.topic_id)));
            let describe = |topic| {
                describe_requested_topic(discovery, access, &image, listener, topic, auto_create)
            };
            topics.map(describe).collect()
        }
    };

    if body.include_topic_authorized_operations {
        add_authorized_operations(access, &mut topics);
    }
    let mut brokers: Vec<_> = brokers.collect();
    let is_isolated =
        hide_isolated_leaderships(&discovery.shared, &discovery.replicas, &image, &mut topics);
    // Clients keep using a connected broker for as long as it is listed, so an isolated broker
    // omits itself.
    if is_isolated && body.topics.is_some() {
        brokers.retain(|listed| listed.node_id != discovery.shared.id.0);
    }
    MetadataResponse {
        brokers,
        cluster_id: discovery.shared.cluster_id().map(Text::from),
        controller_id: advertised_controller(&discovery.shared, &image).0,
        topics,
        cluster_authorized_operations: if body.include_cluster_authorized_operations {
            access.cluster_operations()
        } else {
            OPERATIONS_OMITTED
        },
        ..MetadataResponse::default()
    }
}

/// Returns a broker's entry in the response, or `None` if the broker lacks the listener.
fn describe_broker(broker: &BrokerRegistration, listener: &str) -> Option<MetadataResponseBroker> {
    let endpoint = broker.endpoint(listener)?;
    Some(MetadataResponseBroker {
        node_id: broker.id.0,
        host: Text::from(&*endpoint.host),
        port: i32::from(endpoint.port),
        rack: broker.rack.as_deref().map(Text::from),
    })
}

/// Reports "no leader" for each partition in which this broker is an isolated leader, because it
/// may have been replaced. Returns `true` if this broker leads at least one partition in `topics`
/// and is isolated in all of them.
fn hide_isolated_leaderships(
    shared: &Shared,
    replicas: &Replicas,
    image: &Image,
    topics: &mut [MetadataResponseTopic],
) -> bool {
    let (mut has_hidden, mut leads_others) = (false, false);
    for topic in topics {
        let partitions = topic.partitions.iter_mut();
        for partition in partitions.filter(|it| it.leader_id == shared.id.0) {
            let registered =
                image.partition(topic.topic_id, PartitionIndex(partition.partition_index));
            if registered.is_some_and(|it| replicas.is_isolated_leader(image, it)) {
                partition.error_code = ErrorCode::LeaderNotAvailable.code();
                partition.leader_id = BrokerId::NONE.0;
                has_hidden = true;
            } else {
                leads_others = true;
            }
        }
    }
    has_hidden && !leads_others
}

/// Adds the authorized operations of each topic. As in Kafka, they are omitted for unknown topic
/// IDs and unauthorized topics.
fn add_authorized_operations(access: Access<'_>, topics: &mut [MetadataResponseTopic]) {
    let excluded_errors = [
        ErrorCode::UnknownTopicId,
        ErrorCode::TopicAuthorizationFailed,
    ];
    let excluded_errors = excluded_errors.map(ErrorCode::code);
    let topics = topics.iter_mut();
    for topic in topics.filter(|it| !excluded_errors.contains(&it.error_code)) {
        let name = topic.name.as_deref().unwrap_or_default();
        topic.topic_authorized_operations = access.authorized_operations(Resource::topic(name));
    }
}

/// Returns the controller ID to report to clients. In KRaft mode every broker forwards to the
/// controller, so any active broker will do (Kafka picks one at random). In ZooKeeper mode the
/// controller is a broker and is reported as such.
pub(crate) fn advertised_controller(shared: &Shared, image: &Image) -> BrokerId {
    if shared.controllers.source().is_zookeeper {
        return shared.controllers.active().0;
    }
    if image.is_active(shared.id) {
        return shared.id;
    }
    let active = image.brokers().values().find(|broker| broker.is_active());
    active.map_or(BrokerId::NONE, |broker| broker.id)
}

fn all_topics(access: Access<'_>, image: &Image, listener: &str) -> Vec<MetadataResponseTopic> {
    access
        .topics()
        .all()
        .map(|topic| describe_topic(image, listener, topic))
        .collect()
}

fn describe_requested_topic(
    discovery: &Discovery,
    access: Access<'_>,
    image: &Image,
    listener: &str,
    requested: &MetadataRequestTopic,
    auto_create: bool,
) -> MetadataResponseTopic {
    let by_id = !requested.topic_id.is_zero();
    let topics = access.topics();
    let lookup = match &requested.name {
        _ if by_id => topics.by_id(requested.topic_id, Operation::Describe),
        Some(name) => topics.by_name(name, Operation::Describe),
        None => Err(ErrorCode::InvalidRequest),
    };
    let lookup_error = match lookup {
        Ok(topic) => return describe_topic(image, listener, topic),
        Err(error) => error,
    };
    if lookup_error == ErrorCode::TopicAuthorizationFailed {
        return MetadataResponseTopic {
            error_code: lookup_error.code(),
            name: requested.name.clone().filter(|_| !by_id),
            topic_id: requested.topic_id,
            topic_authorized_operations: OPERATIONS_OMITTED,
            ..MetadataResponseTopic::default()
        };
    }
    let error = match &requested.name {
        _ if by_id => ErrorCode::UnknownTopicId,
        Some(name) if auto_create && !may_create_topic(access, name) => {
            ErrorCode::TopicAuthorizationFailed
        }
        Some(name) if TopicName::new(name).is_err() => ErrorCode::InvalidTopicException,
        Some(name) => topic_creation::creation_error(discovery, name)
            .unwrap_or(ErrorCode::UnknownTopicOrPartition),
        None => ErrorCode::InvalidRequest,
    };
    MetadataResponseTopic {
        error_code: error.code(),
        // A topic ID takes precedence over the name.
        name: requested.name.clone().filter(|_| !by_id),
        topic_id: requested.topic_id,
        is_internal: requested
            .name
            .as_ref()
            .is_some_and(|name| BROKER_WRITTEN_TOPICS.contains(&&**name)),
        topic_authorized_operations: OPERATIONS_OMITTED,
        ..MetadataResponseTopic::default()
    }
}

/// Builds a response that fails every requested topic with `error`.
fn error_response(body: &MetadataRequest, error: ErrorCode) -> MetadataResponse {
    let topics = body.topics.iter().flatten();
    let topics = topics.map(|requested| MetadataResponseTopic {
        error_code: error.code(),
        name: Some(requested.name.clone().unwrap_or_default()),
        topic_id: requested.topic_id,
        topic_authorized_operations: OPERATIONS_OMITTED,
        ..MetadataResponseTopic::default()
    });
    MetadataResponse {
        cluster_id: None,
        controller_id: BrokerId::NONE.0,
        topics: topics.collect(),
        cluster_authorized_operations: OPERATIONS_OMITTED,
        ..MetadataResponse::default()
    }
}

fn may_create_topic(access: Access<'_>, name: &str) -> bool {
    let topic = Resource::topic(name);
    access.is_allowed(Operation::Create, Resource::CLUSTER)
        || access.check(Operation::Create, topic).is_ok()
}

/// Returns the requested topics that do not exist and that the client may create.
fn missing_topics(access: Access<'_>, version: i16, body: &MetadataRequest) -> BTreeSet<TopicName> {
    // Versions below 4 always allow automatic creation.
    let topics = access.topics();
    let may_create = version < 4 || body.allow_auto_topic_creation;
    let requested = body
        .topics
        .iter()
        .flatten()
        .filter(|topic| may_create && topic.topic_id == Uuid::ZERO);
    requested
        .filter_map(|topic| topic.name.as_ref())
        .filter(|name| {
            let lookup = topics.by_name(name, Operation::Describe);
            lookup.err() == Some(ErrorCode::UnknownTopicOrPartition)
                && may_create_topic(access, name)
        })
        .filter_map(|name| TopicName::new(name).ok())
        .collect()
}

/// Returns whether a replica is offline: its broker is unknown, fenced or lacks `listener`, or its
/// log directory is offline.
pub(crate) fn is_offline(
    image: &Image,
    listener: &str,
    partition: &PartitionRegistration,
    replica: BrokerId,
) -> bool {
    let Some(broker) = image.broker(replica) else {
        return true;
    };
    let has_online_directory = partition
        .directory(replica)
        .is_none_or(|directory| broker.has_online_directory(directory));
    broker.fenced || broker.endpoint(listener).is_none() || !has_online_directory
}

fn describe_topic(image: &Image, listener: &str, topic: &Topic) -> MetadataResponseTopic {
    let partitions = topic.partitions.iter().map(|(index, registered)| {
        let ids = |brokers: &[BrokerId]| brokers.iter().map(|id| id.0).collect::<Vec<i32>>();
        let online = |id: BrokerId| image.broker(id).is_some_and(|broker| !broker.fenced);
        let leader = registered.leader;
        let reachable = image
            .broker(leader)
            .is_some_and(|broker| broker.endpoint(listener).is_some());
        let error = if !registered.has_leader() || !online(leader) {
            ErrorCode::LeaderNotAvailable
        } else if !reachable {
            ErrorCode::ListenerNotFound
        } else {
            ErrorCode::None
        };
        MetadataResponsePartition {
            error_code: error.code(),
            partition_index: index.0,
            leader_id: if error.is_none() {
                leader.0
            } else {
                BrokerId::NONE.0
            },
            leader_epoch: registered.leader_epoch.0,
            replica_nodes: ids(&registered.replicas),
            isr_nodes: ids(&registered.in_sync),
            offline_replicas: registered
                .replicas
                .iter()
                .filter(|id| is_offline(image, listener, registered, **id))
                .map(|id| id.0)
                .collect(),
        }
    });
    MetadataResponseTopic {
        name: Some(Text::from(topic.name.as_str())),
        topic_id: topic.id,
        is_internal: BROKER_WRITTEN_TOPICS.contains(&topic.name.as_str()),
        partitions: partitions.collect(),
        topic_authorized_operations: OPERATIONS_OMITTED,
        ..MetadataResponseTopic::default()
    }
}
