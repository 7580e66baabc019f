//! Handles FindCoordinator, which returns the leader of the internal partition that stores a group,
//! a transactional ID or a share partition. The internal topic is created on first use.

use authorizer_core::Requester;
use codec::Text;
use environment::Reply;
use metadata::Image;
use metadata::internal_topics::{CONSUMER_OFFSETS, SHARE_GROUP_STATE, TRANSACTION_STATE};
use protocol::ErrorCode;
use protocol::messages::find_coordinator::{
    Coordinator, FindCoordinatorRequest, FindCoordinatorResponse,
};
use replicas::runtime::context::Context;
use replicas::runtime::return_address::ReturnAddress;
use replicas::runtime::shared::Shared;
use share_core::ShareKey;
use types::{PartitionIndex, TopicName};

use super::leader_queries::{self, LeaderQuery, WaitingRequest};
use super::{Discovery, topic_creation};
use crate::api::access::{Access, Operation, Resource};
use crate::api::request::Request;
use crate::coordinator::leader_for_key;
use crate::transactions::availability::{self, RejectedTransactions};

const KEY_TYPE_GROUP: i8 = 0;
const KEY_TYPE_TRANSACTION: i8 = 1;
const KEY_TYPE_SHARE: i8 = 2;
/// First version with share coordinators.
const SHARE_VERSION: i16 = 6;
/// First version that supports multiple keys per request.
const BATCHED_VERSION: i16 = 4;
/// Maximum number of error messages per response. Without a limit, a request with one-byte keys
/// could cause a response a hundred times its size.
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
    let single_key = (request.version() < BATCHED_VERSION).then_some(&body.key);
    let keys = || single_key.into_iter().chain(&body.coordinator_keys);
    let may_find = |key: &Text| match acl_resource(body.key_type, key) {
        Some((operation, resource)) => access.is_allowed(operation, resource),
        None => true,
    };
    let has_coordinator = |key: &Text| {
        if body.key_type == KEY_TYPE_SHARE {
            return request.version() >= SHARE_VERSION && parse_share_key(key).is_some();
        }
        body.key_type != KEY_TYPE_TRANSACTION
            || availability::check_transaction_support(
                &discovery.shared,
                rejected_transactions,
                request,
                key,
            )
            .is_ok()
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
    let missing = internal_topic_for(body.key_type);
    let missing = missing.filter(|topic| request.topics(&image).internal_topic(topic).is_none());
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

/// Returns the permission that the client needs.
fn acl_resource(key_type: i8, key: &str) -> Option<(Operation, Resource<'_>)> {
    match key_type {
        KEY_TYPE_GROUP => Some((Operation::Describe, Resource::group(key))),
        KEY_TYPE_TRANSACTION => Some((Operation::Describe, Resource::transactional_id(key))),
        KEY_TYPE_SHARE => Some((Operation::ClusterAction, Resource::CLUSTER)),
        _ => None,
    }
}

/// Parses `GROUP:TOPIC_ID:PARTITION`.
fn parse_share_key(key: &str) -> Option<ShareKey> {
    let mut parts = key.rsplitn(3, ':');
    let partition = PartitionIndex(parts.next()?.parse().ok()?);
    let topic = parts.next()?.parse().ok()?;
    let group = parts.next().filter(|it| !it.trim().is_empty())?.into();
    Some(ShareKey {
        group,
        topic,
        partition,
    })
}

pub(crate) fn internal_topic_for(key_type: i8) -> Option<&'static str> {
    match key_type {
        KEY_TYPE_GROUP => Some(CONSUMER_OFFSETS),
        KEY_TYPE_TRANSACTION => Some(TRANSACTION_STATE),
        KEY_TYPE_SHARE => Some(SHARE_GROUP_STATE),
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
    let access = Access::from_config(&shared.config, requester, &image);
    let find = |key: &str| {
        if let Some((operation, resource)) = acl_resource(body.key_type, key) {
            let message = match operation {
                Operation::Describe => "DESCRIBE is not allowed.",
                _ => "CLUSTER_ACTION is not allowed.",
            };
            let allowed = access.check(operation, resource);
            allowed.map_err(|error| (error, Text::from(message)))?;
        }
        find_for_key(&image, to.version, listener, body.key_type, key)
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
            Err((error, reason)) => FindCoordinatorResponse {
                error_code: error.code(),
                error_message: Some(reason),
                node_id: -1,
                port: -1,
                ..FindCoordinatorResponse::default()
            },
        };
    }
    let keys = body.coordinator_keys.iter().enumerate();
    let coordinators = keys.map(|(index, key)| match find(key) {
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
        Err((error, reason)) => Coordinator {
            key: key.clone(),
            node_id: -1,
            port: -1,
            error_code: error.code(),
            error_message: (index < ERROR_MESSAGES_MAX).then_some(reason),
            ..Coordinator::default()
        },
    });
    FindCoordinatorResponse {
        coordinators: coordinators.collect(),
        ..FindCoordinatorResponse::default()
    }
}

fn find_for_key(
    image: &Image,
    version: i16,
    listener: &str,
    key_type: i8,
    key: &str,
) -> Result<CoordinatorAddress, (ErrorCode, Text)> {
    if key_type == KEY_TYPE_TRANSACTION
        && let Err(unavailable) = image.transaction_version()
    {
        let reason = availability::unavailable_message(unavailable);
        return Err((
            availability::fatal_find_coordinator_error(version),
            Text::from(reason),
        ));
    }
    if key_type == KEY_TYPE_SHARE && (version < SHARE_VERSION || parse_share_key(key).is_none()) {
        let message = "A share partition needs version 6 and the key GROUP:TOPIC_ID:PARTITION.";
        return Err((ErrorCode::InvalidRequest, Text::from(message)));
    }
    let topic = internal_topic_for(key_type).ok_or(ErrorCode::InvalidRequest);
    let address = topic.and_then(|topic| locate_coordinator(image, listener, topic, key));
    address.map_err(|error| (error, Text::from(error_message(error))))
}

fn locate_coordinator(
    image: &Image,
    listener: &str,
    topic: &str,
    key: &str,
) -> Result<CoordinatorAddress, ErrorCode> {
    let broker = leader_for_key(image, topic, key)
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

fn error_message(error: ErrorCode) -> &'static str {
    match error {
        ErrorCode::CoordinatorNotAvailable => "The coordinator is not available.",
        _ => "This kind of coordinator is not supported.",
    }
}
