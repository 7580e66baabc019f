//! Consumer groups (KIP-848): the coordinator computes the assignment, and each member moves
//! towards it in its own heartbeats, without a group-wide barrier.
//!
//! A change of members, subscriptions or topics increments the *group epoch*. The coordinator then
//! computes a *target assignment* for that epoch. A member first revokes the partitions that are
//! not in its target, then advances its *member epoch* and receives each new partition as soon as
//! the previous owner has revoked it.
//!
//! All of this state is stored in records. An operation applies each record as it decides on it,
//! and the records are undone if they cannot be appended. Responses wait until the group's records
//! are committed, and read-only requests use a second copy that has only committed records.

mod assignment;
mod classic_members;
mod describe;
mod group;
mod heartbeat;
mod index;
mod jobs;
mod log;
mod membership;
mod migration;
mod offsets;
mod reconciliation;
mod records;
mod regex;
mod requests;
mod responses;
mod step;
mod stored;
mod timers;

use std::collections::BTreeMap;

use crate::GroupId;

pub use assignment::AssignmentJob;
pub(crate) use group::ConsumerGroup;
pub use jobs::{GroupJob, JobResult};
pub use records::{
    ClassicMetadata, ConsumerMetadata, ConsumerRecord, CurrentAssignment, EpochMetadata,
    MemberState, PartitionEpochs, ResolvedRegex, TargetMetadata,
};
pub use regex::RegexJob;
pub use requests::{ConsumerHeartbeat, Requester};
pub use responses::{
    ConsumerGroupState, ConsumerHeartbeatError, ConsumerHeartbeatSuccess, DescribedConsumer,
    DescribedConsumerGroup,
};

use jobs::JobQueue;
use stored::StoredGroup;
use timers::TimerQueue;

/// The consumer groups of one coordinator partition.
#[derive(Default, Debug)]
pub(crate) struct ConsumerGroups {
    /// Includes groups whose deletion is not committed yet.
    groups: BTreeMap<GroupId, ConsumerGroup>,
    /// Tombstones that the log still lacks. A release without consumer groups skips their records,
    /// so it may create a classic group with the same ID and leave those records behind.
    missing_tombstones: BTreeMap<GroupId, Vec<ConsumerRecord>>,
    timers: TimerQueue,
    jobs: JobQueue,
    /// Regular expressions that were resolved before this metadata version may match other topics
    /// by now.
    regex_version_min: i64,
}

impl ConsumerGroups {
    /// Returns a group with all appended records applied.
    pub(crate) fn get(&self, id: &GroupId) -> Option<&ConsumerGroup> {
        self.groups.get(id).filter(|group| group.exists())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&GroupId, &ConsumerGroup)> {
        self.groups.iter().filter(|(_, group)| group.exists())
    }

    /// Returns whether the group exists in the committed or the uncommitted state.
    pub(crate) fn contains(&self, id: &GroupId) -> bool {
        self.groups.contains_key(id)
    }

    pub(crate) fn has_members(&self, id: &GroupId) -> bool {
        self.get(id).is_some_and(ConsumerGroup::has_members)
    }

    pub(crate) fn is_committed(&self, id: &GroupId) -> bool {
        self.committed(id).is_some()
    }

    fn committed(&self, id: &GroupId) -> Option<&StoredGroup> {
        let committed = &self.groups.get(id)?.committed;
        (!committed.is_empty()).then_some(committed)
    }

    fn remove_if_unused(&mut self, id: &GroupId) {
        if self.groups.get(id).is_some_and(ConsumerGroup::is_unused) {
            self.groups.remove(id);
        }
    }
}
