//! Record type 0 of __consumer_offsets.

pub use key::LegacyOffsetCommitKey;
pub use value::LegacyOffsetCommitValue;

pub mod key {
    use codec::prelude::*;

    /// The message `LegacyOffsetCommitKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct LegacyOffsetCommitKey {
        /// `group`, string, versions 0.
        pub group: Text,
        /// `topic`, string, versions 0.
        pub topic: Text,
        /// `partition`, int32, versions 0.
        pub partition: i32,
    }

    impl Struct for LegacyOffsetCommitKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group = reader.text("LegacyOffsetCommitKey.group", false)?;
            value.topic = reader.text("LegacyOffsetCommitKey.topic", false)?;
            value.partition = reader.i32("LegacyOffsetCommitKey.partition")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("LegacyOffsetCommitKey.group", false, &self.group)?;
            writer.text("LegacyOffsetCommitKey.topic", false, &self.topic)?;
            writer.i32(self.partition);
            Ok(())
        }
    }

    impl_message!(LegacyOffsetCommitKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `LegacyOffsetCommitValue`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct LegacyOffsetCommitValue {
        /// `offset`, int64, versions 0.
        pub offset: i64,
        /// `metadata`, string, versions 0.
        pub metadata: Text,
        /// `commitTimestamp`, int64, versions 0.
        pub commit_timestamp: i64,
    }

    impl Struct for LegacyOffsetCommitValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.offset = reader.i64("LegacyOffsetCommitValue.offset")?;
            value.metadata = reader.text("LegacyOffsetCommitValue.metadata", false)?;
            value.commit_timestamp = reader.i64("LegacyOffsetCommitValue.commitTimestamp")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i64(self.offset);
            writer.text("LegacyOffsetCommitValue.metadata", false, &self.metadata)?;
            writer.i64(self.commit_timestamp);
            Ok(())
        }
    }

    impl_message!(LegacyOffsetCommitValue, 0..=0);
}
