//! Which quotas somebody wants to see.

use std::collections::BTreeMap;
use std::fmt;

use metadata::QuotaEntity;

use crate::quota_type::{CLIENT_ID, IP, USER};

/// What an entity has to be called.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EntityMatch {
    /// This.
    Name(String),
    /// It is the default of its kind.
    Default,
    /// Anything.
    Any,
}

/// Why a filter means nothing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum QuotaFilterError {
    /// A component names no kind of entity.
    NoKind,
    /// Two components name this kind.
    KindTwice(String),
    /// There are no quotas for this kind of entity.
    UnknownKind(String),
    /// The number stands for no way to match.
    UnknownMatch(i8),
    /// A component that asks for a name has none.
    NoName,
    /// A component that asks for no name has one.
    UnexpectedName,
    /// An address and a user or client id.
    AddressWithClient,
}

impl fmt::Display for QuotaFilterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoKind => f.write_str("A component of the filter has no entity type."),
            Self::KindTwice(kind) => write!(f, "The filter names the entity type {kind} twice."),
            Self::UnknownKind(kind) => write!(
                f,
                "There are no quotas for the entity type {kind}: use user, client-id or ip."
            ),
            Self::UnknownMatch(number) => write!(f, "There is no match type {number}."),
            Self::NoName => f.write_str("An exact match needs a name."),
            Self::UnexpectedName => f.write_str("Only an exact match may have a name."),
            Self::AddressWithClient => {
                f.write_str("A filter is for ip, or for user and client-id, but not for both.")
            }
        }
    }
}

impl std::error::Error for QuotaFilterError {}

/// Which entities to show.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct QuotaFilter {
    components: BTreeMap<&'static str, EntityMatch>,
    /// Whether an entity may have no other kinds.
    strict: bool,
}

impl QuotaFilter {
    /// A filter that shows everything until components are added.
    #[must_use]
    pub fn new(strict: bool) -> Self {
        Self {
            strict,
            ..Self::default()
        }
    }

    /// Adds a component, with Kafka's number for the way to match.
    ///
    /// # Errors
    /// It means nothing, or contradicts an earlier one.
    pub fn add(
        &mut self,
        kind: &str,
        match_type: i8,
        name: Option<&str>,
    ) -> Result<(), QuotaFilterError> {
        if kind.is_empty() {
            return Err(QuotaFilterError::NoKind);
        }
        if self.components.contains_key(kind) {
            return Err(QuotaFilterError::KindTwice(kind.to_owned()));
        }
        let known = [USER, CLIENT_ID, IP].into_iter().find(|it| *it == kind);
        let Some(known) = known else {
            return Err(QuotaFilterError::UnknownKind(kind.to_owned()));
        };
        let wanted = match (match_type, name) {
            (0, Some(name)) => EntityMatch::Name(name.to_owned()),
            (0, None) => return Err(QuotaFilterError::NoName),
            (1 | 2, Some(_)) => return Err(QuotaFilterError::UnexpectedName),
            (1, None) => EntityMatch::Default,
            (2, None) => EntityMatch::Any,
            (other, _) => return Err(QuotaFilterError::UnknownMatch(other)),
        };
        self.components.insert(known, wanted);
        Ok(())
    }

    /// Checks the components together, once all are there.
    ///
    /// # Errors
    /// They contradict each other.
    pub fn check(&self) -> Result<(), QuotaFilterError> {
        match self.components.contains_key(IP) && self.components.len() > 1 {
            true => Err(QuotaFilterError::AddressWithClient),
            false => Ok(()),
        }
    }

    /// Whether it shows an entity.
    #[must_use]
    pub fn matches(&self, entity: &QuotaEntity) -> bool {
        if self.strict && entity.len() != self.components.len() {
            return false;
        }
        self.components.iter().all(|(kind, wanted)| {
            let part = entity.iter().find(|(known, _)| &**known == *kind);
            part.is_some_and(|(_, name)| match wanted {
                EntityMatch::Name(wanted) => name.as_deref() == Some(wanted),
                EntityMatch::Default => name.is_none(),
                EntityMatch::Any => true,
            })
        })
    }
}
