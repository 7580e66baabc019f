//! Compact per-topic versions of the broker-wide counters.

use std::collections::BTreeMap;
use std::sync::Arc;

use metrics::SmallCounter;

use crate::partitions::HostedPartition;

/// Maximum number of topics with their own metrics, taken in order of name.
const TOPICS_MAX: usize = 1000;

/// Totals for one topic since this broker began to host its first partition.
#[derive(Debug, Default)]
pub struct TopicCounters {
    /// Bytes appended by producers.
    pub bytes_in: SmallCounter,
    /// Records appended by producers.
    pub messages_in: SmallCounter,
    pub(crate) bytes_out: SmallCounter,
    pub(crate) replication_bytes_in: SmallCounter,
    pub(crate) replication_bytes_out: SmallCounter,
    pub(crate) produce_requests: SmallCounter,
    /// Failed produce requests, counted once per partition.
    pub failed_produce_requests: SmallCounter,
    pub(crate) fetch_requests: SmallCounter,
    pub(crate) failed_fetch_requests: SmallCounter,
}

impl TopicCounters {
    /// Counts one partition of a produce request.
    pub fn count_produce(&self, failed: bool) {
        self.produce_requests.increment();
        self.failed_produce_requests.add(failed.into());
    }

    /// Counts one partition of a fetch response.
    pub fn count_fetch(&self, by_follower: bool, bytes: u64, failed: bool) {
        if by_follower {
            self.replication_bytes_out.add(bytes);
        } else {
            self.fetch_requests.increment();
            self.bytes_out.add(bytes);
        }
        self.failed_fetch_requests.add(failed.into());
    }
}

/// Returns the counters of the first [`TOPICS_MAX`] hosted topics, in order of name.
pub(super) fn by_name(
    partitions: &[Arc<HostedPartition>],
) -> impl Iterator<Item = (&str, &TopicCounters)> {
    let topics = partitions.iter();
    let topics = topics.map(|it| (it.name.topic.as_str(), &**it.counters()));
    let topics: BTreeMap<&str, &TopicCounters> = topics.collect();
    topics.into_iter().take(TOPICS_MAX)
}
