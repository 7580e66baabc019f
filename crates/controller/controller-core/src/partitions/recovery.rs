//! Unclean recovery (KIP-966): elects the replica with the most complete log when a partition's ISR
//! and ELR are both empty.
//!
//! A recovery starts when the last known leader is online. It ends when every replica has reported
//! the end of its log, or after [`RECOVERY_TIMEOUT`]. Reports are not persisted. Brokers repeat
//! them until the partition has a leader, so a new controller simply starts over.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::{Image, PartitionRegistration, Record};
use types::{BrokerEpoch, BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, TopicId};

use super::change::{PartitionChange, new_leader};
use super::election::Election;
use super::epoch_ahead::{LeadersAhead, next_epoch_record};
use super::sweep::SweepOutcome;
use crate::decision::Decision;
use crate::policy::Cluster;

/// How long a recovery waits for replicas that are down or do not send reports.
pub const RECOVERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum number of epochs by which a log may be ahead of the metadata. Skipping an epoch costs
/// one record.
pub(super) const EPOCHS_AHEAD_MAX: i32 = 1_000;

/// A broker's report of its log end for a leaderless partition, or for one that it cannot lead in
/// the current epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogReport {
    /// The broker's epoch when it sent the report.
    pub broker_epoch: BrokerEpoch,
    /// The partition's leader epoch when the log was read.
    pub leader_epoch: LeaderEpoch,
    /// The epoch of the last record; negative if the log is empty or has no epochs.
    pub last_epoch: LeaderEpoch,
    /// The log end offset; negative if the log is an incomplete copy, which must not lead.
    pub end_offset: Offset,
}

/// The recoveries in progress. Soft state of the active controller.
#[derive(Clone, Debug, Default)]
pub struct Recoveries {
    partitions: BTreeMap<(TopicId, PartitionIndex), Recovery>,
    leaders_ahead: LeadersAhead,
}

#[derive(Clone, Debug)]
struct Recovery {
    leader_epoch: LeaderEpoch,
    deadline: Instant,
    reports: BTreeMap<BrokerId, LogReport>,
}

impl Recoveries {
    /// Returns whether `record` may start or unblock a recovery. `image` already includes the
    /// record.
    #[must_use]
    pub fn are_affected_by(record: &Record, image: &Image) -> bool {
        let is_leaderless = |topic, index| {
            let partition = image.partition(topic, PartitionIndex(index));
            partition.is_some_and(|partition| partition.has_no_complete_replica())
        };
        match record {
            Record::Partition(it) => is_leaderless(it.topic_id, it.partition_id),
            Record::PartitionChange(it) => is_leaderless(it.topic_id, it.partition_id),
            Record::RegisterBroker(_)
            | Record::BrokerRegistrationChange(_)
            | Record::FeatureLevel(_) => true,
            _ => false,
        }
    }

    /// Starts a recovery for each partition that needs one, and drops all others.
    pub fn update(&mut self, cluster: Cluster<'_>, now: Instant) {
        self.leaders_ahead.remove_obsolete(cluster.image);
        let mut before = std::mem::take(&mut self.partitions);
        for topic in cluster.image.topics().iter() {
            for (&index, partition) in topic.partitions.iter() {
                if available_last_leader(cluster, partition).is_none() {
                    continue;
                }
                let recovery = before
                    .remove(&(topic.id, index))
                    .filter(|recovery| recovery.leader_epoch == partition.leader_epoch)
                    .unwrap_or_else(|| Recovery {
                        leader_epoch: partition.leader_epoch,
                        deadline: now + RECOVERY_TIMEOUT,
                        reports: BTreeMap::new(),
                    });
                self.partitions.insert((topic.id, index), recovery);
            }
        }
    }

    /// Stores a report if it belongs to a recovery in progress, or requests a higher epoch. Returns
    /// whether it needs a decision.
    pub fn add_report(
        &mut self,
        partition: (TopicId, PartitionIndex),
        broker: BrokerId,
        report: LogReport,
    ) -> bool {
        match self.partitions.get_mut(&partition) {
            Some(recovery) if recovery.leader_epoch == report.leader_epoch => {
                recovery.reports.insert(broker, report) != Some(report)
            }
            _ => self.leaders_ahead.add_report(partition, broker, report),
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty() && self.leaders_ahead.is_empty()
    }

    /// Returns the first timeout after `now`, or [`Instant::NEVER`] if there is none.
    #[must_use]
    pub fn next_deadline(&self, now: Instant) -> Instant {
        let deadlines = self.partitions.values().map(|recovery| recovery.deadline);
        let future = deadlines.filter(|deadline| *deadline > now);
        future.min().unwrap_or(Instant::NEVER)
    }
}

/// Elects leaders for the recoveries that can complete, stopping after `records_max` records.
pub fn decide_recoveries(
    cluster: Cluster<'_>,
    recoveries: &Recoveries,
    now: Instant,
    records_max: usize,
) -> Decision<SweepOutcome> {
    let mut records: Vec<Record> = Vec::new();
    let (mut elected, mut more) = (0, false);
    for (&(topic_id, index), recovery) in &recoveries.partitions {
        let topic = cluster.image.topics().by_id(topic_id);
        let Some((topic, partition)) = topic.and_then(|it| Some((it, it.partition(index)?))) else {
            continue;
        };
        let Some(leader) = recovery.choose_leader(cluster, partition, now) else {
            continue;
        };
        if records.len() >= records_max {
            more = true;
            break;
        }
        let policy = cluster.topic_policy(topic);
        let mut change = PartitionChange::new(cluster, policy, topic_id, index, partition);
        change.election = Election::Recovered(leader);
        let Some(election) = change.build() else {
            unreachable!("broker {leader} is up but cannot lead {topic_id}-{index}");
        };
        assert_eq!(new_leader(&election), Some(leader), "{topic_id}-{index}");
        // Metadata restored from a backup may be older than the log. Skip leader epochs so that the
        // new one is higher than any in the log.
        let report = recovery.current_report(cluster, leader);
        let last_epoch = report.map_or(partition.leader_epoch, |report| report.last_epoch);
        let skipped = partition.leader_epoch.0..last_epoch.0;
        records.extend(skipped.map(|_| next_epoch_record(topic_id, index, BrokerId::NONE)));
        records.push(election.into());
        elected += 1;
    }
    for elections in recoveries.leaders_ahead.decide(cluster.image) {
        if records.len() >= records_max {
            more = true;
            break;
        }
        records.extend(elections);
    }
    Decision::splittable(
        records,
        SweepOutcome {
            elected,
            has_more: more,
        },
    )
}

impl Recovery {
    /// Returns the replica to elect, or `None` if the recovery must wait or is obsolete.
    fn choose_leader(
        &self,
        cluster: Cluster<'_>,
        partition: &PartitionRegistration,
        now: Instant,
    ) -> Option<BrokerId> {
        let last_leader = available_last_leader(cluster, partition)
            .filter(|_| partition.leader_epoch == self.leader_epoch)?;
        let is_up = |replica| cluster.may_host_leader(replica, partition.directory(replica), None);
        let mut reports: Vec<_> = partition
            .replicas
            .iter()
            .filter_map(|&replica| Some((replica, self.current_report(cluster, replica)?)))
            .collect();
        if now < self.deadline {
            if reports.len() < partition.replicas.len() {
                return None;
            }
            return most_complete_replica(reports, last_leader).filter(|&replica| is_up(replica));
        }
        // The last leader has not reported, so no other log is known to be longer. Elect it.
        if self.current_report(cluster, last_leader).is_none() {
            return Some(last_leader);
        }
        reports.retain(|&(replica, _)| is_up(replica));
        most_complete_replica(reports, last_leader)
    }

    /// Returns the broker's report, unless it has since registered again and may have lost records.
    fn current_report(&self, cluster: Cluster<'_>, broker: BrokerId) -> Option<LogReport> {
        let epoch = cluster.image.broker(broker)?.epoch;
        let report = self.reports.get(&broker).copied();
        report.filter(|report| report.broker_epoch == epoch)
    }
}

/// Returns the replica with the highest last epoch, then the highest end offset. Ties go to a
/// non-empty log, then to the last leader, then to the first replica.
fn most_complete_replica(
    mut reports: Vec<(BrokerId, LogReport)>,
    last_leader: BrokerId,
) -> Option<BrokerId> {
    reports.retain(|(_, report)| {
        let epochs_ahead = i64::from(report.last_epoch.0) - i64::from(report.leader_epoch.0);
        report.end_offset >= Offset::ZERO && epochs_ahead <= i64::from(EPOCHS_AHEAD_MAX)
    });
    let highest_epoch = reports.iter().map(|(_, report)| report.last_epoch).max()?;
    let best = reports.iter().rev().max_by_key(|(replica, report)| {
        // A log that retention has emptied has no epoch, so only its end offset is compared.
        let has_epoch = report.last_epoch >= LeaderEpoch(0);
        let is_newest = !has_epoch || report.last_epoch == highest_epoch;
        (
            is_newest,
            report.end_offset,
            has_epoch,
            *replica == last_leader,
        )
    });
    best.map(|(replica, _)| *replica)
}

/// Returns the last known leader if the partition needs a recovery and that replica is online.
/// Recovery also runs with ELR disabled, because nothing else could refill the empty ISR.
fn available_last_leader(
    cluster: Cluster<'_>,
    partition: &PartitionRegistration,
) -> Option<BrokerId> {
    let &[last] = partition.last_known_eligible_leaders.as_slice() else {
        return None;
    };
    let is_available = partition.has_no_complete_replica()
        && !partition.has_exhausted_epoch()
        && cluster.may_host_leader(last, Some(partition.directory(last)?), None);
    is_available.then_some(last)
}
