//! Record type 1 of __consumer_offsets.

pub use key::OffsetCommitKey;
pub use value::{BranchOffset, OffsetCommitValue};

pub mod key {
    use codec::prelude::*;

    /// The message `OffsetCommitKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct OffsetCommitKey {
        /// `group`, string, versions 0.
        pub group: Text,
        /// `topic`, string, versions 0.
        pub topic: Text,
        /// `partition`, int32, versions 0.
        pub partition: i32,
    }

    impl Struct for OffsetCommitKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group = reader.text("OffsetCommitKey.group", false)?;
            value.topic = reader.text("OffsetCommitKey.topic", false)?;
            value.partition = reader.i32("OffsetCommitKey.partition")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("OffsetCommitKey.group", false, &self.group)?;
            writer.text("OffsetCommitKey.topic", false, &self.topic)?;
            writer.i32(self.partition);
            Ok(())
        }
    }

    impl_message!(OffsetCommitKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `OffsetCommitValue`, versions 0-4.
    #[derive(Clone, Debug, PartialEq)]
    pub struct OffsetCommitValue {
        /// `offset`, int64, versions 0+.
        pub offset: i64,
        /// `leaderEpoch`, int32, versions 3+, default -1, ignorable.
        pub leader_epoch: i32,
        /// `metadata`, string, versions 0+.
        pub metadata: Text,
        /// `commitTimestamp`, int64, versions 0+.
        pub commit_timestamp: i64,
        /// `expireTimestamp`, int64, versions 1, default -1, ignorable.
        pub expire_timestamp: i64,
        /// `topicId`, uuid, versions 4+, tag 0, ignorable.
        pub topic_id: Uuid,
        /// `partitionLeaderEpoch`, int32, versions 4+, tag 18519, default -1, ignorable.
        pub partition_leader_epoch: i32,
        /// `branchOffsets`, array of BranchOffset, versions 4+, tag 18520, ignorable.
        pub branch_offsets: Vec<BranchOffset>,
    }

    impl Default for OffsetCommitValue {
        fn default() -> Self {
            Self {
                offset: 0,
                leader_epoch: -1,
                metadata: Default::default(),
                commit_timestamp: 0,
                expire_timestamp: -1,
                topic_id: Default::default(),
                partition_leader_epoch: -1,
                branch_offsets: Default::default(),
            }
        }
    }

    impl Struct for OffsetCommitValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            value.offset = reader.i64("OffsetCommitValue.offset")?;
            if version >= 3 {
                value.leader_epoch = reader.i32("OffsetCommitValue.leaderEpoch")?;
            }
            value.metadata = reader.text("OffsetCommitValue.metadata", flexible)?;
            value.commit_timestamp = reader.i64("OffsetCommitValue.commitTimestamp")?;
            if version == 1 {
                value.expire_timestamp = reader.i64("OffsetCommitValue.expireTimestamp")?;
            }
            if flexible {
                let mut tags = reader.tags("OffsetCommitValue")?;
                while let Some(tag) = tags.next(reader)? {
                    match tag {
                        0 => value.topic_id = reader.uuid("OffsetCommitValue.topicId")?,
                        18519 => {
                            value.partition_leader_epoch =
                                reader.i32("OffsetCommitValue.partitionLeaderEpoch")?
                        }
                        18520 => {
                            value.branch_offsets = reader.structs(
                                "OffsetCommitValue.branchOffsets",
                                true,
                                29,
                                version,
                            )?
                        }
                        _ => tags.skip(reader)?,
                    }
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            writer.i64(self.offset);
            if version >= 3 {
                writer.i32(self.leader_epoch);
            }
            writer.text("OffsetCommitValue.metadata", flexible, &self.metadata)?;
            writer.i64(self.commit_timestamp);
            if version == 1 {
                writer.i64(self.expire_timestamp);
            }
            if flexible {
                let count = writer.begin_tags();
                if !self.topic_id.is_zero() {
                    let start = writer.begin_tag(&count, 0);
                    writer.uuid(self.topic_id);
                    writer.end_tag(start);
                }
                if self.partition_leader_epoch != -1 {
                    let start = writer.begin_tag(&count, 18519);
                    writer.i32(self.partition_leader_epoch);
                    writer.end_tag(start);
                }
                if !self.branch_offsets.is_empty() {
                    let start = writer.begin_tag(&count, 18520);
                    writer.structs(
                        "OffsetCommitValue.branchOffsets",
                        true,
                        &self.branch_offsets,
                        version,
                    )?;
                    writer.end_tag(start);
                }
            }
            Ok(())
        }
    }

    /// The struct `BranchOffset`, versions 4.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct BranchOffset {
        /// `offset`, int64, versions 4+.
        pub offset: i64,
        /// `partitionLeaderEpoch`, int32, versions 4+.
        pub partition_leader_epoch: i32,
        /// `branchEpoch`, int32, versions 4+.
        pub branch_epoch: i32,
        /// `parentEpoch`, int32, versions 4+.
        pub parent_epoch: i32,
        /// `startOffset`, int64, versions 4+.
        pub start_offset: i64,
    }

    impl Struct for BranchOffset {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.offset = reader.i64("BranchOffset.offset")?;
            value.partition_leader_epoch = reader.i32("BranchOffset.partitionLeaderEpoch")?;
            value.branch_epoch = reader.i32("BranchOffset.branchEpoch")?;
            value.parent_epoch = reader.i32("BranchOffset.parentEpoch")?;
            value.start_offset = reader.i64("BranchOffset.startOffset")?;
            reader.skip_tags("BranchOffset")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i64(self.offset);
            writer.i32(self.partition_leader_epoch);
            writer.i32(self.branch_epoch);
            writer.i32(self.parent_epoch);
            writer.i64(self.start_offset);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(OffsetCommitValue, 0..=4);
}
