//! The AlterReplicaLogDirs API, key 34.

pub use request::{AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest};
pub use response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsResponse,
};

pub mod request {
    use codec::prelude::*;

    /// The message `AlterReplicaLogDirsRequest`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AlterReplicaLogDirsRequest {
        /// `Dirs`, array of AlterReplicaLogDir, versions 0+.
        pub dirs: Vec<AlterReplicaLogDir>,
    }

    impl Struct for AlterReplicaLogDirsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.dirs = reader.structs("AlterReplicaLogDirsRequest.Dirs", flexible, 3, version)?;
            reader.skip_tags_if(flexible, "AlterReplicaLogDirsRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.structs(
                "AlterReplicaLogDirsRequest.Dirs",
                flexible,
                &self.dirs,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AlterReplicaLogDir`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AlterReplicaLogDir {
        /// `Path`, string, versions 0+.
        pub path: Text,
        /// `Topics`, array of AlterReplicaLogDirTopic, versions 0+.
        pub topics: Vec<AlterReplicaLogDirTopic>,
    }

    impl Struct for AlterReplicaLogDir {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.path = reader.text("AlterReplicaLogDir.Path", flexible)?;
            value.topics = reader.structs("AlterReplicaLogDir.Topics", flexible, 3, version)?;
            reader.skip_tags_if(flexible, "AlterReplicaLogDir")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.text("AlterReplicaLogDir.Path", flexible, &self.path)?;
            writer.structs("AlterReplicaLogDir.Topics", flexible, &self.topics, version)?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AlterReplicaLogDirTopic`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AlterReplicaLogDirTopic {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Partitions`, array of int32, versions 0+.
        pub partitions: Vec<i32>,
    }

    impl Struct for AlterReplicaLogDirTopic {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.name = reader.text("AlterReplicaLogDirTopic.Name", flexible)?;
            value.partitions = reader.values("AlterReplicaLogDirTopic.Partitions", flexible)?;
            reader.skip_tags_if(flexible, "AlterReplicaLogDirTopic")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.text("AlterReplicaLogDirTopic.Name", flexible, &self.name)?;
            writer.values(
                "AlterReplicaLogDirTopic.Partitions",
                flexible,
                &self.partitions,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(AlterReplicaLogDirsRequest, 1..=2);
}

pub mod response {
    use codec::prelude::*;

    /// The message `AlterReplicaLogDirsResponse`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AlterReplicaLogDirsResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `Results`, array of AlterReplicaLogDirTopicResult, versions 0+.
        pub results: Vec<AlterReplicaLogDirTopicResult>,
    }

    impl Struct for AlterReplicaLogDirsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("AlterReplicaLogDirsResponse.ThrottleTimeMs")?;
            value.results =
                reader.structs("AlterReplicaLogDirsResponse.Results", flexible, 3, version)?;
            reader.skip_tags_if(flexible, "AlterReplicaLogDirsResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.throttle_time_ms);
            writer.structs(
                "AlterReplicaLogDirsResponse.Results",
                flexible,
                &self.results,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AlterReplicaLogDirTopicResult`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AlterReplicaLogDirTopicResult {
        /// `TopicName`, string, versions 0+.
        pub topic_name: Text,
        /// `Partitions`, array of AlterReplicaLogDirPartitionResult, versions 0+.
        pub partitions: Vec<AlterReplicaLogDirPartitionResult>,
    }

    impl Struct for AlterReplicaLogDirTopicResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.topic_name = reader.text("AlterReplicaLogDirTopicResult.TopicName", flexible)?;
            value.partitions = reader.structs(
                "AlterReplicaLogDirTopicResult.Partitions",
                flexible,
                6,
                version,
            )?;
            reader.skip_tags_if(flexible, "AlterReplicaLogDirTopicResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.text(
                "AlterReplicaLogDirTopicResult.TopicName",
                flexible,
                &self.topic_name,
            )?;
            writer.structs(
                "AlterReplicaLogDirTopicResult.Partitions",
                flexible,
                &self.partitions,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AlterReplicaLogDirPartitionResult`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AlterReplicaLogDirPartitionResult {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
    }

    impl Struct for AlterReplicaLogDirPartitionResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.partition_index =
                reader.i32("AlterReplicaLogDirPartitionResult.PartitionIndex")?;
            value.error_code = reader.i16("AlterReplicaLogDirPartitionResult.ErrorCode")?;
            reader.skip_tags_if(flexible, "AlterReplicaLogDirPartitionResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.partition_index);
            writer.i16(self.error_code);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(AlterReplicaLogDirsResponse, 1..=2);
}

impl crate::Request for AlterReplicaLogDirsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::AlterReplicaLogDirs;
    type Response = AlterReplicaLogDirsResponse;
}
