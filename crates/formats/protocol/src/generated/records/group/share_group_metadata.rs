//! Record type 11 of __consumer_offsets.

pub use key::ShareGroupMetadataKey;
pub use value::ShareGroupMetadataValue;

pub mod key {
    use codec::prelude::*;

    /// The message `ShareGroupMetadataKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ShareGroupMetadataKey {
        /// `GroupId`, string, versions 0.
        pub group_id: Text,
    }

    impl Struct for ShareGroupMetadataKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group_id = reader.text("ShareGroupMetadataKey.GroupId", false)?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("ShareGroupMetadataKey.GroupId", false, &self.group_id)?;
            Ok(())
        }
    }

    impl_message!(ShareGroupMetadataKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `ShareGroupMetadataValue`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ShareGroupMetadataValue {
        /// `Epoch`, int32, versions 0+.
        pub epoch: i32,
        /// `MetadataHash`, int64, versions 0+.
        pub metadata_hash: i64,
    }

    impl Struct for ShareGroupMetadataValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.epoch = reader.i32("ShareGroupMetadataValue.Epoch")?;
            value.metadata_hash = reader.i64("ShareGroupMetadataValue.MetadataHash")?;
            reader.skip_tags("ShareGroupMetadataValue")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.epoch);
            writer.i64(self.metadata_hash);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(ShareGroupMetadataValue, 0..=0);
}
