//! Snapshots of replica state for external observers, such as the simulator's checkers.

use log_state::ProducerView;
use types::{
    BrokerId, LeaderEpoch, Offset, PartitionEpoch, PartitionIndex, TopicId, TopicPartition,
};

use crate::Replicas;

/// A point-in-time snapshot of one replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaView {
    pub topic_id: TopicId,
    pub name: TopicPartition,
    pub leader_epoch: LeaderEpoch,
    pub partition_epoch: PartitionEpoch,
    /// The committed ISR, or `None` if this replica is not the leader.
    pub isr_if_leader: Option<Vec<BrokerId>>,
    pub log_start: Offset,
    pub high_watermark: Offset,
    pub last_stable_offset: Offset,
    pub log_end: Offset,
    /// First offset that has not been flushed.
    pub flushed_end: Offset,
    /// The log's leader epochs and their start offsets, oldest first. `None` if they are not
    /// loaded.
    pub epochs: Option<Vec<(LeaderEpoch, Offset)>>,
}

impl Replicas {
    /// Returns the producers of a replica, or `None` if it is not hosted or they are not loaded.
    #[must_use]
    pub fn producer_views(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
    ) -> Option<Vec<ProducerView>> {
        let hosted = self.partitions.get(topic, partition)?;
        let state = hosted.lock();
        Some(state.log.loaded_producers()?.iter().collect())
    }

    #[must_use]
    pub fn views(&self) -> Vec<ReplicaView> {
        let all = self.partitions.all();
        all.into_iter()
            .map(|partition| {
                let mut hosted = partition.lock();
                let last_stable = hosted.last_stable_offset();
                let (replica, offsets) = (&hosted.replica, hosted.replica.offsets());
                let epochs = hosted.log.loaded_epochs().map(|loaded| {
                    let entries = loaded.entries().iter();
                    entries.map(|it| (it.epoch, it.start_offset)).collect()
                });
                let isr = replica
                    .leader()
                    .map(|leader| leader.in_sync().committed().members().to_vec());
                ReplicaView {
                    topic_id: partition.topic_id,
                    name: partition.name.clone(),
                    leader_epoch: replica.leader_epoch(),
                    partition_epoch: replica.partition_epoch(),
                    isr_if_leader: isr,
                    log_start: offsets.log_start,
                    high_watermark: offsets.high_watermark,
                    last_stable_offset: last_stable,
                    log_end: offsets.log_end,
                    flushed_end: offsets.flushed_end,
                    epochs,
                }
            })
            .collect()
    }
}
