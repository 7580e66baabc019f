//! Decides for consumer groups: membership, generations, committed offsets.
//!
//! [`Groups`] holds the groups of one coordinator partition, and is driven by a [`coordinator_core::Coordinator`]. Committed
//! offsets are seen when their records are committed, and answers that depend on a record leave only then. Who is joining, and
//! whose session lives, is soft: it changes at once, and a successor learns it again from the members.
//!
//! Nothing here knows the wire, the log's bytes, a clock or chance: member ids are made from a [`types::Uuid`] handed in.
//! Groups of the newer protocol (KIP-848) and share groups have no state here yet; their records are for the caller to skip.

mod answers;
mod classic;
mod groups;
mod ids;
mod offsets;
mod records;
mod requests;
mod settings;

#[cfg(test)]
mod tests;

pub use answers::{
    Answer, DescribedGroup, DescribedMember, FetchedOffset, FetchedTopic, GroupError, JoinRefused,
    Joined, JoinedMember, LeaveOutcome, ListedGroup, PartitionOutcome, SyncedMember,
};
pub use classic::GroupState;
pub use groups::Groups;
pub use ids::{Generation, GroupId, InstanceId, MemberId};
pub use records::{CommittedOffset, GroupMetadata, GroupRecord, MemberMetadata};
pub use requests::{
    Commit, DeleteOffsets, FetchOffsets, Heartbeat, Join, JoinProtocol, Leave, LeavingMember,
    OffsetToCommit, Sync, TopicToFetch,
};
pub use settings::GroupSettings;
