//! Filters for DescribeClientQuotas.

use std::collections::BTreeMap;

use metadata::QuotaEntity;

use crate::quota_type::{CLIENT_ID, IP, USER};

/// A condition on the name of one entity component.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EntityMatch {
    /// Matches exactly this name.
    Name(String),
    /// Matches the default entity.
    Default,
    /// Matches any name, including the default.
    Any,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum QuotaFilterError {
    #[error("A component of the filter has no entity type.")]
    EmptyEntityType,
    #[error("The filter names the entity type {0} twice.")]
    DuplicateEntityType(String),
    #[error("There are no quotas for the entity type {0}: use user, client-id or ip.")]
    UnknownEntityType(String),
    #[error("There is no match type {0}.")]
    UnknownMatch(i8),
    #[error("An exact match needs a name.")]
    NoName,
    #[error("Only an exact match may have a name.")]
    UnexpectedName,
    /// The filter combines an IP address with a user or client ID.
    #[error("A filter is for ip, or for user and client-id, but not for both.")]
    AddressWithClient,
}

/// Selects quota entities.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct QuotaFilter {
    components: BTreeMap<&'static str, EntityMatch>,
    /// Whether to exclude entities that have components of other types.
    strict: bool,
}

impl QuotaFilter {
    #[must_use]
    pub fn new(strict: bool) -> Self {
        Self {
            strict,
            ..Self::default()
        }
    }

    /// Adds a component. `match_type` is Kafka's code. Fails if the component is invalid or repeats
    /// an entity type.
    pub fn add(
        &mut self,
        kind: &str,
        match_type: i8,
        name: Option<&str>,
    ) -> Result<(), QuotaFilterError> {
        if kind.is_empty() {
            return Err(QuotaFilterError::EmptyEntityType);
        }
        if self.components.contains_key(kind) {
            return Err(QuotaFilterError::DuplicateEntityType(kind.to_owned()));
        }
        let entity_type = [USER, CLIENT_ID, IP].into_iter().find(|it| *it == kind);
        let Some(entity_type) = entity_type else {
            return Err(QuotaFilterError::UnknownEntityType(kind.to_owned()));
        };
        let condition = match (match_type, name) {
            (0, Some(name)) => EntityMatch::Name(name.to_owned()),
            (0, None) => return Err(QuotaFilterError::NoName),
            (1 | 2, Some(_)) => return Err(QuotaFilterError::UnexpectedName),
            (1, None) => EntityMatch::Default,
            (2, None) => EntityMatch::Any,
            (other, _) => return Err(QuotaFilterError::UnknownMatch(other)),
        };
        self.components.insert(entity_type, condition);
        Ok(())
    }

    /// Checks that the components can be combined. Call it after adding all of them.
    pub fn check(&self) -> Result<(), QuotaFilterError> {
        match self.components.contains_key(IP) && self.components.len() > 1 {
            true => Err(QuotaFilterError::AddressWithClient),
            false => Ok(()),
        }
    }

    #[must_use]
    pub fn matches(&self, entity: &QuotaEntity) -> bool {
        if self.strict && entity.len() != self.components.len() {
            return false;
        }
        self.components.iter().all(|(kind, condition)| {
            let part = entity
                .iter()
                .find(|(entity_type, _)| &**entity_type == *kind);
            part.is_some_and(|(_, name)| match condition {
                EntityMatch::Name(condition) => name.as_deref() == Some(condition),
                EntityMatch::Default => name.is_none(),
                EntityMatch::Any => true,
            })
        })
    }
}
