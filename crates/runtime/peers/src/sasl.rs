//! The SaslHandshake and SaslAuthenticate requests with which a node authenticates to a peer.

use authentication::SaslClient;
use bytes::Bytes;
use codec::Frame;
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::{ErrorCode, Request, decode_response, encode_request};

/// Versions that every possible cluster member supports.
const HANDSHAKE_VERSION: i16 = 1;
const AUTHENTICATE_VERSION: i16 = 1;

#[derive(Debug)]
pub(crate) struct SaslExchange {
    client: SaslClient,
    /// The next SASL token, or `None` until the peer has accepted the mechanism.
    message: Option<Vec<u8>>,
}

/// The state of the exchange after a response.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum SaslStep {
    /// Another request must be sent.
    Continue,
    /// Authentication succeeded, with this session lifetime in milliseconds (zero for unlimited).
    Done(u64),
    /// Authentication failed. Contains the reason, as a clause for a log message.
    Failed(String),
}

impl SaslExchange {
    pub(crate) fn new(client: SaslClient) -> Self {
        Self {
            client,
            message: None,
        }
    }

    pub(crate) fn next_request(&self, correlation_id: i32) -> Option<Frame> {
        match &self.message {
            None => {
                let request = SaslHandshakeRequest {
                    mechanism: self.client.mechanism().name().into(),
                };
                encode_sasl_request(HANDSHAKE_VERSION, correlation_id, &request)
            }
            Some(message) => {
                let request = SaslAuthenticateRequest {
                    auth_bytes: message.clone().into(),
                };
                encode_sasl_request(AUTHENTICATE_VERSION, correlation_id, &request)
            }
        }
    }

    pub(crate) fn on_response(&mut self, response: Bytes) -> SaslStep {
        let unreadable = || SaslStep::Failed("its response cannot be parsed".to_owned());
        if self.message.is_none() {
            let Ok((_, response)) =
                decode_response::<SaslHandshakeRequest>(HANDSHAKE_VERSION, response)
            else {
                return unreadable();
            };
            if response.error_code != ErrorCode::None.code() {
                let names: Vec<&str> = response
                    .mechanisms
                    .iter()
                    .map(|name| name.as_str())
                    .collect();
                return SaslStep::Failed(match names.is_empty() {
                    true => "its listener has no SASL".to_owned(),
                    false => format!(
                        "it does not have the mechanism {}, but {}",
                        self.client.mechanism(),
                        names.join(", ")
                    ),
                });
            }
            self.message = Some(self.client.initial_response());
            return SaslStep::Continue;
        }
        let Ok((_, response)) =
            decode_response::<SaslAuthenticateRequest>(AUTHENTICATE_VERSION, response)
        else {
            return unreadable();
        };
        if response.error_code != ErrorCode::None.code() {
            let reported = response.error_message.unwrap_or_default();
            return SaslStep::Failed(format!("it says \"{reported}\""));
        }
        match self.client.evaluate_challenge(&response.auth_bytes) {
            Ok(Some(message)) => {
                self.message = Some(message);
                SaslStep::Continue
            }
            Ok(None) => SaslStep::Done(u64::try_from(response.session_lifetime_ms).unwrap_or(0)),
            Err(failed) => SaslStep::Failed(failed.0),
        }
    }
}

fn encode_sasl_request<R: Request>(
    version: i16,
    correlation_id: i32,
    request: &R,
) -> Option<Frame> {
    encode_request(version, correlation_id, Some("highwater"), request).ok()
}
