//! Tracks SASL exchanges in progress, and decides which requests a connection may send.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use authentication::Refusal;
use bytes::Bytes;
use environment::{ConnectionId, ConnectionInfo, Entropy, LoginState, Reply};
use protocol::{ApiKey, decode_request_header};
use types::Now;

use crate::exchange::Open;
use crate::failures::{Failure, Failures};
use crate::guard::Knows;
use crate::provisional::ProvisionalLogins;
use crate::registered::KnownKeys;

/// The connection and node state that one request is authenticated with.
// RENAME Asked AuthContext
pub(crate) struct Asked<'a> {
    pub(crate) now: Now,
    pub(crate) from: &'a ConnectionInfo,
    // RENAME knows source
    pub(crate) knows: &'a dyn Knows,
    pub(crate) keys: &'a KnownKeys,
    pub(crate) failures: &'a Failures,
    pub(crate) provisional: &'a ProvisionalLogins,
}

impl Asked<'_> {
    /// Reports a failed authentication, unless the rate limit suppresses it.
    // RENAME report_refusal report_failure
    pub(crate) fn report_refusal(&self, mechanism: &str, refusal: &Refusal) {
        let failure = Failure {
            from: self.from.clone(),
            mechanism: mechanism.to_owned(),
            refusal: refusal.clone(),
        };
        self.failures.report(self.now.instant, self.knows, failure);
    }
}

/// The SASL exchanges in progress. Its mutex is a leaf lock that only authentication takes.
// RENAME Logins Authenticator
pub(crate) struct Logins {
    entropy: Arc<dyn Entropy>,
    // RENAME open exchanges
    open: Mutex<BTreeMap<ConnectionId, Open>>,
}

/// Returns the request's API key, if it is valid.
// RENAME api api_key
pub(crate) fn api(request: &Bytes) -> Option<ApiKey> {
    let key = request.first_chunk().map(|key| i16::from_be_bytes(*key));
    key.and_then(ApiKey::from_code)
}

impl Logins {
    pub(crate) fn new(entropy: Arc<dyn Entropy>) -> Self {
        Self {
            entropy,
            open: Mutex::default(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ConnectionId, Open>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the request if its sender may send it. Otherwise returns a SASL response, or a reply
    /// that closes the connection.
    // RENAME asked context
    pub(crate) fn admit(&self, asked: &Asked<'_>, request: Bytes) -> Result<Bytes, Reply> {
        match asked.from.login {
            LoginState::NotNeeded | LoginState::OwnProcess => Ok(request),
            LoginState::Proven { .. } if api(&request) == Some(ApiKey::SaslHandshake) => {
                Err(self.begin(asked, request))
            }
            LoginState::Proven { until, .. } if until < asked.now.instant => Err(Reply::Close(
                "its login has expired, and the client did not log in again".to_owned(),
            )),
            LoginState::Proven { .. } => Ok(request),
            LoginState::Missing => self.without_login(asked, request),
        }
    }

    /// Discards the exchange of a closed connection.
    pub(crate) fn forget(&self, connection: ConnectionId) {
        self.lock().remove(&connection);
    }

    // RENAME without_login admit_unauthenticated
    // RENAME asked context
    fn without_login(&self, asked: &Asked<'_>, request: Bytes) -> Result<Bytes, Reply> {
        let open = self.lock().remove(&asked.from.id);
        if let Some(mut open) = open {
            let reply = open.next(asked, request);
            if matches!(reply, Reply::Now(_)) {
                self.lock().insert(asked.from.id, open);
            }
            return Err(reply);
        }
        let listener = &asked.from.listener;
        match api(&request) {
            Some(ApiKey::ApiVersions) => Ok(request),
            Some(ApiKey::SaslHandshake) => Err(self.begin(asked, request)),
            Some(other) => {
                asked.report_refusal("", &Refusal::open("it did not log in"));
                Err(Reply::Close(format!(
                    "the client sent {other} before it logged in. Listener {listener} has SASL: set security.protocol and \
                     sasl.mechanism in the settings of the client"
                )))
            }
            None => Err(Reply::Close(
                "the client does not speak Kafka's protocol, or is too old to log in".to_owned(),
            )),
        }
    }

    /// Handles SaslHandshake, in which the client selects a mechanism.
    // RENAME asked context
    fn begin(&self, asked: &Asked<'_>, request: Bytes) -> Reply {
        let (header, reader) = match decode_request_header(request) {
            Ok(decoded) => decoded,
            Err(error) => return Reply::Close(error.to_string()),
        };
        let Some(settings) = asked.knows.sasl(&asked.from.listener) else {
            let listener = &asked.from.listener;
            return Reply::Close(format!("listener {listener} has no settings for SASL"));
        };
        let mut random = [0; 18];
        self.entropy.fill(&mut random);
        let nonce = authentication::nonce(&random);
        let (reply, open) = Open::begin(asked, settings, &header, reader, nonce);
        if let Some(open) = open {
            self.lock().insert(asked.from.id, open);
        }
        reply
    }
}
