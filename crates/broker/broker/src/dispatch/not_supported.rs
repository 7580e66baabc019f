//! APIs that are advertised only so that they can be rejected with a helpful error. Many clients
//! report nothing when an API is missing from ApiVersions.

use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::messages::streams_group_topology_description_update::{
    StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
};
use replicas::runtime::context::Context;

use crate::api::request::Request;

/// Responds like a Kafka broker that has no plugin to store topology descriptions (KIP-1331).
pub(crate) fn topology_description_update(
    _: &mut Context<'_>,
    request: &Request<'_>,
    _: StreamsGroupTopologyDescriptionUpdateRequest,
) -> Reply {
    request.reply(&StreamsGroupTopologyDescriptionUpdateResponse {
        error_code: ErrorCode::UnsupportedVersion.code(),
        error_message: Some("this broker does not store topology descriptions".into()),
        ..StreamsGroupTopologyDescriptionUpdateResponse::default()
    })
}

/// Rejects a SASL handshake on a listener that does not use SASL.
pub(crate) fn sasl_handshake(
    _: &mut Context<'_>,
    request: &Request<'_>,
    _: SaslHandshakeRequest,
) -> Reply {
    request.reply(&SaslHandshakeResponse {
        error_code: ErrorCode::IllegalSaslState.code(),
        ..SaslHandshakeResponse::default()
    })
}

pub(crate) fn sasl_authenticate(
    _: &mut Context<'_>,
    request: &Request<'_>,
    _: SaslAuthenticateRequest,
) -> Reply {
    request.reply(&SaslAuthenticateResponse {
        error_code: ErrorCode::IllegalSaslState.code(),
        error_message: Some(
            "this listener has no authentication: remove the SASL settings of the client".into(),
        ),
        ..SaslAuthenticateResponse::default()
    })
}
