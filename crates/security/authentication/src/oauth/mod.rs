//! SASL/OAUTHBEARER (RFC 7628): authentication with a token signed by an authorization server.

mod keys;
mod token;

use types::Principal;

use crate::ClientText;
use crate::server::{Authenticated, AuthenticationFailure, CredentialStore, Step};

pub use keys::{KeySet, KeySetError};
pub use token::{Bearer, TokenRules, token_expiry};

/// The challenge for a rejected token. The client must acknowledge it before the exchange ends.
// RENAME INVALID INVALID_TOKEN_CHALLENGE
const INVALID: &str = "{\"status\":\"invalid_token\"}";

#[derive(Debug, Default)]
pub(crate) struct OauthServer {
    /// The failure to report once the client has acknowledged the rejection of its token.
    pub(crate) pending_failure: Option<AuthenticationFailure>,
}

impl OauthServer {
    // RENAME next handle_message
    pub(crate) fn next(&mut self, message: &[u8], users: &dyn CredentialStore) -> Step {
        if let Some(refusal) = self.pending_failure.take() {
            return Step::Failed(refusal);
        }
        let Some((act_as, token)) = parse_message(message) else {
            return Step::Failed(AuthenticationFailure::public(
                "Invalid OAUTHBEARER client first message",
            ));
        };
        match users.validate_bearer_token(token) {
            Ok(bearer) if act_as.is_empty() || act_as == bearer.name => Step::Done(
                Vec::new(),
                Authenticated {
                    principal: Principal::user(&bearer.name),
                    expires: Some(bearer.expires),
                    token_id: None,
                },
            ),
            Ok(bearer) => {
                let refusal = AuthenticationFailure::public(&format!(
                    "Authentication failed: Client requested an authorization id ({}) that is \
                     different from the token's principal name ({})",
                    ClientText::new(act_as),
                    ClientText::new(&bearer.name)
                ));
                Step::Failed(refusal.with_user(&bearer.name))
            }
            Err(why) => {
                self.pending_failure = Some(AuthenticationFailure {
                    reason: format!("its token is not valid: {why}"),
                    ..AuthenticationFailure::public(INVALID)
                });
                Step::Continue(INVALID.as_bytes().to_vec())
            }
        }
    }
}

/// Builds the client's initial message.
// RENAME message encode_message
pub(crate) fn message(token: &str) -> Vec<u8> {
    format!("n,,\u{1}auth=Bearer {token}\u{1}\u{1}").into_bytes()
}

/// Parses the authorization ID and the token from `n,a=NAME,^Aauth=Bearer TOKEN^A^A`.
fn parse_message(message: &[u8]) -> Option<(&str, &str)> {
    let message = std::str::from_utf8(message).ok()?;
    let (act_as, pairs) = message.strip_prefix("n,")?.split_once(",\u{1}")?;
    let act_as = match act_as {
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
    Some((act_as, token?))
}

#[cfg(test)]
mod tests;
// RENAME all refusal failure
// RENAME all act_as authorization_id
// RENAME all why reason
