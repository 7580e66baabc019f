//! Operations, resources and permissions, with Kafka's names and codes.

use std::fmt;

/// The fixed name of the cluster resource.
pub const CLUSTER_NAME: &str = "kafka-cluster";

macro_rules! numbered {
    (
        $(#[$doc:meta])* $name:ident {
            $($(#[$variant_doc:meta])* $variant:ident = $number:literal $text:literal,)*
        }
    ) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum $name {
            $($(#[$variant_doc])* $variant = $number,)*
        }

        impl $name {
            /// All values, in the order of their codes.
            pub const ALL: &'static [Self] = &[$(Self::$variant),*];

            /// Returns Kafka's code.
            #[must_use]
            pub fn number(self) -> i8 {
                self as i8
            }

            #[must_use]
            pub fn from_number(number: i8) -> Option<Self> {
                Self::ALL.iter().copied().find(|known| known.number() == number)
            }

            /// Returns Kafka's name.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)*
                }
            }

            /// Parses a name leniently: `DescribeConfigs`, `describe-configs` or
            /// `DESCRIBE_CONFIGS`.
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
    /// An operation on a resource.
    Operation {
        /// Matches every operation. Only valid in ACLs.
        All = 2 "ALL",
        /// Read records or offsets, or join a group.
        Read = 3 "READ",
        /// Write records.
        Write = 4 "WRITE",
        /// Create topics.
        Create = 5 "CREATE",
        /// Delete topics, groups or records.
        Delete = 6 "DELETE",
        /// Change partitions, replicas, users or permissions.
        Alter = 7 "ALTER",
        /// See that a resource exists, and its state.
        Describe = 8 "DESCRIBE",
        /// Act as a broker or controller.
        ClusterAction = 9 "CLUSTER_ACTION",
        /// Read settings.
        DescribeConfigs = 10 "DESCRIBE_CONFIGS",
        /// Change settings.
        AlterConfigs = 11 "ALTER_CONFIGS",
        /// Write with a producer ID.
        IdempotentWrite = 12 "IDEMPOTENT_WRITE",
        /// Create delegation tokens for another user.
        CreateTokens = 13 "CREATE_TOKENS",
        /// See delegation tokens of another user.
        DescribeTokens = 14 "DESCRIBE_TOKENS",
        /// Prepare transactions that an external coordinator completes.
        TwoPhaseCommit = 15 "TWO_PHASE_COMMIT",
    }
}

numbered! {
    /// The type of a resource.
    ResourceType {
        Topic = 2 "TOPIC",
        /// A consumer group.
        Group = 3 "GROUP",
        Cluster = 4 "CLUSTER",
        /// A producer's transactional ID.
        TransactionalId = 5 "TRANSACTIONAL_ID",
        DelegationToken = 6 "DELEGATION_TOKEN",
        /// A user on whose behalf others manage delegation tokens.
        User = 7 "USER",
    }
}

numbered! {
    /// How an ACL's resource name is matched.
    PatternType {
        /// Matches the exact name. `*` matches every name.
        Literal = 3 "LITERAL",
        /// Matches names with this prefix.
        Prefixed = 4 "PREFIXED",
    }
}

numbered! {
    /// Whether an ACL allows or denies.
    Permission {
        /// Overrides every ALLOW entry.
        Deny = 2 "DENY",
        Allow = 3 "ALLOW",
    }
}

impl ResourceType {
    /// Returns the operations that apply to this resource type.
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

/// A resource that ACLs protect, such as a topic or group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Resource<'a> {
    pub resource_type: ResourceType,
    pub name: &'a str,
}

impl<'a> Resource<'a> {
    pub const CLUSTER: Resource<'static> = Resource {
        resource_type: ResourceType::Cluster,
        name: CLUSTER_NAME,
    };

    #[must_use]
    pub fn topic(name: &'a str) -> Self {
        let resource_type = ResourceType::Topic;
        Self {
            resource_type,
            name,
        }
    }

    #[must_use]
    pub fn group(name: &'a str) -> Self {
        let resource_type = ResourceType::Group;
        Self {
            resource_type,
            name,
        }
    }

    #[must_use]
    pub fn delegation_token(name: &'a str) -> Self {
        let resource_type = ResourceType::DelegationToken;
        Self {
            resource_type,
            name,
        }
    }

    /// Creates a user resource, such as `User:alice`, for delegation token permissions.
    #[must_use]
    pub fn user(name: &'a str) -> Self {
        let resource_type = ResourceType::User;
        Self {
            resource_type,
            name,
        }
    }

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
    fn names_parse_in_any_case_and_separator_style() {
        for name in ["DescribeConfigs", "describe-configs", "DESCRIBE_CONFIGS"] {
            let found = Operation::from_name(name);
            assert_eq!(found, Some(Operation::DescribeConfigs), "{name}");
        }
        assert_eq!(ResourceType::from_name("topics"), None);
        assert_eq!(Permission::from_number(3), Some(Permission::Allow));
        assert_eq!(Operation::from_number(1), None);
    }
}
