//! Group membership, offset and group admin requests.

use kafka_protocol::messages::ApiKey;

use super::{PartitionRef, SHARED_TOPICS_GROUP};

/// A group member, identified by group number and member number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct MemberRef {
    pub(crate) group: u8,
    /// Members with odd numbers are static.
    pub(crate) index: u8,
}

impl MemberRef {
    /// Returns whether the member has a group instance ID.
    #[must_use]
    pub(crate) fn is_static(self) -> bool {
        self.index % 2 == 1
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum GroupRequest {
    FindCoordinator(Vec<u8>),
    /// Sends a heartbeat, with this delta added to the member's generation.
    Heartbeat(MemberRef, i32),
    Leave(Vec<MemberRef>),
    Commit {
        /// The committing member. If it has never joined, the request has no member ID.
        member: MemberRef,
        /// Delta added to the member's generation.
        generation_delta: i32,
        offsets: Vec<(PartitionRef, i64)>,
        metadata: Option<&'static str>,
    },
    FetchOffsets {
        group: u8,
        /// `None` means all partitions.
        partitions: Option<Vec<PartitionRef>>,
        /// The fetching member and the delta added to its epoch, if the version has these fields.
        member: Option<(MemberRef, i32)>,
    },
    DeleteOffsets {
        group: u8,
        partitions: Vec<PartitionRef>,
    },
    Describe {
        groups: Vec<u8>,
        /// Whether to include authorized operations.
        operations: bool,
    },
    DescribeConsumerGroups {
        groups: Vec<u8>,
        /// Whether to include authorized operations.
        operations: bool,
    },
    /// Lists groups. An empty filter matches all groups.
    List {
        states: Vec<&'static str>,
        types: Vec<&'static str>,
    },
    Delete(Vec<u8>),
}

impl GroupRequest {
    /// Returns whether this is an offset request from a member of a consumer group.
    #[must_use]
    pub(crate) fn has_member_epoch(&self) -> bool {
        match self {
            Self::Commit { member, .. } => member.group >= SHARED_TOPICS_GROUP,
            Self::FetchOffsets { member, .. } => member.is_some(),
            _ => false,
        }
    }

    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::FindCoordinator(_) => ApiKey::FindCoordinator,
            Self::Heartbeat(..) => ApiKey::Heartbeat,
            Self::Leave(_) => ApiKey::LeaveGroup,
            Self::Commit { .. } => ApiKey::OffsetCommit,
            Self::FetchOffsets { .. } => ApiKey::OffsetFetch,
            Self::DeleteOffsets { .. } => ApiKey::OffsetDelete,
            Self::Describe { .. } => ApiKey::DescribeGroups,
            Self::DescribeConsumerGroups { .. } => ApiKey::ConsumerGroupDescribe,
            Self::List { .. } => ApiKey::ListGroups,
            Self::Delete(_) => ApiKey::DeleteGroups,
        }
    }
}

/// A rebalance: one member joins, the others rejoin, and the leader sends the assignments.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Join {
    pub(crate) member: MemberRef,
    /// JoinGroup version.
    pub(crate) version: i16,
    /// SyncGroup version.
    pub(crate) sync_version: i16,
    pub(crate) protocols: Vec<&'static str>,
    pub(crate) session_timeout_ms: i32,
    /// Whether the member then stays silent until its session expires.
    pub(crate) expires: bool,
}
