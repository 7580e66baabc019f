//! Streams groups (KIP-1071): the coordinator validates the topology of a Kafka Streams application
//! and assigns its tasks.
//!
//! A *task* is one partition of a subtopology. One member runs it as *active*. Others may keep a
//! copy of its state: permanently as a *standby*, or as a *warm-up* until they take the task over.

mod assignor;
mod heartbeat;
mod membership;
mod offsets;
mod reconciliation;
mod records;
mod requests;
mod topology;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use types::Instant;

pub use records::{
    Endpoint, StreamsAssignment, StreamsEpoch, StreamsMember, StreamsProtocol, TaskId, TaskState,
    Tasks,
};
pub use requests::{
    EndpointPartitions, Status, StatusCode, StreamsHeartbeat, StreamsHeartbeatSuccess,
};
pub use topology::{CopartitionGroup, InternalTopic, Layout, Subtopology, Topology};

use crate::managed::{ManagedRecord, StoredState};
use crate::{GroupError, GroupId, GroupTiming, Groups, MemberId};

pub type StreamsRecord = ManagedRecord<StreamsProtocol>;
pub type StreamsGroup = StoredState<StreamsProtocol>;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StreamsSettings {
    pub timing: GroupTiming,
    /// `group.streams.max.size`.
    pub members_max: usize,
    /// `streams.initial.rebalance.delay.ms`: how long an empty group waits for more members.
    pub initial_delay: Duration,
    /// `streams.num.standby.replicas`.
    pub standby_count: usize,
    /// `streams.num.warmup.replicas`: maximum number of warm-up tasks in the group.
    pub warmup_count: usize,
    /// `streams.acceptable.recovery.lag`: maximum lag in records at which a task may become active.
    pub acceptable_lag: i64,
    /// `streams.task.offset.interval.ms`.
    pub task_offset_interval: Duration,
    /// `streams.rack.aware.assignment.tags`: client tags in which copies of a task should differ.
    pub rack_aware_tags: Vec<String>,
}

impl Default for StreamsSettings {
    fn default() -> Self {
        Self {
            timing: GroupTiming::default(),
            members_max: usize::MAX,
            initial_delay: Duration::from_secs(3),
            standby_count: 0,
            warmup_count: 2,
            acceptable_lag: 10_000,
            task_offset_interval: Duration::from_secs(60),
            rack_aware_tags: Vec::new(),
        }
    }
}

/// The sums of changelog offsets that a member has reported for its tasks.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TaskOffsets {
    pub positions: BTreeMap<TaskId, i64>,
    pub ends: BTreeMap<TaskId, i64>,
}

/// The state of a group that is not stored.
#[derive(Default, Debug)]
pub(crate) struct LocalState {
    /// The topology's layout, and the metadata hash that it was computed for.
    layout: Option<(i64, Arc<Layout>)>,
    /// The end of the initial rebalance delay.
    assign_at: Instant,
    offsets: BTreeMap<MemberId, TaskOffsets>,
    /// The member that has asked all others to shut down.
    shutdown_requester: Option<MemberId>,
    /// Changes whenever the tasks behind the members' endpoints may have changed.
    endpoint_epoch: i32,
}

#[derive(Clone, Debug)]
pub struct DescribedStreamsGroup {
    pub group: Arc<StreamsGroup>,
    /// `None` if the topology is missing or invalid.
    pub layout: Option<Layout>,
    pub offsets: BTreeMap<MemberId, TaskOffsets>,
}

impl StreamsGroup {
    /// Returns Kafka's name for the state of the group.
    #[must_use]
    pub fn state_name(&self) -> &'static str {
        let validated = self.epoch.as_ref().map(|it| it.validated_topology_epoch);
        let is_reconciled = |member| {
            let current = self.current_of(member);
            current.state == TaskState::Stable && current.epoch == self.assignment_epoch()
        };
        if self.members.is_empty() {
            "Empty"
        } else if self
            .inputs
            .as_ref()
            .is_none_or(|it| Some(it.epoch) != validated)
        {
            "NotReady"
        } else if self.group_epoch() > self.assignment_epoch() {
            "Assigning"
        } else if self.members.keys().all(is_reconciled) {
            "Stable"
        } else {
            "Reconciling"
        }
    }
}

impl Groups {
    fn streams_group(&self, id: &GroupId) -> Result<Arc<StreamsGroup>, GroupError> {
        match self.streams.state(id) {
            Some(group) => Ok(Arc::clone(group)),
            None if self.group_type(id).is_some() => Err(GroupError::WrongGroupType("streams")),
            None => Err(GroupError::GroupNotFound),
        }
    }

    /// Describes a streams group, including changes that are not committed yet.
    pub fn describe_streams_group(
        &self,
        id: &GroupId,
    ) -> Result<DescribedStreamsGroup, GroupError> {
        let group = self.streams_group(id)?;
        let layout = group.inputs.as_ref().map(|it| it.layout(&*self.cluster));
        let offsets = self.streams.get(id).map(|it| it.local.offsets.clone());
        Ok(DescribedStreamsGroup {
            layout: layout.and_then(Result::ok),
            offsets: offsets.unwrap_or_default(),
            group,
        })
    }
}
