//! Metadata record 1, `UnregisterBrokerRecord`.

use codec::prelude::*;

/// The message `UnregisterBrokerRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct UnregisterBrokerRecord {
    /// `BrokerId`, int32, versions 0+.
    pub broker_id: i32,
    /// `BrokerEpoch`, int64, versions 0+.
    pub broker_epoch: i64,
}

impl Struct for UnregisterBrokerRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.broker_id = reader.i32("UnregisterBrokerRecord.BrokerId")?;
        value.broker_epoch = reader.i64("UnregisterBrokerRecord.BrokerEpoch")?;
        reader.skip_tags("UnregisterBrokerRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.i32(self.broker_id);
        writer.i64(self.broker_epoch);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(UnregisterBrokerRecord, 0..=0);
