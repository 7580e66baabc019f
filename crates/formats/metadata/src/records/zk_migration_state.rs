//! Metadata record 21, `ZkMigrationStateRecord`.

use codec::prelude::*;

/// The message `ZkMigrationStateRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct ZkMigrationStateRecord {
    /// `ZkMigrationState`, int8, versions 0+.
    pub zk_migration_state: i8,
}

impl Struct for ZkMigrationStateRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.zk_migration_state = reader.i8("ZkMigrationStateRecord.ZkMigrationState")?;
        reader.skip_tags("ZkMigrationStateRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.i8(self.zk_migration_state);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(ZkMigrationStateRecord, 0..=0);
