//! Clears the ELRs that become invalid when `min.insync.replicas` is lowered or the ELR feature is
//! enabled.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::records::PartitionChangeRecord;
use metadata::{ConfigResource, ConfigResourceType, PartitionRegistration, Record, Topic};
use types::PartitionIndex;

use super::change::PartitionChange;
use crate::policy::{Cluster, MIN_IN_SYNC_REPLICAS, TopicPolicy};

/// Returns the partition changes that must follow the configuration changes in `records`. They
/// clear the ELR wherever the ISR satisfies the new minimum.
pub(crate) fn changes_for_min_isr(cluster: Cluster<'_>, records: &[Record]) -> Vec<Record> {
    let altered: BTreeMap<_, _> = records.iter().filter_map(altered_min_isr).collect();
    match altered.is_empty() {
        true => Vec::new(),
        false => clear_satisfied_elrs(cluster, &altered),
    }
}

/// Returns the changes that clear the ELR wherever the ISR satisfies the minimum, given the
/// `altered` values of `min.insync.replicas`.
pub(crate) fn clear_satisfied_elrs(
    cluster: Cluster<'_>,
    altered: &BTreeMap<ConfigResource, Option<&str>>,
) -> Vec<Record> {
    let mut changes = Vec::new();
    let topics = cluster.image.topics().iter();
    for topic in topics.filter(|it| partitions_with_elr(it).next().is_some()) {
        let policy = TopicPolicy {
            min_in_sync_replicas: cluster.min_in_sync_replicas(topic, altered),
            ..cluster.topic_policy(topic)
        };
        for (&index, partition) in partitions_with_elr(topic) {
            let required = partition.effective_min_in_sync(policy.min_in_sync_replicas);
            if partition.in_sync.len() >= required {
                let change = PartitionChange::new(cluster, policy, topic.id, index, partition);
                changes.extend(change.build().map(Record::from));
            }
        }
    }
    changes
}

/// Returns the partition changes that must precede enabling the feature.
///
/// They clear any ELR left from before it was disabled, because leaders may have committed without
/// its members. The ELR of a partition with an empty ISR is still valid.
pub(crate) fn changes_for_enabling_elr(cluster: Cluster<'_>) -> Vec<Record> {
    let mut changes = Vec::new();
    for topic in cluster.image.topics().iter() {
        for (index, partition) in partitions_with_elr(topic) {
            if !partition.in_sync.is_empty() {
                changes.push(Record::from(PartitionChangeRecord {
                    topic_id: topic.id,
                    partition_id: index.0,
                    eligible_leader_replicas: Some(Vec::new()),
                    ..PartitionChangeRecord::default()
                }));
            }
        }
    }
    changes
}

fn partitions_with_elr(
    topic: &Topic,
) -> impl Iterator<Item = (&PartitionIndex, &Arc<PartitionRegistration>)> {
    let partitions = topic.partitions.iter();
    partitions.filter(|(_, it)| !it.eligible_leaders.is_empty() && !it.has_exhausted_epoch())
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
