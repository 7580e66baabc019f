//! Metadata record 29, `UnregisterControllerRecord`.

use codec::prelude::*;

/// The message `UnregisterControllerRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct UnregisterControllerRecord {
    /// `ControllerId`, int32, versions 0+.
    pub controller_id: i32,
}

impl Struct for UnregisterControllerRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.controller_id = reader.i32("UnregisterControllerRecord.ControllerId")?;
        reader.skip_tags("UnregisterControllerRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.i32(self.controller_id);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(UnregisterControllerRecord, 0..=0);
