//! The server side of SASL authentication.

use types::{Principal, Timestamp};

use crate::delegation::DelegationToken;
use crate::oauth::{Bearer, OauthServer};
use crate::scram::{ScramKeys, ScramServer};
use crate::{Hash, Mechanism, plain};

/// Verifies or looks up credentials for a [`SaslServer`].
pub trait CredentialStore {
    /// Checks a user's password. Implementations must compare in constant time.
    fn has_password(&self, user: &str, password: &str) -> bool;

    /// Returns a user's stored SCRAM keys.
    fn scram_keys(&self, hash: Hash, user: &str) -> Option<ScramKeys>;

    /// Returns the keys for an alternative password of `user` that is also accepted, if there is
    /// one. They are derived with the salt and iteration count of `first`.
    fn second_scram_keys(&self, _hash: Hash, _user: &str, _first: &ScramKeys) -> Option<ScramKeys> {
        None
    }

    /// Returns a delegation token unless it is unknown or has expired.
    fn delegation_token(&self, hash: Hash, id: &str) -> Option<DelegationToken>;

    /// Validates an OAUTHBEARER token. The error is the reason for rejecting it.
    fn validate_bearer_token(&self, token: &str) -> Result<Bearer, String>;
}

/// The identity of an authenticated client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Authenticated {
    pub principal: Principal,
    /// When the credential expires, or `None` if it never does.
    pub expires: Option<Timestamp>,
    /// The ID of the delegation token, if the client used one.
    pub token_id: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuthenticationFailure {
    /// The error message for the client. `None` for the generic "invalid credentials".
    pub client_message: Option<String>,
    /// The reason to log.
    pub reason: String,
    /// The user name that the client sent, if any.
    pub user: Option<String>,
    /// Whether `user` is the ID of a delegation token.
    pub is_token: bool,
}

impl AuthenticationFailure {
    /// Creates a failure whose reason may be sent to the client.
    #[must_use]
    pub fn public(message: &str) -> Self {
        Self {
            client_message: Some(message.to_owned()),
            reason: message.to_owned(),
            user: None,
            is_token: false,
        }
    }

    pub(crate) fn with_user(self, user: &str) -> Self {
        Self {
            user: Some(user.to_owned()),
            ..self
        }
    }
}

/// The result of handling one client message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// Send this challenge and wait for the next message.
    Continue(Vec<u8>),
    /// The client is authenticated. Send this final message.
    Done(Vec<u8>, Authenticated),
    Failed(AuthenticationFailure),
}

#[derive(Debug)]
enum State {
    Plain,
    Scram(ScramServer),
    Oauth(OauthServer),
    Finished,
}

/// The server's state during one SASL authentication.
#[derive(Debug)]
pub struct SaslServer(State);

impl SaslServer {
    /// Starts an authentication. `nonce` must be alphanumeric, unpredictable and never reused.
    #[must_use]
    pub fn new(mechanism: Mechanism, nonce: String) -> Self {
        Self(match mechanism {
            Mechanism::Plain => State::Plain,
            Mechanism::Scram(hash) => State::Scram(ScramServer::new(hash, nonce)),
            Mechanism::OauthBearer => State::Oauth(OauthServer::default()),
        })
    }

    /// Returns the failure that the next message will cause, if it is already decided. The client
    /// may disconnect instead of sending that message.
    #[must_use]
    pub fn pending_failure(&self) -> Option<&AuthenticationFailure> {
        match &self.0 {
            State::Oauth(server) => server.pending_failure.as_ref(),
            State::Plain | State::Scram(_) | State::Finished => None,
        }
    }

    pub fn evaluate_response(&mut self, message: &[u8], users: &dyn CredentialStore) -> Step {
        let step = match &mut self.0 {
            State::Plain => plain::authenticate(message, users),
            State::Scram(server) => server.handle_message(message, users),
            State::Oauth(server) => server.handle_message(message, users),
            State::Finished => Step::Failed(AuthenticationFailure::public("the exchange is over")),
        };
        if !matches!(step, Step::Continue(_)) {
            self.0 = State::Finished;
        }
        step
    }
}
