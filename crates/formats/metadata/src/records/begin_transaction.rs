//! Metadata record 23, `BeginTransactionRecord`.

use codec::prelude::*;

/// The message `BeginTransactionRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct BeginTransactionRecord {
    /// `Name`, string, versions 0+, nullable 0+, tag 0, default null.
    pub name: Option<Text>,
}

impl Struct for BeginTransactionRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        let mut tags = reader.tags("BeginTransactionRecord")?;
        while let Some(tag) = tags.next(reader)? {
            match tag {
                0 => value.name = reader.nullable_text("BeginTransactionRecord.Name", true)?,
                _ => tags.skip(reader)?,
            }
        }
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let count = writer.begin_tags();
        if self.name.is_some() {
            let start = writer.begin_tag(&count, 0);
            writer.nullable_text("BeginTransactionRecord.Name", true, self.name.as_ref())?;
            writer.end_tag(start);
        }

        Ok(())
    }
}

impl_message!(BeginTransactionRecord, 0..=0);
