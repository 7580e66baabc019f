//! Who sends requests.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use std::sync::Arc;

/// A user or another kind of client, as Kafka names it: a type and a name, such as `User:alice`.
///
/// Two are equal if type and name are: how somebody has logged in changes nothing about who it is.
#[derive(Clone, Debug)]
pub struct Principal {
    /// The type; `User` for all whom Kafka itself names.
    pub kind: Arc<str>,
    /// The name.
    pub name: Arc<str>,
    /// Whether a delegation token proved it.
    pub token_authenticated: bool,
}

/// The type of users.
const USER: &str = "User";

impl Principal {
    /// A user.
    #[must_use]
    pub fn user(name: &str) -> Self {
        Self {
            kind: USER.into(),
            name: name.into(),
            token_authenticated: false,
        }
    }

    /// Who has not said who it is.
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

/// A text that names no principal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PrincipalError(String);

impl fmt::Display for PrincipalError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "expected a principal such as User:alice, got {}",
            self.0.escape_debug()
        )
    }
}

impl std::error::Error for PrincipalError {}

impl FromStr for Principal {
    type Err = PrincipalError;

    /// Reads `TYPE:NAME`. The name may have more colons.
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
    fn its_text_is_kafka_s() {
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
    fn a_token_makes_nobody_else() {
        let with_token = Principal {
            token_authenticated: true,
            ..Principal::user("alice")
        };
        assert_eq!(with_token, Principal::user("alice"));
        assert_ne!(with_token, Principal::user("bob"));
    }
}
