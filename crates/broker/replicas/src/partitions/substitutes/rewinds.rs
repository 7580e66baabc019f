//! Asks the controller to rewind the partitions whose last complete log has a substitute.

use metadata::{Image, PartitionRegistration};
use protocol::messages::broker_heartbeat::RewoundPartition;
use types::BrokerId;

use super::{Cause, HostedPartition, Substitutes};
use crate::partitions::origin::is_former_branch;
use crate::{PartitionKey, Replicas, locked};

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
        let epoch = rewinds.entry(key).or_insert_with(|| {
            tracing::error!(partition = %hosted.name, "a partition may lack records: {}",
                cause.warning().1);
            partition.leader_epoch
        });
        if partition.last_rewind.epoch <= *epoch {
            *epoch = partition.leader_epoch;
        }
    }

    /// Returns whether the controller has yet to record a rewind. Kafka and earlier releases
    /// never record one.
    pub(in crate::partitions) fn awaits_rewind(
        &self,
        key: PartitionKey,
        image: &Image,
        partition: &PartitionRegistration,
    ) -> bool {
        let requested = locked(&self.state).rewinds.get(&key).copied();
        requested.is_some_and(|it| partition.awaits_rewind(it)) && image.is_in_recorded_term()
    }
}

impl Replicas {
    /// Returns the partitions that the next heartbeat asks the controller to rewind.
    pub fn rewound_logs(&self) -> Vec<RewoundPartition> {
        let rewinds = &mut locked(&self.substitutes.state).rewinds;
        let (image, mut due) = (self.shared.image.load(), Vec::new());
        rewinds.retain(|&(topic_id, index), epoch| {
            let Some(partition) = image.partition(topic_id, index) else {
                return false;
            };
            let is_due = partition.awaits_rewind(*epoch);
            due.extend(is_due.then_some(RewoundPartition {
                topic_id,
                partition_index: index.0,
                leader_epoch: epoch.0,
            }));
            is_due || !partition.has_leader()
        });
        due
    }
}
