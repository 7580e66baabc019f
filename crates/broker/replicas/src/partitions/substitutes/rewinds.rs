//! Asks the controller to rewind the partitions whose last complete log has a substitute.

use metadata::PartitionRegistration;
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

    /// Returns whether the controller is going to record a requested rewind.
    pub(in crate::partitions) fn awaits_rewind(
        &self,
        key: PartitionKey,
        partition: &PartitionRegistration,
    ) -> bool {
        let state = locked(&self.state);
        state.are_rewinds_recorded
            && state
                .rewinds
                .get(&key)
                .is_some_and(|it| partition.awaits_rewind(*it))
    }

    /// Sets whether the active controller records rewinds, and returns the partitions that must
    /// stop waiting for one.
    pub(in crate::partitions) fn set_controller(&self, records_rewinds: bool) -> Vec<PartitionKey> {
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

#[cfg(test)]
mod tests {
    use types::{LeaderEpoch, PartitionIndex, TopicId};

    use super::*;

    #[test]
    fn wait_ends_under_a_controller_that_records_no_rewinds() {
        let (substitutes, key) = (Substitutes::default(), (TopicId::ZERO, PartitionIndex(0)));
        let partition = PartitionRegistration {
            leader_epoch: LeaderEpoch(3),
            ..PartitionRegistration::default()
        };
        locked(&substitutes.state)
            .rewinds
            .insert(key, partition.leader_epoch);
        for (records_rewinds, released) in [(true, vec![]), (false, vec![key]), (false, vec![])] {
            assert_eq!(substitutes.set_controller(records_rewinds), released);
            assert_eq!(substitutes.awaits_rewind(key, &partition), records_rewinds);
        }
    }
}
