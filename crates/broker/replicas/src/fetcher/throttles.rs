//! Replication that is held back: `leader.replication.throttled.rate`, the same for followers, and the replicas they are for.
//!
//! As in Kafka, replicas that are in sync go on: only those that have to catch up are held back.

use std::collections::BTreeMap;

use metadata::{Delta, Image};
use quota_core::{ReplicationQuota, ThrottledReplicas, Windows};
use types::{BrokerId, Instant, PartitionIndex, TopicId};

use crate::locked;
use crate::runtime::shared::Shared;
use crate::runtime::sync::{AtomicBool, Mutex, Ordering};

const OF_LEADERS: &str = "leader.replication.throttled.replicas";
const OF_FOLLOWERS: &str = "follower.replication.throttled.replicas";

/// The quota of this broker's replicas in one role. A leaf lock.
#[derive(Debug, Default)]
pub struct ReplicationThrottle {
    /// Without throttled replicas, replication costs no lock.
    is_set: AtomicBool,
    quota: Mutex<ReplicationQuota>,
}

/// The quotas of both roles.
#[derive(Debug, Default)]
pub struct ReplicationThrottles {
    /// What followers read here.
    pub leaders: ReplicationThrottle,
    /// What this broker reads from leaders.
    pub(crate) followers: ReplicationThrottle,
}

impl ReplicationThrottles {
    /// Follows the settings of brokers and topics.
    pub fn apply(&self, shared: &Shared, image: &Image, delta: &Delta) {
        let mut changed = delta.configs.values().flatten();
        let is_changed = changed.any(|key| key.contains(".replication.throttled."));
        if !is_changed && !delta.brokers.contains_key(&shared.id) {
            return;
        }
        let config = shared.live_config(image);
        let windows = Windows {
            count: config.quotas.replication.count,
            span: config.quotas.replication.span,
        };
        for (throttle, key, limit) in [
            (&self.leaders, OF_LEADERS, config.replica.leader_rate_max),
            (
                &self.followers,
                OF_FOLLOWERS,
                config.replica.follower_rate_max,
            ),
        ] {
            let topics = image.topics().iter().filter_map(|topic| {
                let set = image.topic_config(topic.name.as_str())?.get(key)?;
                Some((topic.id, ThrottledReplicas::read(set, shared.id)))
            });
            throttle.set(windows, limit, topics.collect());
        }
    }
}

impl ReplicationThrottle {
    fn set(&self, windows: Windows, limit: u64, throttled: BTreeMap<TopicId, ThrottledReplicas>) {
        // The default is no limit.
        let is_set = !throttled.is_empty() && limit < i64::MAX.unsigned_abs();
        #[allow(clippy::cast_precision_loss, reason = "a rate need not be exact")]
        let limit = limit as f64;
        locked(&self.quota).set(windows, limit, throttled);
        self.is_set.store(is_set, Ordering::Relaxed);
    }

    /// Whether a replica gets nothing now.
    pub fn holds_back(&self, topic: TopicId, partition: PartitionIndex, now: Instant) -> bool {
        if !self.is_set.load(Ordering::Relaxed) {
            return false;
        }
        let mut quota = locked(&self.quota);
        quota.is_throttled(topic, partition) && !quota.throttle_time(now).is_zero()
    }

    /// Notes what was replicated, and until when a throttled replica gets nothing more. None if that goes on at once.
    pub fn record(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        bytes: u64,
        now: Instant,
    ) -> Option<Instant> {
        if bytes == 0 || !self.is_set.load(Ordering::Relaxed) {
            return None;
        }
        let mut quota = locked(&self.quota);
        if !quota.is_throttled(topic, partition) {
            return None;
        }
        quota.record(bytes, now);
        let time = quota.throttle_time(now);
        (!time.is_zero()).then(|| now + time)
    }
}

/// Whether a broker has all of a partition that counts.
pub fn is_in_sync(
    image: &Image,
    topic: TopicId,
    partition: PartitionIndex,
    broker: BrokerId,
) -> bool {
    let registered = image.partition(topic, partition);
    registered.is_some_and(|registered| registered.in_sync.contains(&broker))
}
