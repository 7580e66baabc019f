//! Metadata record 28, `ClearElrRecord`.

use codec::prelude::*;

/// The message `ClearElrRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct ClearElrRecord {
    /// `TopicName`, string, versions 0+.
    pub topic_name: Text,
}

impl Struct for ClearElrRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.topic_name = reader.text("ClearElrRecord.TopicName", true)?;
        reader.skip_tags("ClearElrRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.text("ClearElrRecord.TopicName", true, &self.topic_name)?;
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(ClearElrRecord, 0..=0);
