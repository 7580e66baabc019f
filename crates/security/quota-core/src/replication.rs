//! Quotas of replication: `kafka-reassign-partitions --throttle` holds new replicas back with them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use types::{BrokerId, Instant, PartitionIndex, TopicId};

use crate::rate::{Rate, Windows};

/// The replicas of a topic on one broker that are throttled.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ThrottledReplicas {
    /// All of them.
    All,
    /// Those of these partitions.
    Of(BTreeSet<PartitionIndex>),
}

impl ThrottledReplicas {
    /// Reads `*`, or a list of `partition:broker`.
    #[must_use]
    pub fn read(text: &str, broker: BrokerId) -> Self {
        if text.trim() == "*" {
            return Self::All;
        }
        let replicas = text.split(',').filter_map(|replica| {
            let (partition, of) = replica.trim().split_once(':')?;
            let is_here = of.parse() == Ok(broker.0);
            let partition = partition.parse().ok().filter(|_| is_here)?;
            Some(PartitionIndex(partition))
        });
        Self::Of(replicas.collect())
    }

    fn contains(&self, partition: PartitionIndex) -> bool {
        match self {
            Self::All => true,
            Self::Of(partitions) => partitions.contains(&partition),
        }
    }
}

/// How fast throttled replicas are replicated, all of a broker together: as leaders, or as followers.
#[derive(Clone, Debug, Default)]
pub struct ReplicationQuota {
    windows: Windows,
    /// Bytes per second.
    limit: f64,
    throttled: BTreeMap<TopicId, ThrottledReplicas>,
    rate: Rate,
}

impl ReplicationQuota {
    /// Replaces the limit, and for whom it is. What was replicated before stays known.
    pub fn set(
        &mut self,
        windows: Windows,
        limit: f64,
        throttled: BTreeMap<TopicId, ThrottledReplicas>,
    ) {
        self.windows = windows;
        self.limit = limit;
        self.throttled = throttled;
    }

    /// Whether a replica is throttled.
    #[must_use]
    pub fn is_throttled(&self, topic: TopicId, partition: PartitionIndex) -> bool {
        let of_topic = self.throttled.get(&topic);
        of_topic.is_some_and(|replicas| replicas.contains(partition))
    }

    /// Notes that a throttled replica was replicated.
    pub fn record(&mut self, bytes: u64, now: Instant) {
        #[allow(clippy::cast_precision_loss, reason = "a rate need not be exact")]
        self.rate.record(self.windows, bytes as f64, now);
    }

    /// For how long no throttled replica may be replicated.
    pub fn throttle_time(&mut self, now: Instant) -> Duration {
        self.rate
            .throttle_time_of_use(self.windows, self.limit, now)
    }
}
