//! Handles FindCoordinator, which returns the leader of the internal partition that stores a group
//! or transactional ID. The internal topic is created on first use.

use authorizer_core::Requester;
use codec::Text;
use environment::Reply;
use metadata::Image;
use metadata::internal_topics::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use protocol::ErrorCode;
use protocol::messages::find_coordinator::{
    Coordinator, FindCoordinatorRequest, FindCoordinatorResponse,
};
use replicas::runtime::context::Context;
use replicas::runtime::return_address::ReturnAddress;
use replicas::runtime::shared::Shared;
use types::TopicName;

use super::leader_queries::{self, LeaderQuery, WaitingRequest};
use super::{Discovery, topic_creation};
use crate::api::access::{Access, Operation, Resource, Topics};
use crate::api::request::Request;
use crate::coordinator::partition_of;
use crate::transactions::availability::{self, RejectedTransactions};

/// Values of the request's `key_type` field.
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
/// First version that supports multiple keys per request.
const BATCHED_VERSION: i16 = 4;
/// Only this many keys in a response can carry an error message, so that one-byte keys cannot
/// inflate the response a hundredfold.
const ERROR_MESSAGES_MAX: usize = 100;

struct CoordinatorAddress {
    node_id: i32,
    host: Text,
    port: i32,
}

pub(crate) fn find_coordinator(
    discovery: &Discovery,
    rejected_transactions: &RejectedTransactions,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: FindCoordinatorRequest,
) -> Reply {
    let image = discovery.shared.image.load();
    let access = request.access(&image);
    let one = (request.version() < BATCHED_VERSION).then_some(&body.key);
    let keys = || one.into_iter().chain(&body.coordinator_keys);
    let may_find = |key: &Text| match resource(body.key_type, key) {
        Some(resource) => access.may(Operation::Describe, resource),
        None => true,
    };
    let has_coordinator = |key: &Text| {
        body.key_type != TRANSACTION
            || availability::check(&discovery.shared, rejected_transactions, request, key).is_ok()
    };
    // Do not create the internal topic for keys that the client cannot use.
    if !keys().any(may_find) || !keys().all(has_coordinator) {
        let response = coordinator_response(
            &discovery.shared,
            request.to,
            &request.requester,
            &request.from.listener,
            &body,
        );
        return request.reply(&response);
    }
    let missing = topic_of(body.key_type);
    let missing = missing.filter(|topic| request.topics(&image).internal(topic).is_none());
    drop(image);
    if let Some(topic) = missing {
        let topics = vec![TopicName::trusted(topic)];
        let query = LeaderQuery::FindCoordinator(body);
        topic_creation::create_and_park(discovery, cx, request, query, topics);
        return Reply::Later;
    }
    let request = WaitingRequest::new(request, LeaderQuery::FindCoordinator(body));
    leader_queries::respond_or_park(discovery, cx, request)
}

/// Returns the resource on which the client needs DESCRIBE permission.
// RENAME resource acl_resource
fn resource(key_type: i8, key: &str) -> Option<Resource<'_>> {
    match key_type {
        GROUP => Some(Resource::group(key)),
        TRANSACTION => Some(Resource::transactional_id(key)),
        _ => None,
    }
}

/// Returns the internal topic for a key type.
// RENAME topic_of internal_topic_for
pub(crate) fn topic_of(key_type: i8) -> Option<&'static str> {
    match key_type {
        GROUP => Some(CONSUMER_OFFSETS),
        TRANSACTION => Some(TRANSACTION_STATE),
        _ => None,
    }
}

/// Builds the response from the current metadata image.
pub(crate) fn coordinator_response(
    shared: &Shared,
    to: ReturnAddress,
    requester: &Requester,
    listener: &str,
    body: &FindCoordinatorRequest,
) -> FindCoordinatorResponse {
    let image = shared.image.load();
    let access = Access::of(&shared.config, requester, &image);
    let find = |key: &str| {
        if let Some(resource) = resource(body.key_type, key) {
            let allowed = access.check(Operation::Describe, resource);
            allowed.map_err(|error| (error, Text::from("DESCRIBE is not allowed.")))?;
        }
        find_one(&image, to.version, listener, body.key_type, key)
    };
    if to.version < BATCHED_VERSION {
        return match find(&body.key) {
            Ok(CoordinatorAddress {
                node_id,
                host,
                port,
            }) => FindCoordinatorResponse {
                error_message: Some(Text::from("NONE")),
                node_id,
                host,
                port,
                ..FindCoordinatorResponse::default()
            },
            Err((error, why)) => FindCoordinatorResponse {
                error_code: error.code(),
                error_message: Some(why),
                node_id: -1,
                port: -1,
                ..FindCoordinatorResponse::default()
            },
        };
    }
    let keys = body.coordinator_keys.iter().enumerate();
    let coordinators = keys.map(|(at, key)| match find(key) {
        Ok(CoordinatorAddress {
            node_id,
            host,
            port,
        }) => Coordinator {
            key: key.clone(),
            node_id,
            host,
            port,
            ..Coordinator::default()
        },
        Err((error, why)) => Coordinator {
            key: key.clone(),
            node_id: -1,
            port: -1,
            error_code: error.code(),
            error_message: (at < ERROR_MESSAGES_MAX).then_some(why),
            ..Coordinator::default()
        },
    });
    FindCoordinatorResponse {
        coordinators: coordinators.collect(),
        ..FindCoordinatorResponse::default()
    }
}

// RENAME find_one find_for_key
fn find_one(
    image: &Image,
    version: i16,
    listener: &str,
    key_type: i8,
    key: &str,
) -> Result<CoordinatorAddress, (ErrorCode, Text)> {
    if key_type == TRANSACTION
        && let Err(without) = image.transaction_version()
    {
        let why = availability::unavailable_message(without);
        return Err((
            availability::fatal_find_coordinator_error(version),
            Text::from(why),
        ));
    }
    let topic = topic_of(key_type).ok_or(ErrorCode::InvalidRequest);
    let place = topic.and_then(|topic| locate_coordinator(image, listener, topic, key));
    place.map_err(|error| (error, Text::from(message(error))))
}

fn locate_coordinator(
    image: &Image,
    listener: &str,
    topic: &str,
    key: &str,
) -> Result<CoordinatorAddress, ErrorCode> {
    let topic = Topics::new(image).internal(topic);
    let partition =
        topic.and_then(|topic| topic.partition(partition_of(key, topic.partition_count())));
    let leader = partition
        .filter(|partition| partition.has_leader())
        .map(|partition| partition.leader);
    let broker = leader
        .and_then(|leader| image.broker(leader))
        .filter(|broker| !broker.fenced);
    let broker = broker.ok_or(ErrorCode::CoordinatorNotAvailable)?;
    let endpoint = broker
        .endpoint(listener)
        .ok_or(ErrorCode::CoordinatorNotAvailable)?;
    Ok(CoordinatorAddress {
        node_id: broker.id.0,
        host: Text::from(&*endpoint.host),
        port: i32::from(endpoint.port),
    })
}

// RENAME message error_message
fn message(error: ErrorCode) -> &'static str {
    match error {
        ErrorCode::CoordinatorNotAvailable => "The coordinator is not available.",
        _ => "This kind of coordinator is not supported.",
    }
}
// RENAME all why reason
// RENAME all one single_key
// RENAME all without unavailable
// RENAME all place address
// RENAME all at index
