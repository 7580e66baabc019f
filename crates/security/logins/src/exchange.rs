//! One SASL exchange: SaslHandshake, then SaslAuthenticate requests or the raw messages of old
//! clients.

use std::sync::Arc;
use std::time::Duration;

use authentication::{
    Authenticated, AuthenticationFailure, ClientText, Mechanism, SaslServer, Step,
};
use bytes::Bytes;
use codec::{Frame, Message, Reader};
use environment::{AuthenticationState, Reply};
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::{ErrorCode, RequestHeader, decode_request, decode_request_header, encode_response};
use settings::SaslConfig;
use types::{Instant, Principal};

use crate::authenticator::AuthContext;
use crate::credentials::ListenerCredentials;
use crate::report::LoginReport;

/// An authentication in progress.
pub(crate) struct SaslExchange {
    settings: SaslConfig,
    mechanism: Mechanism,
    exchange: SaslServer,
    /// Whether messages arrive in SaslAuthenticate requests. After SaslHandshake version 0 they are
    /// sent raw.
    is_wrapped: bool,
    /// The previous principal and mechanism, during re-authentication.
    previous_login: Option<(Arc<Principal>, &'static str)>,
}

impl SaslExchange {
    /// Handles SaslHandshake. Returns the reply, and the new exchange unless the handshake failed.
    pub(crate) fn begin(
        context: &AuthContext<'_>,
        settings: SaslConfig,
        header: &RequestHeader,
        reader: Reader,
        nonce: String,
    ) -> (Reply, Option<Self>) {
        let request = match decode_request::<SaslHandshakeRequest>(header, reader) {
            Ok(request) => request,
            Err(error) => return (close_on_decode_error(&error), None),
        };
        let requested = request.mechanism.as_str();
        let mut mechanisms = settings.mechanisms.iter().copied();
        let mechanism = mechanisms.find(|supported| supported.name() == requested);
        let error = match mechanism {
            Some(_) => ErrorCode::None,
            None => ErrorCode::UnsupportedSaslMechanism,
        };
        let names = settings
            .mechanisms
            .iter()
            .map(|supported| supported.name().into());
        let response = SaslHandshakeResponse {
            error_code: error.code(),
            mechanisms: names.collect(),
        };
        let frame = match encode(header, &response) {
            Ok(frame) => frame,
            Err(reply) => return (reply, None),
        };
        let Some(mechanism) = mechanism else {
            let names: Vec<&str> = settings.mechanisms.iter().map(|it| it.name()).collect();
            let reason = format!(
                "the client requested the mechanism {}, and the listener has {}",
                ClientText::new(requested),
                names.join(", ")
            );
            context.report_failure(requested, &AuthenticationFailure::public(&reason));
            return (Reply::AuthenticationFailed(frame, reason), None);
        };
        let (principal, previous_login) = match context.from.authentication {
            AuthenticationState::Authenticated { mechanism, .. } => {
                let principal = Arc::clone(&context.from.principal);
                (Some(Arc::clone(&principal)), Some((principal, mechanism)))
            }
            _ => (None, None),
        };
        let exchange = Self {
            exchange: SaslServer::new(mechanism, nonce),
            settings,
            mechanism,
            is_wrapped: header.api_version > 0,
            previous_login,
        };
        // A re-authenticating client may send no other requests until it is done.
        let reply = match principal {
            Some(principal) => Reply::Authenticated(frame, principal, AuthenticationState::Pending),
            None => Reply::Now(frame),
        };
        (reply, Some(exchange))
    }

    pub(crate) fn handle_message(&mut self, context: &AuthContext<'_>, request: Bytes) -> Reply {
        if !self.is_wrapped {
            return self.handle_raw_message(context, &request);
        }
        let (header, reader) = match decode_request_header(request) {
            Ok(decoded) => decoded,
            Err(error) => return Reply::Close(error.to_string()),
        };
        let message = match decode_request::<SaslAuthenticateRequest>(&header, reader) {
            Ok(request) => request.auth_bytes,
            Err(error) => return close_on_decode_error(&error),
        };
        let mut response = SaslAuthenticateResponse::default();
        match self.evaluate_and_report(context, &message) {
            Step::Continue(bytes) => {
                response.auth_bytes = bytes.into();
                encode(&header, &response).map_or_else(|reply| reply, Reply::Now)
            }
            Step::Done(bytes, identity) => {
                let valid_for = self.session_lifetime(context, &identity);
                let lifetime = valid_for.unwrap_or_default().as_millis();
                response.auth_bytes = bytes.into();
                response.session_lifetime_ms = i64::try_from(lifetime).unwrap_or(i64::MAX);
                encode(&header, &response).map_or_else(
                    |reply| reply,
                    |frame| self.complete(context, frame, identity, valid_for),
                )
            }
            Step::Failed(failure) => {
                response.error_code = ErrorCode::SaslAuthenticationFailed.code();
                response.error_message = Some(self.client_message(&failure).into());
                encode(&header, &response).map_or_else(
                    |reply| reply,
                    |frame| {
                        Reply::AuthenticationFailed(
                            frame,
                            format!("login failed: {}", failure.reason),
                        )
                    },
                )
            }
        }
    }

    fn handle_raw_message(&mut self, context: &AuthContext<'_>, message: &[u8]) -> Reply {
        let frame = |bytes: Vec<u8>| Frame::from(Bytes::from(bytes));
        match self.evaluate_and_report(context, message) {
            Step::Continue(bytes) => Reply::Now(frame(bytes)),
            Step::Done(bytes, identity) => {
                let valid_for = self.session_lifetime(context, &identity);
                self.complete(context, frame(bytes), identity, valid_for)
            }
            Step::Failed(failure) => Reply::Close(format!("login failed: {}", failure.reason)),
        }
    }

    /// Evaluates a message, and reports a rejection as soon as it is decided.
    fn evaluate_and_report(&mut self, context: &AuthContext<'_>, message: &[u8]) -> Step {
        let is_reported = self.exchange.pending_failure().is_some();
        let step = self.evaluate(context, message);
        let failure = match &step {
            Step::Failed(failure) => Some(failure),
            Step::Continue(_) | Step::Done(..) => self.exchange.pending_failure(),
        };
        if let Some(failure) = failure.filter(|_| !is_reported) {
            context.report_failure(self.mechanism.name(), failure);
        }
        step
    }

    fn evaluate(&mut self, context: &AuthContext<'_>, message: &[u8]) -> Step {
        let reject =
            |error_message: String| Step::Failed(AuthenticationFailure::public(&error_message));
        let (mechanism, previous_login) = (self.mechanism.name(), &self.previous_login);
        if let Some((_, earlier)) = previous_login.as_ref().filter(|(_, it)| *it != mechanism) {
            return reject(format!(
                "SASL mechanism '{mechanism}' requested by client is not supported for \
                 re-authentication of mechanism '{earlier}'"
            ));
        }
        let credentials = ListenerCredentials::new(&self.settings, context);
        let step = self.exchange.evaluate_response(message, &credentials);
        match (&step, previous_login) {
            (Step::Done(_, identity), Some((previous_login, _)))
                if identity.principal != **previous_login =>
            {
                let now = &identity.principal;
                reject(format!(
                    "Cannot change principals during re-authentication from {}.{}: {}.{}",
                    previous_login.kind, previous_login.name, now.kind, now.name
                ))
            }
            _ => step,
        }
    }

    /// Returns the error message for the client, which is the same for an unknown user and a wrong
    /// password.
    fn client_message(&self, failure: &AuthenticationFailure) -> String {
        let phase = match self.previous_login {
            Some(_) => "re-authentication",
            None => "authentication",
        };
        let mechanism = self.mechanism;
        failure.client_message.clone().unwrap_or_else(|| {
            format!(
                "Authentication failed during {phase} due to invalid credentials with SASL \
                 mechanism {mechanism}"
            )
        })
    }

    /// Returns the session lifetime: the shorter of `connections.max.reauth.ms` and the token's
    /// remaining time. `None` if neither applies.
    fn session_lifetime(
        &self,
        context: &AuthContext<'_>,
        identity: &Authenticated,
    ) -> Option<Duration> {
        let limit = self
            .settings
            .session_lifetimes
            .get(&self.mechanism)
            .copied();
        let remaining = identity.expires.map(|until| {
            let remaining = until.0.saturating_sub(context.now.wall.0);
            Duration::from_millis(u64::try_from(remaining).unwrap_or(0))
        });
        limit.into_iter().chain(remaining).min()
    }

    fn complete(
        &self,
        context: &AuthContext<'_>,
        frame: Frame,
        identity: Authenticated,
        valid_for: Option<Duration>,
    ) -> Reply {
        context.source.on_login(LoginReport {
            from: context.from,
            principal: &identity.principal,
            mechanism: self.mechanism.name(),
            token_id: identity.token_id.as_deref(),
            failure_reason: None,
            suppressed: 0,
        });
        let login = AuthenticationState::Authenticated {
            mechanism: self.mechanism.name(),
            until: valid_for.map_or(Instant::NEVER, |limit| context.now.instant + limit),
        };
        Reply::Authenticated(frame, Arc::new(identity.principal), login)
    }
}

fn close_on_decode_error(error: &dyn std::fmt::Display) -> Reply {
    Reply::Close(format!("cannot decode a SASL request: {error}"))
}

fn encode<M: Message>(header: &RequestHeader, response: &M) -> Result<Frame, Reply> {
    let Some(api) = protocol::ApiKey::from_code(header.api_key) else {
        return Err(Reply::Close("unknown API key".to_owned()));
    };
    encode_response(api, header.api_version, header.correlation_id, response)
        .map_err(|error| Reply::Close(format!("cannot encode a SASL response: {error}")))
}
