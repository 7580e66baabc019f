//! Collects log reports from heartbeats, and schedules the elections of unclean recovery.

use controller_core::{Cluster, LogReport, REPORT_TIMEOUT, Recoveries, RemovedLogList};
use environment::Reply;
use metadata::Record;
use protocol::ErrorCode;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use types::{BrokerEpoch, BrokerId, Instant, LeaderEpoch, Now, Offset, PartitionIndex};

use super::State;
use crate::handlers::internal::SweepPartitions;
use crate::job::{Job, Sweep};

impl State {
    /// Stores the reports in a heartbeat from a broker's current registration.
    pub(crate) fn store_log_reports(&mut self, now: Now, heartbeat: &BrokerHeartbeatRequest) {
        let broker = BrokerId(heartbeat.broker_id);
        let broker_epoch = BrokerEpoch(heartbeat.broker_epoch);
        if !heartbeat.reports_logs && self.recoveries.add_silent_broker(broker, broker_epoch) {
            self.next_recovery_check = now.instant;
        }
        let partitions = heartbeat.removed_logs.iter().flat_map(|topic| {
            topic
                .partitions
                .iter()
                .map(|index| (topic.topic_id, PartitionIndex(*index)))
        });
        let list = RemovedLogList {
            broker_epoch,
            partitions: partitions.collect(),
            is_complete: !heartbeat.may_have_other_logs,
        };
        if self.recoveries.set_removed_logs(broker, list) && !self.recoveries.is_empty() {
            self.next_recovery_check = now.instant;
        }
        for log in &heartbeat.log_ends {
            let partition = (log.topic_id, PartitionIndex(log.partition_index));
            let report = LogReport {
                broker_epoch,
                leader_epoch: LeaderEpoch(log.leader_epoch),
                last_epoch: LeaderEpoch(log.last_epoch),
                end_offset: Offset(log.end_offset),
                has_lost_files: log.has_lost_files,
                is_old_duplicate: log.is_old_duplicate,
                is_being_copied: log.is_being_copied,
                has_returned: log.has_returned,
            };
            if self.recoveries.add_report(partition, broker, report, now) {
                self.next_recovery_check = now.instant;
            }
        }
    }

    /// Schedules a check if records that were just replayed may start or unblock a recovery.
    pub(super) fn check_recoveries_after(&mut self, now: Now, records: &[Record]) {
        let is_relevant = |record| Recoveries::are_affected_by(record, &self.image);
        if self.active_epoch.is_some() && records.iter().any(is_relevant) {
            self.next_recovery_check = now.instant;
        }
    }

    pub(super) fn check_recoveries_if_due(&mut self, now: Instant) {
        if self.next_recovery_check > now {
            return;
        }
        let cluster = Cluster {
            image: &self.image,
            settings: &self.cluster_settings,
        };
        self.recoveries.update(cluster, now);
        self.next_recovery_check = self.recoveries.next_deadline(now);
        if !self.recoveries.is_empty() {
            let sweep = SweepPartitions(Sweep::Recoveries);
            self.driver.push(Box::new(sweep), now);
        }
        match self.waiting_elections {
            Some((deadline, _))
                if now < deadline && self.recoveries.await_reports(cluster, now) =>
            {
                self.next_recovery_check = self.next_recovery_check.min(deadline);
            }
            _ => self.release_elections(now),
        }
    }

    /// Queues a request for unclean elections once the live replicas have reported their logs.
    pub(crate) fn submit_unclean_election(&mut self, now: Now, job: Box<dyn Job>) -> Reply {
        if !self.is_active() {
            return job
                .error_reply(ErrorCode::NotController)
                .unwrap_or(Reply::Never);
        }
        let first = (now.instant + REPORT_TIMEOUT, Vec::new());
        self.waiting_elections.get_or_insert(first).1.push(job);
        self.next_recovery_check = now.instant;
        Reply::Later
    }

    pub(super) fn release_elections(&mut self, now: Instant) {
        let (_, jobs) = self.waiting_elections.take().unwrap_or_default();
        for job in jobs {
            self.driver.push(job, now);
        }
    }
}
