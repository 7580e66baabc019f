//! The client side of SASL authentication.

use crate::scram::ScramClient;
use crate::{Mechanism, Secret, oauth, plain};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Credentials {
    pub mechanism: Mechanism,
    /// The user name, or the ID of a delegation token.
    pub user: String,
    /// The password, the delegation token's HMAC, or the OAUTHBEARER token.
    pub password: Secret,
    /// Whether these are delegation token credentials.
    pub is_token: bool,
}

/// The server's response was invalid or did not authenticate the server. Holds the reason.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct SaslClientError(pub String);

#[derive(Debug)]
enum State {
    Plain { user: String, password: Secret },
    Scram(Box<ScramClient>),
    Oauth(Secret),
}

/// The client's state during one SASL authentication.
#[derive(Debug)]
pub struct SaslClient {
    mechanism: Mechanism,
    state: State,
}

impl SaslClient {
    /// Starts an authentication. `nonce` has the same requirements as in
    /// [`crate::SaslServer::new`].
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
                let client = ScramClient::new(*hash, user, password.clone(), *is_token, nonce);
                State::Scram(Box::new(client))
            }
            Mechanism::OauthBearer => State::Oauth(password.clone()),
        };
        Self {
            mechanism: *mechanism,
            state,
        }
    }

    #[must_use]
    pub fn mechanism(&self) -> Mechanism {
        self.mechanism
    }

    #[must_use]
    pub fn initial_response(&self) -> Vec<u8> {
        match &self.state {
            State::Plain { user, password } => plain::encode_message(user, &password.0),
            State::Scram(client) => client.first_message(),
            State::Oauth(token) => oauth::encode_message(&token.0),
        }
    }

    /// Handles a server message. Returns the next message to send, or `None` once authentication is
    /// complete. Fails if the server's message is invalid.
    pub fn evaluate_challenge(
        &mut self,
        challenge: &[u8],
    ) -> Result<Option<Vec<u8>>, SaslClientError> {
        match &mut self.state {
            State::Plain { .. } => Ok(None),
            State::Scram(client) => client.handle_message(challenge),
            // A non-empty challenge reports a rejected token, which the client must acknowledge.
            State::Oauth(_) => Ok((!challenge.is_empty()).then(|| vec![1])),
        }
    }
}
