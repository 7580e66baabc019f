//! Metadata record 22, `RemoveUserScramCredentialRecord`.

use codec::prelude::*;

/// The message `RemoveUserScramCredentialRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct RemoveUserScramCredentialRecord {
    /// `Name`, string, versions 0+.
    pub name: Text,
    /// `Mechanism`, int8, versions 0+.
    pub mechanism: i8,
}

impl Struct for RemoveUserScramCredentialRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.name = reader.text("RemoveUserScramCredentialRecord.Name", true)?;
        value.mechanism = reader.i8("RemoveUserScramCredentialRecord.Mechanism")?;
        reader.skip_tags("RemoveUserScramCredentialRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.text("RemoveUserScramCredentialRecord.Name", true, &self.name)?;
        writer.i8(self.mechanism);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(RemoveUserScramCredentialRecord, 0..=0);
