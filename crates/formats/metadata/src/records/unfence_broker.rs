//! Metadata record 8, `UnfenceBrokerRecord`.

use codec::prelude::*;

/// The message `UnfenceBrokerRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct UnfenceBrokerRecord {
    /// `Id`, int32, versions 0+.
    pub id: i32,
    /// `Epoch`, int64, versions 0+.
    pub epoch: i64,
}

impl Struct for UnfenceBrokerRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.id = reader.i32("UnfenceBrokerRecord.Id")?;
        value.epoch = reader.i64("UnfenceBrokerRecord.Epoch")?;
        reader.skip_tags("UnfenceBrokerRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.i32(self.id);
        writer.i64(self.epoch);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(UnfenceBrokerRecord, 0..=0);
