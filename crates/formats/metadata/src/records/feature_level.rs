//! Metadata record 12, `FeatureLevelRecord`.

use codec::prelude::*;

/// The message `FeatureLevelRecord`, versions 0.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct FeatureLevelRecord {
    /// `Name`, string, versions 0+.
    pub name: Text,
    /// `FeatureLevel`, int16, versions 0+.
    pub feature_level: i16,
}

impl Struct for FeatureLevelRecord {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        value.name = reader.text("FeatureLevelRecord.Name", true)?;
        value.feature_level = reader.i16("FeatureLevelRecord.FeatureLevel")?;
        reader.skip_tags("FeatureLevelRecord")?;
        Ok(value)
    }

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        writer.text("FeatureLevelRecord.Name", true, &self.name)?;
        writer.i16(self.feature_level);
        writer.empty_tags();
        Ok(())
    }
}

impl_message!(FeatureLevelRecord, 0..=0);
