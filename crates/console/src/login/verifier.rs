//! Verifies credentials with a broker, and keeps the accounts of those that were accepted.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use authentication::{Credentials, Mechanism, Secret};
use axum::http::StatusCode;
use base64ct::{Base64, Encoding as _};
use client::ClientError;
use fail_stop::Mutex;

use super::fingerprint;
use crate::account::{Account, Connector, QUERY_TIMEOUT};
use crate::error::Error;
use crate::{Config, Login};

/// How long credentials are trusted before a broker must accept them again.
const VERIFICATION_INTERVAL: Duration = Duration::from_secs(5 * 60);
const ACCOUNTS_MAX: usize = 64;

/// A user name and password, or an OAuth token and an empty user name.
#[derive(Clone)]
pub(super) struct Proof {
    pub(super) user: String,
    pub(super) secret: Secret,
}

impl Proof {
    pub(super) fn new(user: &str, secret: &str) -> Self {
        Self {
            user: user.to_owned(),
            secret: Secret(secret.to_owned()),
        }
    }

    pub(super) fn from_header(header: &str) -> Result<Self, Error> {
        let parse = || {
            let (scheme, value) = header.split_once(' ')?;
            if scheme.eq_ignore_ascii_case("bearer") {
                return Some(Self::new("", value.trim()));
            }
            let text = String::from_utf8(Base64::decode_vec(value.trim()).ok()?).ok()?;
            let (user, password) = text.split_once(':')?;
            scheme
                .eq_ignore_ascii_case("basic")
                .then(|| Self::new(user, password))
        };
        parse().ok_or_else(|| {
            let remedy = "Send Basic credentials or a Bearer token.";
            Error::new(
                StatusCode::UNAUTHORIZED,
                "the Authorization header is invalid",
                remedy,
            )
        })
    }

    /// Returns whether a verification of the given age still counts.
    fn is_trusted(&self, age: Duration, now: SystemTime) -> bool {
        let expiry = authentication::token_expiry(&self.secret.0).filter(|_| self.user.is_empty());
        let now = now
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default()
            .as_millis();
        age < VERIFICATION_INTERVAL
            && expiry.is_none_or(|it| u128::try_from(it.0).is_ok_and(|it| now < it))
    }

    pub(super) fn key(&self) -> Vec<u8> {
        [fingerprint(&self.user), fingerprint(&self.secret.0)].concat()
    }
}

pub(super) struct Verifier {
    config: Arc<Config>,
    connector: Arc<Connector>,
    accounts: Mutex<HashMap<Vec<u8>, VerifiedAccount>>,
}

#[derive(Clone)]
struct VerifiedAccount {
    account: Arc<Account>,
    time: Instant,
}

impl Verifier {
    pub(super) fn new(config: Arc<Config>, connector: Arc<Connector>) -> Self {
        Self {
            config,
            connector,
            accounts: Mutex::default(),
        }
    }

    /// Returns the account for `proof`, and verifies it unless that was done recently.
    pub(super) fn account(
        &self,
        proof: &Proof,
        browser: SocketAddr,
    ) -> Result<Arc<Account>, Error> {
        let known = self.accounts.lock().get(&proof.key()).cloned();
        let known = known.filter(|it| !it.account.is_rejected.load(Ordering::Relaxed));
        match known.filter(|it| proof.is_trusted(it.time.elapsed(), SystemTime::now())) {
            Some(known) => Ok(known.account),
            None => self.verify(proof, browser),
        }
    }

    pub(super) fn verify(&self, proof: &Proof, browser: SocketAddr) -> Result<Arc<Account>, Error> {
        let Some(credentials) = self.try_mechanisms(proof, browser)? else {
            self.forget(proof);
            let remedy = "Check the user name and password, or the token.";
            return Err(Error::new(
                StatusCode::UNAUTHORIZED,
                "the broker rejected these credentials",
                remedy,
            ));
        };
        let mut accounts = self.accounts.lock();
        let known = accounts.remove(&proof.key()).map(|it| it.account);
        let account = known
            .filter(|it| it.clients.credentials.as_ref() == Some(&credentials))
            .unwrap_or_else(|| {
                Arc::new(Account::new(Arc::clone(&self.connector), Some(credentials)))
            });
        account.is_rejected.store(false, Ordering::Relaxed);
        if accounts.len() >= ACCOUNTS_MAX {
            let oldest = accounts.values().map(|it| it.time).min();
            accounts.retain(|_, it| Some(it.time) != oldest);
        }
        accounts.insert(
            proof.key(),
            VerifiedAccount {
                account: Arc::clone(&account),
                time: Instant::now(),
            },
        );
        Ok(account)
    }

    /// Returns `None` if the broker rejects the credentials with every mechanism.
    fn try_mechanisms(
        &self,
        proof: &Proof,
        browser: SocketAddr,
    ) -> Result<Option<Credentials>, Error> {
        let record = |credentials: &Credentials, result: Result<(), &str>| {
            if let Some(policy) = &self.config.policy {
                policy.record_login(credentials, browser, result);
            }
        };
        let mut rejection = None;
        for mechanism in self.mechanisms(proof) {
            let credentials = Credentials {
                mechanism,
                user: proof.user.clone(),
                password: proof.secret.clone(),
                is_token: false,
            };
            match self.connector.connect(Some(&credentials), QUERY_TIMEOUT) {
                Ok(_) => {
                    record(&credentials, Ok(()));
                    return Ok(Some(credentials));
                }
                Err(ClientError::AuthenticationFailed { reason, .. }) => {
                    rejection = Some((credentials, reason))
                }
                Err(error) => return Err(error.into()),
            }
        }
        if let Some((credentials, reason)) = rejection {
            record(&credentials, Err(&reason));
        }
        Ok(None)
    }

    /// Returns the mechanisms to try, beginning with the one that worked before.
    fn mechanisms(&self, proof: &Proof) -> Vec<Mechanism> {
        // These characters separate the fields of PLAIN and OAUTHBEARER messages.
        let has_separator = [&proof.user, &proof.secret.0]
            .iter()
            .any(|it| it.contains(['\0', '\x01']));
        let mut mechanisms = match &self.config.login {
            Login::Sasl(mechanisms) if !has_separator => mechanisms.clone(),
            _ => return Vec::new(),
        };
        mechanisms.retain(|it| (*it == Mechanism::OauthBearer) == proof.user.is_empty());
        let known = self.accounts.lock().get(&proof.key()).cloned();
        let previous =
            known.and_then(|it| Some(it.account.clients.credentials.as_ref()?.mechanism));
        mechanisms.sort_by_key(|it| (Some(*it) != previous, *it == Mechanism::Plain));
        mechanisms
    }

    pub(super) fn forget(&self, proof: &Proof) {
        self.accounts.lock().remove(&proof.key());
    }

    pub(super) fn expire(&self, now: Instant) {
        let mut accounts = self.accounts.lock();
        accounts.retain(|_, it| now < it.time + 2 * VERIFICATION_INTERVAL);
        accounts.values().for_each(|it| it.account.expire(now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verification_ends_after_the_interval_or_when_the_token_expires() {
        let claims = base64ct::Base64UrlUnpadded::encode_string(br#"{"exp":100}"#);
        let token = Proof::new("", &format!("header.{claims}.signature"));
        let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
        assert!(token.is_trusted(Duration::ZERO, at(99)));
        assert!(!token.is_trusted(Duration::ZERO, at(100)));
        assert!(!token.is_trusted(VERIFICATION_INTERVAL, at(99)));
    }
}
