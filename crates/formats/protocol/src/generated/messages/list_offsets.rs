//! The ListOffsets API, key 2.

pub use request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
pub use response::{ListOffsetsPartitionResponse, ListOffsetsResponse, ListOffsetsTopicResponse};

pub mod request {
    use codec::prelude::*;

    /// The message `ListOffsetsRequest`, versions 1-11.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListOffsetsRequest {
        /// `ReplicaId`, int32, versions 0+.
        pub replica_id: i32,
        /// `IsolationLevel`, int8, versions 2+.
        pub isolation_level: i8,
        /// `Topics`, array of ListOffsetsTopic, versions 0+.
        pub topics: Vec<ListOffsetsTopic>,
        /// `TimeoutMs`, int32, versions 10+, ignorable.
        pub timeout_ms: i32,
    }

    impl Struct for ListOffsetsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 6;
            let mut value = Self::default();
            value.replica_id = reader.i32("ListOffsetsRequest.ReplicaId")?;
            if version >= 2 {
                value.isolation_level = reader.i8("ListOffsetsRequest.IsolationLevel")?;
            }
            value.topics = reader.structs("ListOffsetsRequest.Topics", flexible, 3, version)?;
            if version >= 10 {
                value.timeout_ms = reader.i32("ListOffsetsRequest.TimeoutMs")?;
            }
            reader.skip_tags_if(flexible, "ListOffsetsRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 6;
            writer.i32(self.replica_id);
            if version >= 2 {
                writer.i8(self.isolation_level);
            } else if self.isolation_level != 0 {
                return not_in_version("ListOffsetsRequest.IsolationLevel", version);
            }
            writer.structs("ListOffsetsRequest.Topics", flexible, &self.topics, version)?;
            if version >= 10 {
                writer.i32(self.timeout_ms);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `ListOffsetsTopic`, versions 1-11.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListOffsetsTopic {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Partitions`, array of ListOffsetsPartition, versions 0+.
        pub partitions: Vec<ListOffsetsPartition>,
    }

    impl Struct for ListOffsetsTopic {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 6;
            let mut value = Self::default();
            value.name = reader.text("ListOffsetsTopic.Name", flexible)?;
            value.partitions =
                reader.structs("ListOffsetsTopic.Partitions", flexible, 12, version)?;
            reader.skip_tags_if(flexible, "ListOffsetsTopic")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 6;
            writer.text("ListOffsetsTopic.Name", flexible, &self.name)?;
            writer.structs(
                "ListOffsetsTopic.Partitions",
                flexible,
                &self.partitions,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `ListOffsetsPartition`, versions 1-11.
    #[derive(Clone, Debug, PartialEq)]
    pub struct ListOffsetsPartition {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `CurrentLeaderEpoch`, int32, versions 4+, default -1, ignorable.
        pub current_leader_epoch: i32,
        /// `Timestamp`, int64, versions 0+.
        pub timestamp: i64,
    }

    impl Default for ListOffsetsPartition {
        fn default() -> Self {
            Self {
                partition_index: 0,
                current_leader_epoch: -1,
                timestamp: 0,
            }
        }
    }

    impl Struct for ListOffsetsPartition {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 6;
            let mut value = Self::default();
            value.partition_index = reader.i32("ListOffsetsPartition.PartitionIndex")?;
            if version >= 4 {
                value.current_leader_epoch =
                    reader.i32("ListOffsetsPartition.CurrentLeaderEpoch")?;
            }
            value.timestamp = reader.i64("ListOffsetsPartition.Timestamp")?;
            reader.skip_tags_if(flexible, "ListOffsetsPartition")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 6;
            writer.i32(self.partition_index);
            if version >= 4 {
                writer.i32(self.current_leader_epoch);
            }
            writer.i64(self.timestamp);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(ListOffsetsRequest, 1..=11);
}

pub mod response {
    use codec::prelude::*;

    /// The message `ListOffsetsResponse`, versions 1-11.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListOffsetsResponse {
        /// `ThrottleTimeMs`, int32, versions 2+, ignorable.
        pub throttle_time_ms: i32,
        /// `Topics`, array of ListOffsetsTopicResponse, versions 0+.
        pub topics: Vec<ListOffsetsTopicResponse>,
    }

    impl Struct for ListOffsetsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 6;
            let mut value = Self::default();
            if version >= 2 {
                value.throttle_time_ms = reader.i32("ListOffsetsResponse.ThrottleTimeMs")?;
            }
            value.topics = reader.structs("ListOffsetsResponse.Topics", flexible, 3, version)?;
            reader.skip_tags_if(flexible, "ListOffsetsResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 6;
            if version >= 2 {
                writer.i32(self.throttle_time_ms);
            }
            writer.structs(
                "ListOffsetsResponse.Topics",
                flexible,
                &self.topics,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `ListOffsetsTopicResponse`, versions 1-11.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListOffsetsTopicResponse {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Partitions`, array of ListOffsetsPartitionResponse, versions 0+.
        pub partitions: Vec<ListOffsetsPartitionResponse>,
    }

    impl Struct for ListOffsetsTopicResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 6;
            let mut value = Self::default();
            value.name = reader.text("ListOffsetsTopicResponse.Name", flexible)?;
            value.partitions =
                reader.structs("ListOffsetsTopicResponse.Partitions", flexible, 22, version)?;
            reader.skip_tags_if(flexible, "ListOffsetsTopicResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 6;
            writer.text("ListOffsetsTopicResponse.Name", flexible, &self.name)?;
            writer.structs(
                "ListOffsetsTopicResponse.Partitions",
                flexible,
                &self.partitions,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `ListOffsetsPartitionResponse`, versions 1-11.
    #[derive(Clone, Debug, PartialEq)]
    pub struct ListOffsetsPartitionResponse {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `Timestamp`, int64, versions 1+, default -1.
        pub timestamp: i64,
        /// `Offset`, int64, versions 1+, default -1.
        pub offset: i64,
        /// `LeaderEpoch`, int32, versions 4+, default -1.
        pub leader_epoch: i32,
    }

    impl Default for ListOffsetsPartitionResponse {
        fn default() -> Self {
            Self {
                partition_index: 0,
                error_code: 0,
                timestamp: -1,
                offset: -1,
                leader_epoch: -1,
            }
        }
    }

    impl Struct for ListOffsetsPartitionResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 6;
            let mut value = Self::default();
            value.partition_index = reader.i32("ListOffsetsPartitionResponse.PartitionIndex")?;
            value.error_code = reader.i16("ListOffsetsPartitionResponse.ErrorCode")?;
            value.timestamp = reader.i64("ListOffsetsPartitionResponse.Timestamp")?;
            value.offset = reader.i64("ListOffsetsPartitionResponse.Offset")?;
            if version >= 4 {
                value.leader_epoch = reader.i32("ListOffsetsPartitionResponse.LeaderEpoch")?;
            }
            reader.skip_tags_if(flexible, "ListOffsetsPartitionResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 6;
            writer.i32(self.partition_index);
            writer.i16(self.error_code);
            writer.i64(self.timestamp);
            writer.i64(self.offset);
            if version >= 4 {
                writer.i32(self.leader_epoch);
            } else if self.leader_epoch != -1 {
                return not_in_version("ListOffsetsPartitionResponse.LeaderEpoch", version);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(ListOffsetsResponse, 1..=11);
}

impl crate::Request for ListOffsetsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::ListOffsets;
    type Response = ListOffsetsResponse;
}
