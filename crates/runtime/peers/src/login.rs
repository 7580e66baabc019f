//! How this node logs in at another one by SASL, before its first call.

use authentication::Attempt;
use bytes::Bytes;
use codec::Frame;
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::{ErrorCode, Request, decode_response, encode_request};

/// The versions that every node has which can be a member of a cluster.
const HANDSHAKE: i16 = 1;
const AUTHENTICATE: i16 = 1;

/// A login that is under way: its next request was sent, or is to be sent.
#[derive(Debug)]
pub(crate) struct Login {
    attempt: Attempt,
    /// None until the other node has agreed to the mechanism.
    message: Option<Vec<u8>>,
}

/// What follows from an answer of the other node.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Answered {
    /// The next request is to be sent.
    Continue,
    /// This node is let in, for so many milliseconds; zero for ever.
    Done(u64),
    /// It is not, for this reason: the end of a sentence.
    Refused(String),
}

impl Login {
    pub(crate) fn new(attempt: Attempt) -> Self {
        Self {
            attempt,
            message: None,
        }
    }

    /// The next request.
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

    /// Takes in the answer to the last request.
    pub(crate) fn on_answer(&mut self, answer: Bytes) -> Answered {
        let unreadable = || Answered::Refused("its answer cannot be read".to_owned());
        if self.message.is_none() {
            let Ok((_, answer)) = decode_response::<SaslHandshakeRequest>(HANDSHAKE, answer) else {
                return unreadable();
            };
            if answer.error_code != ErrorCode::None.code() {
                let names: Vec<&str> = answer.mechanisms.iter().map(|name| name.as_str()).collect();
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
        let Ok((_, answer)) = decode_response::<SaslAuthenticateRequest>(AUTHENTICATE, answer)
        else {
            return unreadable();
        };
        if answer.error_code != ErrorCode::None.code() {
            let reported = answer.error_message.unwrap_or_default();
            return Answered::Refused(format!("it says \"{reported}\""));
        }
        match self.attempt.next(&answer.auth_bytes) {
            Ok(Some(message)) => {
                self.message = Some(message);
                Answered::Continue
            }
            Ok(None) => Answered::Done(u64::try_from(answer.session_lifetime_ms).unwrap_or(0)),
            Err(failed) => Answered::Refused(failed.0),
        }
    }
}

fn encoded<R: Request>(version: i16, correlation_id: i32, request: &R) -> Option<Frame> {
    encode_request(version, correlation_id, Some("highwater"), request).ok()
}
