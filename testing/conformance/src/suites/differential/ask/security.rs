//! Requests about users: what they may do, how they log in, and how much they may use.

use kafka_protocol::messages::ApiKey;

/// A name of this run by its number, or one that is the same in all runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Name {
    /// One of this run.
    Own(u8),
    /// Any text.
    Text(&'static str),
}

/// An ACL, or a filter of ACLs, in which a missing name stands for any. Numbers are those of the protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Acl {
    /// The kind of resource.
    pub(crate) kind: i8,
    /// The resource. One of this run is a topic.
    pub(crate) resource: Option<Name>,
    /// How the resource's name is compared.
    pub(crate) pattern: i8,
    /// The principal. One of this run is a user.
    pub(crate) principal: Option<Name>,
    /// The client's host.
    pub(crate) host: Option<&'static str>,
    /// What is done.
    pub(crate) operation: i8,
    /// Whether it is allowed or denied.
    pub(crate) permission: i8,
}

/// A SCRAM credential that is stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Credential {
    /// Whose.
    pub(crate) user: Name,
    /// The mechanism by its number.
    pub(crate) mechanism: i8,
    /// How often the password was hashed.
    pub(crate) iterations: i32,
    /// The length of the salt.
    pub(crate) salt_bytes: usize,
}

/// A user, client id or address by its type, or the default of that type.
pub(crate) type Entity = Vec<(&'static str, Option<Name>)>;

/// A quota that is set, or removed where it has no value.
pub(crate) type Quota = (&'static str, Option<i64>);

/// One request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum SecurityAsk {
    /// Lists ACLs.
    Acls(Acl),
    /// Adds ACLs.
    AddAcls(Vec<Acl>),
    /// Removes the ACLs that filters find.
    RemoveAcls(Vec<Acl>),
    /// Lists SCRAM users; without any, all.
    Users(Option<Vec<Name>>),
    /// Removes credentials by user and mechanism, and stores others.
    ChangeUsers {
        /// What is removed.
        remove: Vec<(Name, i8)>,
        /// What is stored.
        store: Vec<Credential>,
    },
    /// Lists quotas by types of entities, kinds of match and names.
    Quotas {
        /// The filter.
        of: Vec<(&'static str, i8, Option<Name>)>,
        /// Whether entities of other types beside them are left out.
        strict: bool,
    },
    /// Changes quotas.
    ChangeQuotas {
        /// Whose, and how.
        of: Vec<(Entity, Vec<Quota>)>,
        /// Whether it is only checked.
        only_check: bool,
    },
    /// Asks for a delegation token with these renewers, for so many milliseconds.
    CreateToken(Vec<Name>, i64),
    /// Renews a token that does not exist.
    RenewToken,
    /// Ends a token that does not exist.
    ExpireToken,
    /// Lists tokens; without owners, all.
    Tokens(Option<Vec<Name>>),
}

impl SecurityAsk {
    /// The key of the request.
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::Acls(_) => ApiKey::DescribeAcls,
            Self::AddAcls(_) => ApiKey::CreateAcls,
            Self::RemoveAcls(_) => ApiKey::DeleteAcls,
            Self::Users(_) => ApiKey::DescribeUserScramCredentials,
            Self::ChangeUsers { .. } => ApiKey::AlterUserScramCredentials,
            Self::Quotas { .. } => ApiKey::DescribeClientQuotas,
            Self::ChangeQuotas { .. } => ApiKey::AlterClientQuotas,
            Self::CreateToken(..) => ApiKey::CreateDelegationToken,
            Self::RenewToken => ApiKey::RenewDelegationToken,
            Self::ExpireToken => ApiKey::ExpireDelegationToken,
            Self::Tokens(_) => ApiKey::DescribeDelegationToken,
        }
    }

    /// Whether it changes what other brokers and later requests see only after a while.
    #[must_use]
    pub(crate) fn changes(&self) -> bool {
        matches!(self, Self::RemoveAcls(_)) || self.undo().is_some()
    }

    /// The request that takes back what this one may have changed for later sequences.
    #[must_use]
    pub(crate) fn undo(&self) -> Option<Self> {
        const ANY: i8 = 1;
        match self {
            Self::AddAcls(_) => Some(Self::RemoveAcls(vec![Acl {
                kind: ANY,
                resource: None,
                pattern: ANY,
                principal: None,
                host: None,
                operation: ANY,
                permission: ANY,
            }])),
            Self::ChangeUsers { store, .. } => Some(Self::ChangeUsers {
                remove: store.iter().map(|it| (it.user, it.mechanism)).collect(),
                store: Vec::new(),
            }),
            Self::ChangeQuotas { of, .. } => {
                let of = of.iter().map(|(entity, quotas)| {
                    let removed = quotas.iter().map(|(key, _)| (*key, None));
                    (entity.clone(), removed.collect())
                });
                Some(Self::ChangeQuotas {
                    of: of.collect(),
                    only_check: false,
                })
            }
            _ => None,
        }
    }
}
