//! The internal settings that say whether a broker's log directories may be old copies.

use types::{BrokerEpoch, BrokerId, Timestamp};

use crate::{ConfigResource, Image, Record};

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

    /// Returns whether a broker is known to have written its shutdown marker in `epoch`.
    #[must_use]
    pub fn has_shutdown_marker(&self, broker: BrokerId, epoch: BrokerEpoch) -> bool {
        self.internal_value(&shutdown_key(broker))
            .is_some_and(|it| it.parse() == Ok(epoch.0))
    }

    /// Returns the record that sets [`Self::has_shutdown_marker`], if one is needed. An outdated
    /// broker keeps the epoch of its newer directories.
    #[must_use]
    pub fn shutdown_marker_record(&self, broker: BrokerId, epoch: BrokerEpoch) -> Option<Record> {
        (!self.has_shutdown_marker(broker, epoch) && !self.directory_age(broker).is_outdated())
            .then(|| {
                ConfigResource::internal().record(&shutdown_key(broker), Some(epoch.to_string()))
            })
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
