//! The input of an assignor: a snapshot of a group's members and topics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::TopicId;

use crate::Assignment;

/// The highest [`GroupSpec::estimated_cost`] that is cheap enough for a request thread. It
/// typically takes less than a millisecond.
pub const INLINE_COST_LIMIT: usize = 2_000;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct GroupSpec {
    pub members: Vec<MemberSpec>,
    /// The topics that exist. Subscriptions to other topics are ignored.
    pub topics: BTreeMap<TopicId, TopicSpec>,
}

impl GroupSpec {
    /// Returns the total number of members, subscriptions and partitions, to which the time and
    /// memory for an assignment are roughly proportional.
    #[must_use]
    pub fn estimated_cost(&self) -> usize {
        let subscriptions: usize = self.members.iter().map(|member| member.topics.len()).sum();
        let partitions: usize = self
            .topics
            .values()
            .map(|topic| topic.partition_count)
            .sum();
        self.members.len() + subscriptions + partitions
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct MemberSpec {
    pub id: Arc<str>,
    pub instance_id: Option<Arc<str>>,
    pub rack: Option<Arc<str>>,
    /// The subscribed topics. Equal subscriptions are compared faster if they share the allocation.
    pub topics: Arc<BTreeSet<TopicId>>,
    /// The member's previous target assignment. It may contain partitions that no longer exist,
    /// that the member no longer subscribes to, or that other members also claim.
    pub previous: Assignment,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TopicSpec {
    pub partition_count: usize,
    /// The racks of each partition's replicas, by partition index. Partitions beyond the end have
    /// no racks.
    pub replica_racks: Arc<[Vec<Arc<str>>]>,
}

impl TopicSpec {
    #[must_use]
    pub fn without_racks(partition_count: usize) -> Self {
        Self {
            partition_count,
            replica_racks: Arc::default(),
        }
    }
}
