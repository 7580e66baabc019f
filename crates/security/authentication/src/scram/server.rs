//! The server side of SCRAM.

use types::Principal;

use super::keys::{Hash, ITERATIONS_MIN, ScramKeys};
use super::messages::{ClientFinal, ClientFirst, ServerFirst, base64};
use crate::server::{Authenticated, AuthenticationFailure, CredentialStore, Step};
use crate::{ClientText, Mechanism};

/// Maximum logged length of an unknown token ID. Real IDs are shorter, but an HMAC sent in place of
/// the ID is much longer and must not be logged in full.
const TOKEN_ID_BYTES_MAX: usize = 36;

#[derive(Debug)]
pub(crate) struct ScramServer {
    hash: Hash,
    nonce: String,
    /// `None` until the client has sent its first message.
    challenge: Option<Box<Challenge>>,
}

/// The state between the server's challenge and the client's proof.
#[derive(Debug)]
struct Challenge {
    keys: ScramKeys,
    /// See [`CredentialStore::second_scram_keys`].
    second_keys: Option<ScramKeys>,
    /// The user name, or the ID of a delegation token.
    user: String,
    /// The client's identity if its proof is valid.
    identity: Authenticated,
    client_nonce: String,
    /// The client's nonce followed by the server's.
    nonce: String,
    /// The messages so far, in the form that is signed.
    signed_messages: String,
}

impl ScramServer {
    pub(crate) fn new(hash: Hash, nonce: String) -> Self {
        Self {
            hash,
            nonce,
            challenge: None,
        }
    }

    pub(crate) fn handle_message(&mut self, message: &[u8], users: &dyn CredentialStore) -> Step {
        let step = match (std::str::from_utf8(message), &self.challenge) {
            (Err(_), _) => Err(invalid_credentials("the SCRAM message is not UTF-8")),
            (Ok(message), None) => self.handle_client_first(message, users),
            (Ok(message), Some(challenge)) => {
                challenge
                    .verify(self.hash, message)
                    .map_err(|reason| AuthenticationFailure {
                        is_token: challenge.identity.token_id.is_some(),
                        ..invalid_credentials(&reason).with_user(&challenge.user)
                    })
            }
        };
        step.unwrap_or_else(Step::Failed)
    }

    /// Handles the client-first message and returns the challenge. As in Kafka, an unknown user is
    /// rejected at this point, without a challenge.
    fn handle_client_first(
        &mut self,
        message: &str,
        users: &dyn CredentialStore,
    ) -> Result<Step, AuthenticationFailure> {
        let first = ClientFirst::read(message);
        let first =
            first.ok_or_else(|| invalid_credentials("the first SCRAM message is malformed"))?;
        let (user, is_token) = (first.user, first.is_token);
        let display_name = match is_token {
            true => ClientText::with_limit(&user, TOKEN_ID_BYTES_MAX).to_string(),
            false => ClientText::new(&user).to_string(),
        };
        let reject = |failure: AuthenticationFailure| AuthenticationFailure {
            is_token,
            ..failure.with_user(if is_token { &display_name } else { &user })
        };
        let Some((keys, authenticated)) = self.find_credentials(&user, is_token, users) else {
            let reason = match is_token {
                true => format!("there is no delegation token {display_name}, or it has expired"),
                false => format!(
                    "user {display_name} has no credentials for {}",
                    Mechanism::Scram(self.hash)
                ),
            };
            return Err(reject(invalid_credentials(&reason)));
        };
        if !first.authorization_id.is_empty() && first.authorization_id != user {
            return Err(reject(AuthenticationFailure::public(
                "Authentication failed: Client requested an authorization id that is different \
                 from username",
            )));
        }
        if keys.iterations < ITERATIONS_MIN {
            return Err(reject(invalid_credentials(&format!(
                "the credentials of {display_name} have {} iterations, and {ITERATIONS_MIN} are \
                 the minimum",
                keys.iterations
            ))));
        }
        let nonce = format!("{}{}", first.nonce, self.nonce);
        let response = ServerFirst::write(&nonce, &keys.salt, keys.iterations);
        let second_keys = match is_token {
            true => None,
            false => users.second_scram_keys(self.hash, &user, &keys),
        };
        self.challenge = Some(Box::new(Challenge {
            keys,
            second_keys,
            user,
            identity: authenticated,
            client_nonce: first.nonce.to_owned(),
            nonce,
            signed_messages: format!("{},{response}", first.bare),
        }));
        Ok(Step::Continue(response.into_bytes()))
    }

    /// Looks up the keys and identity of a user or delegation token. A token authenticates its
    /// owner until it expires.
    fn find_credentials(
        &self,
        name: &str,
        is_token: bool,
        users: &dyn CredentialStore,
    ) -> Option<(ScramKeys, Authenticated)> {
        if !is_token {
            let authenticated = Authenticated {
                principal: Principal::user(name),
                expires: None,
                token_id: None,
            };
            return Some((users.scram_keys(self.hash, name)?, authenticated));
        }
        let token = users.delegation_token(self.hash, name)?;
        let authenticated = Authenticated {
            principal: Principal {
                token_authenticated: true,
                ..Principal::user(&token.owner)
            },
            expires: Some(token.expires),
            token_id: Some(name.to_owned()),
        };
        Some((token.keys, authenticated))
    }
}

impl Challenge {
    fn verify(&self, hash: Hash, message: &str) -> Result<Step, String> {
        let display_name = ClientText::new(&self.user);
        let client_final =
            ClientFinal::read(message).ok_or("the final SCRAM message is malformed")?;
        // librdkafka before 2.6.1 prepends the client nonce a second time. Kafka 3.9 accepts this,
        // and it is safe because the proof still covers the server nonce.
        let prefix = client_final.nonce.strip_suffix(&self.nonce);
        if !prefix.is_some_and(|prefix| prefix.is_empty() || prefix == self.client_nonce) {
            return Err(format!(
                "the SCRAM nonce of {display_name} does not match the challenge"
            ));
        }
        let messages = format!("{},{}", self.signed_messages, client_final.without_proof);
        let mut valid = std::iter::once(&self.keys).chain(&self.second_keys);
        let keys =
            valid.find(|keys| keys.verify_proof(hash, messages.as_bytes(), &client_final.proof));
        let keys = keys.ok_or_else(|| format!("the password of {display_name} is wrong"))?;
        let signature = hash.sign(&keys.server_key, messages.as_bytes());
        let response = format!("v={}", base64(&signature));
        Ok(Step::Done(response.into_bytes(), self.identity.clone()))
    }
}

/// Creates a failure whose reason is logged but not sent to the client.
fn invalid_credentials(reason: &str) -> AuthenticationFailure {
    AuthenticationFailure {
        client_message: None,
        ..AuthenticationFailure::public(reason)
    }
}
