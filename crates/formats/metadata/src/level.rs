//! The levels of `metadata.version`, and the records and fields that each allows.

use std::fmt;

use crate::image::{Image, METADATA_VERSION};
use crate::records::{BrokerRegistrationChangeRecord, PartitionChangeRecord, Record};

/// A level of `metadata.version`. Every node of the cluster can read the records that the finalized
/// level allows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct MetadataVersion(pub i16);

/// Levels that added records or fields, as in Kafka's `MetadataVersion`. A downgrade below one of
/// them would lose metadata.
const FORMAT_CHANGES: [MetadataVersion; 10] = [
    ZOOKEEPER_MIGRATION,
    MetadataVersion::SCRAM,
    MetadataVersion::TRANSACTIONS,
    MetadataVersion::DELEGATION_TOKENS,
    CONTROLLER_REGISTRATION,
    DIRECTORIES,
    MetadataVersion::ELIGIBLE_LEADERS,
    MetadataVersion::CORDONED_DIRECTORIES,
    // ACLs with CIDR host ranges.
    MetadataVersion(32),
    MetadataVersion::CONTROLLER_REMOVAL,
];
const ZOOKEEPER_MIGRATION: MetadataVersion = MetadataVersion(8);
const CONTROLLER_REGISTRATION: MetadataVersion = MetadataVersion(15);
const DIRECTORIES: MetadataVersion = MetadataVersion(17);

impl MetadataVersion {
    /// Oldest supported level: Kafka's 3.3-IV3.
    pub const OLDEST: Self = Self(7);
    /// Latest supported level: Kafka's 4.4-IV2.
    pub const LATEST: Self = Self(33);
    /// First level that supports SCRAM credentials (KIP-900).
    pub const SCRAM: Self = Self(11);
    /// First level that supports transactions in the metadata log (KIP-868).
    pub const TRANSACTIONS: Self = Self(13);
    /// First level that supports delegation tokens (KIP-900).
    pub const DELEGATION_TOKENS: Self = Self(14);
    /// First level that supports eligible leader replicas (KIP-966).
    pub const ELIGIBLE_LEADERS: Self = Self(23);
    /// First level that supports cordoned log directories (KIP-1066).
    pub const CORDONED_DIRECTORIES: Self = Self(30);
    /// First level that supports unregistering controllers (KIP-1312).
    pub const CONTROLLER_REMOVAL: Self = Self(33);

    /// Returns whether the metadata names the log directory of each replica (KIP-858).
    #[must_use]
    pub fn has_directories(self) -> bool {
        self >= DIRECTORIES
    }

    /// Returns whether a downgrade from this level to `lower` could lose metadata.
    #[must_use]
    pub fn is_lossy_downgrade_to(self, lower: Self) -> bool {
        let mut changes = FORMAT_CHANGES.iter();
        changes.any(|change| lower < *change && *change <= self)
    }

    /// Returns the `metadata.version` that introduced the record's type.
    fn required_for(record: &Record) -> Self {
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

    /// Removes the fields that this metadata version does not support. Returns `None` if it does
    /// not support the record type, or if the remaining record would have no effect.
    #[must_use]
    pub fn restrict(self, mut record: Record) -> Option<Record> {
        if self >= Self::CORDONED_DIRECTORIES {
            return (self >= Self::required_for(&record)).then_some(record);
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
                let no_change = BrokerRegistrationChangeRecord {
                    broker_id: change.broker_id,
                    broker_epoch: change.broker_epoch,
                    ..BrokerRegistrationChangeRecord::default()
                };
                if *change == no_change {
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
                let no_change = PartitionChangeRecord {
                    partition_id: change.partition_id,
                    topic_id: change.topic_id,
                    ..PartitionChangeRecord::default()
                };
                if *change == no_change {
                    return None;
                }
            }
            _ => {}
        }
        (self >= Self::required_for(&record)).then_some(record)
    }

    /// Applies [`MetadataVersion::restrict`] to a sequence of records. A record that sets
    /// `metadata.version` changes the level for itself and all later records.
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

impl fmt::Display for MetadataVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Image {
    /// Returns the finalized `metadata.version`, or `None` for an empty image.
    #[must_use]
    pub fn finalized_level(&self) -> Option<MetadataVersion> {
        self.features
            .get(METADATA_VERSION)
            .copied()
            .map(MetadataVersion)
    }

    /// Returns the `metadata.version` for writing records: the finalized version, or the latest if
    /// none is finalized yet.
    #[must_use]
    pub fn level(&self) -> MetadataVersion {
        self.finalized_level().unwrap_or(MetadataVersion::LATEST)
    }
}
