//! Requests about ACLs, SCRAM credentials, client quotas and delegation tokens.

use kafka_protocol::messages::ApiKey;

/// The name of a resource or principal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Name {
    /// A name with this run's prefix, identified by number.
    RunScoped(u8),
    /// A literal name, identical in all runs.
    Literal(&'static str),
}

/// An ACL or an ACL filter. In a filter, `None` matches any name. Numeric fields hold protocol
/// codes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Acl {
    pub(crate) resource_type: i8,
    /// A run-scoped name refers to a topic.
    pub(crate) resource: Option<Name>,
    pub(crate) pattern: i8,
    /// A run-scoped name refers to a user.
    pub(crate) principal: Option<Name>,
    pub(crate) host: Option<&'static str>,
    pub(crate) operation: i8,
    pub(crate) permission: i8,
}

/// A SCRAM credential to create or update.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Credential {
    pub(crate) user: Name,
    /// Protocol code of the SCRAM mechanism.
    pub(crate) mechanism: i8,
    pub(crate) iterations: i32,
    pub(crate) salt_bytes: usize,
}

/// A quota entity: pairs of entity type and name, where `None` is the default entity.
pub(crate) type Entity = Vec<(&'static str, Option<Name>)>;

/// A quota key and its new value, or `None` to remove the quota.
pub(crate) type Quota = (&'static str, Option<i64>);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum SecurityRequest {
    DescribeAcls(Acl),
    AddAcls(Vec<Acl>),
    /// Deletes the ACLs that match these filters.
    RemoveAcls(Vec<Acl>),
    /// Describes the SCRAM credentials of these users, or of all if `None`.
    DescribeCredentials(Option<Vec<Name>>),
    AlterCredentials {
        /// User and mechanism of each credential to delete.
        remove: Vec<(Name, i8)>,
        store: Vec<Credential>,
    },
    DescribeQuotas {
        /// Filter components: entity type, match type and name.
        components: Vec<(&'static str, i8, Option<Name>)>,
        /// Whether to exclude entities with additional entity types.
        strict: bool,
    },
    AlterQuotas {
        entries: Vec<(Entity, Vec<Quota>)>,
        validate_only: bool,
    },
    /// Creates a delegation token with these renewers and this maximum lifetime in milliseconds.
    CreateToken(Vec<Name>, i64),
    /// Renews a token that does not exist.
    RenewToken,
    /// Expires a token that does not exist.
    ExpireToken,
    /// Describes the tokens of these owners, or all if `None`.
    DescribeTokens(Option<Vec<Name>>),
}

impl SecurityRequest {
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::DescribeAcls(_) => ApiKey::DescribeAcls,
            Self::AddAcls(_) => ApiKey::CreateAcls,
            Self::RemoveAcls(_) => ApiKey::DeleteAcls,
            Self::DescribeCredentials(_) => ApiKey::DescribeUserScramCredentials,
            Self::AlterCredentials { .. } => ApiKey::AlterUserScramCredentials,
            Self::DescribeQuotas { .. } => ApiKey::DescribeClientQuotas,
            Self::AlterQuotas { .. } => ApiKey::AlterClientQuotas,
            Self::CreateToken(..) => ApiKey::CreateDelegationToken,
            Self::RenewToken => ApiKey::RenewDelegationToken,
            Self::ExpireToken => ApiKey::ExpireDelegationToken,
            Self::DescribeTokens(_) => ApiKey::DescribeDelegationToken,
        }
    }

    /// Returns whether the request changes metadata, which reaches the brokers asynchronously.
    #[must_use]
    pub(crate) fn changes_metadata(&self) -> bool {
        matches!(self, Self::RemoveAcls(_)) || self.undo().is_some()
    }

    /// Returns the request that reverts this one, so that later sequences are not affected.
    #[must_use]
    pub(crate) fn undo(&self) -> Option<Self> {
        const ANY: i8 = 1;
        match self {
            Self::AddAcls(_) => Some(Self::RemoveAcls(vec![Acl {
                resource_type: ANY,
                resource: None,
                pattern: ANY,
                principal: None,
                host: None,
                operation: ANY,
                permission: ANY,
            }])),
            Self::AlterCredentials { store, .. } => Some(Self::AlterCredentials {
                remove: store.iter().map(|it| (it.user, it.mechanism)).collect(),
                store: Vec::new(),
            }),
            Self::AlterQuotas { entries, .. } => {
                let entries = entries.iter().map(|(entity, quotas)| {
                    let removed = quotas.iter().map(|(key, _)| (*key, None));
                    (entity.clone(), removed.collect())
                });
                Some(Self::AlterQuotas {
                    entries: entries.collect(),
                    validate_only: false,
                })
            }
            _ => None,
        }
    }
}
