//! The records of a consumer group: types 3 to 8 and 16 of `__consumer_offsets`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use assignor_core::Assignment;
use types::{PartitionIndex, Timestamp, TopicId, TopicName};

use crate::{GroupEpoch, InstanceId, JoinProtocol, MemberId};

/// One record of a consumer group. A value of `None` is a tombstone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConsumerRecord {
    /// Type 3, `ConsumerGroupMetadata`.
    Epoch(Option<EpochMetadata>),
    /// Type 4, `ConsumerGroupPartitionMetadata`. Only Kafka 4.0 and earlier write a value, so its
    /// content is ignored and the coordinator appends only tombstones.
    PartitionMetadata(Option<()>),
    /// Type 5, `ConsumerGroupMemberMetadata`.
    Member(MemberId, Option<Arc<ConsumerMetadata>>),
    /// Type 6, `ConsumerGroupTargetAssignmentMetadata`.
    TargetEpoch(Option<TargetMetadata>),
    /// Type 7, `ConsumerGroupTargetAssignmentMember`.
    Target(MemberId, Option<Assignment>),
    /// Type 8, `ConsumerGroupCurrentMemberAssignment`.
    Current(MemberId, Option<Arc<CurrentAssignment>>),
    /// Type 16, `ConsumerGroupRegularExpression`.
    Regex(Arc<str>, Option<Arc<ResolvedRegex>>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EpochMetadata {
    pub epoch: GroupEpoch,
    /// Hash of the subscribed topics; see [`crate::ClusterView::metadata_hash`].
    pub metadata_hash: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TargetMetadata {
    /// The group epoch for which the target assignment was computed.
    pub epoch: GroupEpoch,
    /// Time at which the target assignment was computed, or zero if it is unknown.
    pub timestamp: Timestamp,
}

/// A member's identity and subscription.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ConsumerMetadata {
    pub instance_id: Option<InstanceId>,
    pub rack: Option<Arc<str>>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    pub topics: BTreeSet<TopicName>,
    /// Never empty. Kafka stores the absence of an expression as an empty or null string.
    pub regex: Option<Arc<str>>,
    pub rebalance_timeout_ms: i32,
    /// The name of the assignor that the member prefers.
    pub assignor: Option<Arc<str>>,
    /// Set if the member uses the classic protocol.
    pub classic: Option<ClassicMetadata>,
}

/// The JoinGroup parameters of a classic member of a consumer group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClassicMetadata {
    pub session_timeout_ms: i32,
    /// Supported protocols, in order of preference.
    pub protocols: Vec<JoinProtocol>,
}

/// A member's progress towards its target assignment.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum MemberState {
    /// The member has the whole target assignment of its epoch.
    #[default]
    Stable,
    /// The member must revoke partitions before it advances to the next epoch.
    UnrevokedPartitions,
    /// The member waits for partitions that other members have yet to revoke.
    UnreleasedPartitions,
    /// A newer version wrote a state that this one does not know.
    Unknown,
}

impl MemberState {
    /// Returns the value of the record's `State` field.
    #[must_use]
    pub fn code(self) -> i8 {
        match self {
            Self::Stable => 0,
            Self::UnrevokedPartitions => 1,
            Self::UnreleasedPartitions => 2,
            Self::Unknown => 127,
        }
    }

    #[must_use]
    pub fn from_code(code: i8) -> Self {
        match code {
            0 => Self::Stable,
            1 => Self::UnrevokedPartitions,
            2 => Self::UnreleasedPartitions,
            _ => Self::Unknown,
        }
    }
}

/// Partitions, each with the epoch at which it was assigned to the member (KIP-1251).
pub type PartitionEpochs = BTreeMap<(TopicId, PartitionIndex), GroupEpoch>;

/// The partitions that a member owns.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CurrentAssignment {
    pub epoch: GroupEpoch,
    /// The epoch that the member still has if the last response was lost.
    pub previous_epoch: GroupEpoch,
    pub state: MemberState,
    pub assigned: PartitionEpochs,
    pub pending_revocation: PartitionEpochs,
}

impl CurrentAssignment {
    /// Returns the partitions that no other member may receive.
    pub(super) fn owned_partitions(&self) -> impl Iterator<Item = (TopicId, PartitionIndex)> {
        let assigned = self.assigned.keys();
        assigned.chain(self.pending_revocation.keys()).copied()
    }

    pub(super) fn assigned_partitions(&self) -> Assignment {
        self.assigned.keys().copied().collect()
    }

    /// Returns the epoch at which the member received a partition, or `None` if it does not own it.
    pub(super) fn assignment_epoch(
        &self,
        partition: (TopicId, PartitionIndex),
    ) -> Option<GroupEpoch> {
        let epoch = self.assigned.get(&partition);
        epoch
            .or_else(|| self.pending_revocation.get(&partition))
            .copied()
    }

    pub(super) fn is_reconciled_to(&self, assignment_epoch: GroupEpoch) -> bool {
        self.state == MemberState::Stable && self.epoch == assignment_epoch
    }
}

/// The topics that match a regular expression.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResolvedRegex {
    pub topics: BTreeSet<TopicName>,
    /// The [`crate::ClusterView::version`] at which the expression was resolved.
    pub version: i64,
    pub timestamp: Timestamp,
}

impl ConsumerRecord {
    pub(crate) fn is_tombstone(&self) -> bool {
        matches!(
            self,
            Self::Epoch(None)
                | Self::PartitionMetadata(None)
                | Self::Member(_, None)
                | Self::TargetEpoch(None)
                | Self::Target(_, None)
                | Self::Current(_, None)
                | Self::Regex(_, None)
        )
    }

    /// Returns the approximate encoded size in bytes, without the group ID and fixed-size fields.
    pub(crate) fn size_estimate(&self) -> usize {
        const TOPIC_BYTES: usize = 20;
        const PARTITION_BYTES: usize = 4;
        let names_size = |topics: &BTreeSet<TopicName>| -> usize {
            topics.iter().map(|topic| topic.as_str().len() + 2).sum()
        };
        match self {
            Self::Epoch(_) | Self::PartitionMetadata(_) | Self::TargetEpoch(_) => 0,
            Self::Member(member, value) => {
                let topics = value.as_ref().map_or(0, |value| names_size(&value.topics));
                member.as_str().len() + topics
            }
            Self::Target(member, value) => {
                let topics = value.iter().flat_map(Assignment::topics);
                let sizes =
                    topics.map(|(_, indexes)| TOPIC_BYTES + indexes.len() * PARTITION_BYTES);
                member.as_str().len() + sizes.sum::<usize>()
            }
            Self::Current(member, value) => {
                let partitions = value.iter().flat_map(|value| value.owned_partitions());
                member.as_str().len() + partitions.count() * (TOPIC_BYTES + 2 * PARTITION_BYTES)
            }
            Self::Regex(regex, value) => {
                regex.len() + value.as_ref().map_or(0, |value| names_size(&value.topics))
            }
        }
    }
}
