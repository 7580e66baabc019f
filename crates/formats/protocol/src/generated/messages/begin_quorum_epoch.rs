//! The BeginQuorumEpoch API, key 53.

pub use request::{BeginQuorumEpochRequest, LeaderEndpoint};
pub use response::{BeginQuorumEpochResponse, NodeEndpoint};

pub mod request {
    use codec::prelude::*;

    /// The message `BeginQuorumEpochRequest`, versions 0-1.
    #[derive(Clone, Debug, PartialEq)]
    pub struct BeginQuorumEpochRequest {
        /// `ClusterId`, string, versions 0+, nullable 0+, default null.
        pub cluster_id: Option<Text>,
        /// `VoterId`, int32, versions 1+, default -1, ignorable.
        pub voter_id: i32,
        /// `Topics`, array of TopicData, versions 0+.
        pub topics: Vec<TopicData>,
        /// `LeaderEndpoints`, array of LeaderEndpoint, versions 1+, ignorable.
        pub leader_endpoints: Vec<LeaderEndpoint>,
        /// `EpochHistory`, bytes, versions 1+, tag 18600, ignorable.
        pub epoch_history: Bytes,
    }

    impl Default for BeginQuorumEpochRequest {
        fn default() -> Self {
            Self {
                cluster_id: None,
                voter_id: -1,
                topics: Default::default(),
                leader_endpoints: Default::default(),
                epoch_history: Default::default(),
            }
        }
    }

    impl Struct for BeginQuorumEpochRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.cluster_id =
                reader.nullable_text("BeginQuorumEpochRequest.ClusterId", flexible)?;
            if version >= 1 {
                value.voter_id = reader.i32("BeginQuorumEpochRequest.VoterId")?;
            }
            value.topics =
                reader.structs("BeginQuorumEpochRequest.Topics", flexible, 3, version)?;
            if version >= 1 {
                value.leader_endpoints = reader.structs(
                    "BeginQuorumEpochRequest.LeaderEndpoints",
                    flexible,
                    5,
                    version,
                )?;
            }
            if flexible {
                let mut tags = reader.tags("BeginQuorumEpochRequest")?;
                while let Some(tag) = tags.next(reader)? {
                    match tag {
                        18600 => {
                            value.epoch_history =
                                reader.bytes("BeginQuorumEpochRequest.EpochHistory", true)?
                        }
                        _ => tags.skip(reader)?,
                    }
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.nullable_text(
                "BeginQuorumEpochRequest.ClusterId",
                flexible,
                self.cluster_id.as_ref(),
            )?;
            if version >= 1 {
                writer.i32(self.voter_id);
            }
            writer.structs(
                "BeginQuorumEpochRequest.Topics",
                flexible,
                &self.topics,
                version,
            )?;
            if version >= 1 {
                writer.structs(
                    "BeginQuorumEpochRequest.LeaderEndpoints",
                    flexible,
                    &self.leader_endpoints,
                    version,
                )?;
            }
            if flexible {
                let count = writer.begin_tags();
                if !self.epoch_history.is_empty() {
                    let start = writer.begin_tag(&count, 18600);
                    writer.bytes(
                        "BeginQuorumEpochRequest.EpochHistory",
                        true,
                        &self.epoch_history,
                    )?;
                    writer.end_tag(start);
                }
            }
            Ok(())
        }
    }

    /// The struct `TopicData`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopicData {
        /// `TopicName`, string, versions 0+.
        pub topic_name: Text,
        /// `Partitions`, array of PartitionData, versions 0+.
        pub partitions: Vec<PartitionData>,
    }

    impl Struct for TopicData {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.topic_name = reader.text("TopicData.TopicName", flexible)?;
            value.partitions = reader.structs("TopicData.Partitions", flexible, 12, version)?;
            reader.skip_tags_if(flexible, "TopicData")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.text("TopicData.TopicName", flexible, &self.topic_name)?;
            writer.structs("TopicData.Partitions", flexible, &self.partitions, version)?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `PartitionData`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct PartitionData {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `VoterDirectoryId`, uuid, versions 1+, ignorable.
        pub voter_directory_id: Uuid,
        /// `LeaderId`, int32, versions 0+.
        pub leader_id: i32,
        /// `LeaderEpoch`, int32, versions 0+.
        pub leader_epoch: i32,
    }

    impl Struct for PartitionData {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.partition_index = reader.i32("PartitionData.PartitionIndex")?;
            if version >= 1 {
                value.voter_directory_id = reader.uuid("PartitionData.VoterDirectoryId")?;
            }
            value.leader_id = reader.i32("PartitionData.LeaderId")?;
            value.leader_epoch = reader.i32("PartitionData.LeaderEpoch")?;
            reader.skip_tags_if(flexible, "PartitionData")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.i32(self.partition_index);
            if version >= 1 {
                writer.uuid(self.voter_directory_id);
            }
            writer.i32(self.leader_id);
            writer.i32(self.leader_epoch);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `LeaderEndpoint`, versions 1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct LeaderEndpoint {
        /// `Name`, string, versions 1+.
        pub name: Text,
        /// `Host`, string, versions 1+.
        pub host: Text,
        /// `Port`, uint16, versions 1+.
        pub port: u16,
    }

    impl Struct for LeaderEndpoint {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.name = reader.text("LeaderEndpoint.Name", true)?;
            value.host = reader.text("LeaderEndpoint.Host", true)?;
            value.port = reader.u16("LeaderEndpoint.Port")?;
            reader.skip_tags("LeaderEndpoint")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("LeaderEndpoint.Name", true, &self.name)?;
            writer.text("LeaderEndpoint.Host", true, &self.host)?;
            writer.u16(self.port);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(BeginQuorumEpochRequest, 0..=1);
}

pub mod response {
    use codec::prelude::*;

    /// The message `BeginQuorumEpochResponse`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct BeginQuorumEpochResponse {
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `Topics`, array of TopicData, versions 0+.
        pub topics: Vec<TopicData>,
        /// `NodeEndpoints`, array of NodeEndpoint, versions 1+, tag 0.
        pub node_endpoints: Vec<NodeEndpoint>,
        /// `EpochHistory`, bytes, versions 1+, tag 18600, ignorable.
        pub epoch_history: Bytes,
    }

    impl Struct for BeginQuorumEpochResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.error_code = reader.i16("BeginQuorumEpochResponse.ErrorCode")?;
            value.topics =
                reader.structs("BeginQuorumEpochResponse.Topics", flexible, 3, version)?;
            if flexible {
                let mut tags = reader.tags("BeginQuorumEpochResponse")?;
                while let Some(tag) = tags.next(reader)? {
                    match tag {
                        0 => {
                            value.node_endpoints = reader.structs(
                                "BeginQuorumEpochResponse.NodeEndpoints",
                                true,
                                8,
                                version,
                            )?
                        }
                        18600 => {
                            value.epoch_history =
                                reader.bytes("BeginQuorumEpochResponse.EpochHistory", true)?
                        }
                        _ => tags.skip(reader)?,
                    }
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.i16(self.error_code);
            writer.structs(
                "BeginQuorumEpochResponse.Topics",
                flexible,
                &self.topics,
                version,
            )?;
            if !(version >= 1) && !self.node_endpoints.is_empty() {
                return not_in_version("BeginQuorumEpochResponse.NodeEndpoints", version);
            }
            if flexible {
                let count = writer.begin_tags();
                if !self.node_endpoints.is_empty() {
                    let start = writer.begin_tag(&count, 0);
                    writer.structs(
                        "BeginQuorumEpochResponse.NodeEndpoints",
                        true,
                        &self.node_endpoints,
                        version,
                    )?;
                    writer.end_tag(start);
                }
                if !self.epoch_history.is_empty() {
                    let start = writer.begin_tag(&count, 18600);
                    writer.bytes(
                        "BeginQuorumEpochResponse.EpochHistory",
                        true,
                        &self.epoch_history,
                    )?;
                    writer.end_tag(start);
                }
            }
            Ok(())
        }
    }

    /// The struct `TopicData`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopicData {
        /// `TopicName`, string, versions 0+.
        pub topic_name: Text,
        /// `Partitions`, array of PartitionData, versions 0+.
        pub partitions: Vec<PartitionData>,
    }

    impl Struct for TopicData {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.topic_name = reader.text("TopicData.TopicName", flexible)?;
            value.partitions = reader.structs("TopicData.Partitions", flexible, 14, version)?;
            reader.skip_tags_if(flexible, "TopicData")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.text("TopicData.TopicName", flexible, &self.topic_name)?;
            writer.structs("TopicData.Partitions", flexible, &self.partitions, version)?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `PartitionData`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct PartitionData {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `LeaderId`, int32, versions 0+.
        pub leader_id: i32,
        /// `LeaderEpoch`, int32, versions 0+.
        pub leader_epoch: i32,
    }

    impl Struct for PartitionData {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.partition_index = reader.i32("PartitionData.PartitionIndex")?;
            value.error_code = reader.i16("PartitionData.ErrorCode")?;
            value.leader_id = reader.i32("PartitionData.LeaderId")?;
            value.leader_epoch = reader.i32("PartitionData.LeaderEpoch")?;
            reader.skip_tags_if(flexible, "PartitionData")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.i32(self.partition_index);
            writer.i16(self.error_code);
            writer.i32(self.leader_id);
            writer.i32(self.leader_epoch);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `NodeEndpoint`, versions 1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct NodeEndpoint {
        /// `NodeId`, int32, versions 1+.
        pub node_id: i32,
        /// `Host`, string, versions 1+.
        pub host: Text,
        /// `Port`, uint16, versions 1+.
        pub port: u16,
    }

    impl Struct for NodeEndpoint {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.node_id = reader.i32("NodeEndpoint.NodeId")?;
            value.host = reader.text("NodeEndpoint.Host", true)?;
            value.port = reader.u16("NodeEndpoint.Port")?;
            reader.skip_tags("NodeEndpoint")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.node_id);
            writer.text("NodeEndpoint.Host", true, &self.host)?;
            writer.u16(self.port);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(BeginQuorumEpochResponse, 0..=1);
}

impl crate::Request for BeginQuorumEpochRequest {
    const KEY: crate::ApiKey = crate::ApiKey::BeginQuorumEpoch;
    type Response = BeginQuorumEpochResponse;
}
