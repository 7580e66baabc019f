//! Requests that are listed in ApiVersions although what they ask for is not supported: clients learn why from the error,
//! while many of them report nothing when the API is missing.

use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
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

/// The first request of a new kind of group gets the answer of a Kafka that has this kind switched off.
macro_rules! refuse_group {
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

refuse_group!(
    consumer_group_heartbeat,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
    "this cluster does not support group.protocol=consumer: set group.protocol=classic"
);
refuse_group!(
    share_group_heartbeat,
    ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse,
    "this cluster does not support share groups"
);
refuse_group!(
    streams_group_heartbeat,
    StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
    "this cluster does not support group.protocol=streams: set group.protocol=classic"
);

/// A client that is set up for SASL learns that the listener has none.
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
