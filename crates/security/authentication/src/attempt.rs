//! The end of a connection that proves who it is.

use std::fmt;

use crate::scram::ScramClient;
use crate::{Mechanism, Secret, oauth, plain};

/// With what somebody logs in.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Credentials {
    /// How.
    pub mechanism: Mechanism,
    /// The name, or the id of a delegation token.
    pub user: String,
    /// The password, the key of the delegation token, or for OAUTHBEARER the token itself.
    pub password: Secret,
    /// Whether it is a delegation token.
    pub is_token: bool,
}

/// Why the other end cannot be trusted, or did not understand: the end of a sentence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failed(pub String);

impl fmt::Display for Failed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[derive(Debug)]
enum State {
    Plain { user: String, password: Secret },
    Scram(Box<ScramClient>),
    Oauth(Secret),
}

/// One attempt to log in.
#[derive(Debug)]
pub struct Attempt {
    mechanism: Mechanism,
    state: State,
}

impl Attempt {
    /// Begins. `nonce` is as for [`crate::Exchange::new`].
    #[must_use]
    pub fn new(credentials: &Credentials, nonce: String) -> Self {
        let Credentials {
            mechanism,
            user,
            password,
            is_token,
        } = credentials;
        let state = match mechanism {
            Mechanism::Plain => State::Plain {
                user: user.clone(),
                password: password.clone(),
            },
            Mechanism::Scram(hash) => {
                let credentials = (user.as_str(), password.clone());
                let client = ScramClient::new(*hash, credentials, *is_token, nonce);
                State::Scram(Box::new(client))
            }
            Mechanism::OauthBearer => State::Oauth(password.clone()),
        };
        Self {
            mechanism: *mechanism,
            state,
        }
    }

    /// How.
    #[must_use]
    pub fn mechanism(&self) -> Mechanism {
        self.mechanism
    }

    /// The first message.
    #[must_use]
    pub fn first(&self) -> Vec<u8> {
        match &self.state {
            State::Plain { user, password } => plain::message(user, &password.0),
            State::Scram(client) => client.first(),
            State::Oauth(token) => oauth::message(&token.0),
        }
    }

    /// Takes in an answer of the other end. The next message; none when nothing is left to say, and this end is let in.
    ///
    /// # Errors
    /// When the other end does not prove what it has to.
    pub fn next(&mut self, answer: &[u8]) -> Result<Option<Vec<u8>>, Failed> {
        match &mut self.state {
            State::Plain { .. } => Ok(None),
            State::Scram(client) => client.next(answer),
            // An answer says why the token was refused, and the other end waits for a word before it ends the login.
            State::Oauth(_) => Ok((!answer.is_empty()).then(|| vec![1])),
        }
    }
}
