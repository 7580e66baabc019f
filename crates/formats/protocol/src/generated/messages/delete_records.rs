//! The DeleteRecords API, key 21.

pub use request::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
pub use response::{DeleteRecordsPartitionResult, DeleteRecordsResponse, DeleteRecordsTopicResult};

pub mod request {
    use codec::prelude::*;

    /// The message `DeleteRecordsRequest`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DeleteRecordsRequest {
        /// `Topics`, array of DeleteRecordsTopic, versions 0+.
        pub topics: Vec<DeleteRecordsTopic>,
        /// `TimeoutMs`, int32, versions 0+.
        pub timeout_ms: i32,
    }

    impl Struct for DeleteRecordsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.topics = reader.structs("DeleteRecordsRequest.Topics", flexible, 3, version)?;
            value.timeout_ms = reader.i32("DeleteRecordsRequest.TimeoutMs")?;
            reader.skip_tags_if(flexible, "DeleteRecordsRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.structs(
                "DeleteRecordsRequest.Topics",
                flexible,
                &self.topics,
                version,
            )?;
            writer.i32(self.timeout_ms);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `DeleteRecordsTopic`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DeleteRecordsTopic {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Partitions`, array of DeleteRecordsPartition, versions 0+.
        pub partitions: Vec<DeleteRecordsPartition>,
    }

    impl Struct for DeleteRecordsTopic {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.name = reader.text("DeleteRecordsTopic.Name", flexible)?;
            value.partitions =
                reader.structs("DeleteRecordsTopic.Partitions", flexible, 12, version)?;
            reader.skip_tags_if(flexible, "DeleteRecordsTopic")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.text("DeleteRecordsTopic.Name", flexible, &self.name)?;
            writer.structs(
                "DeleteRecordsTopic.Partitions",
                flexible,
                &self.partitions,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `DeleteRecordsPartition`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DeleteRecordsPartition {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `Offset`, int64, versions 0+.
        pub offset: i64,
    }

    impl Struct for DeleteRecordsPartition {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.partition_index = reader.i32("DeleteRecordsPartition.PartitionIndex")?;
            value.offset = reader.i64("DeleteRecordsPartition.Offset")?;
            reader.skip_tags_if(flexible, "DeleteRecordsPartition")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.partition_index);
            writer.i64(self.offset);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(DeleteRecordsRequest, 0..=2);
}

pub mod response {
    use codec::prelude::*;

    /// The message `DeleteRecordsResponse`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DeleteRecordsResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `Topics`, array of DeleteRecordsTopicResult, versions 0+.
        pub topics: Vec<DeleteRecordsTopicResult>,
    }

    impl Struct for DeleteRecordsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("DeleteRecordsResponse.ThrottleTimeMs")?;
            value.topics = reader.structs("DeleteRecordsResponse.Topics", flexible, 3, version)?;
            reader.skip_tags_if(flexible, "DeleteRecordsResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.throttle_time_ms);
            writer.structs(
                "DeleteRecordsResponse.Topics",
                flexible,
                &self.topics,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `DeleteRecordsTopicResult`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DeleteRecordsTopicResult {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Partitions`, array of DeleteRecordsPartitionResult, versions 0+.
        pub partitions: Vec<DeleteRecordsPartitionResult>,
    }

    impl Struct for DeleteRecordsTopicResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.name = reader.text("DeleteRecordsTopicResult.Name", flexible)?;
            value.partitions =
                reader.structs("DeleteRecordsTopicResult.Partitions", flexible, 14, version)?;
            reader.skip_tags_if(flexible, "DeleteRecordsTopicResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.text("DeleteRecordsTopicResult.Name", flexible, &self.name)?;
            writer.structs(
                "DeleteRecordsTopicResult.Partitions",
                flexible,
                &self.partitions,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `DeleteRecordsPartitionResult`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DeleteRecordsPartitionResult {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `LowWatermark`, int64, versions 0+.
        pub low_watermark: i64,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
    }

    impl Struct for DeleteRecordsPartitionResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.partition_index = reader.i32("DeleteRecordsPartitionResult.PartitionIndex")?;
            value.low_watermark = reader.i64("DeleteRecordsPartitionResult.LowWatermark")?;
            value.error_code = reader.i16("DeleteRecordsPartitionResult.ErrorCode")?;
            reader.skip_tags_if(flexible, "DeleteRecordsPartitionResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.partition_index);
            writer.i64(self.low_watermark);
            writer.i16(self.error_code);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(DeleteRecordsResponse, 0..=2);
}

impl crate::Request for DeleteRecordsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::DeleteRecords;
    type Response = DeleteRecordsResponse;
}
