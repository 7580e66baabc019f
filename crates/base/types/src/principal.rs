//! The identity of a client.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use std::sync::Arc;

/// Kafka's `KafkaPrincipal`: a type and a name, such as `User:alice`.
///
/// Comparisons use only the type and name, not the authentication method.
#[derive(Clone, Debug)]
pub struct Principal {
    /// The principal type. Kafka's default principal builder always uses `User`.
    pub kind: Arc<str>,
    pub name: Arc<str>,
    /// Whether the client authenticated with a delegation token.
    pub token_authenticated: bool,
}

const USER: &str = "User";

impl Principal {
    #[must_use]
    pub fn user(name: &str) -> Self {
        Self {
            kind: USER.into(),
            name: name.into(),
            token_authenticated: false,
        }
    }

    /// Returns the principal of unauthenticated clients.
    #[must_use]
    pub fn anonymous() -> Self {
        Self::user("ANONYMOUS")
    }

    fn key(&self) -> (&str, &str) {
        (&self.kind, &self.name)
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.kind, self.name)
    }
}

impl PartialEq for Principal {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Principal {}

impl PartialOrd for Principal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Principal {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(&other.key())
    }
}

impl Hash for Principal {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key().hash(state);
    }
}

/// A string that is not a valid principal.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected a principal such as User:alice, got {}", .0.escape_debug())]
pub struct PrincipalError(String);

impl FromStr for Principal {
    type Err = PrincipalError;

    /// Parses `TYPE:NAME`. The name may contain colons.
    fn from_str(text: &str) -> Result<Self, PrincipalError> {
        match text.split_once(':') {
            Some((kind, name)) if !kind.is_empty() => Ok(Self {
                kind: kind.into(),
                name: name.into(),
                token_authenticated: false,
            }),
            _ => Err(PrincipalError(text.to_owned())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn principal_round_trips_through_kafka_text_form() {
        let text = "User:CN=a:b,O=c";
        let principal: Principal = text.parse().expect("a principal");
        assert_eq!(principal, Principal::user("CN=a:b,O=c"));
        assert_eq!(principal.to_string(), text);
        for text in ["alice", ":alice", ""] {
            let error = text.parse::<Principal>().expect_err(text);
            assert!(error.to_string().contains("User:alice"), "{error}");
        }
    }

    #[test]
    fn token_authentication_does_not_affect_equality() {
        let with_token = Principal {
            token_authenticated: true,
            ..Principal::user("alice")
        };
        assert_eq!(with_token, Principal::user("alice"));
        assert_ne!(with_token, Principal::user("bob"));
    }
}
