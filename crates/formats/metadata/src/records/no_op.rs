//! Metadata record 20, `NoOpRecord`.

use codec::prelude::*;

/// The message `NoOpRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct NoOpRecord {}

impl Struct for NoOpRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        reader.skip_tags("NoOpRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(NoOpRecord, 0..=0);
