//! The SaslHandshake and SaslAuthenticate requests with which a node authenticates to a peer.

use authentication::Attempt;
use bytes::Bytes;
use codec::Frame;
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::{ErrorCode, Request, decode_response, encode_request};

/// Versions that every possible cluster member supports.
// RENAME HANDSHAKE HANDSHAKE_VERSION
const HANDSHAKE: i16 = 1;
// RENAME AUTHENTICATE AUTHENTICATE_VERSION
const AUTHENTICATE: i16 = 1;

/// A SASL exchange in progress.
#[derive(Debug)]
// RENAME Login SaslExchange
pub(crate) struct Login {
    attempt: Attempt,
    /// The next SASL token, or `None` until the peer has accepted the mechanism.
    message: Option<Vec<u8>>,
}

/// The state of the exchange after a response.
#[derive(Debug, PartialEq, Eq)]
// RENAME Answered SaslStep
pub(crate) enum Answered {
    /// Another request must be sent.
    Continue,
    /// Authentication succeeded, with this session lifetime in milliseconds (zero for unlimited).
    Done(u64),
    /// Authentication failed. The reason is worded to complete a log message.
    // RENAME Refused Failed
    Refused(String),
}

impl Login {
    pub(crate) fn new(attempt: Attempt) -> Self {
        Self {
            attempt,
            message: None,
        }
    }

    /// Encodes the next request.
    // RENAME question next_request
    pub(crate) fn question(&self, correlation_id: i32) -> Option<Frame> {
        match &self.message {
            None => {
                let request = SaslHandshakeRequest {
                    mechanism: self.attempt.mechanism().name().into(),
                };
                encoded(HANDSHAKE, correlation_id, &request)
            }
            Some(message) => {
                let request = SaslAuthenticateRequest {
                    auth_bytes: message.clone().into(),
                };
                encoded(AUTHENTICATE, correlation_id, &request)
            }
        }
    }

    /// Handles the response to the last request.
    // RENAME on_answer on_response
    // RENAME answer response
    pub(crate) fn on_answer(&mut self, answer: Bytes) -> Answered {
        let unreadable = || Answered::Refused("its response cannot be parsed".to_owned());
        if self.message.is_none() {
            let Ok((_, response)) = decode_response::<SaslHandshakeRequest>(HANDSHAKE, answer)
            else {
                return unreadable();
            };
            if response.error_code != ErrorCode::None.code() {
                let names: Vec<&str> = response
                    .mechanisms
                    .iter()
                    .map(|name| name.as_str())
                    .collect();
                return Answered::Refused(match names.is_empty() {
                    true => "its listener has no SASL".to_owned(),
                    false => format!(
                        "it does not have the mechanism {}, but {}",
                        self.attempt.mechanism(),
                        names.join(", ")
                    ),
                });
            }
            self.message = Some(self.attempt.first());
            return Answered::Continue;
        }
        let Ok((_, response)) = decode_response::<SaslAuthenticateRequest>(AUTHENTICATE, answer)
        else {
            return unreadable();
        };
        if response.error_code != ErrorCode::None.code() {
            let reported = response.error_message.unwrap_or_default();
            return Answered::Refused(format!("it says \"{reported}\""));
        }
        match self.attempt.next(&response.auth_bytes) {
            Ok(Some(message)) => {
                self.message = Some(message);
                Answered::Continue
            }
            Ok(None) => Answered::Done(u64::try_from(response.session_lifetime_ms).unwrap_or(0)),
            Err(failed) => Answered::Refused(failed.0),
        }
    }
}

fn encoded<R: Request>(version: i16, correlation_id: i32, request: &R) -> Option<Frame> {
    encode_request(version, correlation_id, Some("highwater"), request).ok()
}
