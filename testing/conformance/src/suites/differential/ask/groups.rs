//! Requests of members and about groups.

use kafka_protocol::messages::ApiKey;

use super::Place;

/// A member of a group, by their numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Who {
    /// The group.
    pub(crate) group: u8,
    /// The member. Odd ones are static.
    pub(crate) member: u8,
}

impl Who {
    /// Whether it keeps its place when it joins again.
    #[must_use]
    pub(crate) fn is_static(self) -> bool {
        self.member % 2 == 1
    }
}

/// One request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum GroupAsk {
    /// Finds the coordinators of groups.
    Find(Vec<u8>),
    /// Says that a member is alive, in a generation that is so far from its own.
    Heartbeat(Who, i32),
    /// Leaves.
    Leave(Vec<Who>),
    /// Stores offsets.
    Commit {
        /// As which member; one that never joined is none.
        by: Who,
        /// Its generation is so far from its own.
        generation: i32,
        /// What is stored.
        of: Vec<(Place, i64)>,
        /// A text beside each offset.
        metadata: Option<&'static str>,
    },
    /// Reads offsets; without places, all.
    Offsets {
        /// Of which group.
        group: u8,
        /// Of which partitions.
        of: Option<Vec<Place>>,
    },
    /// Deletes offsets.
    DeleteOffsets {
        /// Of which group.
        group: u8,
        /// Of which partitions.
        of: Vec<Place>,
    },
    /// Describes groups.
    Describe {
        /// Which.
        groups: Vec<u8>,
        /// Whether the answer says what the client may do.
        operations: bool,
    },
    /// Lists groups in some states; without any, all.
    List(Vec<&'static str>),
    /// Deletes groups.
    Delete(Vec<u8>),
}

impl GroupAsk {
    /// The key of the request.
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

/// A member joins, the others join again, and the leader assigns.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Join {
    /// Who joins.
    pub(crate) who: Who,
    /// The version of its request.
    pub(crate) version: i16,
    /// The version of the requests that follow.
    pub(crate) sync_version: i16,
    /// The protocols that it supports.
    pub(crate) protocols: Vec<&'static str>,
    /// Its session time-out in milliseconds.
    pub(crate) session_timeout_ms: i32,
    /// Whether it is silent afterwards, until the coordinator removes it.
    pub(crate) expires: bool,
}
