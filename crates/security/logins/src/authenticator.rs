//! Tracks SASL exchanges in progress, and decides which requests a connection may send.

use std::collections::BTreeMap;
use std::sync::Arc;

use authentication::AuthenticationFailure;
use bytes::Bytes;
use environment::{AuthenticationState, ConnectionId, ConnectionInfo, Entropy, Reply};
use fail_stop::{Mutex, MutexGuard};
use protocol::{ApiKey, decode_request_header};
use types::Now;

use crate::credentials::ScramKeyCache;
use crate::exchange::SaslExchange;
use crate::failures::{Failure, FailureReporter};
use crate::guard::CredentialSource;
use crate::provisional::ProvisionalLogins;

/// The connection and node state needed to authenticate one request.
pub(crate) struct AuthContext<'a> {
    pub(crate) now: Now,
    pub(crate) from: &'a ConnectionInfo,
    pub(crate) source: &'a dyn CredentialSource,
    pub(crate) keys: &'a ScramKeyCache,
    pub(crate) failures: &'a FailureReporter,
    pub(crate) provisional: &'a ProvisionalLogins,
}

impl AuthContext<'_> {
    /// Reports a failed authentication, unless the rate limit suppresses it.
    pub(crate) fn report_failure(&self, mechanism: &str, error: &AuthenticationFailure) {
        let failure = Failure {
            from: self.from.clone(),
            mechanism: mechanism.to_owned(),
            error: error.clone(),
        };
        self.failures.report(self.now.instant, self.source, failure);
    }
}

/// The SASL exchanges in progress. Only authentication takes its mutex, and no other lock is
/// acquired while it is held.
pub(crate) struct Authenticator {
    entropy: Arc<dyn Entropy>,
    exchanges: Mutex<BTreeMap<ConnectionId, SaslExchange>>,
}

/// Returns the request's API key, if it is valid.
pub(crate) fn api_key(request: &Bytes) -> Option<ApiKey> {
    let key = request.first_chunk().map(|key| i16::from_be_bytes(*key));
    key.and_then(ApiKey::from_code)
}

impl Authenticator {
    pub(crate) fn new(entropy: Arc<dyn Entropy>) -> Self {
        Self {
            entropy,
            exchanges: Mutex::default(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ConnectionId, SaslExchange>> {
        self.exchanges.lock()
    }

    /// Returns the request if it is allowed in the connection's authentication state. Otherwise
    /// returns a SASL response, or a reply that closes the connection.
    pub(crate) fn admit(&self, context: &AuthContext<'_>, request: Bytes) -> Result<Bytes, Reply> {
        match context.from.authentication {
            AuthenticationState::NotNeeded | AuthenticationState::OwnProcess => Ok(request),
            AuthenticationState::Authenticated { .. }
                if api_key(&request) == Some(ApiKey::SaslHandshake) =>
            {
                Err(self.handle_handshake(context, request))
            }
            AuthenticationState::Authenticated { until, .. } if until < context.now.instant => {
                Err(Reply::Close(
                    "its login has expired, and the client did not log in again".to_owned(),
                ))
            }
            AuthenticationState::Authenticated { .. } => Ok(request),
            AuthenticationState::Pending => self.admit_unauthenticated(context, request),
        }
    }

    /// Discards the exchange of a closed connection.
    pub(crate) fn remove_exchange(&self, connection: ConnectionId) {
        self.lock().remove(&connection);
    }

    fn admit_unauthenticated(
        &self,
        context: &AuthContext<'_>,
        request: Bytes,
    ) -> Result<Bytes, Reply> {
        let exchange = self.lock().remove(&context.from.id);
        if let Some(mut exchange) = exchange {
            let reply = exchange.handle_message(context, request);
            if matches!(reply, Reply::Now(_)) {
                self.lock().insert(context.from.id, exchange);
            }
            return Err(reply);
        }
        let listener = &context.from.listener;
        match api_key(&request) {
            Some(ApiKey::ApiVersions) => Ok(request),
            Some(ApiKey::SaslHandshake) => Err(self.handle_handshake(context, request)),
            Some(other) => {
                context.report_failure("", &AuthenticationFailure::public("it did not log in"));
                Err(Reply::Close(format!(
                    "the client sent {other} before it logged in. Listener {listener} has SASL: \
                     set security.protocol and sasl.mechanism in the settings of the client"
                )))
            }
            None => Err(Reply::Close(
                "the client does not speak Kafka's protocol, or is too old to log in".to_owned(),
            )),
        }
    }

    /// Handles SaslHandshake, in which the client selects a mechanism.
    fn handle_handshake(&self, context: &AuthContext<'_>, request: Bytes) -> Reply {
        let (header, reader) = match decode_request_header(request) {
            Ok(decoded) => decoded,
            Err(error) => return Reply::Close(error.to_string()),
        };
        let Some(settings) = context.source.sasl(&context.from.listener) else {
            let listener = &context.from.listener;
            return Reply::Close(format!("listener {listener} has no settings for SASL"));
        };
        let mut random = [0; 18];
        self.entropy.fill(&mut random);
        let nonce = authentication::nonce(&random);
        let (reply, exchange) = SaslExchange::begin(context, settings, &header, reader, nonce);
        if let Some(exchange) = exchange {
            self.lock().insert(context.from.id, exchange);
        }
        reply
    }
}
