//! Authenticates requests by session cookie or `Authorization` header. Only brokers verify
//! credentials: the console tries them on a new Kafka connection.

mod page;
mod sessions;
mod throttle;
mod verifier;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

use authentication::Secret;
use axum::http::{HeaderMap, StatusCode};
use base64ct::{Base64UrlUnpadded, Encoding as _};
use fail_stop::Mutex;

use self::sessions::{Session, Sessions};
use self::throttle::Throttle;
use self::verifier::{Proof, Verifier};
use crate::account::{Account, Connector};
use crate::error::Error;
use crate::fields::Fields;
use crate::http::header;
use crate::{Config, Login};

pub(crate) use page::{LoginHandler, LoginRequest, ROUTES};

/// The form field with the CSRF token.
pub(crate) const TOKEN_FIELD: &str = "_token";

/// The authenticated sender of a request.
pub(crate) struct Caller {
    pub(crate) account: Arc<Account>,
    /// The CSRF token for the caller's forms.
    pub(crate) token: Secret,
    pub(crate) has_session: bool,
}

impl Caller {
    pub(crate) fn check_token(&self, form: &Fields) -> Result<(), Error> {
        check_token(&self.token, form)
    }
}

pub(crate) struct Logins {
    config: Arc<Config>,
    verifier: Verifier,
    sessions: Sessions,
    throttle: Mutex<Throttle>,
    /// The account that everyone uses unless the login is [`Login::Sasl`].
    shared_account: Arc<Account>,
    /// The CSRF token for callers without a session.
    shared_token: Secret,
    link_secret: Mutex<Option<Secret>>,
}

impl Logins {
    pub(crate) fn new(config: Arc<Config>, port: u16) -> Self {
        let connector = Arc::new(Connector::new(Arc::clone(&config)));
        let is_https = config
            .url
            .as_ref()
            .map_or(config.tls.is_some(), |url| url.is_https());
        Self {
            verifier: Verifier::new(Arc::clone(&config), Arc::clone(&connector)),
            sessions: Sessions::new(port, is_https),
            throttle: Mutex::default(),
            shared_account: Arc::new(Account::new(connector, None)),
            shared_token: random_secret(),
            link_secret: Mutex::default(),
            config,
        }
    }

    /// Identifies the caller. Blocks if a broker has to verify the credentials.
    pub(crate) fn authenticate(
        &self,
        headers: &HeaderMap,
        browser: SocketAddr,
    ) -> Result<Caller, Error> {
        let without_session = |account: Arc<Account>| Caller {
            account,
            token: self.shared_token.clone(),
            has_session: false,
        };
        let caller = match (&self.config.login, header(headers, "authorization")) {
            (Login::None, _) => without_session(Arc::clone(&self.shared_account)),
            (Login::Sasl(_), Some(value)) => {
                let proof = Proof::from_header(value)?;
                without_session(self.throttled(&proof, browser, Verifier::account)?)
            }
            _ => self.resume_session(headers, browser)?,
        };
        self.check_address(&caller.account, browser)?;
        Ok(caller)
    }

    fn resume_session(&self, headers: &HeaderMap, browser: SocketAddr) -> Result<Caller, Error> {
        let session = self.sessions.find(headers, Instant::now());
        let Session { proof, token, .. } = session.ok_or_else(|| {
            let remedy = match self.config.login {
                Login::Link => "Open the link that `highwater console` printed.",
                _ => "Sign in, or send an Authorization header.",
            };
            Error::new(StatusCode::UNAUTHORIZED, "you are not signed in", remedy)
        })?;
        let account = match &proof {
            None => Ok(Arc::clone(&self.shared_account)),
            Some(proof) => self.verifier.account(proof, browser),
        };
        if is_rejected(&account) {
            self.sessions.remove(headers);
        }
        Ok(Caller {
            account: account?,
            token,
            has_session: true,
        })
    }

    /// Runs `verify`, unless there have been too many failures for this user or address.
    fn throttled(
        &self,
        proof: &Proof,
        browser: SocketAddr,
        verify: impl FnOnce(&Verifier, &Proof, SocketAddr) -> Result<Arc<Account>, Error>,
    ) -> Result<Arc<Account>, Error> {
        self.throttle
            .lock()
            .check(browser.ip(), proof, Instant::now())?;
        let account = verify(&self.verifier, proof, browser);
        if is_rejected(&account) {
            self.throttle
                .lock()
                .record_failure(browser.ip(), proof, Instant::now());
        }
        account
    }

    fn check_address(&self, account: &Account, browser: SocketAddr) -> Result<(), Error> {
        let Some(policy) = &self.config.policy else {
            return Ok(());
        };
        let result = policy.check_address(account.clients.credentials.as_ref(), browser.ip());
        result.map_err(|reason| Error::forbidden(reason, ""))
    }

    pub(crate) fn new_link_secret(&self) -> String {
        self.link_secret.lock().insert(random_secret()).0.clone()
    }

    /// Forgets expired sessions and credentials, and closes idle connections.
    pub(crate) fn expire(&self, now: Instant) {
        self.sessions.expire(now);
        self.verifier.expire(now);
        self.shared_account.expire(now);
    }
}

fn is_rejected<T>(result: &Result<T, Error>) -> bool {
    result
        .as_ref()
        .is_err_and(|error| error.status == StatusCode::UNAUTHORIZED)
}

fn check_token(expected: &Secret, form: &Fields) -> Result<(), Error> {
    match expected.matches(form.get(TOKEN_FIELD)) {
        true => Ok(()),
        false => Err(Error::forbidden(
            "the form has expired",
            "Reload the form and submit it again.",
        )),
    }
}

/// Returns 256 random bits as text that is safe in URLs and cookies.
pub(crate) fn random_secret() -> Secret {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).expect("the operating system provides entropy");
    Secret(Base64UrlUnpadded::encode_string(&bytes))
}

/// Hashes a secret for use as a map key, so that the duration of a lookup reveals nothing about it.
fn fingerprint(secret: &str) -> Vec<u8> {
    ring::digest::digest(&ring::digest::SHA256, secret.as_bytes())
        .as_ref()
        .to_vec()
}
