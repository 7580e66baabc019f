//! SASL/OAUTHBEARER (RFC 7628): authentication with a token signed by an authorization server.

mod keys;
mod token;

use types::Principal;

use crate::ClientText;
use crate::server::{Authenticated, AuthenticationFailure, CredentialStore, Step};

pub use keys::{KeySet, KeySetError};
pub use token::{Bearer, TokenRules, token_expiry};

/// The challenge for a rejected token. The client must acknowledge it before the exchange ends.
const INVALID_TOKEN_CHALLENGE: &str = "{\"status\":\"invalid_token\"}";

#[derive(Debug, Default)]
pub(crate) struct OauthServer {
    /// The failure to report once the client has acknowledged the rejection of its token.
    pub(crate) pending_failure: Option<AuthenticationFailure>,
}

impl OauthServer {
    pub(crate) fn handle_message(&mut self, message: &[u8], users: &dyn CredentialStore) -> Step {
        if let Some(failure) = self.pending_failure.take() {
            return Step::Failed(failure);
        }
        let Some((authorization_id, token)) = parse_message(message) else {
            return Step::Failed(AuthenticationFailure::public(
                "Invalid OAUTHBEARER client first message",
            ));
        };
        match users.validate_bearer_token(token) {
            Ok(bearer) if authorization_id.is_empty() || authorization_id == bearer.name => {
                Step::Done(
                    Vec::new(),
                    Authenticated {
                        principal: Principal::user(&bearer.name),
                        expires: Some(bearer.expires),
                        token_id: None,
                    },
                )
            }
            Ok(bearer) => {
                let failure = AuthenticationFailure::public(&format!(
                    "Authentication failed: Client requested an authorization id ({}) that is \
                     different from the token's principal name ({})",
                    ClientText::new(authorization_id),
                    ClientText::new(&bearer.name)
                ));
                Step::Failed(failure.with_user(&bearer.name))
            }
            Err(reason) => {
                self.pending_failure = Some(AuthenticationFailure {
                    reason: format!("its token is not valid: {reason}"),
                    ..AuthenticationFailure::public(INVALID_TOKEN_CHALLENGE)
                });
                Step::Continue(INVALID_TOKEN_CHALLENGE.as_bytes().to_vec())
            }
        }
    }
}

/// Builds the client's initial message.
pub(crate) fn encode_message(token: &str) -> Vec<u8> {
    format!("n,,\u{1}auth=Bearer {token}\u{1}\u{1}").into_bytes()
}

/// Parses the authorization ID and the token from `n,a=NAME,^Aauth=Bearer TOKEN^A^A`.
fn parse_message(message: &[u8]) -> Option<(&str, &str)> {
    let message = std::str::from_utf8(message).ok()?;
    let (authorization_id, pairs) = message.strip_prefix("n,")?.split_once(",\u{1}")?;
    let authorization_id = match authorization_id {
        "" => "",
        text => text.strip_prefix("a=")?,
    };
    let pairs = pairs.strip_suffix("\u{1}\u{1}")?;
    let token = pairs.split('\u{1}').find_map(|pair| {
        let (scheme, token) = pair.strip_prefix("auth=")?.split_once(' ')?;
        scheme
            .eq_ignore_ascii_case("bearer")
            .then(|| token.trim_start())
    });
    Some((authorization_id, token?))
}

#[cfg(test)]
mod tests;
