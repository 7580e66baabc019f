//! Conversions shared by the group API handlers.

use std::sync::Arc;

use bytes::Bytes;
use codec::Text;
use environment::Reply;
use group_core::{GroupError, GroupResponse, InstanceId};
use protocol::ErrorCode;

use crate::api::error_map;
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

/// Frees the request buffer of a member that is waiting for the other members, because their
/// requests may need that memory. The group has already copied the request's contents.
pub(crate) fn release_buffer(reply: Reply) -> Reply {
    match reply {
        Reply::Later => Reply::Parked { held_bytes: 0 },
        reply => reply,
    }
}
