//! Metadata record 26, `RemoveDelegationTokenRecord`.

use codec::prelude::*;

/// The message `RemoveDelegationTokenRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct RemoveDelegationTokenRecord {
    /// `TokenId`, string, versions 0+.
    pub token_id: Text,
}

impl Struct for RemoveDelegationTokenRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.token_id = reader.text("RemoveDelegationTokenRecord.TokenId", true)?;
        reader.skip_tags("RemoveDelegationTokenRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.text("RemoveDelegationTokenRecord.TokenId", true, &self.token_id)?;
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(RemoveDelegationTokenRecord, 0..=0);
