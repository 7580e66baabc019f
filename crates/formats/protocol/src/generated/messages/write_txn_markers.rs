//! The WriteTxnMarkers API, key 27.

pub use request::{WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest};
pub use response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
    WriteTxnMarkersResponse,
};

pub mod request {
    use codec::prelude::*;

    /// The message `WriteTxnMarkersRequest`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct WriteTxnMarkersRequest {
        /// `Markers`, array of WritableTxnMarker, versions 0+.
        pub markers: Vec<WritableTxnMarker>,
        /// `KeepsPositions`, bool, versions 1+, tag 18519.
        pub keeps_positions: bool,
    }

    impl Struct for WriteTxnMarkersRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.markers = reader.structs("WriteTxnMarkersRequest.Markers", true, 17, version)?;
            let mut tags = reader.tags("WriteTxnMarkersRequest")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    18519 => {
                        value.keeps_positions =
                            reader.bool("WriteTxnMarkersRequest.KeepsPositions")?
                    }
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.structs(
                "WriteTxnMarkersRequest.Markers",
                true,
                &self.markers,
                version,
            )?;
            let count = writer.begin_tags();
            if self.keeps_positions {
                let start = writer.begin_tag(&count, 18519);
                writer.bool(self.keeps_positions);
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    /// The struct `WritableTxnMarker`, versions 1-2.
    #[derive(Clone, Debug, PartialEq)]
    pub struct WritableTxnMarker {
        /// `ProducerId`, int64, versions 0+.
        pub producer_id: i64,
        /// `ProducerEpoch`, int16, versions 0+.
        pub producer_epoch: i16,
        /// `TransactionResult`, bool, versions 0+.
        pub transaction_result: bool,
        /// `Topics`, array of WritableTxnMarkerTopic, versions 0+.
        pub topics: Vec<WritableTxnMarkerTopic>,
        /// `DecidedAt`, int64, versions 1+, tag 18519, default -1.
        pub decided_at: i64,
        /// `CoordinatorEpoch`, int32, versions 0+.
        pub coordinator_epoch: i32,
        /// `TransactionVersion`, int8, versions 2+, default 0, ignorable.
        pub transaction_version: i8,
    }

    impl Default for WritableTxnMarker {
        fn default() -> Self {
            Self {
                producer_id: 0,
                producer_epoch: 0,
                transaction_result: false,
                topics: Default::default(),
                decided_at: -1,
                coordinator_epoch: 0,
                transaction_version: 0,
            }
        }
    }

    impl Struct for WritableTxnMarker {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.producer_id = reader.i64("WritableTxnMarker.ProducerId")?;
            value.producer_epoch = reader.i16("WritableTxnMarker.ProducerEpoch")?;
            value.transaction_result = reader.bool("WritableTxnMarker.TransactionResult")?;
            value.topics = reader.structs("WritableTxnMarker.Topics", true, 3, version)?;
            value.coordinator_epoch = reader.i32("WritableTxnMarker.CoordinatorEpoch")?;
            if version >= 2 {
                value.transaction_version = reader.i8("WritableTxnMarker.TransactionVersion")?;
            }
            let mut tags = reader.tags("WritableTxnMarker")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    18519 => value.decided_at = reader.i64("WritableTxnMarker.DecidedAt")?,
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i64(self.producer_id);
            writer.i16(self.producer_epoch);
            writer.bool(self.transaction_result);
            writer.structs("WritableTxnMarker.Topics", true, &self.topics, version)?;
            writer.i32(self.coordinator_epoch);
            if version >= 2 {
                writer.i8(self.transaction_version);
            }
            let count = writer.begin_tags();
            if self.decided_at != -1 {
                let start = writer.begin_tag(&count, 18519);
                writer.i64(self.decided_at);
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    /// The struct `WritableTxnMarkerTopic`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct WritableTxnMarkerTopic {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `PartitionIndexes`, array of int32, versions 0+.
        pub partition_indexes: Vec<i32>,
    }

    impl Struct for WritableTxnMarkerTopic {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.name = reader.text("WritableTxnMarkerTopic.Name", true)?;
            value.partition_indexes =
                reader.values("WritableTxnMarkerTopic.PartitionIndexes", true)?;
            reader.skip_tags("WritableTxnMarkerTopic")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("WritableTxnMarkerTopic.Name", true, &self.name)?;
            writer.values(
                "WritableTxnMarkerTopic.PartitionIndexes",
                true,
                &self.partition_indexes,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(WriteTxnMarkersRequest, 1..=2);
}

pub mod response {
    use codec::prelude::*;

    /// The message `WriteTxnMarkersResponse`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct WriteTxnMarkersResponse {
        /// `Markers`, array of WritableTxnMarkerResult, versions 0+.
        pub markers: Vec<WritableTxnMarkerResult>,
    }

    impl Struct for WriteTxnMarkersResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.markers = reader.structs("WriteTxnMarkersResponse.Markers", true, 10, version)?;
            reader.skip_tags("WriteTxnMarkersResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.structs(
                "WriteTxnMarkersResponse.Markers",
                true,
                &self.markers,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `WritableTxnMarkerResult`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct WritableTxnMarkerResult {
        /// `ProducerId`, int64, versions 0+.
        pub producer_id: i64,
        /// `Topics`, array of WritableTxnMarkerTopicResult, versions 0+.
        pub topics: Vec<WritableTxnMarkerTopicResult>,
    }

    impl Struct for WritableTxnMarkerResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.producer_id = reader.i64("WritableTxnMarkerResult.ProducerId")?;
            value.topics = reader.structs("WritableTxnMarkerResult.Topics", true, 3, version)?;
            reader.skip_tags("WritableTxnMarkerResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i64(self.producer_id);
            writer.structs(
                "WritableTxnMarkerResult.Topics",
                true,
                &self.topics,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `WritableTxnMarkerTopicResult`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct WritableTxnMarkerTopicResult {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Partitions`, array of WritableTxnMarkerPartitionResult, versions 0+.
        pub partitions: Vec<WritableTxnMarkerPartitionResult>,
    }

    impl Struct for WritableTxnMarkerTopicResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.name = reader.text("WritableTxnMarkerTopicResult.Name", true)?;
            value.partitions =
                reader.structs("WritableTxnMarkerTopicResult.Partitions", true, 7, version)?;
            reader.skip_tags("WritableTxnMarkerTopicResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("WritableTxnMarkerTopicResult.Name", true, &self.name)?;
            writer.structs(
                "WritableTxnMarkerTopicResult.Partitions",
                true,
                &self.partitions,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `WritableTxnMarkerPartitionResult`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct WritableTxnMarkerPartitionResult {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `TopicId`, uuid, versions 1+, tag 18519.
        pub topic_id: Uuid,
        /// `LeaderEpoch`, int32, versions 1+, tag 18520.
        pub leader_epoch: i32,
        /// `Offset`, int64, versions 1+, tag 18521.
        pub offset: i64,
        /// `FirstOffset`, int64, versions 1+, tag 18522.
        pub first_offset: i64,
        /// `FirstEpoch`, int32, versions 1+, tag 18523.
        pub first_epoch: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
    }

    impl Struct for WritableTxnMarkerPartitionResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.partition_index =
                reader.i32("WritableTxnMarkerPartitionResult.PartitionIndex")?;
            value.error_code = reader.i16("WritableTxnMarkerPartitionResult.ErrorCode")?;
            let mut tags = reader.tags("WritableTxnMarkerPartitionResult")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    18519 => {
                        value.topic_id = reader.uuid("WritableTxnMarkerPartitionResult.TopicId")?
                    }
                    18520 => {
                        value.leader_epoch =
                            reader.i32("WritableTxnMarkerPartitionResult.LeaderEpoch")?
                    }
                    18521 => {
                        value.offset = reader.i64("WritableTxnMarkerPartitionResult.Offset")?
                    }
                    18522 => {
                        value.first_offset =
                            reader.i64("WritableTxnMarkerPartitionResult.FirstOffset")?
                    }
                    18523 => {
                        value.first_epoch =
                            reader.i32("WritableTxnMarkerPartitionResult.FirstEpoch")?
                    }
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.partition_index);
            writer.i16(self.error_code);
            let count = writer.begin_tags();
            if !self.topic_id.is_zero() {
                let start = writer.begin_tag(&count, 18519);
                writer.uuid(self.topic_id);
                writer.end_tag(start);
            }
            if self.leader_epoch != 0 {
                let start = writer.begin_tag(&count, 18520);
                writer.i32(self.leader_epoch);
                writer.end_tag(start);
            }
            if self.offset != 0 {
                let start = writer.begin_tag(&count, 18521);
                writer.i64(self.offset);
                writer.end_tag(start);
            }
            if self.first_offset != 0 {
                let start = writer.begin_tag(&count, 18522);
                writer.i64(self.first_offset);
                writer.end_tag(start);
            }
            if self.first_epoch != 0 {
                let start = writer.begin_tag(&count, 18523);
                writer.i32(self.first_epoch);
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    impl_message!(WriteTxnMarkersResponse, 1..=2);
}

impl crate::Request for WriteTxnMarkersRequest {
    const KEY: crate::ApiKey = crate::ApiKey::WriteTxnMarkers;
    type Response = WriteTxnMarkersResponse;
}
