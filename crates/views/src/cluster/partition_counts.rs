//! Counts partitions by their state in the metadata.

use std::collections::BTreeMap;

use client::{FailureTolerance, PartitionHealth, TopicState};
use schemars::JsonSchema;
use serde::Serialize;

use crate::humanize;

/// The number of partitions in each state.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct PartitionCounts {
    pub topics: usize,
    pub partitions: usize,
    #[serde(rename = "partitions_without_leader")]
    pub offline: usize,
    #[serde(rename = "partitions_under_replicated")]
    pub under_replicated: usize,
    #[serde(rename = "partitions_under_min_isr")]
    pub under_min_in_sync: usize,
    #[serde(rename = "partitions_at_min_isr")]
    pub at_min_in_sync: usize,
    #[serde(skip)]
    pub(super) failure_tolerance: Option<FailureTolerance>,
}

impl PartitionCounts {
    pub fn from_topics(topics: &[TopicState], min_isr_by_topic: &BTreeMap<String, usize>) -> Self {
        let all: Vec<PartitionHealth<'_>> = topics
            .iter()
            .flat_map(|topic| {
                let min_in_sync = min_isr_by_topic.get(&topic.name).copied().unwrap_or(1);
                let health = move |partition| PartitionHealth {
                    partition,
                    min_in_sync,
                };
                topic.partitions.iter().map(health)
            })
            .collect();
        let count = |predicate: &dyn Fn(PartitionHealth<'_>) -> bool| {
            all.iter().filter(|it| predicate(**it)).count()
        };
        Self {
            topics: topics.len(),
            partitions: all.len(),
            offline: count(&|it| it.is_offline()),
            under_replicated: count(&|it| it.is_under_replicated()),
            under_min_in_sync: count(&|it| it.is_under_min_in_sync()),
            // Exclude fully replicated partitions, such as those with one replica, which are always
            // at min ISR.
            at_min_in_sync: count(&|it| it.is_at_min_in_sync() && it.is_under_replicated()),
            failure_tolerance: FailureTolerance::minimum(
                all.iter().map(|it| it.failure_tolerance()),
            ),
        }
    }
}

/// Returns a phrase for each degraded state that has partitions.
pub fn degraded_states(partition_counts: PartitionCounts) -> Vec<String> {
    let counts = [
        (partition_counts.offline, "without a leader"),
        (partition_counts.under_min_in_sync, "under min ISR"),
        (partition_counts.at_min_in_sync, "at min ISR"),
        (partition_counts.under_replicated, "under-replicated"),
    ];
    counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, state)| format!("{} {state}", humanize::count(*count, "partition")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::topics;

    #[test]
    fn partitions_are_counted_by_state() {
        let min_isr_by_topic = BTreeMap::from([("a".to_owned(), 2), ("b".to_owned(), 2)]);
        let partition_counts = PartitionCounts::from_topics(&topics(), &min_isr_by_topic);
        assert_eq!(
            (partition_counts.topics, partition_counts.partitions),
            (2, 3)
        );
        assert_eq!(
            (partition_counts.offline, partition_counts.under_replicated),
            (1, 2)
        );
        assert_eq!(
            (
                partition_counts.under_min_in_sync,
                partition_counts.at_min_in_sync
            ),
            (1, 1)
        );
        assert_eq!(
            degraded_states(partition_counts).join(", "),
            "1 partition without a leader, 1 partition under min ISR, 1 partition at min ISR, 2 \
             partitions under-replicated"
        );
        assert_eq!(
            degraded_states(PartitionCounts::from_topics(&[], &min_isr_by_topic)),
            [""; 0]
        );
    }
}
