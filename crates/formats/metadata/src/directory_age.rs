//! The internal settings that say whether a broker's log directories may be old copies.

use types::{BrokerEpoch, BrokerId, IncarnationId, Timestamp};

use crate::{BrokerRegistration, ConfigResource, Image, Record};

/// The age of a broker's log directories at its latest start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DirectoryAge {
    /// They are those of the previous run, although a crash may have lost unflushed records.
    Current,
    /// They may have been restored from a backup.
    Restored,
    /// They are an older copy, but no restore is known. The newer copy has this broker epoch.
    Outdated(BrokerEpoch),
    /// They were outdated, but the broker has joined all its ISRs since.
    CaughtUp(BrokerEpoch),
}

impl DirectoryAge {
    #[must_use]
    pub fn is_current(self) -> bool {
        matches!(self, Self::Current | Self::CaughtUp(_))
    }

    #[must_use]
    pub fn is_outdated(self) -> bool {
        matches!(self, Self::Outdated(_))
    }

    /// Returns the epoch of the newer directories, if the broker has started without them.
    #[must_use]
    pub fn newer_epoch(self) -> Option<BrokerEpoch> {
        match self {
            Self::Outdated(epoch) | Self::CaughtUp(epoch) => Some(epoch),
            Self::Current | Self::Restored => None,
        }
    }
}

fn age_key(broker: BrokerId) -> String {
    format!("highwater.history.directories.{broker}")
}

fn time_key(broker: BrokerId) -> String {
    format!("highwater.history.restored.time.{broker}")
}

fn run_key(broker: BrokerId) -> String {
    format!("highwater.history.run.{broker}")
}

fn incarnation_key(broker: BrokerId) -> String {
    format!("highwater.history.incarnation.{broker}")
}

fn shutdown_key(broker: BrokerId) -> String {
    format!("highwater.history.shutdown.{broker}")
}

/// Returns the record that sets [`Image::restore_time`].
#[must_use]
pub fn restore_time_record(broker: BrokerId, time: Timestamp) -> Record {
    ConfigResource::internal().record(&time_key(broker), Some(time.0.to_string()))
}

impl Image {
    #[must_use]
    pub fn directory_age(&self, broker: BrokerId) -> DirectoryAge {
        let Some(value) = self.internal_value(&age_key(broker)) else {
            return DirectoryAge::Current;
        };
        match value
            .split_once(' ')
            .map(|(state, epoch)| (state, epoch.parse().map(BrokerEpoch)))
        {
            Some(("outdated", Ok(epoch))) => DirectoryAge::Outdated(epoch),
            Some(("caught-up", Ok(epoch))) => DirectoryAge::CaughtUp(epoch),
            _ => DirectoryAge::Restored,
        }
    }

    /// Returns the record that sets [`Self::directory_age`], unless it is unchanged.
    #[must_use]
    pub fn directory_age_record(&self, broker: BrokerId, age: DirectoryAge) -> Option<Record> {
        let value = match age {
            DirectoryAge::Current => None,
            DirectoryAge::Restored => Some("restored".to_owned()),
            DirectoryAge::Outdated(epoch) => Some(format!("outdated {epoch}")),
            DirectoryAge::CaughtUp(epoch) => Some(format!("caught-up {epoch}")),
        };
        (age != self.directory_age(broker))
            .then(|| ConfigResource::internal().record(&age_key(broker), value))
    }

    /// Returns the latest epoch that a broker is known to have stored in its log directories. Kafka
    /// and earlier releases do not report that, so their registration counts.
    #[must_use]
    pub fn last_run_epoch(&self, broker: &BrokerRegistration) -> BrokerEpoch {
        let reporting = self
            .internal_value(&incarnation_key(broker.id))
            .and_then(|it| it.parse().ok());
        let stored = self.stored_epoch(&run_key(broker.id));
        stored
            .filter(|_| reporting == Some(broker.incarnation_id))
            .unwrap_or(broker.epoch)
    }

    /// Returns the records for the registration of a process that will report its run.
    #[must_use]
    pub fn expected_run_records(
        &self,
        broker: BrokerId,
        incarnation: IncarnationId,
    ) -> Vec<Record> {
        let mut records = vec![
            ConfigResource::internal()
                .record(&incarnation_key(broker), Some(incarnation.to_string())),
        ];
        if let Some(predecessor) = self
            .broker(broker)
            .filter(|it| it.incarnation_id != incarnation)
        {
            records.extend(self.run_records(broker, self.last_run_epoch(predecessor), false));
        }
        records
    }

    /// Returns whether a broker is known to have stored that it began to shut down in `epoch`.
    #[must_use]
    pub fn has_begun_shutdown(&self, broker: BrokerId, epoch: BrokerEpoch) -> bool {
        self.stored_epoch(&shutdown_key(broker)) == Some(epoch)
    }

    /// Returns whether a broker is registered as `incarnation`, and has used its directories since.
    #[must_use]
    pub fn has_run_as(&self, broker: BrokerId, incarnation: IncarnationId) -> bool {
        self.broker(broker).is_some_and(|it| {
            it.incarnation_id == incarnation
                && self.stored_epoch(&run_key(broker)) == Some(it.epoch)
        })
    }

    fn stored_epoch(&self, key: &str) -> Option<BrokerEpoch> {
        self.internal_value(key)?.parse().ok().map(BrokerEpoch)
    }

    /// Returns the records that update [`Self::last_run_epoch`] and [`Self::has_begun_shutdown`].
    pub fn run_records(
        &self,
        broker: BrokerId,
        epoch: BrokerEpoch,
        is_stopping: bool,
    ) -> impl Iterator<Item = Record> {
        // The shutdown of the newer directories is still needed to tell them from their snapshots.
        let is_stopping = is_stopping && !self.directory_age(broker).is_outdated();
        let keys =
            std::iter::once(run_key(broker)).chain(is_stopping.then(|| shutdown_key(broker)));
        keys.filter(move |it| self.stored_epoch(it) != Some(epoch))
            .map(move |it| ConfigResource::internal().record(&it, Some(epoch.to_string())))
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
}
