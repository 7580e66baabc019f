//! Group, member and generation IDs.

use std::fmt;
use std::sync::Arc;

use types::Uuid;

macro_rules! name {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        pub struct $name(Arc<str>);

        impl $name {
            #[must_use]
            pub fn new(text: &str) -> Self {
                Self(text.into())
            }

            #[must_use]
            pub fn as_str(&self) -> &str {
                &self.0
            }

            #[must_use]
            pub fn is_empty(&self) -> bool {
                self.0.is_empty()
            }
        }

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                Self::new(text)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(&*self.0, f)
            }
        }
    };
}

name! {
    /// A `group.id`. The empty ID is rejected for membership, but accepted for offsets because old
    /// clients use it.
    GroupId
}
name! {
    /// A member ID. Empty in requests from clients that have none yet.
    MemberId
}
name! {
    /// The `group.instance.id` of a static member (KIP-345), which is stable across member IDs.
    InstanceId
}

impl MemberId {
    /// Returns the ID that the coordinator generates for a member of a consumer group.
    pub(crate) fn from_uuid(random: Uuid) -> Self {
        Self::new(&random.to_string())
    }

    /// Generates a member ID from the instance ID (or else the client ID) and a random UUID.
    #[must_use]
    pub fn generate(client_id: &str, instance: Option<&InstanceId>, random: Uuid) -> Self {
        let prefix = instance.map_or(client_id, InstanceId::as_str);
        let value = u128::from_be_bytes(random.0);
        // Set the version (4) and variant bits of RFC 9562, so that the suffix is a valid UUID.
        let value = value & !(0xf << 76) | 0x4 << 76;
        let value = value & !(0x3 << 62) | 0x2 << 62;
        let text = format!("{value:032x}");
        let (a, rest) = text.split_at(8);
        let (b, rest) = rest.split_at(4);
        let (c, rest) = rest.split_at(4);
        let (d, e) = rest.split_at(4);
        Self::new(&format!("{prefix}-{a}-{b}-{c}-{d}-{e}"))
    }
}

/// A group's generation ID, incremented by every completed rebalance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Generation(pub i32);

impl Generation {
    /// Sent by clients that only store offsets and are not group members.
    pub const NONE: Self = Self(-1);

    /// Returns the next generation, wrapping to zero on overflow.
    pub(crate) fn next(self) -> Self {
        Self(self.0.checked_add(1).unwrap_or(0))
    }
}

impl fmt::Display for Generation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// An epoch of a consumer group. The group, its target assignment and each member have one, and the
/// latter two catch up with the group's.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct GroupEpoch(pub i32);

impl GroupEpoch {
    /// Sent by a member to join or rejoin the group.
    pub const JOIN: Self = Self(0);
    /// Sent by a member to leave the group.
    pub const LEAVE: Self = Self(-1);
    /// Sent by a static member that will return and keeps its partitions until its session expires.
    pub const LEAVE_TEMPORARILY: Self = Self(-2);
    /// The epoch of a new group and of its empty target assignment.
    pub(crate) const INITIAL: Self = Self(1);
}

impl fmt::Display for GroupEpoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
