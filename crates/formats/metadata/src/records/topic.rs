//! Metadata record 2, `TopicRecord`.

use codec::prelude::*;

/// The message `TopicRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct TopicRecord {
    /// `Name`, string, versions 0+.
    pub name: Text,
    /// `TopicId`, uuid, versions 0+.
    pub topic_id: Uuid,
}

impl Struct for TopicRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.name = reader.text("TopicRecord.Name", true)?;
        value.topic_id = reader.uuid("TopicRecord.TopicId")?;
        reader.skip_tags("TopicRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.text("TopicRecord.Name", true, &self.name)?;
        writer.uuid(self.topic_id);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(TopicRecord, 0..=0);
