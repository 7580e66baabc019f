//! Responses and errors of the group coordinator.

use std::sync::Arc;

use bytes::Bytes;
use coordinator_core::WriteFailure;
use types::{PartitionIndex, TopicName};

use crate::share::{PartitionErrors, ShareHeartbeatSuccess};
use crate::streams::StreamsHeartbeatSuccess;
use crate::{
    CommittedOffset, ConsumerGroupState, ConsumerHeartbeatError, ConsumerHeartbeatSuccess,
    Generation, GroupEpoch, GroupId, GroupState, InstanceId, MemberError, MemberId,
};

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum GroupError {
    #[error("The group id is empty; set group.id")]
    InvalidGroupId,
    /// The session timeout is outside the range that the broker allows.
    #[error(
        "The session timeout of {requested_ms} ms is not between group.min.session.timeout.ms \
         ({min_ms}) and group.max.session.timeout.ms ({max_ms}); change session.timeout.ms of the \
         client or the limits of the broker"
    )]
    InvalidSessionTimeout {
        requested_ms: i32,
        min_ms: u128,
        max_ms: u128,
    },
    /// The member or its group does not exist.
    #[error("The coordinator does not know this member")]
    UnknownMember,
    /// Another member has taken over this instance ID.
    #[error("Another member has taken over this group.instance.id")]
    FencedInstance,
    /// The request's generation is not the current one.
    #[error("The generation ID does not match the group's current generation")]
    IllegalGeneration,
    /// The member has no protocol in common with the group, or none at all.
    #[error("The group has a different protocol type, or its members have no assignor in common")]
    InconsistentProtocol,
    /// The member must rejoin.
    #[error("The group is rebalancing, so a rejoin is needed")]
    RebalanceInProgress,
    /// The member must rejoin with the member ID in the response.
    #[error("The member must join again with its new member id")]
    MemberIdRequired,
    /// The group has reached `group.max.size`.
    #[error("The group has reached group.max.size ({members_max} members); raise it on the broker")]
    GroupFull { members_max: usize },
    #[error("The group does not exist")]
    GroupNotFound,
    #[error("The group is not empty")]
    NonEmptyGroup,
    /// The offset cannot be deleted because a member subscribes to the topic.
    #[error("The group subscribes to the topic")]
    SubscribedToTopic,
    /// The offset's metadata exceeds `offset.metadata.max.bytes`.
    #[error("The offset metadata exceeds offset.metadata.max.bytes ({metadata_max})")]
    OffsetMetadataTooLarge { metadata_max: usize },
    /// The records could not be committed, or the group is being deleted. Retriable.
    #[error("The coordinator is not available")]
    NotAvailable,
    /// This broker is no longer the group's coordinator.
    #[error("This broker is not the coordinator of the group")]
    NotCoordinator,
    /// The append failed because the records are too large or the log has an error.
    #[error("The group's records could not be written")]
    NotAppended,
    /// A newer producer epoch has committed offsets.
    #[error("The producer has been fenced by a newer epoch")]
    ProducerFenced,
    /// The group is not part of the transaction, or the transaction has ended.
    #[error("The group is not part of the transaction, or the transaction has ended")]
    NotInTransaction,
    /// A newer transaction coordinator has taken over.
    #[error("A newer transaction coordinator has taken over")]
    TransactionCoordinatorFenced,
    #[error(
        "The consumer group protocol is disabled; set the feature group.version to 1 with \
         `highwater cluster features`, or set group.protocol=classic on the client"
    )]
    ConsumerProtocolDisabled,
    /// Reported to clients as `GROUP_ID_NOT_FOUND`.
    #[error("The group is not a consumer group")]
    NotConsumerGroup,
    /// Reported to clients as `GROUP_ID_NOT_FOUND`.
    #[error("The classic group cannot be converted to a consumer group: {0}")]
    UpgradeRejected(UpgradeObstacle),
    /// Reported to clients as `INCONSISTENT_GROUP_PROTOCOL`.
    #[error(
        "A classic member cannot join a consumer group while group.consumer.migration.policy is \
         disabled; set group.protocol=consumer on the client"
    )]
    MigrationDisabled,
    #[error(
        "The group has reached group.consumer.max.size ({members_max} members); raise it on the \
         broker"
    )]
    ConsumerGroupFull { members_max: usize },
    #[error(
        "The member epoch is {received}, but the coordinator expects {current}; the member must \
         give up its partitions and rejoin"
    )]
    FencedMemberEpoch {
        received: GroupEpoch,
        current: GroupEpoch,
    },
    /// The member may retry once a heartbeat has returned its current epoch.
    #[error("The member epoch is {received}, but the coordinator expects {current}")]
    StaleMemberEpoch {
        received: GroupEpoch,
        current: GroupEpoch,
    },
    #[error(
        "Another member still uses this group.instance.id; stop it, wait until its session \
         expires, or choose a different ID"
    )]
    UnreleasedInstance,
    /// Reported to clients as `UNSUPPORTED_VERSION`.
    #[error("Members of a consumer group must use OffsetCommit version 9 or later")]
    CommitVersionTooOld,
    /// Names the type that the request is for. Reported to clients as `GROUP_ID_NOT_FOUND`.
    #[error("A group with this ID exists, but is not a {0} group; choose another ID or delete it")]
    WrongGroupType(&'static str),
    /// Names the limit of a share group or streams group, and its value.
    #[error("The group has reached {0} ({1} members); raise it on the broker")]
    GroupSizeReached(&'static str, usize),
}

/// The reason why a classic group with members cannot become a consumer group.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UpgradeObstacle {
    #[error("group.consumer.migration.policy forbids it; stop the classic members first")]
    Policy,
    #[error("its members are not consumers; choose a different group.id")]
    ProtocolType,
    #[error("it has {members} members, more than group.consumer.max.size ({members_max})")]
    Size { members: usize, members_max: usize },
    #[error("a member's subscription or assignment is malformed; stop the classic members first")]
    MalformedMetadata,
    #[error("its assignor stores custom data; switch the members to a built-in assignor first")]
    CustomAssignor,
}

impl From<WriteFailure> for GroupError {
    fn from(failure: WriteFailure) -> Self {
        match failure {
            WriteFailure::NotAvailable | WriteFailure::TimedOut => Self::NotAvailable,
            WriteFailure::NotCoordinator => Self::NotCoordinator,
            WriteFailure::Rejected => Self::NotAppended,
            WriteFailure::ProducerFenced => Self::ProducerFenced,
            WriteFailure::NotInTransaction => Self::NotInTransaction,
            WriteFailure::CoordinatorFenced => Self::TransactionCoordinatorFenced,
        }
    }
}

/// A member as listed in the leader's JoinGroup response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JoinedMember {
    pub member: MemberId,
    pub instance_id: Option<InstanceId>,
    /// The member's metadata for the selected protocol.
    pub metadata: Bytes,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JoinSuccess {
    pub generation: Generation,
    /// The group's protocol type, such as `consumer`.
    pub protocol_type: Option<Arc<str>>,
    pub protocol: Option<Arc<str>>,
    /// The member that computes the assignment.
    pub leader: MemberId,
    /// Tells the leader that the current assignment remains valid (KIP-814).
    pub skip_assignment: bool,
    pub member: MemberId,
    /// All members if the recipient is the leader, otherwise empty.
    pub members: Vec<JoinedMember>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JoinFailure {
    /// The member ID to retry with, or empty.
    pub member: MemberId,
    pub error: GroupError,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SyncSuccess {
    /// The group's protocol type, such as `consumer`.
    pub protocol_type: Option<Arc<str>>,
    pub protocol: Option<Arc<str>>,
    /// The assignment that the leader computed for this member.
    pub assignment: Bytes,
}

/// The result for one member of a LeaveGroup request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaveOutcome {
    pub member: MemberId,
    pub instance_id: Option<InstanceId>,
    /// `None` if the member was removed.
    pub error: Option<GroupError>,
}

/// The result for one partition of an offset commit or deletion.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionOutcome {
    pub topic: TopicName,
    pub partition: PartitionIndex,
    /// `None` on success.
    pub error: Option<GroupError>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchedOffset {
    pub partition: PartitionIndex,
    /// `None` if the group has no committed offset for the partition.
    pub value: Option<CommittedOffset>,
    /// Whether the client requires stable offsets and an open transaction may change this one.
    pub is_unstable: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchedTopic {
    pub topic: TopicName,
    pub partitions: Vec<FetchedOffset>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GroupResponse {
    Join(Result<JoinSuccess, JoinFailure>),
    Sync(Result<SyncSuccess, GroupError>),
    Heartbeat(Result<(), GroupError>),
    ConsumerHeartbeat(Result<ConsumerHeartbeatSuccess, ConsumerHeartbeatError>),
    ShareHeartbeat(Result<ShareHeartbeatSuccess, MemberError>),
    ShareOffsets(Result<PartitionErrors, GroupError>),
    StreamsHeartbeat(Result<Box<StreamsHeartbeatSuccess>, MemberError>),
    Leave(Result<Vec<LeaveOutcome>, GroupError>),
    /// Lists the partitions in request order.
    Commit(Result<Vec<PartitionOutcome>, GroupError>),
    Fetch(Result<Vec<FetchedTopic>, GroupError>),
    /// Lists the partitions in request order.
    DeleteOffsets(Result<Vec<PartitionOutcome>, GroupError>),
    DeleteGroup(Result<(), GroupError>),
    EndTransaction(Result<(), GroupError>),
}

impl GroupResponse {
    /// Returns an error response of the same request type.
    pub(crate) fn with_error(&self, error: GroupError) -> Self {
        match self {
            Self::Join(_) => Self::Join(Err(JoinFailure {
                member: MemberId::default(),
                error,
            })),
            Self::Sync(_) => Self::Sync(Err(error)),
            Self::Heartbeat(_) => Self::Heartbeat(Err(error)),
            Self::ConsumerHeartbeat(_) => Self::ConsumerHeartbeat(Err(error.into())),
            Self::ShareHeartbeat(_) => Self::ShareHeartbeat(Err(error.into())),
            Self::ShareOffsets(_) => Self::ShareOffsets(Err(error)),
            Self::StreamsHeartbeat(_) => Self::StreamsHeartbeat(Err(error.into())),
            Self::Leave(_) => Self::Leave(Err(error)),
            Self::Commit(_) => Self::Commit(Err(error)),
            Self::Fetch(_) => Self::Fetch(Err(error)),
            Self::DeleteOffsets(_) => Self::DeleteOffsets(Err(error)),
            Self::DeleteGroup(_) => Self::DeleteGroup(Err(error)),
            Self::EndTransaction(_) => Self::EndTransaction(Err(error)),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListedGroup {
    pub group: GroupId,
    /// The protocol type, or empty if the group has never had members.
    pub protocol_type: Arc<str>,
    pub state: ListedState,
}

/// The type and state of a group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ListedState {
    Classic(GroupState),
    Consumer(ConsumerGroupState),
    /// The name of a share group's state.
    Share(&'static str),
    /// The name of a streams group's state.
    Streams(&'static str),
}

impl ListedState {
    /// Returns Kafka's name for the state.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Classic(state) => state.name(),
            Self::Consumer(state) => state.name(),
            Self::Share(name) | Self::Streams(name) => name,
        }
    }

    /// Returns the name of the group type, as in a ListGroups response.
    #[must_use]
    pub fn group_type(self) -> &'static str {
        match self {
            Self::Classic(_) => "classic",
            Self::Consumer(_) => "consumer",
            Self::Share(_) => "share",
            Self::Streams(_) => "streams",
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedMember {
    pub member: MemberId,
    pub instance_id: Option<InstanceId>,
    pub client_id: Arc<str>,
    /// The address that the member joined from.
    pub client_host: Arc<str>,
    /// The member's metadata for the selected protocol. Empty unless the group is stable.
    pub metadata: Bytes,
    /// The assignment that the leader computed for this member.
    pub assignment: Bytes,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedGroup {
    pub state: GroupState,
    /// The protocol type, or empty if the group has never had members.
    pub protocol_type: Arc<str>,
    /// The selected protocol. Empty unless the group is stable.
    pub protocol: Arc<str>,
    pub members: Vec<DescribedMember>,
}
