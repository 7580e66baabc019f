//! The internal settings that name the brokers whose files may be outdated.

use std::collections::{BTreeMap, BTreeSet};

use types::{BrokerEpoch, BrokerId, Timestamp};

use crate::{ConfigResource, Image, Record};

/// Broker IDs, separated by spaces.
const RESTORED_KEY: &str = "highwater.history.restored.brokers";
/// Entries of the form `ID:BROKER_EPOCH`, separated by spaces.
const OUTDATED_KEY: &str = "highwater.history.outdated.brokers";

fn time_key(broker: BrokerId) -> String {
    format!("highwater.history.restored.time.{broker}")
}

/// Returns the record that sets [`Image::restore_time`].
#[must_use]
pub fn restore_time_record(broker: BrokerId, time: Timestamp) -> Record {
    ConfigResource::internal().record(&time_key(broker), Some(time.0.to_string()))
}

impl Image {
    /// Returns the brokers whose logs may have been restored from a backup when they last started.
    #[must_use]
    pub fn restored_brokers(&self) -> BTreeSet<BrokerId> {
        self.list(RESTORED_KEY)
            .filter_map(|id| id.parse().ok().map(BrokerId))
            .collect()
    }

    /// Returns the record that sets [`Self::restored_brokers`], unless they are unchanged.
    #[must_use]
    pub fn restored_brokers_record(&self, brokers: &BTreeSet<BrokerId>) -> Option<Record> {
        self.list_record(RESTORED_KEY, brokers.iter().map(ToString::to_string))
    }

    /// Returns the brokers that have started with an older copy of their log directories, although
    /// no restore is known. Each has the broker epoch that the newer copy would report.
    #[must_use]
    pub fn outdated_brokers(&self) -> BTreeMap<BrokerId, BrokerEpoch> {
        let entries = self.list(OUTDATED_KEY).filter_map(|entry| {
            let (id, epoch) = entry.split_once(':')?;
            Some((BrokerId(id.parse().ok()?), BrokerEpoch(epoch.parse().ok()?)))
        });
        entries.collect()
    }

    /// Returns the record that sets [`Self::outdated_brokers`], unless they are unchanged.
    #[must_use]
    pub fn outdated_brokers_record(
        &self,
        brokers: &BTreeMap<BrokerId, BrokerEpoch>,
    ) -> Option<Record> {
        self.list_record(
            OUTDATED_KEY,
            brokers
                .iter()
                .map(|(id, epoch)| format!("{id}:{}", epoch.0)),
        )
    }

    /// Returns when the logs of a broker may last have been restored, or `NONE`.
    #[must_use]
    pub fn restore_time(&self, broker: BrokerId) -> Timestamp {
        let stored = self
            .internal_value(&time_key(broker))
            .and_then(|it| it.parse().ok());
        stored
            .map_or(Timestamp::NONE, Timestamp)
            .max(self.last_rollback_time())
    }

    fn list(&self, key: &str) -> impl Iterator<Item = &str> {
        self.internal_value(key).unwrap_or_default().split(' ')
    }

    fn list_record(&self, key: &str, entries: impl Iterator<Item = String>) -> Option<Record> {
        let value = Some(Vec::from_iter(entries).join(" ")).filter(|it| !it.is_empty());
        (value.as_deref() != self.internal_value(key))
            .then(|| ConfigResource::internal().record(key, value))
    }
}
