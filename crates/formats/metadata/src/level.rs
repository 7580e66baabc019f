//! Levels of `metadata.version`: which records and fields each of them allows.

use std::fmt;

use crate::image::{Image, METADATA_VERSION};
use crate::records::{BrokerRegistrationChangeRecord, PartitionChangeRecord, Record};

/// A level of `metadata.version`: every node of the cluster can read the records that it allows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Level(pub i16);

/// Levels that added records or fields, as in Kafka's `MetadataVersion`. A downgrade below one of
/// them would lose what they hold.
const CHANGES_OF_METADATA: [Level; 10] = [
    ZOOKEEPER_MIGRATION,
    Level::SCRAM,
    Level::TRANSACTIONS,
    Level::DELEGATION_TOKENS,
    CONTROLLER_REGISTRATION,
    DIRECTORIES,
    Level::ELIGIBLE_LEADERS,
    CORDONED_DIRECTORIES,
    // ACLs for ranges of addresses.
    Level(32),
    Level::CONTROLLER_REMOVAL,
];
const ZOOKEEPER_MIGRATION: Level = Level(8);
const CONTROLLER_REGISTRATION: Level = Level(15);
const DIRECTORIES: Level = Level(17);
const CORDONED_DIRECTORIES: Level = Level(30);

impl Level {
    /// The oldest level whose records are read: Kafka's 3.3-IV3.
    pub const OLDEST: Self = Self(7);
    /// The newest level whose records are written: Kafka's 4.4-IV2.
    pub const LATEST: Self = Self(33);
    /// The first level at which credentials for SCRAM can be recorded (KIP-900).
    pub const SCRAM: Self = Self(11);
    /// The first level at which the metadata log may hold transactions (KIP-868).
    pub const TRANSACTIONS: Self = Self(13);
    /// The first level at which delegation tokens can be recorded (KIP-900).
    pub const DELEGATION_TOKENS: Self = Self(14);
    /// The first level at which eligible leader replicas can be recorded (KIP-966).
    pub const ELIGIBLE_LEADERS: Self = Self(23);
    /// The first level at which controllers can be unregistered (KIP-1312).
    pub const CONTROLLER_REMOVAL: Self = Self(33);

    /// Whether a downgrade to `lower` would lose metadata that this level allows.
    #[must_use]
    pub fn loses_metadata_at(self, lower: Self) -> bool {
        let mut changes = CHANGES_OF_METADATA.iter();
        changes.any(|change| lower < *change && *change <= self)
    }

    /// The level that introduced the kind of a record.
    fn introduced(record: &Record) -> Self {
        match record {
            Record::ZkMigrationState(_) => ZOOKEEPER_MIGRATION,
            Record::UserScramCredential(_) | Record::RemoveUserScramCredential(_) => Self::SCRAM,
            Record::BeginTransaction(_)
            | Record::EndTransaction(_)
            | Record::AbortTransaction(_) => Self::TRANSACTIONS,
            Record::DelegationToken(_) | Record::RemoveDelegationToken(_) => {
                Self::DELEGATION_TOKENS
            }
            Record::RegisterController(_) => CONTROLLER_REGISTRATION,
            Record::ClearElr(_) => Self::ELIGIBLE_LEADERS,
            Record::UnregisterController(_) => Self::CONTROLLER_REMOVAL,
            _ => Self::OLDEST,
        }
    }

    /// The record without the fields that later levels introduced; none where nothing is left of it.
    #[must_use]
    pub fn restrict(self, mut record: Record) -> Option<Record> {
        if self >= CORDONED_DIRECTORIES {
            return (self >= Self::introduced(&record)).then_some(record);
        }
        match &mut record {
            Record::RegisterBroker(broker) => {
                broker.cordoned_log_dirs = None;
                if self < DIRECTORIES {
                    broker.log_dirs.clear();
                }
                broker.is_migrating_zk_broker &= self >= ZOOKEEPER_MIGRATION;
            }
            Record::BrokerRegistrationChange(change) => {
                change.cordoned_log_dirs = None;
                if self < DIRECTORIES {
                    change.log_dirs.clear();
                }
                let nothing = BrokerRegistrationChangeRecord {
                    broker_id: change.broker_id,
                    broker_epoch: change.broker_epoch,
                    ..BrokerRegistrationChangeRecord::default()
                };
                if *change == nothing {
                    return None;
                }
            }
            Record::Partition(partition) => {
                if self < Self::ELIGIBLE_LEADERS {
                    partition.eligible_leader_replicas = None;
                    partition.last_known_elr = None;
                }
                if self < DIRECTORIES {
                    partition.directories.clear();
                }
            }
            Record::PartitionChange(change) => {
                if self < Self::ELIGIBLE_LEADERS {
                    change.eligible_leader_replicas = None;
                    change.last_known_elr = None;
                }
                if self < DIRECTORIES {
                    change.directories = None;
                }
                let nothing = PartitionChangeRecord {
                    partition_id: change.partition_id,
                    topic_id: change.topic_id,
                    ..PartitionChangeRecord::default()
                };
                if *change == nothing {
                    return None;
                }
            }
            _ => {}
        }
        (self >= Self::introduced(&record)).then_some(record)
    }

    /// [`Level::restrict`] for records that follow each other: a new level counts from its own record on.
    #[must_use]
    pub fn restrict_all(mut self, records: Vec<Record>) -> Vec<Record> {
        let restricted = records.into_iter().filter_map(|record| {
            if let Record::FeatureLevel(feature) = &record
                && feature.name.as_str() == METADATA_VERSION
            {
                self = Self(feature.feature_level);
            }
            self.restrict(record)
        });
        restricted.collect()
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Image {
    /// The finalized level of `metadata.version`; none in an image without content.
    #[must_use]
    pub fn finalized_level(&self) -> Option<Level> {
        self.features.get(METADATA_VERSION).copied().map(Level)
    }

    /// The level at which records are written.
    #[must_use]
    pub fn level(&self) -> Level {
        self.finalized_level().unwrap_or(Level::LATEST)
    }
}
