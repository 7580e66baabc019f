//! Records data loss: records that were committed, or may have been, and that a replica truncated
//! because the leader does not have them.
//!
//! This is the cost of an unclean election, and only the replica that still had the records can
//! describe them. Each loss is logged, counted, kept in memory and appended to a file in the log
//! directory. Clients can query the losses with DescribeConfigs.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::ops::Range;

use metadata::{Delta, LeaderRecoveryState, PartitionChange};
use metrics::{Exposition, metric};
use partition_log::RangeStats;
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId, TopicPartition};

use crate::Replicas;
use crate::locked;
use crate::runtime::sync::Mutex;

/// Maximum number of losses that are exported as individual metrics.
const LOSS_METRICS_MAX: usize = 100;
/// Maximum number of losses per partition in a response.
const LOSSES_PER_RESPONSE_MAX: usize = 5;
/// Maximum number of losses kept in memory.
const LOSSES_IN_MEMORY_MAX: usize = 1_000;

/// A range of records that one replica has lost.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Loss {
    /// Time at which the loss was detected.
    pub at: Timestamp,
    pub partition: TopicPartition,
    /// Distinguishes the topic from a later one with the same name.
    pub topic_id: TopicId,
    /// Index of the replica's log directory in `log.dirs`.
    pub directory: usize,
    /// The leader that lacks the records.
    pub leader: BrokerId,
    pub leader_epoch: LeaderEpoch,
    /// The truncated offsets.
    pub offsets: Range<Offset>,
    /// The replica's high watermark before the truncation.
    pub committed_below: Offset,
    /// Size, count and timestamps of the truncated records.
    pub extent: RangeStats,
    /// Whether an unclean election is known to have happened after the records were written. If
    /// not, the loss is unexplained.
    pub is_unclean: bool,
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RangeStats {
            bytes,
            records,
            first_timestamp,
            last_timestamp,
        } = self.extent;
        write!(
            f,
            "at.ms={} partition={} topic.id={} leader={} leader.epoch={} first.offset={} \
             last.offset={} committed.below={} records={records} bytes={bytes} \
             first.timestamp={first_timestamp} last.timestamp={last_timestamp} unclean.election={}",
            self.at,
            self.partition,
            self.topic_id,
            self.leader,
            self.leader_epoch,
            self.offsets.start,
            self.offsets.end.0 - 1,
            self.committed_below,
            self.is_unclean
        )
    }
}

/// The losses on this broker. A leaf lock.
#[derive(Debug, Default)]
pub struct Losses {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    recent_losses: VecDeque<Loss>,
    lost_records: u64,
    /// The partitions that had any election other than an ordinary failover.
    elections: BTreeMap<(TopicId, PartitionIndex), Elections>,
}

/// The last leader epochs in which a partition may have lost committed records, or `NONE`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Elections {
    /// Unlike the partition's `last_unclean_epoch`, this survives a snapshot from Kafka.
    pub(crate) last_unclean: LeaderEpoch,
    /// The last epoch that this broker has not seen begin with a handover within the ISR.
    pub(crate) last_unverified: LeaderEpoch,
}

impl Elections {
    const NONE: Self = Self {
        last_unclean: LeaderEpoch::NONE,
        last_unverified: LeaderEpoch::NONE,
    };
}

/// Returns whether a change cannot have lost committed records. A snapshot may hide elections, and
/// the replica that ends a time without a leader may have lost data while it was down.
fn keeps_committed_records(change: &PartitionChange) -> bool {
    let after = &change.after;
    let Some(before) = &change.before else {
        return after.leader_epoch == LeaderEpoch(0);
    };
    match after.leader_epoch.0.checked_sub(before.leader_epoch.0) {
        Some(0) => true,
        Some(1) => {
            // The record that completes a reassignment can elect the replica that joins the ISR.
            let is_moved = after.has_leader() && !after.replicas.contains(&before.leader);
            before.has_leader() && (before.in_sync.contains(&after.leader) || is_moved)
        }
        _ => false,
    }
}

impl Losses {
    /// Records the elections in a metadata delta. Also called for the metadata that is replayed
    /// before the broker hosts any replica.
    pub fn note_elections(&self, delta: &Delta) {
        let mut state = locked(&self.state);
        for (topic, changes) in &delta.topics {
            for (index, change) in &changes.partitions {
                let after = &change.after;
                let is_unclean = after.leader_recovery_state == LeaderRecoveryState::Recovering;
                if is_unclean || !keeps_committed_records(change) {
                    let known = state
                        .elections
                        .entry((*topic, *index))
                        .or_insert(Elections::NONE);
                    known.last_unverified = after.leader_epoch;
                    let last = is_unclean
                        .then_some(after.leader_epoch)
                        .or(after.last_unclean_epoch);
                    known.last_unclean = known.last_unclean.max(last.unwrap_or(LeaderEpoch::NONE));
                }
            }
        }
        let removed = &delta.removed_topics;
        if !removed.is_empty() {
            state
                .elections
                .retain(|(topic, _), _| !removed.contains_key(topic));
        }
    }

    pub(crate) fn elections(&self, topic: TopicId, partition: PartitionIndex) -> Elections {
        let state = locked(&self.state);
        state
            .elections
            .get(&(topic, partition))
            .copied()
            .unwrap_or(Elections::NONE)
    }
}

/// Returns the most recent lines in `lines` that describe a loss in the given partition, oldest
/// first.
pub fn recent_losses_for_partition<'a>(
    lines: &'a [String],
    topic: TopicId,
    partition: &TopicPartition,
) -> Vec<&'a str> {
    let required_fields = [
        format!("partition={partition}"),
        format!("topic.id={topic}"),
    ];
    let matches_partition = |line: &&str| {
        required_fields
            .iter()
            .all(|word| line.split(' ').any(|it| it == word))
    };
    let lines = lines.iter().rev().map(String::as_str);
    let mut newest: Vec<&str> = lines
        .filter(matches_partition)
        .take(LOSSES_PER_RESPONSE_MAX)
        .collect();
    newest.reverse();
    newest
}

impl Replicas {
    /// Returns the most recent losses since the process started, oldest first.
    pub fn losses(&self) -> Vec<Loss> {
        locked(&self.losses.state)
            .recent_losses
            .iter()
            .cloned()
            .collect()
    }

    /// Returns the number of records lost since the process started.
    pub fn lost_records(&self) -> u64 {
        locked(&self.losses.state).lost_records
    }

    /// Returns the formatted losses stored in all readable log directories.
    pub fn read_data_loss_reports(&self) -> Vec<String> {
        let directories = self.online_directories();
        let read = directories
            .iter()
            .map(|(_, directory)| directory.read_loss_reports());
        read.flat_map(|lines| {
            lines.unwrap_or_else(|error| {
                tracing::warn!(%error, "cannot read the list of lost records in a log directory");
                Vec::new()
            })
        })
        .collect()
    }

    /// Writes the total number of lost records and the most recent losses as metrics.
    pub(crate) fn expose_losses(&self, text: &mut Exposition) {
        text.value(&metric::LOST_RECORDS, self.lost_records());
        for loss in self.losses().iter().rev().take(LOSS_METRICS_MAX) {
            let labels = [
                loss.partition.topic.to_string(),
                loss.partition.partition.to_string(),
                loss.leader_epoch.to_string(),
                loss.offsets.start.to_string(),
                (loss.offsets.end.0 - 1).to_string(),
                loss.extent.bytes.to_string(),
                loss.extent.first_timestamp.to_string(),
                loss.extent.last_timestamp.to_string(),
            ];
            let labels: Vec<&str> = labels.iter().map(String::as_str).collect();
            text.labelled(&metric::LOSS, &labels, loss.extent.records);
        }
    }

    /// Logs a loss, stores it in its log directory, and adds it to the metrics.
    pub fn report_loss(&self, loss: Loss) {
        if loss.is_unclean {
            tracing::error!(name: "records are lost", %loss,
                "records were lost by an unclean leader election");
        } else {
            tracing::error!(
                %loss,
                "the leader does not have records that were committed on this broker, and no \
                 unclean leader election explains it"
            );
        }
        self.record_loss(&loss);
        let line = loss.to_string();
        let directory = self.online_directory(loss.directory);
        let written = directory.map(|directory| directory.append_loss_report(&line));
        if let Some(Err(error)) = written {
            tracing::error!(%error, "cannot save the list of lost records in a log directory");
        }
        let mut state = locked(&self.losses.state);
        state.lost_records += loss.extent.records;
        if state.recent_losses.len() == LOSSES_IN_MEMORY_MAX {
            state.recent_losses.pop_front();
        }
        state.recent_losses.push_back(loss);
    }
}
