//! Conversions shared by the group API handlers.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use bytes::Bytes;
use codec::Text;
use environment::Reply;
use group_core::{Assignment, GroupError, GroupResponse, InstanceId};
use protocol::ErrorCode;
use types::{PartitionIndex, TopicId, TopicName};

use crate::api::error_map;
use crate::api::request::Request;
use crate::coordinator::Unavailable;

/// Extracts the expected variant of a coordinator's result with `extract`, and maps failures to
/// error codes.
pub(crate) fn extract_outcome<T>(
    result: Result<GroupResponse, Unavailable>,
    extract: impl FnOnce(GroupResponse) -> Option<Result<T, GroupError>>,
) -> Result<T, ErrorCode> {
    let result = result.map_err(Unavailable::error_code)?;
    // The coordinator always returns the variant that matches the request.
    let outcome = extract(result).unwrap_or(Err(GroupError::NotAppended));
    outcome.map_err(error_map::group_error)
}

/// Copies bytes out of the request buffer, so that storing them does not keep that buffer alive.
pub(crate) fn copy_bytes(bytes: &Bytes) -> Bytes {
    Bytes::copy_from_slice(bytes)
}

pub(crate) fn to_instance_id(text: Option<&Text>) -> Option<InstanceId> {
    text.map(|text| InstanceId::new(text))
}

pub(crate) fn instance_text(instance: Option<&InstanceId>) -> Option<Text> {
    instance.map(|instance| Text::from(instance.as_str()))
}

pub(crate) fn shared_str(text: &Text) -> Arc<str> {
    Arc::from(text.as_str())
}

/// Converts subscribed topic names. As in Kafka, an invalid name is a topic that does not exist.
pub(super) fn to_topic_names(names: &[Text]) -> BTreeSet<TopicName> {
    names.iter().map(|name| TopicName::trusted(name)).collect()
}

pub(super) fn topic_texts(names: &BTreeSet<TopicName>) -> Vec<Text> {
    names.iter().map(|name| Text::from(name.as_str())).collect()
}

pub(super) fn to_assignment<'a>(topics: impl Iterator<Item = (TopicId, &'a [i32])>) -> Assignment {
    let partitions = topics.flat_map(|(topic, numbers)| {
        numbers
            .iter()
            .map(move |number| (topic, PartitionIndex(*number)))
    });
    partitions.collect()
}

pub(super) fn partition_numbers(partitions: &[PartitionIndex]) -> Vec<i32> {
    partitions.iter().map(|index| index.0).collect()
}

pub(super) fn client_id(request: &Request<'_>) -> Arc<str> {
    Arc::from(request.client_id.as_deref().unwrap_or_default())
}

/// Returns the client's address in the format of Java's `InetAddress.toString`.
pub(super) fn client_host(request: &Request<'_>) -> Arc<str> {
    format!("/{}", request.from.host).into()
}

/// Returns the value of an `ErrorMessage` field. The message is truncated if text from the request
/// has made it too long to encode.
pub(crate) fn error_message(message: impl Display) -> Option<Text> {
    let mut message = message.to_string();
    message.truncate(message.floor_char_boundary(codec::STRING_BYTES_MAX));
    Some(Text::from(message))
}

/// Frees the request buffer of a member that is waiting for the other members, because their
/// requests may need that memory. The group has already copied the request's contents.
pub(crate) fn release_buffer(reply: Reply) -> Reply {
    match reply {
        Reply::Later => Reply::Parked { held_bytes: 0 },
        reply => reply,
    }
}
