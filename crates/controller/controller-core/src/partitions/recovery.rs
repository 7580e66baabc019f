//! Unclean recovery (KIP-966): compares the logs of a leaderless partition that has no live replica
//! in its ISR or ELR.
//!
//! If no replica is known to be complete, the best log leads once all replicas have reported. The
//! wait for replicas that are down ends only if the last leader is up with its flushed records. An
//! unclean election waits only for the live replicas.
//!
//! Reports are not persisted. Brokers repeat them until the partition has a leader, so a new
//! controller simply starts over.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::{
    DirectoryAge, INCOMPLETE_DIRECTORY, Image, PartitionRegistration, Record, UNACCEPTED_ROLLBACK,
    unused_leader_epoch,
};
use types::{BrokerEpoch, BrokerId, Instant, LeaderEpoch, Now, Offset, PartitionIndex, TopicId};

use super::change::{PartitionChange, new_leader};
use super::comparison::{LogReport, most_complete_replica};
use super::election::Election;
use super::epoch_ahead::LogsAhead;
use super::recall::{RemovedLogList, RemovedLogs};
use super::sweep::SweepOutcome;
use crate::decision::Decision;
use crate::policy::Cluster;

/// How long a live replica may take to report its log.
pub const REPORT_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) type PartitionKey = (TopicId, PartitionIndex);

/// The leaderless partitions that have a live log. Soft state of the active controller.
#[derive(Clone, Debug, Default)]
pub struct Recoveries {
    partitions: BTreeMap<PartitionKey, Recovery>,
    logs_ahead: LogsAhead,
    removed_logs: RemovedLogs,
    /// The registrations of brokers that may never report: Kafka, and releases before 0.4.0.
    silent_brokers: BTreeMap<BrokerId, BrokerEpoch>,
    updated_at: Instant,
}

#[derive(Clone, Debug, Default)]
struct Recovery {
    leader_epoch: LeaderEpoch,
    live_replicas: Vec<BrokerId>,
    /// The replicas that have lost files. Each becomes electable again once it has left the ISR.
    blocked_replicas: Vec<BrokerId>,
    /// When all of `live_replicas` should have reported.
    reports_deadline: Instant,
    /// When the wait for the other replicas ends. `None` while the last leader is down, or if it
    /// may have been restored.
    wait_deadline: Option<Instant>,
    reports: BTreeMap<BrokerId, LogReport>,
}

impl Recoveries {
    /// Returns whether `record` may start or unblock a recovery. `image` already includes the
    /// record.
    #[must_use]
    pub fn are_affected_by(record: &Record, image: &Image) -> bool {
        let is_leaderless = |topic, index| {
            let partition = image.partition(topic, PartitionIndex(index));
            partition.is_some_and(|partition| !partition.has_leader())
        };
        match record {
            Record::Partition(it) => is_leaderless(it.topic_id, it.partition_id),
            Record::PartitionChange(it) => is_leaderless(it.topic_id, it.partition_id),
            Record::Config(it) => &*it.name == UNACCEPTED_ROLLBACK,
            Record::RegisterBroker(_)
            | Record::UnregisterBroker(_)
            | Record::BrokerRegistrationChange(_)
            | Record::FeatureLevel(_) => true,
            _ => false,
        }
    }

    /// Starts a recovery for each partition that needs one, and drops all others.
    pub fn update(&mut self, cluster: Cluster<'_>, now: Instant) {
        self.updated_at = now;
        self.logs_ahead.remove_obsolete(cluster.image);
        let mut before = std::mem::take(&mut self.partitions);
        for topic in cluster.image.topics().iter() {
            for (&index, partition) in topic.partitions.iter().filter(|it| !it.1.has_leader()) {
                let live = Vec::from_iter(live_replicas(cluster, partition));
                let recalled = || {
                    self.removed_logs
                        .brokers_to_recall(cluster.image, (topic.id, index), partition)
                };
                if live.is_empty() && recalled().is_empty() {
                    continue;
                }
                let mut recovery = before
                    .remove(&(topic.id, index))
                    .filter(|recovery| recovery.leader_epoch == partition.leader_epoch)
                    .unwrap_or_default();
                recovery.leader_epoch = partition.leader_epoch;
                let blocked = Vec::from_iter(partition.replicas.iter().copied().filter(|&id| {
                    cluster.image.is_active(id)
                        && partition.directory(id) == Some(INCOMPLETE_DIRECTORY)
                }));
                if live.iter().any(|id| !recovery.live_replicas.contains(id))
                    || blocked
                        .iter()
                        .any(|id| !recovery.blocked_replicas.contains(id))
                {
                    recovery.reports_deadline = now + REPORT_TIMEOUT;
                }
                let is_waiting = partition.has_no_complete_replica()
                    && partition.last_leader().is_some_and(|id| {
                        live.contains(&id) && cluster.image.directory_age(id).is_current()
                    });
                let new_deadline = now + cluster.settings.recovery_wait;
                recovery.wait_deadline =
                    is_waiting.then_some(recovery.wait_deadline.unwrap_or(new_deadline));
                recovery.live_replicas = live;
                recovery.blocked_replicas = blocked;
                self.partitions.insert((topic.id, index), recovery);
            }
        }
    }

    /// Stores a report if it belongs to a recovery in progress, or requests a higher epoch. Returns
    /// whether it needs a decision.
    pub fn add_report(
        &mut self,
        partition: PartitionKey,
        broker: BrokerId,
        mut report: LogReport,
        now: Now,
    ) -> bool {
        if report.last_epoch > unused_leader_epoch(report.leader_epoch, now.wall) {
            // No controller can have assigned this epoch, so the log is corrupt.
            report.end_offset = Offset::NONE;
        } else if report.last_epoch > report.leader_epoch {
            self.logs_ahead.add_report(partition, report);
            return true;
        }
        let recovery = self.partitions.get_mut(&partition);
        let recovery = recovery.filter(|it| it.leader_epoch == report.leader_epoch);
        recovery.is_some_and(|it| it.reports.insert(broker, report) != Some(report))
    }

    /// Records that a broker may never report its logs. Returns whether this needs a decision.
    pub fn add_silent_broker(&mut self, broker: BrokerId, epoch: BrokerEpoch) -> bool {
        self.silent_brokers.insert(broker, epoch) != Some(epoch) && !self.is_empty()
    }

    /// Stores the list of a broker's removed logs, and returns whether it has changed.
    pub fn set_removed_logs(&mut self, broker: BrokerId, list: RemovedLogList) -> bool {
        self.removed_logs.set(broker, list)
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty() && self.logs_ahead.is_empty()
    }

    /// Returns the first timeout after `now`, or [`Instant::NEVER`] if there is none.
    #[must_use]
    pub fn next_deadline(&self, now: Instant) -> Instant {
        let recoveries = self.partitions.values();
        let deadlines = recoveries.flat_map(|it| [Some(it.reports_deadline), it.wait_deadline]);
        let future = deadlines.flatten().filter(|deadline| *deadline > now);
        future.min().unwrap_or(Instant::NEVER)
    }

    /// Returns whether an unclean election should wait for the report of a live replica.
    #[must_use]
    pub fn await_reports(&self, cluster: Cluster<'_>, now: Instant) -> bool {
        let mut comparisons = (self.partitions.keys()).filter_map(|it| self.compare(cluster, *it));
        comparisons.any(|it| it.awaits_live_replicas(now) || it.awaits_recall())
    }

    /// Returns the live replica with the best log, for an unclean election by the operator. Returns
    /// `None` while reports are due, as when the partition has changed behind a queued request.
    pub(super) fn best_live_replica(
        &self,
        cluster: Cluster<'_>,
        key: PartitionKey,
    ) -> Option<BrokerId> {
        let comparison = self
            .compare(cluster, key)
            .filter(|it| !it.awaits_recall())
            .filter(|it| !it.awaits_live_replicas(self.updated_at))?;
        comparison.best_of(|replica| comparison.is_live(replica))
    }

    /// Returns `None` if the partition does not exist or has a leader.
    fn compare<'a>(&'a self, cluster: Cluster<'a>, key: PartitionKey) -> Option<Comparison<'a>> {
        let partition = cluster.image.partition(key.0, key.1)?;
        let recovery = self.partitions.get(&key);
        (!partition.has_leader()).then_some(Comparison {
            cluster,
            partition,
            recovery: recovery.filter(|it| it.leader_epoch == partition.leader_epoch),
            to_recall: self
                .removed_logs
                .brokers_to_recall(cluster.image, key, partition),
            awaits_other_brokers: self.removed_logs.are_awaited(cluster.image, key, partition),
            silent_brokers: &self.silent_brokers,
        })
    }
}

/// Elects leaders for the recoveries that can complete, stopping after `records_max` records. The
/// outcome counts the winners of comparisons.
pub fn decide_recoveries(
    cluster: Cluster<'_>,
    recoveries: &Recoveries,
    now: Now,
    records_max: usize,
) -> Decision<SweepOutcome> {
    let elections = recoveries.partitions.keys().filter_map(|&key| {
        let comparison = recoveries.compare(cluster, key)?;
        let partition = comparison.partition;
        if recoveries.logs_ahead.contains(key, partition) {
            return None;
        }
        let topic = cluster.image.topics().by_id(key.0)?;
        let policy = cluster.topic_policy(topic);
        let mut change = PartitionChange::new(cluster, policy, key.0, key.1, partition);
        let recalled = &comparison.to_recall;
        if !recalled.is_empty() {
            change.replicas.extend(recalled);
            change.removing_replicas.extend(recalled);
            change.election = Election::Online;
            return Some((change.build()?.into(), false));
        }
        let mut winner = comparison
            .recovery_winner(now.instant)
            .filter(|id| !comparison.may_miss_better_log(*id, now.instant));
        if policy.unclean_leader_election {
            winner = winner.or_else(|| comparison.unclean_winner(now.instant));
        }
        change.election = winner.map_or(Election::Online, Election::Compared);
        let record = change.build()?;
        new_leader(&record).map(|_| (Record::from(record), winner.is_some()))
    });
    let new_epochs = recoveries.logs_ahead.decide(cluster.image, now.wall);
    let mut changes = elections.chain(new_epochs.map(|record| (record, false)));
    let (records, were_compared): (Vec<_>, Vec<_>) = changes.by_ref().take(records_max).unzip();
    let outcome = SweepOutcome {
        elected: were_compared.into_iter().filter(|it| *it).count(),
        has_more: changes.next().is_some(),
    };
    Decision::splittable(records, outcome)
}

/// What the controller knows of the logs of a leaderless partition.
struct Comparison<'a> {
    cluster: Cluster<'a>,
    partition: &'a PartitionRegistration,
    /// `None` if the partition has changed since [`Recoveries::update`].
    recovery: Option<&'a Recovery>,
    to_recall: Vec<BrokerId>,
    awaits_other_brokers: bool,
    silent_brokers: &'a BTreeMap<BrokerId, BrokerEpoch>,
}

impl Comparison<'_> {
    /// Returns the replica that may lead without the operator's consent.
    fn recovery_winner(&self, now: Instant) -> Option<BrokerId> {
        if !self.partition.has_no_complete_replica() {
            return None;
        }
        let is_trusted = |id| !self.is_being_copied(id);
        let is_settled = |id| self.report(id).is_some() || self.will_not_report(id, now);
        if self.partition.replicas.iter().copied().all(is_settled)
            && let Some(best) = self.best_of(is_trusted).filter(|id| self.is_live(*id))
        {
            return Some(best);
        }
        let last_leader = (self.partition.last_leader()).filter(|id| self.is_live(*id))?;
        if self.will_not_report(last_leader, now) {
            return Some(last_leader);
        }
        let best = self.best_of(|id| self.is_live(id) && is_trusted(id))?;
        let is_intact = |id| self.report(id).is_some_and(|it| !it.may_be_lost());
        let has_timed_out = self.recovery?.wait_deadline? <= now && !self.awaits_live_replicas(now);
        (has_timed_out && is_intact(last_leader) && is_intact(best)).then_some(best)
    }

    fn is_being_copied(&self, id: BrokerId) -> bool {
        self.report(id).is_some_and(|it| it.is_being_copied)
    }

    /// Returns whether a log outside the comparison may be better than that of `winner`.
    fn may_miss_better_log(&self, winner: BrokerId, now: Instant) -> bool {
        // A broker that the restored metadata does not know may be about to register.
        let is_early = !self.is_overdue(winner, now);
        // Without a last leader, nothing ranks the log of a broker that does not report.
        let is_unknown = self.partition.last_leader().is_none()
            && (self.partition.replicas.iter()).any(|id| self.report(*id).is_none());
        self.cluster.image.has_unaccepted_rollback() && (is_early || is_unknown)
            || self.awaits_other_brokers
            || self.are_all_logs_lost()
    }

    /// Returns whether every replica has lost its whole log, has an outdated copy, or was replacing
    /// its log. The records are then likely to be on unmounted volumes, or on brokers that restored
    /// metadata does not assign.
    fn are_all_logs_lost(&self) -> bool {
        let (replicas, image) = (&self.partition.replicas, self.cluster.image);
        let has_older_copy = |id| {
            image.directory_age(id).is_outdated()
                || !image.has_unaccepted_rollback()
                    && self.report(id).is_some_and(|it| it.is_old_duplicate)
        };
        let is_empty = |id| {
            let is_new = self.partition.adding_replicas.contains(&id);
            self.report(id)
                .is_some_and(|it| (it.has_lost_files || is_new) && it.end_offset == Offset::ZERO)
        };
        let last_leader = self.partition.last_leader();
        // A replica that is corrected before the last leader may have been out of sync.
        let may_lag = |id| {
            let age = image.directory_age(id);
            let has_returned = matches!(age, DirectoryAge::Returned | DirectoryAge::Replaced(_))
                || !image.has_unaccepted_rollback()
                    && self.report(id).is_some_and(|it| it.has_returned);
            last_leader.is_some_and(|leader| {
                has_returned && is_empty(leader)
                    || (has_returned || !age.is_current()) && has_older_copy(leader)
            })
        };
        replicas
            .iter()
            .filter(|id| !self.is_being_copied(**id))
            .all(|&id| is_empty(id) || replicas.len() > 1 && (has_older_copy(id) || may_lag(id)))
    }

    /// Returns the winner under `unclean.leader.election.enable`. See [`Election::Unclean`].
    fn unclean_winner(&self, now: Instant) -> Option<BrokerId> {
        let is_original = |id| !self.partition.adding_replicas.contains(&id);
        let has_led = |id| self.partition.last_leader() == Some(id);
        let best = self.best_of(|id| self.is_live(id) && (is_original(id) || has_led(id)));
        best.filter(|_| !self.awaits_live_replicas(now))
    }

    fn best_of(&self, is_candidate: impl Fn(BrokerId) -> bool) -> Option<BrokerId> {
        let replicas = self.partition.replicas.iter().copied();
        let candidates = replicas.filter(|id| is_candidate(*id));
        let logs = Vec::from_iter(candidates.map(|id| (id, self.report(id))));
        most_complete_replica(&logs, self.partition.last_leader())
    }

    fn awaits_live_replicas(&self, now: Instant) -> bool {
        let live = || live_replicas(self.cluster, self.partition);
        let may_have_records = |id: &BrokerId| {
            self.report(*id)
                .is_none_or(|it| it.end_offset > Offset::ZERO)
        };
        let awaits_blocked = self.recovery.is_some_and(|it| {
            now < it.reports_deadline && it.blocked_replicas.iter().any(may_have_records)
        });
        awaits_blocked
            || live().count() > 1
                && live().any(|id| self.report(id).is_none() && !self.is_overdue(id, now))
    }

    /// Returns whether a live broker has yet to put its removed log back, and to report it.
    fn awaits_recall(&self) -> bool {
        let is_opening =
            |&id: &BrokerId| self.is_live(id) && self.report(id).is_none() && !self.is_silent(id);
        let mut removing = self.partition.removing_replicas.iter();
        !self.to_recall.is_empty()
            || self.cluster.image.has_unaccepted_rollback() && removing.any(is_opening)
    }

    fn is_silent(&self, broker: BrokerId) -> bool {
        self.silent_brokers.get(&broker).copied() == self.broker_epoch(broker)
    }

    fn will_not_report(&self, replica: BrokerId, now: Instant) -> bool {
        self.report(replica).is_none() && self.is_overdue(replica, now) && self.is_silent(replica)
    }

    /// Returns whether a replica has been live for long enough to report its log.
    fn is_overdue(&self, replica: BrokerId, now: Instant) -> bool {
        (self.recovery)
            .is_some_and(|it| it.live_replicas.contains(&replica) && it.reports_deadline <= now)
    }

    /// Returns the broker's report, unless it has since registered again and may have lost records.
    fn report(&self, replica: BrokerId) -> Option<LogReport> {
        let report = self.recovery?.reports.get(&replica).copied();
        report.filter(|report| Some(report.broker_epoch) == self.broker_epoch(replica))
    }

    fn broker_epoch(&self, broker: BrokerId) -> Option<BrokerEpoch> {
        Some(self.cluster.image.broker(broker)?.epoch)
    }

    fn is_live(&self, replica: BrokerId) -> bool {
        live_replicas(self.cluster, self.partition).any(|id| id == replica)
    }
}

fn live_replicas(
    cluster: Cluster<'_>,
    partition: &PartitionRegistration,
) -> impl Iterator<Item = BrokerId> {
    let replicas = partition.replicas.iter().copied();
    replicas.filter(move |&id| cluster.may_host_leader(id, partition.directory(id), None))
}
