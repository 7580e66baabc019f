//! The server-side partition assignors of consumer groups (KIP-848).
//!
//! An [`Assignor`] turns a [`GroupSpec`] into one [`Assignment`] per member. The input is an owned
//! snapshot, so the caller can move an expensive computation to another thread.
//!
//! Both assignors start from an indexed form of the input (`group`). `uniform` first determines how
//! many partitions each member gets (`balance`), and then which ones (`placement`). `range` uses
//! the second step only to account for racks. Both steps are network flow problems (`flow`).
//! If all members are interchangeable, the second step takes a shortcut (`quotas`).

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod assignment;
mod balance;
mod flow;
mod group;
mod placement;
mod quotas;
mod range;
mod spec;
mod uniform;

use std::fmt;

pub use assignment::Assignment;
use group::Group;
pub use spec::{GroupSpec, INLINE_COST_LIMIT, MemberSpec, TopicSpec};

/// A strategy for dividing partitions among the members of a group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Assignor {
    /// Gives all members the same number of partitions, as far as their subscriptions allow.
    Uniform,
    /// Divides each topic separately, so that topics with the same subscribers and partition count
    /// are co-partitioned.
    Range,
}

impl Assignor {
    pub const ALL: [Self; 2] = [Self::Uniform, Self::Range];

    /// Returns the name used in `group.remote.assignor` and `group.consumer.assignors`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|assignor| assignor.name() == name)
    }

    /// Assigns every partition of every subscribed topic to exactly one of its subscribers.
    ///
    /// Returns one assignment per member, in the order of `spec.members`. That order has no effect
    /// on which partitions a member gets.
    #[must_use]
    pub fn assign(self, spec: &GroupSpec) -> Vec<Assignment> {
        let group = Group::new(spec);
        let placements = match self {
            Self::Uniform => uniform::assign(&group),
            Self::Range => range::assign(&group),
        };
        let mut partitions = vec![Vec::new(); spec.members.len()];
        for placement in placements {
            let position = group.spec_positions[placement.member];
            partitions[position].push((placement.topic, placement.partition));
        }
        partitions.into_iter().map(Assignment::from_iter).collect()
    }
}

impl fmt::Display for Assignor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
