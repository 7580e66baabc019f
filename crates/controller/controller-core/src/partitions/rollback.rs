//! Updates the partitions when a broker shows that the metadata has lost changes.
//!
//! Any ISR may have shrunk in the lost changes, so a partition without a leader compares its logs.
//! A running leader stays, because it may have acknowledged records since the restore.

use metadata::{PartitionRegistration, Record, Rollback};
use types::BrokerId;

use super::change::PartitionChange;
use crate::policy::Cluster;

/// Appends the records for the registration of `broker`, whose logs may have diverged. `rollback`
/// is `None` if it is already recorded.
pub(crate) fn append_rollback_records(
    cluster: Cluster<'_>,
    broker: BrokerId,
    rollback: Option<Rollback>,
    records: &mut Vec<Record>,
) {
    let image = cluster.image;
    for topic in image.topics().iter() {
        let policy = cluster.topic_policy(topic);
        let partitions = topic.partitions.iter();
        for (&index, before) in partitions.filter(|it| !it.1.has_exhausted_epoch()) {
            let mut change = PartitionChange::new(cluster, policy, topic.id, index, before);
            change.mark_data_lost(broker);
            let mut after = match change.build() {
                Some(record) => before.with_change(&record).expect("a valid change"),
                None => PartitionRegistration::clone(before),
            };
            if !after.has_leader() {
                after.require_log_comparison(image.eligible_leader_replicas_enabled());
            }
            if let Some(rollback) = rollback {
                after.leader_epoch = rollback.next_leader_epoch(after.leader_epoch);
            }
            if after != **before {
                after.partition_epoch = before.partition_epoch.next();
                records.push(after.to_record(topic.id, index).into());
            }
        }
    }
    records.extend(
        rollback
            .into_iter()
            .flat_map(|it| it.records(image, broker)),
    );
}
