//! APIs that are advertised only so that they can be rejected with a helpful error. Many clients
//! report nothing when an API is missing from ApiVersions.

use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::messages::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};
use replicas::runtime::context::Context;

use crate::api::request::Request;

/// Defines a heartbeat handler for an unsupported group type. It responds like a Kafka broker that
/// has this type disabled.
macro_rules! reject_group_type {
    ($handler:ident, $request:ident, $response:ident, $why:literal) => {
        pub(crate) fn $handler(_: &mut Context<'_>, request: &Request<'_>, _: $request) -> Reply {
            request.reply(&$response {
                error_code: ErrorCode::UnsupportedVersion.code(),
                error_message: Some($why.into()),
                ..$response::default()
            })
        }
    };
}

reject_group_type!(
    share_group_heartbeat,
    ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse,
    "this cluster does not support share groups"
);
reject_group_type!(
    streams_group_heartbeat,
    StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
    "this cluster does not support group.protocol=streams: set group.protocol=classic"
);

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
