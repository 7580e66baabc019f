//! Collects log reports from heartbeats, and schedules the elections of unclean recovery.

use controller_core::{Cluster, LogReport, Recoveries};
use metadata::Record;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use types::{BrokerEpoch, BrokerId, Instant, LeaderEpoch, Now, Offset, PartitionIndex};

use super::State;
use crate::handlers::internal::SweepPartitions;
use crate::job::Sweep;

impl State {
    /// Stores the reports in a heartbeat from a broker's current registration.
    pub(crate) fn store_log_reports(&mut self, now: Now, heartbeat: &BrokerHeartbeatRequest) {
        let broker = BrokerId(heartbeat.broker_id);
        for log in &heartbeat.log_ends {
            let partition = (log.topic_id, PartitionIndex(log.partition_index));
            let report = LogReport {
                broker_epoch: BrokerEpoch(heartbeat.broker_epoch),
                leader_epoch: LeaderEpoch(log.leader_epoch),
                last_epoch: LeaderEpoch(log.last_epoch),
                end_offset: Offset(log.end_offset),
            };
            if self.recoveries.add_report(partition, broker, report) {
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
    }
}
