//! Broker-wide counters, and the export of replica metrics.
//!
//! Incrementing a counter acquires no lock. An export briefly locks each partition in turn.

mod partitions;
mod topics;

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::{Image, PartitionRegistration};
use metrics::{Counter, Exposition, Metric, SmallCounter, metric};
use protocol::ApiKey;

use crate::Replicas;
use crate::partitions::HostedPartition;
use partitions::PartitionMetrics;
pub use topics::TopicCounters;

/// Totals since the broker started.
#[derive(Debug)]
pub struct Counters {
    requests: BTreeMap<ApiKey, Counter>,
    pub follower_fetches: Counter,
    pub consumer_fetches: Counter,
    /// Bytes appended by producers.
    pub bytes_in: Counter,
    /// Records appended by producers.
    pub messages_in: Counter,
    /// Bytes sent to consumers.
    pub bytes_out: Counter,
    pub(crate) replication_bytes_in: Counter,
    /// Bytes sent to followers.
    pub replication_bytes_out: Counter,
    /// Produce requests, counted once per partition.
    pub produce_requests: Counter,
    /// Failed produce requests, counted once per partition.
    pub failed_produce_requests: Counter,
    /// Consumer fetches, counted once per partition.
    pub fetch_requests: Counter,
    /// Failed fetches, counted once per partition.
    pub failed_fetch_requests: Counter,
    pub(crate) failed_isr_updates: Counter,
    isr_shrinks: Counter,
    isr_expands: Counter,
}

impl Counters {
    /// Creates zeroed counters for the supported `apis`.
    pub fn new(apis: impl Iterator<Item = ApiKey>) -> Self {
        Self {
            requests: apis.map(|api| (api, Counter::default())).collect(),
            follower_fetches: Counter::default(),
            consumer_fetches: Counter::default(),
            bytes_in: Counter::default(),
            messages_in: Counter::default(),
            bytes_out: Counter::default(),
            replication_bytes_in: Counter::default(),
            replication_bytes_out: Counter::default(),
            produce_requests: Counter::default(),
            failed_produce_requests: Counter::default(),
            fetch_requests: Counter::default(),
            failed_fetch_requests: Counter::default(),
            failed_isr_updates: Counter::default(),
            isr_shrinks: Counter::default(),
            isr_expands: Counter::default(),
        }
    }
}

impl Counters {
    /// Counts a request, if its API is supported.
    pub fn count_request(&self, api: ApiKey) {
        if let Some(counter) = self.requests.get(&api) {
            counter.increment();
        }
    }

    /// Counts an ISR change in a partition that this broker leads, whichever node initiated it.
    pub(crate) fn count_isr_change(
        &self,
        before: &PartitionRegistration,
        after: &PartitionRegistration,
    ) {
        let lacks = |registration: &PartitionRegistration, other: &PartitionRegistration| {
            let mut members = other.in_sync.iter();
            members.any(|member| !registration.in_sync.contains(member))
        };
        if lacks(after, before) {
            self.isr_shrinks.increment();
        }
        if lacks(before, after) {
            self.isr_expands.increment();
        }
    }

    pub fn expose(&self, text: &mut Exposition, partitions: &[Arc<HostedPartition>]) {
        text.value(&metric::ISR_SHRINKS, self.isr_shrinks.sum());
        text.value(&metric::ISR_EXPANDS, self.isr_expands.sum());
        text.value(&metric::FAILED_ISR_UPDATES, self.failed_isr_updates.sum());
        type TopicCounterFn = fn(&TopicCounters) -> &SmallCounter;
        let by_topic: [(&'static Metric, &Counter, TopicCounterFn); 9] = [
            (&metric::BYTES_IN, &self.bytes_in, |it| &it.bytes_in),
            (&metric::MESSAGES_IN, &self.messages_in, |it| {
                &it.messages_in
            }),
            (&metric::BYTES_OUT, &self.bytes_out, |it| &it.bytes_out),
            (
                &metric::REPLICATION_BYTES_IN,
                &self.replication_bytes_in,
                |it| &it.replication_bytes_in,
            ),
            (
                &metric::REPLICATION_BYTES_OUT,
                &self.replication_bytes_out,
                |it| &it.replication_bytes_out,
            ),
            (&metric::PRODUCE_REQUESTS, &self.produce_requests, |it| {
                &it.produce_requests
            }),
            (
                &metric::FAILED_PRODUCE_REQUESTS,
                &self.failed_produce_requests,
                |it| &it.failed_produce_requests,
            ),
            (&metric::FETCH_REQUESTS, &self.fetch_requests, |it| {
                &it.fetch_requests
            }),
            (
                &metric::FAILED_FETCH_REQUESTS,
                &self.failed_fetch_requests,
                |it| &it.failed_fetch_requests,
            ),
        ];
        for (metric, total, topic_counter) in by_topic {
            text.value(metric, total.sum());
            for (topic, counters) in topics::by_name(partitions) {
                text.labelled(metric, &[topic], topic_counter(counters).sum());
            }
        }
        for (api, counter) in &self.requests {
            text.labelled(&metric::REQUESTS, &[api.name()], counter.sum());
        }
        for (name, counter) in [
            ("FetchFollower", &self.follower_fetches),
            ("FetchConsumer", &self.consumer_fetches),
        ] {
            text.labelled(&metric::REQUESTS, &[name], counter.sum());
        }
    }
}

impl Replicas {
    pub fn expose(
        &self,
        text: &mut Exposition,
        partitions: &[Arc<HostedPartition>],
        image: &Image,
    ) {
        PartitionMetrics::collect(partitions, image).expose(text);
        text.value(
            &metric::OFFLINE_REPLICAS,
            self.offline_directories.replica_count(),
        );
        let offline = self.offline_directories.paths().len();
        text.value(&metric::OFFLINE_LOG_DIRECTORIES, offline);
        self.expose_problems(text, image);
        self.expose_losses(text);
        self.expose_space(text);
        self.expose_compaction(text, partitions);
    }
}

#[cfg(test)]
mod tests {
    use types::BrokerId;

    use super::*;

    fn partition_with_isr(members: &[i32]) -> PartitionRegistration {
        PartitionRegistration {
            in_sync: members.iter().copied().map(BrokerId).collect(),
            ..PartitionRegistration::default()
        }
    }

    #[test]
    fn isr_shrinks_and_expansions_are_counted_separately() {
        let counters = Counters::new([ApiKey::Fetch].into_iter());
        let after = |before: &[i32], after: &[i32]| {
            counters.count_isr_change(&partition_with_isr(before), &partition_with_isr(after));
            (counters.isr_shrinks.sum(), counters.isr_expands.sum())
        };
        assert_eq!(after(&[1, 2], &[2, 1]), (0, 0));
        assert_eq!(after(&[1, 2, 3], &[1]), (1, 0));
        assert_eq!(after(&[1], &[1, 2]), (1, 1));
        assert_eq!(after(&[1, 2], &[1, 3]), (2, 2));
    }

    #[test]
    fn requests_are_counted_per_supported_api() {
        let counters = Counters::new([ApiKey::Fetch].into_iter());
        counters.count_request(ApiKey::Fetch);
        counters.count_request(ApiKey::Fetch);
        counters.count_request(ApiKey::Vote);
        let mut text = Exposition::default();
        counters.expose(&mut text, &[]);
        let text = text.finish();
        assert!(
            text.contains("requests_total{request=\"Fetch\"} 2\n"),
            "{text}"
        );
        assert!(!text.contains("Vote"));
    }
}
