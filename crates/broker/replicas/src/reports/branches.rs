//! Reports where a leader's log continues after a possible loss. Heartbeats carry the reports until
//! the metadata has them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use metadata::{LeaderRecoveryState, PartitionChange};
use protocol::messages::broker_heartbeat::PartitionBranch;
use types::{BrokerId, LeaderEpoch, Timestamp};

use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

const REPORTS_PER_HEARTBEAT: usize = 2_000;

/// The partitions that this broker must report, with their branches' epochs and times. A leaf
/// lock.
#[derive(Debug, Default)]
pub(crate) struct BranchReports {
    due: Mutex<BTreeMap<PartitionKey, (LeaderEpoch, Timestamp)>>,
    /// Whether a partition has become due since the last heartbeat.
    has_new_reports: AtomicBool,
}

impl BranchReports {
    pub(crate) fn update(
        &self,
        local: BrokerId,
        key: PartitionKey,
        change: &PartitionChange,
        now: Timestamp,
    ) {
        let partition = &change.after;
        // An earlier report would invalidate the request that ends the recovery.
        let is_recovered = partition.leader_recovery_state == LeaderRecoveryState::Recovered;
        if partition.leader == local && is_recovered && partition.awaits_branch() {
            let (due, epoch) = (&mut locked(&self.due), partition.branch_epoch());
            if due.get(&key).is_none_or(|(known, _)| *known != epoch) {
                // An earlier release may have begun the branch long ago.
                let time = if partition.leader_epoch == epoch && change.before.is_some() {
                    now
                } else {
                    Timestamp::NONE
                };
                due.insert(key, (epoch, time));
                self.has_new_reports.store(true, Ordering::SeqCst);
            }
        } else {
            self.remove(key);
        }
    }

    pub(crate) fn remove(&self, key: PartitionKey) {
        locked(&self.due).remove(&key);
    }
}

impl Replicas {
    /// Returns whether a branch or the end of a log has not been reported yet.
    pub fn has_new_reports(&self) -> bool {
        self.branch_reports.has_new_reports.load(Ordering::SeqCst)
            || self.log_reports.has_new_reports()
    }

    /// Returns the reports for the next heartbeat.
    pub fn new_branches(&self) -> Vec<PartitionBranch> {
        self.branch_reports
            .has_new_reports
            .store(false, Ordering::SeqCst);
        let due = locked(&self.branch_reports.due).clone();
        let reports = due
            .into_iter()
            .filter_map(|((topic_id, index), (epoch, time))| {
                let hosted = self.partitions.get(topic_id, index)?;
                let mut state = hosted.lock_unless_stalled().filter(|it| {
                    it.replica.leader().is_some()
                        && it.replica.leader_epoch() >= epoch
                        && !it.needs_remote_recovery
                })?;
                let log_end = state.log.log_end_offset();
                let parent = state
                    .log
                    .epochs()
                    .ok()?
                    .end_offset_for(LeaderEpoch(epoch.0 - 1), log_end)?;
                Some(PartitionBranch {
                    topic_id,
                    partition_index: index.0,
                    epoch: epoch.0,
                    parent_epoch: parent.epoch.0,
                    start_offset: parent.end_offset.0,
                    timestamp: time.0,
                })
            });
        reports.take(REPORTS_PER_HEARTBEAT).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use metadata::PartitionRegistration;
    use types::{PartitionIndex, TopicId};

    use super::*;

    #[test]
    fn only_first_leader_dates_its_branch() {
        for (epoch, was_running, expected) in [
            (3, true, Timestamp(10)),
            (3, false, Timestamp::NONE),
            (4, true, Timestamp::NONE),
        ] {
            let (reports, key) = (BranchReports::default(), (TopicId::ZERO, PartitionIndex(0)));
            let partition = PartitionRegistration {
                leader_epoch: LeaderEpoch(epoch),
                last_unclean_epoch: Some(LeaderEpoch(3)),
                ..PartitionRegistration::default()
            };
            let change = PartitionChange {
                before: was_running.then(Arc::default),
                after: partition.into(),
            };
            for now in [10, 20] {
                reports.update(change.after.leader, key, &change, Timestamp(now));
            }
            assert_eq!(locked(&reports.due)[&key], (LeaderEpoch(3), expected));
        }
    }
}
