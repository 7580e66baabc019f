//! Remembers which consumers a quota has recently throttled, to explain their lag.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lag_core::{ThrottleQuota, ThrottledClient};
use quota_core::ClientName;
use types::{Instant, TopicName};

/// How long a consumer is remembered after its throttle time has ended.
const RETENTION: Duration = Duration::from_secs(60);
/// Maximum number of pairs of a consumer and a topic. Further ones are not recorded, because
/// clients choose their own IDs.
const ENTRIES_MAX: usize = 1000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Throttling {
    pub(super) quota: ThrottleQuota,
    pub(super) since: Instant,
    pub(super) time: Duration,
}

impl Throttling {
    fn is_recent(&self, now: Instant) -> bool {
        now < self.since + self.time + RETENTION
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
struct ConsumerKey {
    user: String,
    client_id: String,
    host: String,
    topic: TopicName,
}

/// The latest throttling of each consumer on each topic. Unrelated applications often share a
/// default client ID, so the host and the topic are needed to tell them apart.
#[derive(Debug, Default)]
pub(super) struct ThrottledConsumers(BTreeMap<ConsumerKey, Throttling>);

impl ThrottledConsumers {
    pub(super) fn record(
        &mut self,
        client: ClientName<'_>,
        host: &str,
        topics: BTreeSet<TopicName>,
        throttling: Throttling,
    ) {
        if self.0.len() + topics.len() > ENTRIES_MAX {
            self.0.retain(|_, other| other.is_recent(throttling.since));
        }
        for topic in topics {
            let key = ConsumerKey {
                user: client.user.to_owned(),
                client_id: client.client_id.to_owned(),
                host: host.to_owned(),
                topic,
            };
            if self.0.len() < ENTRIES_MAX || self.0.contains_key(&key) {
                self.0.insert(key, throttling);
            }
        }
    }

    pub(super) fn recent(&self, now: Instant) -> Vec<ThrottledClient> {
        let recent = self.0.iter().filter(|(_, latest)| latest.is_recent(now));
        let clients = recent.map(|(key, latest)| ThrottledClient {
            user: key.user.clone(),
            client_id: key.client_id.clone(),
            host: key.host.clone(),
            topic: key.topic.to_string(),
            quota: latest.quota,
            age: now.since(latest.since),
            throttle_time: latest.time,
        });
        clients.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_table_accepts_new_consumers_once_entries_expire() {
        let mut consumers = ThrottledConsumers::default();
        let time = Duration::from_secs(100);
        let mut throttle = |client_id: &str, since| {
            let (user, quota) = ("alice", ThrottleQuota::FetchBytes);
            consumers.record(
                ClientName { user, client_id },
                "10.0.0.1",
                [TopicName::new("orders").unwrap()].into(),
                Throttling { quota, since, time },
            );
            consumers.recent(since).len()
        };
        for number in 0..ENTRIES_MAX {
            throttle(&number.to_string(), Instant(0));
        }
        assert_eq!(throttle("late", Instant(0) + time), ENTRIES_MAX);
        assert_eq!(throttle("late", Instant(0) + time + RETENTION), 1);
    }
}
