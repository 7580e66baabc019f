//! Brokers that were fenced a moment ago. Answers about topics go on listing them for a while, though they lead nothing.
//!
//! librdkafka forgets a broker that an answer leaves out, and with it who leads the partitions that it is just moving away from
//! there. It then asks for their leaders again only a second later.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::{BrokerRegistration, Delta};
use replicas::locked;
use replicas::runtime::sync::Mutex;
use types::{BrokerEpoch, BrokerId, Instant};

/// When brokers were fenced, and under which registration. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct FencedLately(Mutex<BTreeMap<BrokerId, (BrokerEpoch, Instant)>>);

impl FencedLately {
    /// Notes who is fenced now and was not before.
    pub(crate) fn note(&self, now: Instant, delta: &Delta) {
        for (id, change) in &delta.brokers {
            let was_active = change.before.as_ref().is_some_and(|before| !before.fenced);
            let fenced = change.after.as_ref().filter(|after| after.fenced);
            if let Some(fenced) = fenced.filter(|_| was_active) {
                locked(&self.0).insert(*id, (fenced.epoch, now));
            }
        }
    }

    /// Whether a fenced broker has been so for less than `limit`, and has not registered again since.
    pub(crate) fn has(&self, broker: &BrokerRegistration, now: Instant, limit: Duration) -> bool {
        let known = locked(&self.0).get(&broker.id).copied();
        known.is_some_and(|(epoch, since)| epoch == broker.epoch && now.since(since) < limit)
    }
}
