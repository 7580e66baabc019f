//! AlterUserScramCredentials (51): checked against this broker's configuration, then forwarded to the controller.

use bytes::Bytes;
use environment::Reply;
use protocol::decode_request_header;

use crate::api::access::{Operation, Resource};
use crate::api::request::Request;
use crate::broker::Broker;
use crate::dispatch::apis::Body;

/// Rejects the deletion of this broker's own user, which a dedicated controller may not know.
pub(crate) fn prepare(
    broker: &Broker,
    request: &Request<'_>,
    frame: Bytes,
) -> Result<Bytes, Reply> {
    let image = broker.image();
    // The controller denies unauthorized clients, which must not learn the user's name.
    if !request
        .access(&image)
        .may(Operation::Alter, Resource::CLUSTER)
    {
        return Ok(frame);
    }
    let (header, reader) =
        decode_request_header(frame.clone()).map_err(|error| Reply::Close(error.to_string()))?;
    let header = &header;
    let body = Body { header, reader }.decode()?;
    match logins::reject_node_user_deletion(&broker.clients.security.config(), &body) {
        Some(response) => Err(request.reply(&response)),
        None => Ok(frame),
    }
}
