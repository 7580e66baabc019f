//! Obtains the tokens with which this node authenticates to other nodes, using the client
//! credentials grant (RFC 6749, section 4.4), and refreshes them before they expire.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use authentication::{Credentials, Mechanism};
use base64ct::{Base64, Encoding as _};
use environment_os::NodeCredentials;
use fail_stop::Mutex;
use serde_json::Value;
use settings::{BrokerConfig, Secret, TokenEndpoint};

use super::Backoff;
use super::http::{self, Timeouts};

/// Fraction of a token's lifetime after which it is refreshed. This is Kafka's default.
const REFRESH_FACTOR: f64 = 0.8;
/// Minimum interval between refreshes.
const REFRESH_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// The current token for each listener on which this node authenticates with OAUTHBEARER.
#[derive(Default)]
pub(crate) struct NodeTokens(BTreeMap<String, Arc<Mutex<Secret>>>);

/// Applies `application/x-www-form-urlencoded` encoding.
fn form_encode(text: &str) -> String {
    let bytes = text.bytes().map(|byte| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'.' | b'-' | b'*' | b'_' => {
            char::from(byte).to_string()
        }
        b' ' => "+".to_owned(),
        _ => format!("%{byte:02X}"),
    });
    bytes.collect()
}

/// Returns the HTTP Basic authorization header for the client credentials.
pub(super) fn authorization_header(endpoint: &TokenEndpoint) -> Secret {
    let (id, secret) = (endpoint.client_id.trim(), endpoint.client_secret.0.trim());
    let text = match endpoint.url_encode_credentials {
        true => format!("{}:{}", form_encode(id), form_encode(secret)),
        false => format!("{id}:{secret}"),
    };
    Secret(format!("Basic {}", Base64::encode_string(text.as_bytes())))
}

#[derive(Debug)]
pub(super) struct AccessToken {
    pub(super) value: Secret,
    pub(super) expires_in: Duration,
}

/// Requests a token with the client credentials grant.
pub(super) fn fetch(endpoint: &TokenEndpoint) -> Result<AccessToken, String> {
    let mut form = vec![("grant_type", "client_credentials")];
    form.extend(endpoint.scope.as_deref().map(|scope| ("scope", scope)));
    let timeouts = Timeouts {
        connect: endpoint.connect_timeout,
        read: endpoint.read_timeout,
    };
    let response = http::post(
        &endpoint.server,
        timeouts,
        &authorization_header(endpoint),
        &form,
    )?;
    let response: Value =
        serde_json::from_slice(&response).map_err(|_| "the response is not JSON".to_owned())?;
    let token = response.get("access_token").and_then(Value::as_str);
    let token = token.ok_or("the response has no access_token")?;
    let expires =
        authentication::token_expiry(token).ok_or("the token is not a JWT with an exp claim")?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |now| now.as_millis());
    let remaining = u128::try_from(expires.0).unwrap_or(0).saturating_sub(now);
    let remaining = Duration::from_millis(u64::try_from(remaining).unwrap_or(u64::MAX));
    Ok(AccessToken {
        value: Secret(token.to_owned()),
        expires_in: remaining,
    })
}

impl NodeTokens {
    /// Fetches the initial tokens, and starts a refresh thread for each. Failures are logged and
    /// retried.
    pub(crate) fn start(config: &BrokerConfig) -> Self {
        let mut tokens = BTreeMap::new();
        for (listener, sasl) in &config.sasl {
            let Some(endpoint) = sasl.token_endpoint.clone() else {
                continue;
            };
            let token = Arc::new(Mutex::new(Secret::default()));
            tokens.insert(listener.clone(), Arc::clone(&token));
            let mut backoff = Backoff::new(&endpoint.server);
            let mut wait = refresh(&endpoint, &token, &mut backoff);
            let thread = thread::Builder::new().name("own token".to_owned());
            let started = thread.spawn(move || {
                loop {
                    thread::sleep(wait);
                    wait = refresh(&endpoint, &token, &mut backoff);
                }
            });
            if let Err(error) = started {
                tracing::error!("cannot renew the token for listener {listener}: {error}");
            }
        }
        Self(tokens)
    }

    /// Fills in the current tokens in the credentials for outgoing connections.
    pub(crate) fn add_tokens(
        &self,
        config: &BrokerConfig,
        mut credentials: NodeCredentials,
    ) -> NodeCredentials {
        let broker_listener = &config.inter_broker_listener_name;
        let controller_listener = config.controller_listener_names.first();
        self.add(broker_listener, &mut credentials.brokers);
        self.add(
            controller_listener.unwrap_or(broker_listener),
            &mut credentials.controllers,
        );
        credentials
    }

    fn add(&self, listener: &str, credentials: &mut Option<Credentials>) {
        let uses_oauth = |it: &&mut Credentials| it.mechanism == Mechanism::OauthBearer;
        if let Some(credentials) = credentials.as_mut().filter(uses_oauth)
            && let Some(token) = self.0.get(listener)
        {
            credentials.password = token.lock().clone();
        }
    }
}

/// Fetches a new token, and returns the delay until the next refresh.
fn refresh(endpoint: &TokenEndpoint, token: &Mutex<Secret>, backoff: &mut Backoff) -> Duration {
    match fetch(endpoint) {
        Ok(new) => {
            *token.lock() = new.value;
            backoff.reset(&endpoint.server);
            new.expires_in
                .mul_f64(REFRESH_FACTOR)
                .max(REFRESH_INTERVAL_MIN)
        }
        Err(reason) => backoff.record_failure(&endpoint.server, "a token for this node", &reason),
    }
}
