//! The group coordinator's state machine: membership, generations and committed offsets.
//!
//! [`Groups`] holds the groups of one coordinator partition and is driven by a
//! [`coordinator_core::Coordinator`]. Offsets become visible only when their records are committed,
//! and responses that depend on a record wait for that commit. Pending joins and sessions are soft
//! state: they change immediately, and a new coordinator rebuilds them from the members' requests.
//!
//! This crate contains no serialization, clock access or randomness; member IDs are derived from a
//! [`types::Uuid`] that the caller supplies. KIP-848 consumer groups and share groups are not
//! implemented yet, so the caller must skip their records.

mod classic;
mod groups;
mod ids;
mod offsets;
mod records;
mod requests;
mod responses;
mod settings;

#[cfg(test)]
mod tests;

pub use classic::GroupState;
pub use groups::Groups;
pub use ids::{Generation, GroupId, InstanceId, MemberId};
pub use records::{CommittedOffset, GroupMetadata, GroupRecord, MemberMetadata};
pub use requests::{
    Commit, DeleteOffsets, FetchOffsets, Heartbeat, Join, JoinProtocol, Leave, LeavingMember,
    OffsetToCommit, Sync, TopicToFetch,
};
pub use responses::{
    DescribedGroup, DescribedMember, FetchedOffset, FetchedTopic, GroupError, GroupResponse,
    JoinFailure, JoinSuccess, JoinedMember, LeaveOutcome, ListedGroup, PartitionOutcome,
    SyncSuccess,
};
pub use settings::GroupSettings;
