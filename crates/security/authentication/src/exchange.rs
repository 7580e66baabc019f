//! The end of a connection that asks who the other is.

use types::{Principal, Timestamp};

use crate::delegation::DelegationToken;
use crate::oauth::{Bearer, OauthServer};
use crate::scram::{ScramKeys, ScramServer};
use crate::{Hash, Mechanism, plain};

/// What the asking end knows of those who may come in.
pub trait Users {
    /// Whether this is the password of a user. It must not take longer or shorter for a password that is nearly right.
    fn has_password(&self, user: &str, password: &str) -> bool;

    /// What is kept of a user's password for SCRAM.
    fn scram(&self, hash: Hash, user: &str) -> Option<ScramKeys>;

    /// The keys of a second valid password of `user`, derived with the salt and iteration count of `first`.
    fn second_scram(&self, _hash: Hash, _user: &str, _first: &ScramKeys) -> Option<ScramKeys> {
        None
    }

    /// A delegation token that has not expired.
    fn delegation_token(&self, hash: Hash, id: &str) -> Option<DelegationToken>;

    /// Whose token this is.
    ///
    /// # Errors
    /// Why it is not accepted: the end of a sentence.
    fn bearer(&self, token: &str) -> Result<Bearer, String>;
}

/// Who the other end is.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Proven {
    /// Its name.
    pub principal: Principal,
    /// When the proof ends; none if it never does.
    pub until: Option<Timestamp>,
    /// The id of the delegation token, if the client used one.
    pub token_id: Option<String>,
}

/// Why an exchange failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Refusal {
    /// What the other end learns, if that is more than that its credentials are invalid.
    pub reported: Option<String>,
    /// What the log of this end says.
    pub why: String,
    /// The name that the other end gave, if it got so far.
    pub user: Option<String>,
    /// Whether `user` is the id of a delegation token.
    pub is_token: bool,
}

impl Refusal {
    /// A rejection whose reason may be sent to the client.
    #[must_use]
    pub fn open(reported: &str) -> Self {
        Self {
            reported: Some(reported.to_owned()),
            why: reported.to_owned(),
            user: None,
            is_token: false,
        }
    }

    /// The same of somebody who has given this name.
    pub(crate) fn of(self, user: &str) -> Self {
        Self {
            user: Some(user.to_owned()),
            ..self
        }
    }
}

/// What follows from a message of the other end.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// It gets this answer, and another message is to come.
    Continue(Vec<u8>),
    /// It gets this answer, and has proven who it is.
    Done(Vec<u8>, Proven),
    /// It has proven nothing. The exchange is over.
    Refused(Refusal),
}

#[derive(Debug)]
enum State {
    Plain,
    Scram(ScramServer),
    Oauth(OauthServer),
    Over,
}

/// One attempt of the other end to prove who it is.
#[derive(Debug)]
pub struct Exchange(State);

impl Exchange {
    /// Begins. `nonce` is a text that nobody can foresee and that never comes again: letters and digits.
    #[must_use]
    pub fn new(mechanism: Mechanism, nonce: String) -> Self {
        Self(match mechanism {
            Mechanism::Plain => State::Plain,
            Mechanism::Scram(hash) => State::Scram(ScramServer::new(hash, nonce)),
            Mechanism::OauthBearer => State::Oauth(OauthServer::default()),
        })
    }

    /// The rejection that the next message will cause, if it is already decided. The client may disconnect instead of sending it.
    #[must_use]
    pub fn pending_refusal(&self) -> Option<&Refusal> {
        match &self.0 {
            State::Oauth(server) => server.refused.as_ref(),
            State::Plain | State::Scram(_) | State::Over => None,
        }
    }

    /// Takes in a message of the other end.
    pub fn next(&mut self, message: &[u8], users: &dyn Users) -> Step {
        let step = match &mut self.0 {
            State::Plain => plain::check(message, users),
            State::Scram(server) => server.next(message, users),
            State::Oauth(server) => server.next(message, users),
            State::Over => Step::Refused(Refusal::open("the exchange is over")),
        };
        if !matches!(step, Step::Continue(_)) {
            self.0 = State::Over;
        }
        step
    }
}
