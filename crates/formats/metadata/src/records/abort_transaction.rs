//! Metadata record 25, `AbortTransactionRecord`.

use codec::prelude::*;

/// The message `AbortTransactionRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct AbortTransactionRecord {
    /// `Reason`, string, versions 0+, nullable 0+, tag 0, default null.
    pub reason: Option<Text>,
}

impl Struct for AbortTransactionRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        let mut tags = reader.tags("AbortTransactionRecord")?;
        while let Some(tag) = tags.next(reader)? {
            match tag {
                0 => value.reason = reader.nullable_text("AbortTransactionRecord.Reason", true)?,
                _ => tags.skip(reader)?,
            }
        }
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let count = writer.begin_tags();
        if self.reason.is_some() {
            let start = writer.begin_tag(&count, 0);
            writer.nullable_text("AbortTransactionRecord.Reason", true, self.reason.as_ref())?;
            writer.end_tag(start);
        }

        Ok(())
    }
}

impl_message!(AbortTransactionRecord, 0..=0);
