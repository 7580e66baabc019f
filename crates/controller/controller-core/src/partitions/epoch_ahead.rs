//! Raises a partition's leader epoch above the epochs in its leader's log, which can be higher if
//! the metadata was restored from a backup.
//!
//! This is safe only for a sole replica. Another one may have newer records, even in the epoch that
//! follows the leader's latest, so the operator must first choose the log to keep.

use std::collections::BTreeMap;

use metadata::records::PartitionChangeRecord;
use metadata::{Image, PartitionRegistration, Record};
use types::{BrokerId, PartitionIndex, TopicId};

use super::recovery::{EPOCHS_AHEAD_MAX, LogReport};

/// The reports of leaders that are waiting for a higher epoch.
#[derive(Clone, Debug, Default)]
pub(super) struct LeadersAhead {
    reports: BTreeMap<(TopicId, PartitionIndex), (BrokerId, LogReport)>,
}

impl LeadersAhead {
    /// Stores a report if its log is ahead by a plausible amount. Returns whether it did.
    pub(super) fn add_report(
        &mut self,
        partition: (TopicId, PartitionIndex),
        broker: BrokerId,
        report: LogReport,
    ) -> bool {
        let epochs_ahead = report.last_epoch.0.saturating_sub(report.leader_epoch.0);
        let is_ahead = (1..=EPOCHS_AHEAD_MAX).contains(&epochs_ahead);
        if is_ahead {
            self.reports.insert(partition, (broker, report));
        }
        is_ahead
    }

    pub(super) fn remove_obsolete(&mut self, image: &Image) {
        self.reports.retain(|&(topic, index), (broker, report)| {
            image
                .partition(topic, index)
                .is_some_and(|it| applies_to(it, *broker, report))
        });
    }

    pub(super) fn is_empty(&self) -> bool {
        self.reports.is_empty()
    }

    /// Returns the records for each partition. Each record elects the same leader again.
    pub(super) fn decide(&self, image: &Image) -> impl Iterator<Item = Vec<Record>> {
        self.reports
            .iter()
            .filter_map(|(&(topic_id, index), (broker, report))| {
                let election = |_| next_epoch_record(topic_id, index, *broker);
                let epochs = report.leader_epoch.0..=report.last_epoch.0;
                applies_to(image.partition(topic_id, index)?, *broker, report)
                    .then(|| epochs.map(election).collect())
            })
    }
}

/// Returns a record that increments the leader epoch by setting `leader` again.
pub(super) fn next_epoch_record(
    topic_id: TopicId,
    index: PartitionIndex,
    leader: BrokerId,
) -> Record {
    Record::from(PartitionChangeRecord {
        topic_id,
        partition_id: index.0,
        leader: leader.0,
        ..PartitionChangeRecord::default()
    })
}

/// Returns whether the report is from the leader and sole replica, and no epoch can overflow.
fn applies_to(partition: &PartitionRegistration, broker: BrokerId, report: &LogReport) -> bool {
    let highest_epoch = partition.leader_epoch.0.max(partition.partition_epoch.0);
    partition.replicas == [broker]
        && partition.leader == broker
        && partition.leader_epoch == report.leader_epoch
        && highest_epoch < i32::MAX - EPOCHS_AHEAD_MAX
}
