//! Rejects SaslHandshake (17) and SaslAuthenticate (36) on a listener without SASL.

use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};

use super::{IncomingRequest, decode_body};

pub(super) fn handshake(incoming: IncomingRequest<'_>) -> Reply {
    let to = incoming.to;
    match decode_body::<SaslHandshakeRequest>(incoming) {
        Ok(_) => to.reply(&SaslHandshakeResponse {
            error_code: ErrorCode::IllegalSaslState.code(),
            ..SaslHandshakeResponse::default()
        }),
        Err(reply) => reply,
    }
}

pub(super) fn authenticate(incoming: IncomingRequest<'_>) -> Reply {
    let to = incoming.to;
    match decode_body::<SaslAuthenticateRequest>(incoming) {
        Ok(_) => to.reply(&SaslAuthenticateResponse {
            error_code: ErrorCode::IllegalSaslState.code(),
            error_message: Some(
                "this listener has no authentication: remove the SASL settings of the client"
                    .into(),
            ),
            ..SaslAuthenticateResponse::default()
        }),
        Err(reply) => reply,
    }
}
