//! Applies settings from this broker's properties file to CreateTopics and DeleteTopics requests
//! before they are forwarded. A dedicated controller may not have these settings.

use bytes::Bytes;
use codec::Text;
use environment::Reply;
use metadata::ConfigResource;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::create_topics::request::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::delete_topics::response::DeletableTopicResult;
use protocol::messages::delete_topics::{DeleteTopicsRequest, DeleteTopicsResponse};
use protocol::{ErrorCode, decode_request, decode_request_header, encode_request};
use replicas::runtime::shared::Shared;
use types::Uuid;

use crate::api::request::Request;

const MIN_IN_SYNC_REPLICAS: &str = "min.insync.replicas";

/// Rewrites a CreateTopics request with [`add_local_min_isr`].
pub(crate) fn add_local_min_isr_to_request(
    shared: &Shared,
    _: &Request<'_>,
    frame: Bytes,
) -> Result<Bytes, Reply> {
    let rewrite = || {
        local_min_isr(shared)?;
        let (header, reader) = decode_request_header(frame.clone()).ok()?;
        let mut body = decode_request::<CreateTopicsRequest>(&header, reader).ok()?;
        add_local_min_isr(shared, &mut body.topics);
        let client = header.client_id.as_ref().map(Text::as_str);
        let (version, correlation) = (header.api_version, header.correlation_id);
        let encoded = encode_request(version, correlation, client, &body).ok()?;
        encoded.into_bytes().ok()
    };
    Ok(rewrite().unwrap_or(frame))
}

/// Adds `min.insync.replicas` from this broker's properties file to the topics that do not set it.
pub(crate) fn add_local_min_isr(shared: &Shared, topics: &mut [CreatableTopic]) {
    let Some(minimum) = local_min_isr(shared) else {
        return;
    };
    for topic in topics {
        let mut configs = topic.configs.iter();
        if !configs.any(|config| config.name.as_str() == MIN_IN_SYNC_REPLICAS) {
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
/// have it. The value is therefore stored as a topic config.
fn local_min_isr(shared: &Shared) -> Option<&str> {
    let minimum = shared.config.static_value(MIN_IN_SYNC_REPLICAS)?;
    if shared.config.roles.controller || shared.config.zookeeper.is_some() {
        return None;
    }
    let image = shared.image.load();
    let all_brokers = image.config(&ConfigResource::all_brokers());
    let cluster_default = all_brokers.and_then(|config| config.get(MIN_IN_SYNC_REPLICAS));
    // A new cluster stores the built-in default, which does not count as an override.
    let is_default = |value: &str| {
        let setting = settings::broker_setting(MIN_IN_SYNC_REPLICAS);
        setting.is_some_and(|setting| setting.is_default(value))
    };
    cluster_default
        .is_none_or(|value| is_default(value))
        .then_some(minimum)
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
