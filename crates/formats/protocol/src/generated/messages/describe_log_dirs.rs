//! The DescribeLogDirs API, key 35.

pub use request::{DescribableLogDirTopic, DescribeLogDirsRequest};
pub use response::{
    DescribeLogDirsPartition, DescribeLogDirsResponse, DescribeLogDirsResult, DescribeLogDirsTopic,
};

pub mod request {
    use codec::prelude::*;

    /// The message `DescribeLogDirsRequest`, versions 1-5.
    #[derive(Clone, Debug, PartialEq)]
    pub struct DescribeLogDirsRequest {
        /// `Topics`, array of DescribableLogDirTopic, versions 0+, nullable 0+.
        pub topics: Option<Vec<DescribableLogDirTopic>>,
    }

    impl Default for DescribeLogDirsRequest {
        fn default() -> Self {
            Self {
                topics: Some(Default::default()),
            }
        }
    }

    impl Struct for DescribeLogDirsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.topics =
                reader.nullable_structs("DescribeLogDirsRequest.Topics", flexible, 3, version)?;
            reader.skip_tags_if(flexible, "DescribeLogDirsRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.nullable_structs(
                "DescribeLogDirsRequest.Topics",
                flexible,
                self.topics.as_ref(),
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `DescribableLogDirTopic`, versions 1-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DescribableLogDirTopic {
        /// `Topic`, string, versions 0+.
        pub topic: Text,
        /// `Partitions`, array of int32, versions 0+.
        pub partitions: Vec<i32>,
    }

    impl Struct for DescribableLogDirTopic {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.topic = reader.text("DescribableLogDirTopic.Topic", flexible)?;
            value.partitions = reader.values("DescribableLogDirTopic.Partitions", flexible)?;
            reader.skip_tags_if(flexible, "DescribableLogDirTopic")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.text("DescribableLogDirTopic.Topic", flexible, &self.topic)?;
            writer.values(
                "DescribableLogDirTopic.Partitions",
                flexible,
                &self.partitions,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(DescribeLogDirsRequest, 1..=5);
}

pub mod response {
    use codec::prelude::*;

    /// The message `DescribeLogDirsResponse`, versions 1-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DescribeLogDirsResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 3+, ignorable.
        pub error_code: i16,
        /// `Results`, array of DescribeLogDirsResult, versions 0+.
        pub results: Vec<DescribeLogDirsResult>,
    }

    impl Struct for DescribeLogDirsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("DescribeLogDirsResponse.ThrottleTimeMs")?;
            if version >= 3 {
                value.error_code = reader.i16("DescribeLogDirsResponse.ErrorCode")?;
            }
            value.results =
                reader.structs("DescribeLogDirsResponse.Results", flexible, 5, version)?;
            reader.skip_tags_if(flexible, "DescribeLogDirsResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.throttle_time_ms);
            if version >= 3 {
                writer.i16(self.error_code);
            }
            writer.structs(
                "DescribeLogDirsResponse.Results",
                flexible,
                &self.results,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `DescribeLogDirsResult`, versions 1-5.
    #[derive(Clone, Debug, PartialEq)]
    pub struct DescribeLogDirsResult {
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `LogDir`, string, versions 0+.
        pub log_dir: Text,
        /// `Topics`, array of DescribeLogDirsTopic, versions 0+.
        pub topics: Vec<DescribeLogDirsTopic>,
        /// `TotalBytes`, int64, versions 4+, default -1, ignorable.
        pub total_bytes: i64,
        /// `UsableBytes`, int64, versions 4+, default -1, ignorable.
        pub usable_bytes: i64,
        /// `IsCordoned`, bool, versions 5+, default false, ignorable.
        pub is_cordoned: bool,
    }

    impl Default for DescribeLogDirsResult {
        fn default() -> Self {
            Self {
                error_code: 0,
                log_dir: Default::default(),
                topics: Default::default(),
                total_bytes: -1,
                usable_bytes: -1,
                is_cordoned: false,
            }
        }
    }

    impl Struct for DescribeLogDirsResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.error_code = reader.i16("DescribeLogDirsResult.ErrorCode")?;
            value.log_dir = reader.text("DescribeLogDirsResult.LogDir", flexible)?;
            value.topics = reader.structs("DescribeLogDirsResult.Topics", flexible, 3, version)?;
            if version >= 4 {
                value.total_bytes = reader.i64("DescribeLogDirsResult.TotalBytes")?;
                value.usable_bytes = reader.i64("DescribeLogDirsResult.UsableBytes")?;
            }
            if version >= 5 {
                value.is_cordoned = reader.bool("DescribeLogDirsResult.IsCordoned")?;
            }
            reader.skip_tags_if(flexible, "DescribeLogDirsResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i16(self.error_code);
            writer.text("DescribeLogDirsResult.LogDir", flexible, &self.log_dir)?;
            writer.structs(
                "DescribeLogDirsResult.Topics",
                flexible,
                &self.topics,
                version,
            )?;
            if version >= 4 {
                writer.i64(self.total_bytes);
                writer.i64(self.usable_bytes);
            }
            if version >= 5 {
                writer.bool(self.is_cordoned);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `DescribeLogDirsTopic`, versions 1-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DescribeLogDirsTopic {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Partitions`, array of DescribeLogDirsPartition, versions 0+.
        pub partitions: Vec<DescribeLogDirsPartition>,
    }

    impl Struct for DescribeLogDirsTopic {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.name = reader.text("DescribeLogDirsTopic.Name", flexible)?;
            value.partitions =
                reader.structs("DescribeLogDirsTopic.Partitions", flexible, 21, version)?;
            reader.skip_tags_if(flexible, "DescribeLogDirsTopic")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.text("DescribeLogDirsTopic.Name", flexible, &self.name)?;
            writer.structs(
                "DescribeLogDirsTopic.Partitions",
                flexible,
                &self.partitions,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `DescribeLogDirsPartition`, versions 1-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DescribeLogDirsPartition {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `PartitionSize`, int64, versions 0+.
        pub partition_size: i64,
        /// `OffsetLag`, int64, versions 0+.
        pub offset_lag: i64,
        /// `IsFutureKey`, bool, versions 0+.
        pub is_future_key: bool,
    }

    impl Struct for DescribeLogDirsPartition {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.partition_index = reader.i32("DescribeLogDirsPartition.PartitionIndex")?;
            value.partition_size = reader.i64("DescribeLogDirsPartition.PartitionSize")?;
            value.offset_lag = reader.i64("DescribeLogDirsPartition.OffsetLag")?;
            value.is_future_key = reader.bool("DescribeLogDirsPartition.IsFutureKey")?;
            reader.skip_tags_if(flexible, "DescribeLogDirsPartition")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.partition_index);
            writer.i64(self.partition_size);
            writer.i64(self.offset_lag);
            writer.bool(self.is_future_key);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(DescribeLogDirsResponse, 1..=5);
}

impl crate::Request for DescribeLogDirsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::DescribeLogDirs;
    type Response = DescribeLogDirsResponse;
}
