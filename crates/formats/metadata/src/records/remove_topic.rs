//! Metadata record 9, `RemoveTopicRecord`.

use codec::prelude::*;

/// The message `RemoveTopicRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct RemoveTopicRecord {
    /// `TopicId`, uuid, versions 0+.
    pub topic_id: Uuid,
}

impl Struct for RemoveTopicRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.topic_id = reader.uuid("RemoveTopicRecord.TopicId")?;
        reader.skip_tags("RemoveTopicRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.uuid(self.topic_id);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(RemoveTopicRecord, 0..=0);
