//! Checks AlterUserScramCredentials requests against this broker's configuration before they are
//! forwarded.

use bytes::Bytes;
use environment::Reply;
use protocol::decode_request_header;
use replicas::runtime::shared::Shared;

use super::listeners::ListenerSecurity;
use crate::api::access::{Operation, Resource};
use crate::api::request::{Body, Request};

/// Rejects a request to delete this broker's own SCRAM user. The broker checks this because a
/// dedicated controller may not know the user's name.
pub(crate) fn prepare(
    shared: &Shared,
    security: &ListenerSecurity,
    request: &Request<'_>,
    frame: Bytes,
) -> Result<Bytes, Reply> {
    let image = shared.image.load_full();
    // Let the controller deny unauthorized clients, so that they do not learn the user's name.
    if !request
        .access(&image)
        .is_allowed(Operation::Alter, Resource::CLUSTER)
    {
        return Ok(frame);
    }
    let (header, reader) =
        decode_request_header(frame.clone()).map_err(|error| Reply::Close(error.to_string()))?;
    let header = &header;
    let body = Body { header, reader }.decode()?;
    match logins::reject_node_user_deletion(&security.config(), &body) {
        Some(response) => Err(request.reply(&response)),
        None => Ok(frame),
    }
}
