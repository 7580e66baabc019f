//! Updates the partitions when a broker shows that the metadata has lost changes.
//!
//! Any ISR may have shrunk in the lost changes, so a partition without a leader compares its logs.
//! A running leader stays, because it may have acknowledged records since the restore.

use metadata::{Record, Rollback};
use types::BrokerId;

use super::change::PartitionChange;
use crate::policy::Cluster;

/// Appends the partitions' records for the registration of `broker`, whose logs may have diverged.
/// `rollback` is `None` if it is already recorded.
pub(crate) fn append_rollback_records(
    cluster: Cluster<'_>,
    broker: BrokerId,
    rollback: Option<Rollback>,
    records: &mut Vec<Record>,
) {
    let image = cluster.image;
    for topic in image.topics().iter() {
        let policy = cluster.topic_policy(topic);
        for (&index, before) in topic.partitions.iter() {
            records.extend(before.replacement_record((topic.id, index), |after| {
                let mut change = PartitionChange::new(cluster, policy, topic.id, index, before);
                change.mark_data_lost(broker);
                if let Some(record) = change.build() {
                    *after = before.with_change(&record).expect("a valid change");
                }
                if !after.has_leader() {
                    after.require_log_comparison(image.eligible_leader_replicas_enabled());
                }
                if let Some(rollback) = rollback {
                    after.leader_epoch = rollback.next_leader_epoch(after.leader_epoch);
                }
            }));
        }
    }
}
