//! What permissions are about: operations on resources, by Kafka's names and numbers.

use std::fmt;

/// The name of the one cluster that there is.
pub const CLUSTER_NAME: &str = "kafka-cluster";

macro_rules! numbered {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $number:literal $text:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum $name {
            $($(#[$variant_doc])* $variant = $number,)*
        }

        impl $name {
            /// All of them, by their numbers.
            pub const ALL: &'static [Self] = &[$(Self::$variant),*];

            /// Kafka's number.
            #[must_use]
            pub fn number(self) -> i8 {
                self as i8
            }

            /// The one with a number.
            #[must_use]
            pub fn from_number(number: i8) -> Option<Self> {
                Self::ALL.iter().copied().find(|known| known.number() == number)
            }

            /// Kafka's name.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)*
                }
            }

            /// The one with a name, as people write it: `DescribeConfigs`, `describe-configs` or `DESCRIBE_CONFIGS`.
            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                let letters = |text: &str| text.to_lowercase().replace(['-', '_'], "");
                let name = letters(name);
                Self::ALL.iter().copied().find(|known| letters(known.name()) == name)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.name())
            }
        }
    };
}

numbered! {
    /// What a client wants to do.
    Operation {
        /// Everything. Only entries have it.
        All = 2 "ALL",
        /// Read records or offsets, take part in a group.
        Read = 3 "READ",
        /// Write records.
        Write = 4 "WRITE",
        /// Create topics.
        Create = 5 "CREATE",
        /// Delete topics, groups or records.
        Delete = 6 "DELETE",
        /// Change partitions, replicas, users or permissions.
        Alter = 7 "ALTER",
        /// See that something exists, and its state.
        Describe = 8 "DESCRIBE",
        /// Act as a broker or controller.
        ClusterAction = 9 "CLUSTER_ACTION",
        /// See settings.
        DescribeConfigs = 10 "DESCRIBE_CONFIGS",
        /// Change settings.
        AlterConfigs = 11 "ALTER_CONFIGS",
        /// Write with a producer id.
        IdempotentWrite = 12 "IDEMPOTENT_WRITE",
        /// Create delegation tokens for another user.
        CreateTokens = 13 "CREATE_TOKENS",
        /// See delegation tokens of another user.
        DescribeTokens = 14 "DESCRIBE_TOKENS",
        /// Prepare transactions that others end.
        TwoPhaseCommit = 15 "TWO_PHASE_COMMIT",
    }
}

numbered! {
    /// What kind of thing it is about.
    ResourceType {
        /// A topic.
        Topic = 2 "TOPIC",
        /// A group of consumers.
        Group = 3 "GROUP",
        /// The cluster.
        Cluster = 4 "CLUSTER",
        /// The transactional id of producers.
        TransactionalId = 5 "TRANSACTIONAL_ID",
        /// A delegation token.
        DelegationToken = 6 "DELEGATION_TOKEN",
        /// A user, for whom others ask for tokens.
        User = 7 "USER",
    }
}

numbered! {
    /// How the name of an entry is meant.
    PatternType {
        /// The whole name; `*` is every name.
        Literal = 3 "LITERAL",
        /// The beginning of names.
        Prefixed = 4 "PREFIXED",
    }
}

numbered! {
    /// What an entry says.
    Permission {
        /// It forbids, whatever others allow.
        Deny = 2 "DENY",
        /// It allows.
        Allow = 3 "ALLOW",
    }
}

impl ResourceType {
    /// What can be done with such a resource.
    #[must_use]
    pub fn operations(self) -> &'static [Operation] {
        use Operation::{
            Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe,
            DescribeConfigs, DescribeTokens, IdempotentWrite, Read, TwoPhaseCommit, Write,
        };
        match self {
            Self::Topic => &[
                Read,
                Write,
                Create,
                Delete,
                Alter,
                Describe,
                DescribeConfigs,
                AlterConfigs,
            ],
            Self::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            Self::Cluster => &[
                Create,
                Alter,
                Describe,
                ClusterAction,
                DescribeConfigs,
                AlterConfigs,
                IdempotentWrite,
            ],
            Self::TransactionalId => &[Write, Describe, TwoPhaseCommit],
            Self::DelegationToken => &[Describe],
            Self::User => &[CreateTokens, DescribeTokens],
        }
    }
}

/// One thing that somebody wants to do something with.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Resource<'a> {
    /// Its kind.
    pub resource_type: ResourceType,
    /// Its name.
    pub name: &'a str,
}

impl<'a> Resource<'a> {
    /// The cluster.
    pub const CLUSTER: Resource<'static> = Resource {
        resource_type: ResourceType::Cluster,
        name: CLUSTER_NAME,
    };

    /// A topic.
    #[must_use]
    pub fn topic(name: &'a str) -> Self {
        let resource_type = ResourceType::Topic;
        Self {
            resource_type,
            name,
        }
    }

    /// A group.
    #[must_use]
    pub fn group(name: &'a str) -> Self {
        let resource_type = ResourceType::Group;
        Self {
            resource_type,
            name,
        }
    }

    /// A delegation token.
    #[must_use]
    pub fn delegation_token(name: &'a str) -> Self {
        let resource_type = ResourceType::DelegationToken;
        Self {
            resource_type,
            name,
        }
    }

    /// A user, such as `User:alice`, for whom others make tokens.
    #[must_use]
    pub fn user(name: &'a str) -> Self {
        let resource_type = ResourceType::User;
        Self {
            resource_type,
            name,
        }
    }

    /// A transactional id.
    #[must_use]
    pub fn transactional_id(name: &'a str) -> Self {
        let resource_type = ResourceType::TransactionalId;
        Self {
            resource_type,
            name,
        }
    }
}

impl fmt::Display for Resource<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.resource_type, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_however_people_write_them() {
        for name in ["DescribeConfigs", "describe-configs", "DESCRIBE_CONFIGS"] {
            let found = Operation::from_name(name);
            assert_eq!(found, Some(Operation::DescribeConfigs), "{name}");
        }
        assert_eq!(ResourceType::from_name("topics"), None);
        assert_eq!(Permission::from_number(3), Some(Permission::Allow));
        assert_eq!(Operation::from_number(1), None);
    }
}
