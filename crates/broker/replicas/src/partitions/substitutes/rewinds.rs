//! Asks the controller to rewind the partitions whose last complete log has a substitute.

use metadata::PartitionRegistration;
use protocol::messages::broker_heartbeat::RewoundPartition;
use types::{BrokerId, LeaderEpoch};

use super::{Cause, HostedPartition, Substitutes};
use crate::partitions::origin::is_former_branch;
use crate::{PartitionKey, Replicas, locked};

/// Returns whether a rewind that was first requested in `epoch` is still needed. It outlasts that
/// epoch until a leader serves clients.
fn is_due(partition: &PartitionRegistration, epoch: LeaderEpoch, is_leader_waiting: bool) -> bool {
    partition.last_rewind.epoch <= epoch
        && (partition.leader_epoch == epoch || !partition.has_leader() || is_leader_waiting)
}

impl Substitutes {
    /// Requests a rewind if the only log of a partition had been replaced, and has returned.
    pub(in crate::partitions) fn check_branch(
        &self,
        local: BrokerId,
        hosted: &HostedPartition,
        partition: &PartitionRegistration,
    ) {
        if partition.replicas == [local] && is_former_branch(&mut hosted.lock().log, partition) {
            let key = (hosted.topic_id, hosted.name.partition);
            locked(&self.state)
                .rewinds
                .insert(key, partition.leader_epoch);
        }
    }

    /// Requests a rewind, unless this run has got one since the partition last had a leader.
    pub(super) fn request_rewind(
        &self,
        hosted: &HostedPartition,
        partition: &PartitionRegistration,
        cause: Cause,
    ) {
        let key = (hosted.topic_id, hosted.name.partition);
        let rewinds = &mut locked(&self.state).rewinds;
        rewinds.entry(key).or_insert_with(|| {
            tracing::error!(partition = %hosted.name, "a partition may lack records: {}",
                cause.warning().1);
            partition.leader_epoch
        });
    }

    /// Returns whether the controller is going to record a requested rewind.
    pub(in crate::partitions) fn awaits_rewind(
        &self,
        local: BrokerId,
        key: PartitionKey,
        partition: &PartitionRegistration,
    ) -> bool {
        let state = locked(&self.state);
        state.are_rewinds_recorded
            && state
                .rewinds
                .get(&key)
                .is_some_and(|it| is_due(partition, *it, partition.leader == local))
    }

    /// Sets whether the active controller records rewinds, and returns the partitions that must
    /// stop waiting for one.
    pub(in crate::partitions) fn set_rewinds_recorded(
        &self,
        records_rewinds: bool,
    ) -> Vec<PartitionKey> {
        let mut state = locked(&self.state);
        let were_recorded = std::mem::replace(&mut state.are_rewinds_recorded, records_rewinds);
        match were_recorded && !records_rewinds {
            true => state.rewinds.keys().copied().collect(),
            false => Vec::new(),
        }
    }
}

impl Replicas {
    /// Returns the partitions that the next heartbeat asks the controller to rewind.
    pub fn rewound_logs(&self) -> Vec<RewoundPartition> {
        let state = &mut *locked(&self.substitutes.state);
        let (image, mut due) = (self.shared.image.load(), Vec::new());
        state.rewinds.retain(|&(topic_id, index), epoch| {
            let Some(partition) = image.partition(topic_id, index) else {
                return false;
            };
            let is_due = is_due(
                partition,
                *epoch,
                state.are_rewinds_recorded && partition.leader == self.shared.id,
            );
            due.extend(is_due.then_some(RewoundPartition {
                topic_id,
                partition_index: index.0,
                leader_epoch: partition.leader_epoch.0,
            }));
            is_due || !partition.has_leader()
        });
        due
    }
}
