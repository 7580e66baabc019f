//! SASL/PLAIN (RFC 4616): a user name and password in clear text.

use types::Principal;

use crate::ClientText;
use crate::server::{Authenticated, AuthenticationFailure, CredentialStore, Step};

/// Builds the client's only message: an empty authorization ID, the user name and the password,
/// separated by NUL bytes.
pub(crate) fn encode_message(user: &str, password: &str) -> Vec<u8> {
    format!("\0{user}\0{password}").into_bytes()
}

pub(crate) fn authenticate(message: &[u8], users: &dyn CredentialStore) -> Step {
    let reject = |error_message: &str| Step::Failed(AuthenticationFailure::public(error_message));
    let parts: Vec<&[u8]> = message.split(|byte| *byte == 0).take(4).collect();
    let [authorization_id, user, password] = parts[..] else {
        let error_message = format!(
            "Invalid SASL/PLAIN response: expected 3 tokens, got {}",
            parts.len()
        );
        return reject(&error_message);
    };
    let texts = [authorization_id, user, password].map(std::str::from_utf8);
    let [Ok(authorization_id), Ok(user), Ok(password)] = texts else {
        return reject("Authentication failed: Invalid username or password");
    };
    if user.is_empty() {
        return reject("Authentication failed: username not specified");
    }
    let reject = |error_message: &str| {
        Step::Failed(AuthenticationFailure::public(error_message).with_user(user))
    };
    if password.is_empty() {
        return reject("Authentication failed: password not specified");
    }
    if !users.has_password(user, password) {
        return Step::Failed(AuthenticationFailure {
            client_message: Some("Authentication failed: Invalid username or password".to_owned()),
            reason: format!(
                "there is no user {}, or the password is wrong",
                ClientText::new(user)
            ),
            user: Some(user.to_owned()),
            is_token: false,
        });
    }
    if !authorization_id.is_empty() && authorization_id != user {
        return reject(
            "Authentication failed: Client requested an authorization id that is different from \
             username",
        );
    }
    let principal = Principal::user(user);
    Step::Done(
        Vec::new(),
        Authenticated {
            principal,
            expires: None,
            token_id: None,
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hash, Mechanism, SaslServer, ScramKeys};

    struct SingleUserStore;

    impl CredentialStore for SingleUserStore {
        fn has_password(&self, user: &str, password: &str) -> bool {
            user == "alice" && password == "secret"
        }

        fn scram_keys(&self, _: Hash, _: &str) -> Option<ScramKeys> {
            None
        }

        fn delegation_token(&self, _: Hash, _: &str) -> Option<crate::DelegationToken> {
            None
        }

        fn validate_bearer_token(&self, _: &str) -> Result<crate::Bearer, String> {
            Err("there are none".to_owned())
        }
    }

    #[test]
    fn plain_accepts_only_correct_password() {
        let login = |message: &[u8]| match SaslServer::new(Mechanism::Plain, String::new())
            .evaluate_response(message, &SingleUserStore)
        {
            Step::Done(response, identity) if response.is_empty() => {
                Ok(identity.principal.to_string())
            }
            Step::Failed(failure) => Err(failure.client_message.expect("a reason")),
            other => panic!("{other:?}"),
        };
        assert_eq!(
            login(&encode_message("alice", "secret")),
            Ok("User:alice".into())
        );
        assert_eq!(login(b"alice\0alice\0secret"), Ok("User:alice".into()));
        let invalid = Err("Authentication failed: Invalid username or password".to_owned());
        assert_eq!(login(&encode_message("alice", "Secret")), invalid);
        assert_eq!(login(&encode_message("bob", "secret")), invalid);
        assert_eq!(login(b"\0alice\0\xff"), invalid);
        for (message, expected) in [
            (&b""[..], "expected 3 tokens, got 1"),
            (b"\0alice\0secret\0", "got 4"),
            (b"\0\0secret", "username not specified"),
            (b"\0alice\0", "password not specified"),
            (b"bob\0alice\0secret", "different from username"),
        ] {
            let error_message = login(message).expect_err(expected);
            assert!(error_message.contains(expected), "{error_message}");
        }
    }
}
