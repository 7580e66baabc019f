//! Applies settings from this broker's properties file to CreateTopics and DeleteTopics requests
//! before they are forwarded. A dedicated controller may not have these settings.

use bytes::Bytes;
use codec::Frame;
use environment::Reply;
use metadata::{ConfigResource, Image};
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::create_topics::request::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::delete_topics::response::DeletableTopicResult;
use protocol::messages::delete_topics::{DeleteTopicsRequest, DeleteTopicsResponse};
use protocol::{ErrorCode, decode_request, decode_request_header, decode_response, encode_request};
use replicas::runtime::context::Context;
use replicas::runtime::return_address::ReturnAddress;
use replicas::runtime::shared::Shared;
use types::Uuid;

use super::forwarding::{Forwarding, RequestKind};
use crate::api::request::Request;

const MIN_IN_SYNC_REPLICAS: &str = "min.insync.replicas";
/// The first version of CreateTopics that has tagged fields.
const FLEXIBLE_VERSION: i16 = 5;

/// Forwards a CreateTopics request, after applying [`add_local_min_isr`].
pub(crate) fn create_topics(
    shared: &Shared,
    forwarding: &Forwarding,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    mut body: CreateTopicsRequest,
) -> Reply {
    add_local_min_isr(shared, &mut body.topics);
    let to = request.to;
    let version = match body.topics.iter().any(|it| it.has_broker_min_isr) {
        true => to.version.max(FLEXIBLE_VERSION),
        false => to.version,
    };
    let client = request.client_id.as_deref();
    let encoded = encode_request(version, to.correlation_id, client, &body);
    let Ok(Ok(frame)) = encoded.map(Frame::into_bytes) else {
        return Reply::Close("CreateTopics cannot be re-encoded for forwarding".to_owned());
    };
    let respond = Box::new(move |frame| convert_response(to, version, frame));
    forwarding.forward_with(cx, request.from, to, frame, RequestKind::Mutating, respond)
}

/// Converts a CreateTopics response from `version` to the client's.
fn convert_response(to: ReturnAddress, version: i16, frame: Bytes) -> Reply {
    if version == to.version {
        return to.reply_with_frame(Frame::from(frame));
    }
    match decode_response::<CreateTopicsRequest>(version, frame) {
        Ok((_, response)) => to.reply(&response),
        Err(error) => Reply::Close(format!(
            "the controller's response cannot be decoded: {error}"
        )),
    }
}

/// Adds `min.insync.replicas` from this broker's properties file to the topics that do not set it.
pub(crate) fn add_local_min_isr(shared: &Shared, topics: &mut [CreatableTopic]) {
    let Some(minimum) = local_min_isr(shared) else {
        return;
    };
    for topic in topics {
        let mut configs = topic.configs.iter();
        if !configs.any(|config| config.name.as_str() == MIN_IN_SYNC_REPLICAS) {
            topic.has_broker_min_isr = true;
            topic.configs.push(CreatableTopicConfig {
                name: MIN_IN_SYNC_REPLICAS.into(),
                value: Some(minimum.into()),
            });
        }
    }
}

/// Returns `min.insync.replicas` from this broker's properties file, unless this node is also a
/// controller or a cluster-wide default overrides it.
///
/// The leader and the controller must use the same value, and a dedicated controller's file may not
/// have it. A value above 1 is therefore stored as a topic config.
fn local_min_isr(shared: &Shared) -> Option<&str> {
    let minimum = shared.config.static_value(MIN_IN_SYNC_REPLICAS)?;
    if shared.config.roles.controller || shared.config.zookeeper.is_some() {
        return None;
    }
    let image = shared.image.load();
    // A new cluster stores the built-in default, which does not count as an override.
    let is_default = |value: &str| {
        let setting = settings::broker_setting(MIN_IN_SYNC_REPLICAS);
        setting.is_some_and(|setting| setting.is_default(value))
    };
    cluster_min_isr(&image)
        .is_none_or(is_default)
        .then_some(minimum)
}

/// Returns `min.insync.replicas` from this broker's properties file.
pub(crate) fn static_min_isr(shared: &Shared) -> Option<i32> {
    shared
        .config
        .static_value(MIN_IN_SYNC_REPLICAS)?
        .trim()
        .parse()
        .ok()
}

fn cluster_min_isr(image: &Image) -> Option<&str> {
    let all_brokers = image.config(&ConfigResource::all_brokers())?;
    all_brokers.get(MIN_IN_SYNC_REPLICAS).map(|it| &**it)
}

/// Warns if the cluster-wide `min.insync.replicas` is lower than that in this broker's file. A new
/// cluster stores one, so raising the value in the files later does not change it.
pub(crate) fn warn_if_min_isr_is_overridden(shared: &Shared, image: &Image) {
    if let Some(in_file) = static_min_isr(shared)
        && let Some(stored) = cluster_min_isr(image).and_then(|it| it.trim().parse::<i32>().ok())
        && stored < in_file
    {
        tracing::warn!(
            "the cluster-wide {MIN_IN_SYNC_REPLICAS}={stored} overrides the value {in_file} of \
             this broker: run `highwater config set brokers {MIN_IN_SYNC_REPLICAS}={in_file}`"
        );
    }
}

/// Rejects a DeleteTopics request if `delete.topic.enable` is false in this broker's properties
/// file. Versions below 3 do not support TOPIC_DELETION_DISABLED and get INVALID_REQUEST.
pub(crate) fn reject_deletion_if_disabled(
    shared: &Shared,
    request: &Request<'_>,
    frame: Bytes,
) -> Result<Bytes, Reply> {
    match shared.config.replica.delete_topics {
        true => Ok(frame),
        false => Err(reject_deletion(request, frame)),
    }
}

fn reject_deletion(request: &Request<'_>, frame: Bytes) -> Reply {
    let body = decode_request_header(frame)
        .ok()
        .and_then(|(header, reader)| decode_request::<DeleteTopicsRequest>(&header, reader).ok());
    let Some(body) = body else {
        return Reply::Close("a DeleteTopics request cannot be decoded".to_owned());
    };
    let error = match request.version() {
        ..3 => ErrorCode::InvalidRequest,
        _ => ErrorCode::TopicDeletionDisabled,
    };
    let by_name = body
        .topic_names
        .into_iter()
        .map(|name| (Some(name), Uuid::ZERO));
    let topics = body
        .topics
        .into_iter()
        .map(|topic| (topic.name, topic.topic_id));
    let responses = by_name
        .chain(topics)
        .map(|(name, topic_id)| DeletableTopicResult {
            name,
            topic_id,
            error_code: error.code(),
            error_message: Some(
                "Topic deletion is disabled: this broker runs with delete.topic.enable=false."
                    .into(),
            ),
        });
    request.reply(&DeleteTopicsResponse {
        responses: responses.collect(),
        ..DeleteTopicsResponse::default()
    })
}
