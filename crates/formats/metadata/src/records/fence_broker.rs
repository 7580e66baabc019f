//! Metadata record 7, `FenceBrokerRecord`.

use codec::prelude::*;

/// The message `FenceBrokerRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct FenceBrokerRecord {
    /// `Id`, int32, versions 0+.
    pub id: i32,
    /// `Epoch`, int64, versions 0+.
    pub epoch: i64,
}

impl Struct for FenceBrokerRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.id = reader.i32("FenceBrokerRecord.Id")?;
        value.epoch = reader.i64("FenceBrokerRecord.Epoch")?;
        reader.skip_tags("FenceBrokerRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.i32(self.id);
        writer.i64(self.epoch);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(FenceBrokerRecord, 0..=0);
