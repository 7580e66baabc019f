//! Counts partitions by their state in the metadata.

use std::collections::BTreeMap;

use client::{FailureTolerance, PartitionHealth, TopicState};
use serde_json::{Value, json};

use crate::cli::humanize;

/// The number of partitions in each state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct PartitionCounts {
    pub(super) topics: usize,
    pub(super) partitions: usize,
    pub(super) offline: usize,
    pub(super) under_replicated: usize,
    pub(super) under_min_in_sync: usize,
    at_min_in_sync: usize,
    pub(super) failure_tolerance: Option<FailureTolerance>,
}

impl PartitionCounts {
    // RENAME of from_topics
    pub(super) fn of(topics: &[TopicState], minima: &BTreeMap<String, usize>) -> Self {
        let all: Vec<PartitionHealth<'_>> = topics
            .iter()
            .flat_map(|topic| {
                let min_in_sync = minima.get(&topic.name).copied().unwrap_or(1);
                let health = move |partition| PartitionHealth {
                    partition,
                    min_in_sync,
                };
                topic.partitions.iter().map(health)
            })
            .collect();
        let count =
            |is: &dyn Fn(PartitionHealth<'_>) -> bool| all.iter().filter(|it| is(**it)).count();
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

    pub(super) fn as_json(self) -> Value {
        json!({
            "topics": self.topics,
            "partitions": self.partitions,
            "partitions_without_leader": self.offline,
            "partitions_under_replicated": self.under_replicated,
            "partitions_under_min_isr": self.under_min_in_sync,
            "partitions_at_min_isr": self.at_min_in_sync,
        })
    }
}

/// Returns a phrase for each degraded state that has partitions.
pub(super) fn degraded_states(tally: PartitionCounts) -> Vec<String> {
    let counts = [
        (tally.offline, "without a leader"),
        (tally.under_min_in_sync, "under min ISR"),
        (tally.at_min_in_sync, "at min ISR"),
        (tally.under_replicated, "under-replicated"),
    ];
    counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{} {what}", humanize::count(*count, "partition")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::cluster::tests::topics;

    #[test]
    fn partitions_are_counted_by_state() {
        let minima = BTreeMap::from([("a".to_owned(), 2), ("b".to_owned(), 2)]);
        let tally = PartitionCounts::of(&topics(), &minima);
        assert_eq!((tally.topics, tally.partitions), (2, 3));
        assert_eq!((tally.offline, tally.under_replicated), (1, 2));
        assert_eq!((tally.under_min_in_sync, tally.at_min_in_sync), (1, 1));
        assert_eq!(
            degraded_states(tally).join(", "),
            "1 partition without a leader, 1 partition under min ISR, 1 partition at min ISR, 2 \
             partitions under-replicated"
        );
        assert_eq!(degraded_states(PartitionCounts::of(&[], &minima)), [""; 0]);
    }
}
// RENAME all minima min_isr_by_topic
// RENAME all what state
// RENAME all is predicate
// RENAME all tally partition_counts
