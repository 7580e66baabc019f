//! Keeps the ELR valid when `min.insync.replicas` changes or the ELR feature is enabled.
//!
//! Leaders of Kafka and of earlier releases ignore the ELR, and commit as soon as the ISR satisfies
//! the minimum that they know. The controller must therefore never keep an ELR beside such an ISR:
//!
//! - If the ISR satisfies the new minimum, the same decision clears the ELR.
//! - If the minimum rises and the ELR is empty, the partition epoch is bumped. The leader cannot
//!   shrink the ISR until it has applied the new value.
//! - If the ELR has members, followers can still rejoin. But the leader learns of an expansion that
//!   stays below the minimum only from the metadata log, in which the new value comes first.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::records::PartitionChangeRecord;
use metadata::{ConfigResource, ConfigResourceType, PartitionRegistration, Record, Topic};
use types::{PartitionIndex, TopicId};

use super::change::PartitionChange;
use crate::policy::{Cluster, MIN_IN_SYNC_REPLICAS, TopicPolicy};

/// Returns the partition changes that must follow the configuration changes in `records`.
pub(crate) fn changes_for_min_isr(cluster: Cluster<'_>, records: &[Record]) -> Vec<Record> {
    let altered: BTreeMap<_, _> = records.iter().filter_map(altered_min_isr).collect();
    let mut changes = Vec::new();
    if altered.is_empty() {
        return changes;
    }
    let is_elr_enabled = cluster.image.eligible_leader_replicas_enabled();
    for topic in cluster.image.topics().iter() {
        let old_policy = cluster.topic_policy(topic);
        let policy = TopicPolicy {
            min_in_sync_replicas: cluster.min_in_sync_replicas(topic, &altered),
            ..old_policy
        };
        for (&index, partition) in changeable_partitions(topic) {
            let is_raised = policy.min_in_sync_replicas.min(partition.replicas.len())
                > old_policy.min_in_sync_replicas;
            let required = partition.effective_min_in_sync(policy.min_in_sync_replicas);
            let has_elr = !partition.eligible_leaders.is_empty();
            if has_elr && partition.in_sync.len() >= required {
                let change = PartitionChange::new(cluster, policy, topic.id, index, partition);
                changes.extend(change.build().map(Record::from));
            } else if !has_elr && is_elr_enabled && is_raised && partition.has_leader() {
                changes.push(epoch_bump(topic.id, index).into());
            }
        }
    }
    changes
}

/// Returns whether the AlterPartition response must not confirm a change, because the new ISR could
/// satisfy an outdated minimum on the leader.
pub(super) fn must_await_metadata(
    policy: TopicPolicy,
    before: &PartitionRegistration,
    after: &PartitionRegistration,
) -> bool {
    !before.eligible_leaders.is_empty()
        && after.in_sync.len() > before.in_sync.len()
        && after.in_sync.len() < after.effective_min_in_sync(policy.min_in_sync_replicas)
}

/// Returns the partition changes that must precede enabling the feature.
///
/// They clear any ELR left from before it was disabled, because leaders may have committed without
/// its members. They also bump the partition epoch, because a leader's minimum may rise to the
/// cluster-wide value. The ELR of a partition with an empty ISR is still valid.
pub(crate) fn changes_for_enabling_elr(cluster: Cluster<'_>) -> Vec<Record> {
    let mut changes = Vec::new();
    for topic in cluster.image.topics().iter() {
        for (&index, partition) in changeable_partitions(topic) {
            if !partition.in_sync.is_empty() {
                let has_elr = !partition.eligible_leaders.is_empty();
                changes.push(Record::from(PartitionChangeRecord {
                    eligible_leader_replicas: has_elr.then(Vec::new),
                    ..epoch_bump(topic.id, index)
                }));
            }
        }
    }
    changes
}

fn changeable_partitions(
    topic: &Topic,
) -> impl Iterator<Item = (&PartitionIndex, &Arc<PartitionRegistration>)> {
    topic
        .partitions
        .iter()
        .filter(|(_, it)| !it.has_exhausted_epoch())
}

/// Returns the resource and its new value if `record` sets or deletes `min.insync.replicas`.
fn altered_min_isr(record: &Record) -> Option<(ConfigResource, Option<&str>)> {
    match record {
        Record::Config(config) if config.name.as_str() == MIN_IN_SYNC_REPLICAS => {
            let resource_type = ConfigResourceType(config.resource_type);
            let resource = ConfigResource::new(resource_type, config.resource_name.as_str());
            Some((resource, config.value.as_deref()))
        }
        _ => None,
    }
}

/// Returns a record that changes only the partition epoch.
fn epoch_bump(topic_id: TopicId, index: PartitionIndex) -> PartitionChangeRecord {
    PartitionChangeRecord {
        partition_id: index.0,
        topic_id,
        ..Default::default()
    }
}
