//! Group membership, offset and group admin requests.

use kafka_protocol::messages::ApiKey;

use super::Place;

/// A group member, identified by group number and member number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
// RENAME Who MemberRef
pub(crate) struct Who {
    pub(crate) group: u8,
    /// Members with odd numbers are static.
    // RENAME member index
    pub(crate) member: u8,
}

impl Who {
    /// Returns whether the member has a group instance ID.
    #[must_use]
    pub(crate) fn is_static(self) -> bool {
        self.member % 2 == 1
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
// RENAME GroupAsk GroupRequest
pub(crate) enum GroupAsk {
    // RENAME Find FindCoordinator
    Find(Vec<u8>),
    /// Sends a heartbeat, with this delta added to the member's generation.
    Heartbeat(Who, i32),
    Leave(Vec<Who>),
    Commit {
        /// A member that never joined commits without a member ID.
        // RENAME by member
        by: Who,
        /// Delta added to the member's generation.
        // RENAME generation generation_delta
        generation: i32,
        // RENAME of offsets
        of: Vec<(Place, i64)>,
        metadata: Option<&'static str>,
    },
    // RENAME Offsets FetchOffsets
    Offsets {
        group: u8,
        /// `None` means all partitions.
        // RENAME of partitions
        of: Option<Vec<Place>>,
    },
    DeleteOffsets {
        group: u8,
        // RENAME of partitions
        of: Vec<Place>,
    },
    Describe {
        groups: Vec<u8>,
        /// Whether to include authorized operations.
        operations: bool,
    },
    /// Lists the groups in these states, or all if empty.
    List(Vec<&'static str>),
    Delete(Vec<u8>),
}

impl GroupAsk {
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::Find(_) => ApiKey::FindCoordinator,
            Self::Heartbeat(..) => ApiKey::Heartbeat,
            Self::Leave(_) => ApiKey::LeaveGroup,
            Self::Commit { .. } => ApiKey::OffsetCommit,
            Self::Offsets { .. } => ApiKey::OffsetFetch,
            Self::DeleteOffsets { .. } => ApiKey::OffsetDelete,
            Self::Describe { .. } => ApiKey::DescribeGroups,
            Self::List(_) => ApiKey::ListGroups,
            Self::Delete(_) => ApiKey::DeleteGroups,
        }
    }
}

/// A rebalance: one member joins, the others rejoin, and the leader sends the assignments.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Join {
    // RENAME who member
    pub(crate) who: Who,
    /// JoinGroup version.
    pub(crate) version: i16,
    /// SyncGroup version.
    pub(crate) sync_version: i16,
    pub(crate) protocols: Vec<&'static str>,
    pub(crate) session_timeout_ms: i32,
    /// Whether the member then stays silent until its session expires.
    pub(crate) expires: bool,
}
