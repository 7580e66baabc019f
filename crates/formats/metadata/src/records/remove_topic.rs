//! Metadata record 9, `RemoveTopicRecord`.

use codec::prelude::*;

/// The message `RemoveTopicRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct RemoveTopicRecord {
    /// `TopicId`, uuid, versions 0+.
    pub topic_id: Uuid,
    /// `SetsLogsAside`, bool, versions 0+, tag 18519.
    pub sets_logs_aside: bool,
}

impl Struct for RemoveTopicRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.topic_id = reader.uuid("RemoveTopicRecord.TopicId")?;
        let mut tags = reader.tags("RemoveTopicRecord")?;
        while let Some(tag) = tags.next(reader)? {
            match tag {
                18519 => value.sets_logs_aside = reader.bool("RemoveTopicRecord.SetsLogsAside")?,
                _ => tags.skip(reader)?,
            }
        }
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.uuid(self.topic_id);
        let count = writer.begin_tags();
        if self.sets_logs_aside {
            let start = writer.begin_tag(&count, 18519);
            writer.bool(self.sets_logs_aside);
            writer.end_tag(start);
        }

        Ok(())
    }
}

impl_message!(RemoveTopicRecord, 0..=0);
