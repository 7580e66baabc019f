//! Asks the controller to rewind the partitions whose last complete log has a substitute.

use protocol::messages::broker_heartbeat::RewoundPartition;
use types::LeaderEpoch;

use super::{Cause, HostedPartition, Substitutes};
use crate::{Replicas, locked};

impl Substitutes {
    /// Requests a rewind, unless this run has done so since the partition last had a leader.
    pub(super) fn request_rewind(
        &self,
        hosted: &HostedPartition,
        epoch: LeaderEpoch,
        cause: Cause,
    ) {
        let key = (hosted.topic_id, hosted.name.partition);
        if locked(&self.state).rewinds.contains_key(&key) {
            return;
        }
        tracing::error!(partition = %hosted.name, "a partition may lack records: {}",
            cause.warning().1);
        let has_open_transaction = hosted
            .lock()
            .log
            .producers()
            .is_ok_and(|it| it.oldest_transaction().is_some());
        let request = RewoundPartition {
            topic_id: key.0,
            partition_index: key.1.0,
            leader_epoch: epoch.0,
            has_open_transaction,
        };
        locked(&self.state).rewinds.insert(key, request);
    }
}

impl Replicas {
    /// Returns the partitions that the next heartbeat asks the controller to rewind.
    pub fn rewound_logs(&self) -> Vec<RewoundPartition> {
        let rewinds = &mut locked(&self.substitutes.state).rewinds;
        let (image, mut due) = (self.shared.image.load(), Vec::new());
        rewinds.retain(|&(topic_id, index), request| {
            let Some(partition) = image.partition(topic_id, index) else {
                return false;
            };
            let is_due = partition.leader_epoch.0 == request.leader_epoch;
            due.extend(is_due.then(|| request.clone()));
            is_due || !partition.has_leader()
        });
        due
    }
}
