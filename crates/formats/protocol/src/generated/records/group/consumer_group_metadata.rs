//! Record type 3 of __consumer_offsets.

pub use key::ConsumerGroupMetadataKey;
pub use value::ConsumerGroupMetadataValue;

pub mod key {
    use codec::prelude::*;

    /// The message `ConsumerGroupMetadataKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ConsumerGroupMetadataKey {
        /// `GroupId`, string, versions 0.
        pub group_id: Text,
    }

    impl Struct for ConsumerGroupMetadataKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group_id = reader.text("ConsumerGroupMetadataKey.GroupId", false)?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("ConsumerGroupMetadataKey.GroupId", false, &self.group_id)?;
            Ok(())
        }
    }

    impl_message!(ConsumerGroupMetadataKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `ConsumerGroupMetadataValue`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ConsumerGroupMetadataValue {
        /// `Epoch`, int32, versions 0+.
        pub epoch: i32,
        /// `MetadataHash`, int64, versions 0+, tag 0, default 0.
        pub metadata_hash: i64,
    }

    impl Struct for ConsumerGroupMetadataValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.epoch = reader.i32("ConsumerGroupMetadataValue.Epoch")?;
            let mut tags = reader.tags("ConsumerGroupMetadataValue")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    0 => {
                        value.metadata_hash =
                            reader.i64("ConsumerGroupMetadataValue.MetadataHash")?
                    }
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.epoch);
            let count = writer.begin_tags();
            if self.metadata_hash != 0 {
                let start = writer.begin_tag(&count, 0);
                writer.i64(self.metadata_hash);
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    impl_message!(ConsumerGroupMetadataValue, 0..=0);
}
