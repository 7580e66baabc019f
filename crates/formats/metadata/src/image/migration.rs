//! The progress of a migration from ZooKeeper, as the quorum's metadata log records it.

use crate::records::{Record, ZkMigrationStateRecord};

/// The values of Kafka's `ZkMigrationState`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MigrationState {
    /// The cluster never used ZooKeeper, or the log is empty.
    None = 0,
    /// The quorum owns the metadata, but can still return it to ZooKeeper.
    Migrated = 1,
    /// ZooKeeper still owns the metadata. The log has only its users and ACLs.
    Prepared = 2,
    /// The quorum owns the metadata permanently.
    Finalized = 3,
    /// The quorum has given up the metadata in a rollback, and never becomes active again.
    Abandoned = 4,
}

impl MigrationState {
    pub(crate) fn from_code(code: i8) -> Self {
        let known = [
            Self::Migrated,
            Self::Prepared,
            Self::Finalized,
            Self::Abandoned,
        ];
        let state = known.into_iter().find(|it| *it as i8 == code);
        state.unwrap_or(Self::None)
    }

    /// Returns whether the log contains a complete copy of the metadata from ZooKeeper.
    #[must_use]
    pub fn has_copy(self) -> bool {
        matches!(self, Self::Migrated | Self::Finalized | Self::Abandoned)
    }

    #[must_use]
    pub fn to_record(self) -> Record {
        let zk_migration_state = self as i8;
        ZkMigrationStateRecord { zk_migration_state }.into()
    }
}
