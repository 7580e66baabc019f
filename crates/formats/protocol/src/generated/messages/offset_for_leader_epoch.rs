//! The OffsetForLeaderEpoch API, key 23.

pub use request::{OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic};
pub use response::{
    EpochEndOffset, OffsetForLeaderEpochResponse, OffsetForLeaderTopicResult, RangeSize,
};

pub mod request {
    use codec::prelude::*;

    /// The message `OffsetForLeaderEpochRequest`, versions 2-4.
    #[derive(Clone, Debug, PartialEq)]
    pub struct OffsetForLeaderEpochRequest {
        /// `ReplicaId`, int32, versions 3+, default -2, ignorable.
        pub replica_id: i32,
        /// `Topics`, array of OffsetForLeaderTopic, versions 0+.
        pub topics: Vec<OffsetForLeaderTopic>,
        /// `RequiresIntactLog`, bool, versions 4+, tag 18519, ignorable.
        pub requires_intact_log: bool,
    }

    impl Default for OffsetForLeaderEpochRequest {
        fn default() -> Self {
            Self {
                replica_id: -2,
                topics: Default::default(),
                requires_intact_log: false,
            }
        }
    }

    impl Struct for OffsetForLeaderEpochRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            if version >= 3 {
                value.replica_id = reader.i32("OffsetForLeaderEpochRequest.ReplicaId")?;
            }
            value.topics =
                reader.structs("OffsetForLeaderEpochRequest.Topics", flexible, 3, version)?;
            if flexible {
                let mut tags = reader.tags("OffsetForLeaderEpochRequest")?;
                while let Some(tag) = tags.next(reader)? {
                    match tag {
                        18519 => {
                            value.requires_intact_log =
                                reader.bool("OffsetForLeaderEpochRequest.RequiresIntactLog")?
                        }
                        _ => tags.skip(reader)?,
                    }
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            if version >= 3 {
                writer.i32(self.replica_id);
            }
            writer.structs(
                "OffsetForLeaderEpochRequest.Topics",
                flexible,
                &self.topics,
                version,
            )?;
            if flexible {
                let count = writer.begin_tags();
                if self.requires_intact_log {
                    let start = writer.begin_tag(&count, 18519);
                    writer.bool(self.requires_intact_log);
                    writer.end_tag(start);
                }
            }
            Ok(())
        }
    }

    /// The struct `OffsetForLeaderTopic`, versions 2-4.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct OffsetForLeaderTopic {
        /// `Topic`, string, versions 0+.
        pub topic: Text,
        /// `Partitions`, array of OffsetForLeaderPartition, versions 0+.
        pub partitions: Vec<OffsetForLeaderPartition>,
    }

    impl Struct for OffsetForLeaderTopic {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            value.topic = reader.text("OffsetForLeaderTopic.Topic", flexible)?;
            value.partitions =
                reader.structs("OffsetForLeaderTopic.Partitions", flexible, 12, version)?;
            reader.skip_tags_if(flexible, "OffsetForLeaderTopic")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            writer.text("OffsetForLeaderTopic.Topic", flexible, &self.topic)?;
            writer.structs(
                "OffsetForLeaderTopic.Partitions",
                flexible,
                &self.partitions,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `OffsetForLeaderPartition`, versions 2-4.
    #[derive(Clone, Debug, PartialEq)]
    pub struct OffsetForLeaderPartition {
        /// `Partition`, int32, versions 0+.
        pub partition: i32,
        /// `CurrentLeaderEpoch`, int32, versions 2+, default -1, ignorable.
        pub current_leader_epoch: i32,
        /// `LeaderEpoch`, int32, versions 0+.
        pub leader_epoch: i32,
        /// `EndOffset`, int64, versions 4+, tag 18519, default -1, ignorable.
        pub end_offset: i64,
        /// `LastBatchCrc`, int64, versions 4+, tag 18520, default -1, ignorable.
        pub last_batch_crc: i64,
    }

    impl Default for OffsetForLeaderPartition {
        fn default() -> Self {
            Self {
                partition: 0,
                current_leader_epoch: -1,
                leader_epoch: 0,
                end_offset: -1,
                last_batch_crc: -1,
            }
        }
    }

    impl Struct for OffsetForLeaderPartition {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            value.partition = reader.i32("OffsetForLeaderPartition.Partition")?;
            value.current_leader_epoch =
                reader.i32("OffsetForLeaderPartition.CurrentLeaderEpoch")?;
            value.leader_epoch = reader.i32("OffsetForLeaderPartition.LeaderEpoch")?;
            if flexible {
                let mut tags = reader.tags("OffsetForLeaderPartition")?;
                while let Some(tag) = tags.next(reader)? {
                    match tag {
                        18519 => {
                            value.end_offset = reader.i64("OffsetForLeaderPartition.EndOffset")?
                        }
                        18520 => {
                            value.last_batch_crc =
                                reader.i64("OffsetForLeaderPartition.LastBatchCrc")?
                        }
                        _ => tags.skip(reader)?,
                    }
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            writer.i32(self.partition);
            writer.i32(self.current_leader_epoch);
            writer.i32(self.leader_epoch);
            if flexible {
                let count = writer.begin_tags();
                if self.end_offset != -1 {
                    let start = writer.begin_tag(&count, 18519);
                    writer.i64(self.end_offset);
                    writer.end_tag(start);
                }
                if self.last_batch_crc != -1 {
                    let start = writer.begin_tag(&count, 18520);
                    writer.i64(self.last_batch_crc);
                    writer.end_tag(start);
                }
            }
            Ok(())
        }
    }

    impl_message!(OffsetForLeaderEpochRequest, 2..=4);
}

pub mod response {
    use codec::prelude::*;

    /// The message `OffsetForLeaderEpochResponse`, versions 2-4.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct OffsetForLeaderEpochResponse {
        /// `ThrottleTimeMs`, int32, versions 2+, ignorable.
        pub throttle_time_ms: i32,
        /// `Topics`, array of OffsetForLeaderTopicResult, versions 0+.
        pub topics: Vec<OffsetForLeaderTopicResult>,
    }

    impl Struct for OffsetForLeaderEpochResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("OffsetForLeaderEpochResponse.ThrottleTimeMs")?;
            value.topics =
                reader.structs("OffsetForLeaderEpochResponse.Topics", flexible, 3, version)?;
            reader.skip_tags_if(flexible, "OffsetForLeaderEpochResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            writer.i32(self.throttle_time_ms);
            writer.structs(
                "OffsetForLeaderEpochResponse.Topics",
                flexible,
                &self.topics,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `OffsetForLeaderTopicResult`, versions 2-4.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct OffsetForLeaderTopicResult {
        /// `Topic`, string, versions 0+.
        pub topic: Text,
        /// `Partitions`, array of EpochEndOffset, versions 0+.
        pub partitions: Vec<EpochEndOffset>,
    }

    impl Struct for OffsetForLeaderTopicResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            value.topic = reader.text("OffsetForLeaderTopicResult.Topic", flexible)?;
            value.partitions = reader.structs(
                "OffsetForLeaderTopicResult.Partitions",
                flexible,
                18,
                version,
            )?;
            reader.skip_tags_if(flexible, "OffsetForLeaderTopicResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            writer.text("OffsetForLeaderTopicResult.Topic", flexible, &self.topic)?;
            writer.structs(
                "OffsetForLeaderTopicResult.Partitions",
                flexible,
                &self.partitions,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `EpochEndOffset`, versions 2-4.
    #[derive(Clone, Debug, PartialEq)]
    pub struct EpochEndOffset {
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `Partition`, int32, versions 0+.
        pub partition: i32,
        /// `LeaderEpoch`, int32, versions 1+, default -1, ignorable.
        pub leader_epoch: i32,
        /// `LogStartOffset`, int64, versions 4+, tag 18519, default -1, ignorable.
        pub log_start_offset: i64,
        /// `Sizes`, array of RangeSize, versions 4+, tag 18520, ignorable.
        pub sizes: Vec<RangeSize>,
        /// `StartsAfterPurge`, bool, versions 4+, tag 18521, ignorable.
        pub starts_after_purge: bool,
        /// `EndOffset`, int64, versions 0+, default -1.
        pub end_offset: i64,
    }

    impl Default for EpochEndOffset {
        fn default() -> Self {
            Self {
                error_code: 0,
                partition: 0,
                leader_epoch: -1,
                log_start_offset: -1,
                sizes: Default::default(),
                starts_after_purge: false,
                end_offset: -1,
            }
        }
    }

    impl Struct for EpochEndOffset {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            value.error_code = reader.i16("EpochEndOffset.ErrorCode")?;
            value.partition = reader.i32("EpochEndOffset.Partition")?;
            value.leader_epoch = reader.i32("EpochEndOffset.LeaderEpoch")?;
            value.end_offset = reader.i64("EpochEndOffset.EndOffset")?;
            if flexible {
                let mut tags = reader.tags("EpochEndOffset")?;
                while let Some(tag) = tags.next(reader)? {
                    match tag {
                        18519 => {
                            value.log_start_offset = reader.i64("EpochEndOffset.LogStartOffset")?
                        }
                        18520 => {
                            value.sizes =
                                reader.structs("EpochEndOffset.Sizes", true, 25, version)?
                        }
                        18521 => {
                            value.starts_after_purge =
                                reader.bool("EpochEndOffset.StartsAfterPurge")?
                        }
                        _ => tags.skip(reader)?,
                    }
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            writer.i16(self.error_code);
            writer.i32(self.partition);
            writer.i32(self.leader_epoch);
            writer.i64(self.end_offset);
            if flexible {
                let count = writer.begin_tags();
                if self.log_start_offset != -1 {
                    let start = writer.begin_tag(&count, 18519);
                    writer.i64(self.log_start_offset);
                    writer.end_tag(start);
                }
                if !self.sizes.is_empty() {
                    let start = writer.begin_tag(&count, 18520);
                    writer.structs("EpochEndOffset.Sizes", true, &self.sizes, version)?;
                    writer.end_tag(start);
                }
                if self.starts_after_purge {
                    let start = writer.begin_tag(&count, 18521);
                    writer.bool(self.starts_after_purge);
                    writer.end_tag(start);
                }
            }
            Ok(())
        }
    }

    /// The struct `RangeSize`, versions 4.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct RangeSize {
        /// `StartOffset`, int64, versions 4+.
        pub start_offset: i64,
        /// `EndOffset`, int64, versions 4+.
        pub end_offset: i64,
        /// `Bytes`, int64, versions 4+.
        pub bytes: i64,
    }

    impl Struct for RangeSize {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.start_offset = reader.i64("RangeSize.StartOffset")?;
            value.end_offset = reader.i64("RangeSize.EndOffset")?;
            value.bytes = reader.i64("RangeSize.Bytes")?;
            reader.skip_tags("RangeSize")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i64(self.start_offset);
            writer.i64(self.end_offset);
            writer.i64(self.bytes);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(OffsetForLeaderEpochResponse, 2..=4);
}

impl crate::Request for OffsetForLeaderEpochRequest {
    const KEY: crate::ApiKey = crate::ApiKey::OffsetForLeaderEpoch;
    type Response = OffsetForLeaderEpochResponse;
}
