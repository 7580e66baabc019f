//! The group coordinator's state machine: membership, generations and committed offsets.
//!
//! [`Groups`] holds the groups of one coordinator partition and is driven by a
//! [`coordinator_core::Coordinator`]. Offsets become visible only when their records are committed,
//! and responses that depend on a record wait for that commit. Pending joins and sessions are soft
//! state: they change immediately, and a new coordinator rebuilds them from the members' requests.
//!
//! In a *classic group*, the members compute the assignment. In a *consumer group* (KIP-848), a
//! *share group* (KIP-932) and a *streams group* (KIP-1071), the coordinator does. These need the
//! cluster's topics as a [`ClusterView`], and hand work to the caller as a [`GroupJob`] or a
//! [`share::StateJob`].
//!
//! This crate contains no record serialization, clock access or randomness; member IDs are derived
//! from a [`types::Uuid`] that the caller supplies.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod classic;
mod cluster;
mod consumer;
mod groups;
mod ids;
mod managed;
mod offsets;
mod rebalances;
mod records;
mod requests;
mod responses;
mod settings;
mod shard;
pub mod share;
pub mod streams;

#[cfg(test)]
mod tests;

pub use assignor_core::{Assignment, Assignor, TopicSpec};
pub use classic::GroupState;
pub use cluster::ClusterView;
pub use consumer::{
    AssignmentJob, ClassicMetadata, ConsumerGroupState, ConsumerHeartbeat, ConsumerHeartbeatError,
    ConsumerHeartbeatSuccess, ConsumerMetadata, ConsumerRecord, CurrentAssignment,
    DescribedConsumer, DescribedConsumerGroup, EpochMetadata, GroupJob, JobResult, MemberState,
    PartitionEpochs, RegexJob, Requester, ResolvedRegex, TargetMetadata,
};
pub use groups::Groups;
pub use ids::{Generation, GroupEpoch, GroupId, InstanceId, MemberId};
pub use managed::{GroupProtocol, ManagedRecord, MemberError, StoredState};
pub use offsets::{EpochEnd, Loss, OffsetHistory};
pub use records::{CommittedOffset, GroupMetadata, GroupRecord, MemberMetadata};
pub use requests::{
    Commit, DeleteOffsets, FetchOffsets, Heartbeat, Join, JoinProtocol, Leave, LeavingMember,
    OffsetToCommit, Sync, TopicToFetch,
};
pub use responses::{
    DescribedGroup, DescribedMember, FetchedOffset, FetchedTopic, GroupError, GroupResponse,
    JoinFailure, JoinSuccess, JoinedMember, LeaveOutcome, ListedGroup, ListedState,
    PartitionOutcome, SyncSuccess, UpgradeObstacle,
};
pub use settings::{GroupSettings, GroupTiming, MigrationPolicy};
