//! Metadata record 24, `EndTransactionRecord`.

use codec::prelude::*;

/// The message `EndTransactionRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct EndTransactionRecord {}

impl Struct for EndTransactionRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        reader.skip_tags("EndTransactionRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(EndTransactionRecord, 0..=0);
