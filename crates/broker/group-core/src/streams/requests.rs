//! The StreamsGroupHeartbeat request and its response.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use types::TopicName;

use super::{Endpoint, TaskId, Tasks, Topology};
use crate::managed::{MemberError, require};
use crate::{GroupEpoch, GroupId, InstanceId, MemberId};

/// Optional fields are `None` if they have not changed since the last heartbeat.
#[derive(Clone, Debug, Default)]
pub struct StreamsHeartbeat {
    pub group: GroupId,
    pub member: MemberId,
    pub member_epoch: GroupEpoch,
    pub endpoint_epoch: i32,
    pub instance_id: Option<InstanceId>,
    pub rack: Option<Arc<str>>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    pub rebalance_timeout_ms: Option<i32>,
    pub topology: Option<Arc<Topology>>,
    pub owned: Option<Tasks>,
    pub process_id: Option<Arc<str>>,
    pub endpoint: Option<Endpoint>,
    pub tags: Option<BTreeMap<String, String>>,
    pub task_positions: Option<BTreeMap<TaskId, i64>>,
    pub task_ends: Option<BTreeMap<TaskId, i64>>,
    pub shuts_down_application: bool,
}

impl StreamsHeartbeat {
    /// Checks what does not depend on the group.
    pub fn validate(&self) -> Result<(), MemberError> {
        let is_blank = |text: &str| text.trim().is_empty();
        let instance = self.instance_id.as_ref().map(InstanceId::as_str);
        require(!is_blank(self.member.as_str()), "The member ID is empty")?;
        require(
            !is_blank(self.group.as_str()),
            "The group ID is empty; set application.id",
        )?;
        require(!instance.is_some_and(is_blank), "The instance ID is empty")?;
        require(
            !self.rack.as_deref().is_some_and(is_blank),
            "The rack is empty",
        )?;
        let is_joining = self.member_epoch == GroupEpoch::JOIN;
        require(
            self.member_epoch >= GroupEpoch::LEAVE_TEMPORARILY,
            "The member epoch must be at least -2",
        )?;
        require(
            self.member_epoch != GroupEpoch::LEAVE_TEMPORARILY || instance.is_some(),
            "Only a member with an instance ID can leave temporarily",
        )?;
        require(
            !is_joining || self.rebalance_timeout_ms.is_some(),
            "A joining member must send its rebalance timeout",
        )?;
        require(
            !is_joining || self.owned == Some(Tasks::default()),
            "A joining member must send empty lists of tasks",
        )?;
        require(
            is_joining == self.topology.is_some(),
            "A member must send its topology when it joins, and only then",
        )?;
        self.topology.as_deref().map_or(Ok(()), Topology::validate)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StatusCode {
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
    MissingClientTags = 6,
}

/// A condition of the group that the member should know about.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    pub code: StatusCode,
    pub detail: String,
}

/// The input partitions whose state a member can be queried for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndpointPartitions {
    pub endpoint: Endpoint,
    pub active: BTreeMap<TopicName, Vec<i32>>,
    pub standby: BTreeMap<TopicName, Vec<i32>>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StreamsHeartbeatSuccess {
    pub member: MemberId,
    pub member_epoch: GroupEpoch,
    pub heartbeat_interval: Duration,
    pub task_offset_interval: Duration,
    /// `None` if the member has left.
    pub acceptable_lag: Option<i64>,
    pub statuses: Vec<Status>,
    /// `None` if unchanged.
    pub tasks: Option<Tasks>,
    pub endpoint_epoch: i32,
    /// `None` if unchanged.
    pub endpoints: Option<Vec<EndpointPartitions>>,
}
