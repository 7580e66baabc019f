//! Reports the log end offsets of leaderless partitions, so that the controller can elect the most
//! complete replica. Heartbeats carry the reports until the partition has a leader. A leader whose
//! log is ahead of the metadata also reports its epoch.

use std::collections::BTreeMap;
use std::ops::Bound;

use metadata::PartitionRegistration;
use protocol::messages::broker_heartbeat::LogEnd;
use types::{BrokerId, LeaderEpoch};

use crate::partitions::HostedPartition;
use crate::partitions::substitutes::{Substitute, Substitutes};
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, locked};

/// Maximum number of reports in one heartbeat, at 37 bytes each.
const REPORTS_PER_HEARTBEAT: usize = 10_000;

/// The reports of one broker. A leaf lock, so heartbeats wait for neither a partition nor a disk.
#[derive(Debug, Default)]
pub struct LogReports {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    reports: BTreeMap<PartitionKey, LogEnd>,
    /// The last partition reported in the previous heartbeat, if more reports remained.
    resume_after: Option<PartitionKey>,
    /// Whether a report was added since the last heartbeat that carried any.
    has_new_reports: bool,
}

impl LogReports {
    /// Adds or removes the report of a replica that has just applied `partition`. A log does not
    /// grow while there is no leader, so its end offset needs to be read only at this point.
    ///
    /// `epoch_ahead` is the epoch that the partition's must exceed before this replica can lead.
    pub(crate) fn update(
        &self,
        local: BrokerId,
        hosted: &HostedPartition,
        partition: &PartitionRegistration,
        epoch_ahead: Option<LeaderEpoch>,
        substitutes: &Substitutes,
    ) {
        let key = (hosted.topic_id, hosted.name.partition);
        if epoch_ahead.is_none() && !partition.needs_log_report(local) {
            return self.remove(key);
        }
        let (end, has_lost_files, is_being_copied, unissued) = {
            let state = &mut *hosted.lock();
            (
                state.read_end_for_election(),
                state.may_lack_flushed_records(),
                state.log.is_incomplete(),
                state.unissued_epoch,
            )
        };
        let (last_epoch, end_offset) = match end {
            // Once the partition has skipped such an epoch, only the length of the log counts.
            Ok((epoch, end)) if Some(epoch) == unissued && epoch < partition.leader_epoch => {
                (LeaderEpoch::NONE, end)
            }
            Ok(end) => end,
            Err(error) => {
                tracing::warn!(partition = %hosted.name, %error,
                    "cannot report the end of a log for a leader election");
                return self.remove(key);
            }
        };
        // The controller acts only on an epoch that is above the partition's.
        let next_epoch = partition.leader_epoch.0.saturating_add(1);
        let last_epoch = epoch_ahead.map_or(last_epoch.0, |it| it.0.max(next_epoch));
        let report = LogEnd {
            topic_id: key.0,
            partition_index: key.1.0,
            leader_epoch: partition.leader_epoch.0,
            last_epoch,
            end_offset: end_offset.0,
            has_lost_files,
            is_being_copied,
            has_returned: substitutes.has_returned(key),
            is_old_duplicate: substitutes
                .pending(key)
                .is_some_and(Substitute::is_old_duplicate),
        };
        let mut state = locked(&self.state);
        state.reports.insert(key, report);
        state.has_new_reports = true;
    }

    pub(crate) fn remove(&self, key: PartitionKey) {
        locked(&self.state).reports.remove(&key);
    }

    /// Returns whether a report has not been sent yet.
    pub(super) fn has_new_reports(&self) -> bool {
        locked(&self.state).has_new_reports
    }

    /// Returns the reports for the next heartbeat, and whether more remain for the one after it.
    pub fn next_batch(&self) -> (Vec<LogEnd>, bool) {
        locked(&self.state).next_batch()
    }
}

impl State {
    fn next_batch(&mut self) -> (Vec<LogEnd>, bool) {
        self.has_new_reports = false;
        let start = self.resume_after.map_or(Bound::Unbounded, Bound::Excluded);
        let mut remaining = self.reports.range((start, Bound::Unbounded));
        let batch: Vec<_> = remaining.by_ref().take(REPORTS_PER_HEARTBEAT).collect();
        let has_more = remaining.next().is_some();
        self.resume_after = batch.last().map(|(key, _)| **key).filter(|_| has_more);
        let batch = batch.into_iter().map(|(_, report)| report.clone());
        (batch.collect(), has_more)
    }
}

#[cfg(test)]
mod tests {
    use types::{PartitionIndex, Uuid};

    use super::*;

    #[test]
    fn report_batches_cycle_through_all_partitions() {
        let mut state = State::default();
        for index in 0..100_000 {
            let report = LogEnd {
                partition_index: index,
                ..LogEnd::default()
            };
            let key = (Uuid::from_u128(7), PartitionIndex(index));
            state.reports.insert(key, report);
        }
        for round in 0..20 {
            let (batch, has_more) = state.next_batch();
            let first = round % 10 * 10_000;
            let indexes = batch.iter().map(|it| it.partition_index);
            assert!(indexes.eq(first..first + 10_000), "round {round}");
            assert_eq!(has_more, round % 10 != 9, "round {round}");
        }
    }
}
