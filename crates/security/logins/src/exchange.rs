//! One SASL exchange: SaslHandshake, then SaslAuthenticate requests or the raw messages of old
//! clients.

use std::sync::Arc;
use std::time::Duration;

use authentication::{ClientText, Exchange, Mechanism, Proven, Refusal, Step};
use bytes::Bytes;
use codec::{Frame, Message, Reader};
use environment::{LoginState, Reply};
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::{ErrorCode, RequestHeader, decode_request, decode_request_header, encode_response};
use settings::SaslConfig;
use types::{Instant, Principal};

use crate::logins::Asked;
use crate::registered::Registered;
use crate::report::LoginReport;

/// An authentication in progress.
// RENAME Open SaslExchange
pub(crate) struct Open {
    settings: SaslConfig,
    mechanism: Mechanism,
    exchange: Exchange,
    /// Whether messages arrive in SaslAuthenticate requests. After SaslHandshake version 0 they are
    /// sent raw.
    is_wrapped: bool,
    /// The previous principal and mechanism, during re-authentication.
    // RENAME before previous
    before: Option<(Arc<Principal>, &'static str)>,
}

impl Open {
    /// Handles SaslHandshake. Returns the reply, and the new exchange unless the handshake failed.
    pub(crate) fn begin(
        // RENAME asked context
        asked: &Asked<'_>,
        settings: SaslConfig,
        header: &RequestHeader,
        reader: Reader,
        nonce: String,
    ) -> (Reply, Option<Self>) {
        let request = match decode_request::<SaslHandshakeRequest>(header, reader) {
            Ok(request) => request,
            Err(error) => return (unreadable(&error), None),
        };
        let named = request.mechanism.as_str();
        let mut mechanisms = settings.mechanisms.iter().copied();
        let mechanism = mechanisms.find(|known| known.name() == named);
        let error = match mechanism {
            Some(_) => ErrorCode::None,
            None => ErrorCode::UnsupportedSaslMechanism,
        };
        let names = settings.mechanisms.iter().map(|known| known.name().into());
        let response = SaslHandshakeResponse {
            error_code: error.code(),
            mechanisms: names.collect(),
        };
        let frame = match encoded(header, &response) {
            Ok(frame) => frame,
            Err(reply) => return (reply, None),
        };
        let Some(mechanism) = mechanism else {
            let names: Vec<&str> = settings.mechanisms.iter().map(|it| it.name()).collect();
            let why = format!(
                "the client requested the mechanism {}, and the listener has {}",
                ClientText::new(named),
                names.join(", ")
            );
            asked.report_refusal(named, &Refusal::open(&why));
            return (Reply::Refused(frame, why), None);
        };
        let (principal, before) = match asked.from.login {
            LoginState::Proven { mechanism, .. } => {
                let principal = Arc::clone(&asked.from.principal);
                (Some(Arc::clone(&principal)), Some((principal, mechanism)))
            }
            _ => (None, None),
        };
        let open = Self {
            exchange: Exchange::new(mechanism, nonce),
            settings,
            mechanism,
            is_wrapped: header.api_version > 0,
            before,
        };
        // A re-authenticating client may send no other requests until it is done.
        let reply = match principal {
            Some(principal) => Reply::Identified(frame, principal, LoginState::Missing),
            None => Reply::Now(frame),
        };
        (reply, Some(open))
    }

    /// Handles the client's next message.
    // RENAME next handle_message
    // RENAME asked context
    pub(crate) fn next(&mut self, asked: &Asked<'_>, request: Bytes) -> Reply {
        if !self.is_wrapped {
            return self.next_bare(asked, &request);
        }
        let (header, reader) = match decode_request_header(request) {
            Ok(decoded) => decoded,
            Err(error) => return Reply::Close(error.to_string()),
        };
        let message = match decode_request::<SaslAuthenticateRequest>(&header, reader) {
            Ok(request) => request.auth_bytes,
            Err(error) => return unreadable(&error),
        };
        let mut response = SaslAuthenticateResponse::default();
        match self.step(asked, &message) {
            Step::Continue(answer) => {
                response.auth_bytes = answer.into();
                encoded(&header, &response).map_or_else(|reply| reply, Reply::Now)
            }
            Step::Done(answer, proven) => {
                let valid_for = self.valid_for(asked, &proven);
                let lifetime = valid_for.unwrap_or_default().as_millis();
                response.auth_bytes = answer.into();
                response.session_lifetime_ms = i64::try_from(lifetime).unwrap_or(i64::MAX);
                encoded(&header, &response).map_or_else(
                    |reply| reply,
                    |frame| self.identified(asked, frame, proven, valid_for),
                )
            }
            Step::Refused(refusal) => {
                response.error_code = ErrorCode::SaslAuthenticationFailed.code();
                response.error_message = Some(self.reported(&refusal).into());
                encoded(&header, &response).map_or_else(
                    |reply| reply,
                    |frame| Reply::Refused(frame, format!("login failed: {}", refusal.why)),
                )
            }
        }
    }

    // RENAME next_bare handle_raw_message
    // RENAME asked context
    fn next_bare(&mut self, asked: &Asked<'_>, message: &[u8]) -> Reply {
        let frame = |answer: Vec<u8>| Frame::from(Bytes::from(answer));
        match self.step(asked, message) {
            Step::Continue(answer) => Reply::Now(frame(answer)),
            Step::Done(answer, proven) => {
                let valid_for = self.valid_for(asked, &proven);
                self.identified(asked, frame(answer), proven, valid_for)
            }
            Step::Refused(refusal) => Reply::Close(format!("login failed: {}", refusal.why)),
        }
    }

    /// Evaluates a message, and reports a rejection as soon as it is decided.
    // RENAME asked context
    fn step(&mut self, asked: &Asked<'_>, message: &[u8]) -> Step {
        let is_reported = self.exchange.pending_refusal().is_some();
        let step = self.evaluate(asked, message);
        let refusal = match &step {
            Step::Refused(refusal) => Some(refusal),
            Step::Continue(_) | Step::Done(..) => self.exchange.pending_refusal(),
        };
        if let Some(refusal) = refusal.filter(|_| !is_reported) {
            asked.report_refusal(self.mechanism.name(), refusal);
        }
        step
    }

    // RENAME asked context
    fn evaluate(&mut self, asked: &Asked<'_>, message: &[u8]) -> Step {
        let refuse = |reported: String| Step::Refused(Refusal::open(&reported));
        let (mechanism, before) = (self.mechanism.name(), &self.before);
        if let Some((_, earlier)) = before.as_ref().filter(|(_, it)| *it != mechanism) {
            return refuse(format!(
                "SASL mechanism '{mechanism}' requested by client is not supported for re-authentication of mechanism '{earlier}'"
            ));
        }
        let registered = Registered::new(&self.settings, asked);
        let step = self.exchange.next(message, &registered);
        match (&step, before) {
            (Step::Done(_, proven), Some((before, _))) if proven.principal != **before => {
                let now = &proven.principal;
                refuse(format!(
                    "Cannot change principals during re-authentication from {}.{}: {}.{}",
                    before.kind, before.name, now.kind, now.name
                ))
            }
            _ => step,
        }
    }

    /// Returns the error message for the client, which is the same for an unknown user and a wrong
    /// password.
    // RENAME reported client_message
    fn reported(&self, refusal: &Refusal) -> String {
        let what = match self.before {
            Some(_) => "re-authentication",
            None => "authentication",
        };
        let mechanism = self.mechanism;
        refusal.reported.clone().unwrap_or_else(|| {
            format!("Authentication failed during {what} due to invalid credentials with SASL mechanism {mechanism}")
        })
    }

    /// Returns the session lifetime: the shorter of `connections.max.reauth.ms` and the token's
    /// remaining time. `None` if neither applies.
    // RENAME valid_for session_lifetime
    // RENAME asked context
    fn valid_for(&self, asked: &Asked<'_>, proven: &Proven) -> Option<Duration> {
        let limit = self.settings.valid_for.get(&self.mechanism).copied();
        let left = proven.until.map(|until| {
            let left = until.0.saturating_sub(asked.now.wall.0);
            Duration::from_millis(u64::try_from(left).unwrap_or(0))
        });
        limit.into_iter().chain(left).min()
    }

    // RENAME identified complete
    fn identified(
        &self,
        // RENAME asked context
        asked: &Asked<'_>,
        frame: Frame,
        proven: Proven,
        valid_for: Option<Duration>,
    ) -> Reply {
        asked.knows.on_login(LoginReport {
            from: asked.from,
            principal: &proven.principal,
            mechanism: self.mechanism.name(),
            token_id: proven.token_id.as_deref(),
            refused: None,
            suppressed: 0,
        });
        let login = LoginState::Proven {
            mechanism: self.mechanism.name(),
            until: valid_for.map_or(Instant::NEVER, |limit| asked.now.instant + limit),
        };
        Reply::Identified(frame, Arc::new(proven.principal), login)
    }
}

// RENAME unreadable close_on_decode_error
fn unreadable(error: &dyn std::fmt::Display) -> Reply {
    Reply::Close(format!("cannot decode a SASL request: {error}"))
}

// RENAME encoded encode
fn encoded<M: Message>(header: &RequestHeader, response: &M) -> Result<Frame, Reply> {
    let Some(api) = protocol::ApiKey::from_code(header.api_key) else {
        return Err(Reply::Close("unknown API key".to_owned()));
    };
    encode_response(api, header.api_version, header.correlation_id, response)
        .map_err(|error| Reply::Close(format!("cannot encode a SASL response: {error}")))
}
