//! The values of a streams group's records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{StreamsRecord, Topology};
use crate::managed::GroupProtocol;
use crate::{GroupEpoch, GroupId, GroupRecord, InstanceId};

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StreamsProtocol;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StreamsEpoch {
    pub epoch: GroupEpoch,
    pub metadata_hash: i64,
    /// The topology's epoch if all of its topics were in place, and otherwise -1.
    pub validated_topology_epoch: i32,
    /// The settings that the assignment depends on.
    pub assignment_settings: BTreeMap<String, String>,
    /// The two epochs that Kafka stores for its topology description plugin. They are only kept.
    pub description_epochs: (i32, i32),
}

/// The address at which a member serves interactive queries.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Endpoint {
    pub host: Arc<str>,
    pub port: u16,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StreamsMember {
    pub instance_id: Option<InstanceId>,
    pub rack: Option<Arc<str>>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    pub rebalance_timeout_ms: i32,
    pub topology_epoch: i32,
    /// Members with the same process ID share a state directory.
    pub process_id: Arc<str>,
    pub endpoint: Option<Endpoint>,
    pub tags: BTreeMap<String, String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct TaskId {
    pub subtopology: Arc<str>,
    pub partition: i32,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tasks {
    pub active: BTreeSet<TaskId>,
    pub standby: BTreeSet<TaskId>,
    pub warmup: BTreeSet<TaskId>,
}

impl Tasks {
    /// Returns the tasks of all three roles.
    pub fn iter(&self) -> impl Iterator<Item = &TaskId> {
        self.active.iter().chain(&self.standby).chain(&self.warmup)
    }

    pub(super) fn contains(&self, task: &TaskId) -> bool {
        self.active.contains(task) || self.has_copy(task)
    }

    pub(super) fn has_copy(&self, task: &TaskId) -> bool {
        self.standby.contains(task) || self.warmup.contains(task)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum TaskState {
    #[default]
    Stable,
    /// The member must give up tasks before its epoch advances.
    Unrevoked,
    /// The member is waiting for others to give up tasks.
    Unreleased,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StreamsAssignment {
    pub epoch: GroupEpoch,
    pub previous_epoch: GroupEpoch,
    pub state: TaskState,
    pub assigned: Tasks,
    /// The tasks that the member still owns, but must give up.
    pub revoking: Tasks,
    /// The member epoch at which each active task of either set was assigned.
    pub active_since: BTreeMap<TaskId, GroupEpoch>,
}

impl GroupProtocol for StreamsProtocol {
    type Epoch = StreamsEpoch;
    type Member = StreamsMember;
    type Target = Tasks;
    type Current = StreamsAssignment;
    type Inputs = Topology;

    fn epoch(value: &StreamsEpoch) -> GroupEpoch {
        value.epoch
    }

    fn wrap(group: GroupId, record: StreamsRecord) -> GroupRecord {
        GroupRecord::Streams { group, record }
    }

    fn size_estimate(record: &StreamsRecord) -> usize {
        let size = |it: &Tasks| it.iter().map(|it| 12 + it.subtopology.len()).sum::<usize>();
        match record {
            StreamsRecord::Target(_, Some(target)) => size(target),
            StreamsRecord::Current(_, Some(it)) => size(&it.assigned) + size(&it.revoking),
            StreamsRecord::Inputs(Some(it)) => it.topics().map(|it| 100 + it.as_str().len()).sum(),
            _ => 0,
        }
    }
}
