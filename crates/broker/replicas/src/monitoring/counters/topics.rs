//! What is counted by topic: the same as for the whole broker, in a few bytes for each topic.

use std::collections::BTreeMap;
use std::sync::Arc;

use metrics::SmallCounter;

use crate::partitions::HostedPartition;

/// Most topics that are reported by name: the first of them.
const TOPICS_MAX: usize = 1000;

/// What happened in the partitions of one topic since the first of them came to this broker.
#[derive(Debug, Default)]
pub struct TopicCounters {
    /// Bytes of the batches that producers wrote.
    pub bytes_in: SmallCounter,
    /// Records in them.
    pub messages_in: SmallCounter,
    pub(crate) bytes_out: SmallCounter,
    pub(crate) replication_bytes_in: SmallCounter,
    pub(crate) replication_bytes_out: SmallCounter,
    pub(crate) produce_requests: SmallCounter,
    /// Partitions in produce requests that failed.
    pub failed_produce_requests: SmallCounter,
    pub(crate) fetch_requests: SmallCounter,
    pub(crate) failed_fetch_requests: SmallCounter,
}

impl TopicCounters {
    /// One more partition in a produce request.
    pub fn produced(&self, failed: bool) {
        self.produce_requests.one();
        self.failed_produce_requests.add(failed.into());
    }

    /// One more partition in the answer to a fetch.
    pub fn fetched(&self, by_follower: bool, bytes: u64, failed: bool) {
        if by_follower {
            self.replication_bytes_out.add(bytes);
        } else {
            self.fetch_requests.one();
            self.bytes_out.add(bytes);
        }
        self.failed_fetch_requests.add(failed.into());
    }
}

/// The counters of hosted partitions, by the names of their topics.
pub(super) fn by_name(
    partitions: &[Arc<HostedPartition>],
) -> impl Iterator<Item = (&str, &TopicCounters)> {
    let named = partitions.iter();
    let named = named.map(|it| (it.name.topic.as_str(), &**it.counters()));
    let named: BTreeMap<&str, &TopicCounters> = named.collect();
    named.into_iter().take(TOPICS_MAX)
}
