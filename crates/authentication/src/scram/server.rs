//! SCRAM at the end that asks.

use types::Principal;

use super::keys::{Hash, ITERATIONS_MIN, ScramKeys};
use super::messages::{ClientFinal, ClientFirst, ServerFirst, base64};
use crate::Mechanism;
use crate::exchange::{Proven, Refusal, Step, Users};

#[derive(Debug)]
pub(crate) struct ScramServer {
    hash: Hash,
    nonce: String,
    state: State,
}

#[derive(Debug)]
enum State {
    /// The client has not said who it is.
    First,
    /// It has, and must prove it.
    Final {
        keys: Box<ScramKeys>,
        /// The name, or the id of a delegation token.
        user: String,
        /// Who it is then.
        proven: Proven,
        /// Both nonces.
        nonce: String,
        /// What was said so far, as it is signed.
        messages: String,
    },
}

impl ScramServer {
    pub(crate) fn new(hash: Hash, nonce: String) -> Self {
        Self {
            hash,
            nonce,
            state: State::First,
        }
    }

    pub(crate) fn next(&mut self, message: &[u8], users: &dyn Users) -> Step {
        let Ok(message) = std::str::from_utf8(message) else {
            return refuse(None, "its message is not text".to_owned());
        };
        match &self.state {
            State::First => self.first(message, users),
            State::Final { .. } => self.last(message),
        }
    }

    fn first(&mut self, message: &str, users: &dyn Users) -> Step {
        let Some(first) = ClientFirst::read(message) else {
            return refuse(None, "its first message is not SCRAM's".to_owned());
        };
        let user = first.user;
        let shown = user.escape_debug();
        let found = match first.is_token {
            true => self.find_token(&user, users),
            false => self.find_user(&user, users),
        };
        let (keys, proven) = match found {
            Ok(found) => found,
            Err(why) => return refuse(Some(&user), why),
        };
        if !first.act_as.is_empty() && first.act_as != user {
            let refusal = Refusal::open(
                "Authentication failed: Client requested an authorization id that is different from username",
            );
            return Step::Refused(refusal.of(&user));
        }
        if keys.iterations < ITERATIONS_MIN {
            let why = format!(
                "the credentials of {shown} have {} iterations, and {ITERATIONS_MIN} are the minimum",
                keys.iterations
            );
            return refuse(Some(&user), why);
        }
        let nonce = format!("{}{}", first.nonce, self.nonce);
        let answer = ServerFirst::write(&nonce, &keys.salt, keys.iterations);
        self.state = State::Final {
            keys: Box::new(keys),
            user,
            proven,
            nonce,
            messages: format!("{},{answer}", first.bare),
        };
        Step::Continue(answer.into_bytes())
    }

    fn find_user(&self, user: &str, users: &dyn Users) -> Result<(ScramKeys, Proven), String> {
        let keys = users.scram(self.hash, user).ok_or_else(|| {
            let mechanism = Mechanism::Scram(self.hash);
            let shown = user.escape_debug();
            format!("user {shown} has no credentials for {mechanism}")
        })?;
        let proven = Proven {
            principal: Principal::user(user),
            until: None,
        };
        Ok((keys, proven))
    }

    /// Who logs in with a delegation token is its owner, until it expires.
    fn find_token(&self, id: &str, users: &dyn Users) -> Result<(ScramKeys, Proven), String> {
        let token = users.delegation_token(self.hash, id);
        let token = token.ok_or_else(|| {
            let shown = id.escape_debug();
            format!("there is no delegation token {shown}, or it has expired")
        })?;
        let proven = Proven {
            principal: Principal {
                token_authenticated: true,
                ..Principal::user(&token.owner)
            },
            until: Some(token.expires),
        };
        Ok((token.keys, proven))
    }

    fn last(&self, message: &str) -> Step {
        let State::Final {
            keys,
            user,
            proven,
            nonce,
            messages,
        } = &self.state
        else {
            return refuse(None, "it sends its messages in another order".to_owned());
        };
        let shown = user.escape_debug();
        let refuse = |why: String| refuse(Some(user), why);
        let Some(last) = ClientFinal::read(message) else {
            return refuse("its last message is not SCRAM's".to_owned());
        };
        if last.nonce != nonce {
            return refuse(format!(
                "the message of {shown} belongs to another login: it may have been recorded"
            ));
        }
        let messages = format!("{messages},{}", last.without_proof);
        if !keys.accepts(self.hash, messages.as_bytes(), &last.proof) {
            return refuse(format!("the password of {shown} is wrong"));
        }
        let signature = self.hash.sign(&keys.server_key, messages.as_bytes());
        let answer = format!("v={}", base64(&signature));
        Step::Done(answer.into_bytes(), proven.clone())
    }
}

/// What a client learns is the same whether its user exists or not.
fn refuse(user: Option<&str>, why: String) -> Step {
    Step::Refused(Refusal {
        reported: None,
        why,
        user: user.map(str::to_owned),
    })
}
