//! Tracks recently fenced brokers. Topic metadata responses keep listing them for a while, even
//! though they lead no partitions.
//!
//! This works around librdkafka's behavior: if a response omits a broker, the client also drops the
//! leader information for that broker's former partitions, and waits a second before it refreshes
//! them.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::{BrokerRegistration, Delta};
use replicas::locked;
use replicas::runtime::sync::Mutex;
use types::{BrokerEpoch, BrokerId, Instant};

/// The broker epoch and time at which each broker was last fenced. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct RecentlyFenced(Mutex<BTreeMap<BrokerId, (BrokerEpoch, Instant)>>);

impl RecentlyFenced {
    /// Records the brokers that `delta` fences.
    pub(crate) fn record(&self, now: Instant, delta: &Delta) {
        for (id, change) in &delta.brokers {
            let was_active = change.before.as_ref().is_some_and(|before| !before.fenced);
            let fenced = change.after.as_ref().filter(|after| after.fenced);
            if let Some(fenced) = fenced.filter(|_| was_active) {
                locked(&self.0).insert(*id, (fenced.epoch, now));
            }
        }
    }

    /// Returns whether `broker` was fenced less than `limit` ago and has not registered again.
    pub(crate) fn contains(
        &self,
        broker: &BrokerRegistration,
        now: Instant,
        limit: Duration,
    ) -> bool {
        let entry = locked(&self.0).get(&broker.id).copied();
        entry.is_some_and(|(epoch, since)| epoch == broker.epoch && now.since(since) < limit)
    }
}
