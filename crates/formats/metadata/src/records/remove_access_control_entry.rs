//! Metadata record 19, `RemoveAccessControlEntryRecord`.

use codec::prelude::*;

/// The message `RemoveAccessControlEntryRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct RemoveAccessControlEntryRecord {
    /// `Id`, uuid, versions 0+.
    pub id: Uuid,
}

impl Struct for RemoveAccessControlEntryRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.id = reader.uuid("RemoveAccessControlEntryRecord.Id")?;
        reader.skip_tags("RemoveAccessControlEntryRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.uuid(self.id);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(RemoveAccessControlEntryRecord, 0..=0);
