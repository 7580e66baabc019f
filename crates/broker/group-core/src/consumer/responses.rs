//! Responses to ConsumerGroupHeartbeat and ConsumerGroupDescribe requests.

use std::sync::Arc;
use std::time::Duration;

use assignor_core::{Assignment, Assignor};

use crate::{ConsumerMetadata, GroupEpoch, GroupError, MemberId};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerHeartbeatSuccess {
    pub member: MemberId,
    pub member_epoch: GroupEpoch,
    /// Zero in the response to a leaving member.
    pub heartbeat_interval: Duration,
    /// The partitions that the member may consume, or `None` if they are unchanged.
    pub assignment: Option<Assignment>,
}

/// The error of a ConsumerGroupHeartbeat request. Its text is the response's error message.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ConsumerHeartbeatError {
    #[error(transparent)]
    Group(#[from] GroupError),
    #[error("{0}")]
    InvalidRequest(&'static str),
    #[error(
        "The assignor {requested:?} is not in group.consumer.assignors ({supported}); change \
         group.remote.assignor of the client"
    )]
    UnsupportedAssignor {
        requested: Arc<str>,
        supported: String,
    },
    #[error("{0}")]
    InvalidRegex(Arc<str>),
}

/// The state of a consumer group, which is derived from its epochs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ConsumerGroupState {
    /// The group has no members, but may have offsets.
    Empty,
    /// The target assignment is older than the group epoch.
    Assigning,
    /// Some members have not reached their target assignment yet.
    Reconciling,
    /// Every member has its target assignment.
    Stable,
}

impl ConsumerGroupState {
    /// Returns Kafka's name for the state.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}

/// A member of a consumer group. Its assignments may include topics that have been deleted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedConsumer {
    pub member: MemberId,
    pub member_epoch: GroupEpoch,
    pub metadata: Arc<ConsumerMetadata>,
    /// The partitions that the member owns, including those that it has yet to revoke.
    pub assignment: Assignment,
    pub target_assignment: Assignment,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedConsumerGroup {
    pub state: ConsumerGroupState,
    pub group_epoch: GroupEpoch,
    pub assignment_epoch: GroupEpoch,
    pub assignor: Assignor,
    pub members: Vec<DescribedConsumer>,
}
