//! Remembers which consumers a quota has recently throttled, to explain their lag.

use std::collections::BTreeMap;
use std::time::Duration;

use lag_core::{ThrottleQuota, ThrottledClient};
use quota_core::ClientName;
use types::Instant;

/// How long a consumer is remembered after its throttle time has ended.
const RETENTION: Duration = Duration::from_secs(60);
/// Further consumers are not recorded, because clients choose their own IDs.
const CONSUMERS_MAX: usize = 1000;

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

/// The latest throttling of each consumer, by user and client ID.
#[derive(Debug, Default)]
pub(super) struct ThrottledConsumers(BTreeMap<(String, String), Throttling>);

impl ThrottledConsumers {
    pub(super) fn record(&mut self, client: ClientName<'_>, throttling: Throttling) {
        let key = (client.user.to_owned(), client.client_id.to_owned());
        if !self.0.contains_key(&key) {
            self.0.retain(|_, other| other.is_recent(throttling.since));
            if self.0.len() >= CONSUMERS_MAX {
                return;
            }
        }
        self.0.insert(key, throttling);
    }

    pub(super) fn recent(&self, now: Instant) -> Vec<ThrottledClient> {
        let recent = self.0.iter().filter(|(_, latest)| latest.is_recent(now));
        let clients = recent.map(|((user, client_id), latest)| ThrottledClient {
            user: user.clone(),
            client_id: client_id.clone(),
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
                Throttling { quota, since, time },
            );
            consumers.recent(since).len()
        };
        for number in 0..CONSUMERS_MAX {
            throttle(&number.to_string(), Instant(0));
        }
        assert_eq!(throttle("late", Instant(0) + time), CONSUMERS_MAX);
        assert_eq!(throttle("late", Instant(0) + time + RETENTION), 1);
    }
}
