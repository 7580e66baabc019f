//! Tokens with which this node logs in at others: got for a client id and its secret (RFC 6749, section 4.4), and replaced before
//! they expire.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use authentication::{Credentials, Mechanism};
use base64ct::{Base64, Encoding as _};
use environment_os::NodeLogins;
use serde_json::Value;
use settings::{BrokerConfig, Secret, TokenEndpoint};

use super::Backoff;
use super::http::{self, TimeLimits};

/// After this part of its life a token is replaced, as by default in Kafka.
const REPLACED_AFTER: f64 = 0.8;
/// Shortest time between two tokens.
const APART_MIN: Duration = Duration::from_secs(1);

/// The newest token for each listener of other nodes that wants one.
#[derive(Default)]
pub(crate) struct OwnTokens(BTreeMap<String, Arc<Mutex<Secret>>>);

fn lock(token: &Mutex<Secret>) -> MutexGuard<'_, Secret> {
    token.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A text as it stands in a form.
fn encoded(text: &str) -> String {
    let bytes = text.bytes().map(|byte| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'.' | b'-' | b'*' | b'_' => {
            char::from(byte).to_string()
        }
        b' ' => "+".to_owned(),
        _ => format!("%{byte:02X}"),
    });
    bytes.collect()
}

/// What proves to the server who this node is.
pub(super) fn authorization(endpoint: &TokenEndpoint) -> Secret {
    let (id, secret) = (endpoint.client_id.trim(), endpoint.client_secret.0.trim());
    let text = match endpoint.encodes_credentials {
        true => format!("{}:{}", encoded(id), encoded(secret)),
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
    let limits = TimeLimits {
        connect: endpoint.connect_timeout,
        read: endpoint.read_timeout,
    };
    let answer = http::post(&endpoint.server, limits, &authorization(endpoint), &form)?;
    let answer: Value =
        serde_json::from_slice(&answer).map_err(|_| "its answer is not JSON".to_owned())?;
    let token = answer.get("access_token").and_then(Value::as_str);
    let token = token.ok_or("its answer has no access_token")?;
    let expires = authentication::token_expiry(token).ok_or("its token is not a JWT with exp")?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |now| now.as_millis());
    let left = u128::try_from(expires.0).unwrap_or(0).saturating_sub(now);
    let left = Duration::from_millis(u64::try_from(left).unwrap_or(u64::MAX));
    Ok(AccessToken {
        value: Secret(token.to_owned()),
        expires_in: left,
    })
}

impl OwnTokens {
    /// Gets the tokens that a node needs, and goes on to do so. The log says which it does not get.
    pub(crate) fn begin(config: &BrokerConfig) -> Self {
        let mut tokens = BTreeMap::new();
        for (listener, sasl) in &config.sasl {
            let Some(endpoint) = sasl.own_tokens.clone() else {
                continue;
            };
            let token = Arc::new(Mutex::new(Secret::default()));
            tokens.insert(listener.clone(), Arc::clone(&token));
            let mut backoff = Backoff::new(&endpoint.server);
            let mut wait = replace(&endpoint, &token, &mut backoff);
            let thread = thread::Builder::new().name("own token".to_owned());
            let started = thread.spawn(move || {
                loop {
                    thread::sleep(wait);
                    wait = replace(&endpoint, &token, &mut backoff);
                }
            });
            if let Err(error) = started {
                tracing::error!("cannot renew the token for listener {listener}: {error}");
            }
        }
        Self(tokens)
    }

    /// Adds the tokens to what a node logs in with.
    pub(crate) fn complete(&self, config: &BrokerConfig, mut logins: NodeLogins) -> NodeLogins {
        let of_brokers = &config.inter_broker_listener_name;
        let of_controllers = config.controller_listener_names.first();
        self.add(of_brokers, &mut logins.brokers);
        self.add(
            of_controllers.unwrap_or(of_brokers),
            &mut logins.controllers,
        );
        logins
    }

    fn add(&self, listener: &str, credentials: &mut Option<Credentials>) {
        let wants = |it: &&mut Credentials| it.mechanism == Mechanism::OauthBearer;
        if let Some(credentials) = credentials.as_mut().filter(wants)
            && let Some(token) = self.0.get(listener)
        {
            credentials.password = lock(token).clone();
        }
    }
}

/// Replaces a token. Returns when to do so again.
fn replace(endpoint: &TokenEndpoint, token: &Mutex<Secret>, backoff: &mut Backoff) -> Duration {
    match fetch(endpoint) {
        Ok(new) => {
            *lock(token) = new.value;
            backoff.succeeded(&endpoint.server);
            new.expires_in.mul_f64(REPLACED_AFTER).max(APART_MIN)
        }
        Err(why) => backoff.failed(&endpoint.server, "a token for this node", &why),
    }
}
