//! Reports the log end offsets of partitions that have no leader, ISR or ELR, so that the
//! controller can elect the most complete replica. Heartbeats carry the reports until the partition
//! has a leader. A sole replica whose log is ahead of the metadata also reports its epoch.

use std::collections::BTreeMap;
use std::ops::Bound;

use metadata::{Image, PartitionRegistration};
use partition_log::{LogError, PartitionLog};
use protocol::messages::broker_heartbeat::LogEnd;
use types::{BrokerId, DirectoryId, LeaderEpoch, Offset, PartitionIndex, TopicId};

use crate::locked;
use crate::partitions::HostedPartition;
use crate::runtime::sync::Mutex;

/// Maximum number of reports in one heartbeat, at 37 bytes each.
const REPORTS_PER_HEARTBEAT: usize = 10_000;

type PartitionKey = (TopicId, PartitionIndex);

/// The reports of one broker. A leaf lock, so heartbeats wait for neither a partition nor a disk.
#[derive(Debug, Default)]
pub struct LogReports {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    reports: BTreeMap<PartitionKey, LogReport>,
    /// The last partition reported in the previous heartbeat, if more reports remained.
    resume_after: Option<PartitionKey>,
}

#[derive(Debug)]
struct LogReport {
    last_leader: BrokerId,
    last_leader_directory: DirectoryId,
    log_end: LogEnd,
}

impl LogReport {
    /// Returns whether the controller needs this report. It accepts reports only while the last
    /// known leader is up.
    fn is_needed(&self, image: &Image) -> bool {
        let broker = image.broker(self.last_leader);
        broker
            .is_some_and(|it| it.is_active() && it.has_online_directory(self.last_leader_directory))
    }
}

impl LogReports {
    /// Adds or removes the report of a replica that has just applied `partition`. A log does not
    /// grow while there is no leader, so its end offset needs to be read only at this point.
    ///
    /// `epoch_ahead` is the epoch that the partition's must exceed before this replica can lead.
    pub(crate) fn update(
        &self,
        hosted: &HostedPartition,
        partition: &PartitionRegistration,
        epoch_ahead: Option<LeaderEpoch>,
    ) {
        let key = (hosted.topic_id, hosted.name.partition);
        let last_leader = match epoch_ahead {
            Some(_) => Some(partition.leader).filter(|it| partition.replicas == [*it]),
            None if partition.has_no_complete_replica() => {
                partition.last_known_eligible_leaders.first().copied()
            }
            None => None,
        };
        let last_leader = last_leader.and_then(|id| Some((id, partition.directory(id)?)));
        let Some((last_leader, last_leader_directory)) = last_leader else {
            return self.remove(key);
        };
        let end = read_log_end(&mut hosted.lock().log);
        let (last_epoch, end_offset) = match end {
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
        let report = LogReport {
            last_leader,
            last_leader_directory,
            log_end: LogEnd {
                topic_id: key.0,
                partition_index: key.1.0,
                leader_epoch: partition.leader_epoch.0,
                last_epoch,
                end_offset: end_offset.0,
            },
        };
        locked(&self.state).reports.insert(key, report);
    }

    pub(crate) fn remove(&self, key: PartitionKey) {
        locked(&self.state).reports.remove(&key);
    }

    /// Returns whether the controller is waiting for any report.
    pub fn is_any_needed(&self, image: &Image) -> bool {
        let state = locked(&self.state);
        state.reports.values().any(|report| report.is_needed(image))
    }

    /// Returns the reports for the next heartbeat, and whether more remain for the one after it.
    pub fn next_batch(&self, image: &Image) -> (Vec<LogEnd>, bool) {
        locked(&self.state).next_batch(|report| report.is_needed(image))
    }
}

impl State {
    fn next_batch(&mut self, is_wanted: impl Fn(&LogReport) -> bool) -> (Vec<LogEnd>, bool) {
        let start = self.resume_after.map_or(Bound::Unbounded, Bound::Excluded);
        let remaining = self.reports.range((start, Bound::Unbounded));
        let mut wanted = remaining.filter(|(_, report)| is_wanted(report));
        let batch: Vec<_> = wanted.by_ref().take(REPORTS_PER_HEARTBEAT).collect();
        let has_more = wanted.next().is_some();
        self.resume_after = batch.last().map(|(key, _)| **key).filter(|_| has_more);
        let batch = batch.iter().map(|(_, report)| report.log_end.clone());
        (batch.collect(), has_more)
    }
}

/// Returns the epoch of the last record and the log end offset. Both are `NONE` for an incomplete
/// copy.
fn read_log_end(log: &mut PartitionLog) -> Result<(LeaderEpoch, Offset), LogError> {
    if log.is_incomplete() {
        return Ok((LeaderEpoch::NONE, Offset::NONE));
    }
    let end = log.log_end_offset();
    if end == log.log_start_offset() {
        return Ok((LeaderEpoch::NONE, end));
    }
    // The latest epoch cannot be used, because a leader may have started it without writing any
    // records.
    let last_epoch = log.epochs()?.epoch_for_offset(Offset(end.0 - 1));
    // A log that lost files counts as one record shorter, so that an intact one wins a tie.
    let end = Offset(end.0 - i64::from(log.has_lost_files()));
    Ok((last_epoch.unwrap_or(LeaderEpoch::NONE), end))
}

#[cfg(test)]
mod tests {
    use types::Uuid;

    use super::*;

    #[test]
    fn report_batches_cycle_through_all_partitions() {
        let mut state = State::default();
        for index in 0..100_000 {
            let report = LogReport {
                last_leader: BrokerId(1),
                last_leader_directory: metadata::UNASSIGNED_DIRECTORY,
                log_end: LogEnd {
                    partition_index: index,
                    ..LogEnd::default()
                },
            };
            let key = (Uuid::from_u128(7), PartitionIndex(index));
            state.reports.insert(key, report);
        }
        for round in 0..20 {
            let (batch, has_more) = state.next_batch(|_| true);
            let first = round % 10 * 10_000;
            let indexes = batch.iter().map(|it| it.partition_index);
            assert!(indexes.eq(first..first + 10_000), "round {round}");
            assert_eq!(has_more, round % 10 != 9, "round {round}");
        }
    }
}
