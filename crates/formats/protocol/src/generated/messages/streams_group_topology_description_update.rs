//! The StreamsGroupTopologyDescriptionUpdate API, key 93.

pub use request::{
    StreamsGroupTopologyDescriptionUpdateRequest, TopologyDescription,
    TopologyDescriptionGlobalStore, TopologyDescriptionNode, TopologyDescriptionSubtopology,
};
pub use response::StreamsGroupTopologyDescriptionUpdateResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `StreamsGroupTopologyDescriptionUpdateRequest`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct StreamsGroupTopologyDescriptionUpdateRequest {
        /// `GroupId`, string, versions 0+.
        pub group_id: Text,
        /// `MemberId`, string, versions 0+.
        pub member_id: Text,
        /// `TopologyEpoch`, int32, versions 0+.
        pub topology_epoch: i32,
        /// `TopologyDescription`, TopologyDescription, versions 0+.
        pub topology_description: TopologyDescription,
    }

    impl Struct for StreamsGroupTopologyDescriptionUpdateRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group_id =
                reader.text("StreamsGroupTopologyDescriptionUpdateRequest.GroupId", true)?;
            value.member_id = reader.text(
                "StreamsGroupTopologyDescriptionUpdateRequest.MemberId",
                true,
            )?;
            value.topology_epoch =
                reader.i32("StreamsGroupTopologyDescriptionUpdateRequest.TopologyEpoch")?;
            value.topology_description = TopologyDescription::read(reader, version)?;
            reader.skip_tags("StreamsGroupTopologyDescriptionUpdateRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text(
                "StreamsGroupTopologyDescriptionUpdateRequest.GroupId",
                true,
                &self.group_id,
            )?;
            writer.text(
                "StreamsGroupTopologyDescriptionUpdateRequest.MemberId",
                true,
                &self.member_id,
            )?;
            writer.i32(self.topology_epoch);
            self.topology_description.write(writer, version)?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TopologyDescription`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopologyDescription {
        /// `Subtopologies`, array of TopologyDescriptionSubtopology, versions 0+.
        pub subtopologies: Vec<TopologyDescriptionSubtopology>,
        /// `GlobalStores`, array of TopologyDescriptionGlobalStore, versions 0+.
        pub global_stores: Vec<TopologyDescriptionGlobalStore>,
    }

    impl Struct for TopologyDescription {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.subtopologies =
                reader.structs("TopologyDescription.Subtopologies", true, 3, version)?;
            value.global_stores =
                reader.structs("TopologyDescription.GlobalStores", true, 15, version)?;
            reader.skip_tags("TopologyDescription")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.structs(
                "TopologyDescription.Subtopologies",
                true,
                &self.subtopologies,
                version,
            )?;
            writer.structs(
                "TopologyDescription.GlobalStores",
                true,
                &self.global_stores,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TopologyDescriptionSubtopology`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopologyDescriptionSubtopology {
        /// `SubtopologyId`, string, versions 0+.
        pub subtopology_id: Text,
        /// `Nodes`, array of TopologyDescriptionNode, versions 0+.
        pub nodes: Vec<TopologyDescriptionNode>,
    }

    impl Struct for TopologyDescriptionSubtopology {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.subtopology_id =
                reader.text("TopologyDescriptionSubtopology.SubtopologyId", true)?;
            value.nodes =
                reader.structs("TopologyDescriptionSubtopology.Nodes", true, 7, version)?;
            reader.skip_tags("TopologyDescriptionSubtopology")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text(
                "TopologyDescriptionSubtopology.SubtopologyId",
                true,
                &self.subtopology_id,
            )?;
            writer.structs(
                "TopologyDescriptionSubtopology.Nodes",
                true,
                &self.nodes,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TopologyDescriptionNode`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopologyDescriptionNode {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `NodeType`, int8, versions 0+.
        pub node_type: i8,
        /// `SourceTopics`, array of string, versions 0+.
        pub source_topics: Vec<Text>,
        /// `SinkTopic`, string, versions 0+, nullable 0+, default null.
        pub sink_topic: Option<Text>,
        /// `Stores`, array of string, versions 0+.
        pub stores: Vec<Text>,
        /// `Successors`, array of string, versions 0+.
        pub successors: Vec<Text>,
    }

    impl Struct for TopologyDescriptionNode {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.name = reader.text("TopologyDescriptionNode.Name", true)?;
            value.node_type = reader.i8("TopologyDescriptionNode.NodeType")?;
            value.source_topics = reader.values("TopologyDescriptionNode.SourceTopics", true)?;
            value.sink_topic = reader.nullable_text("TopologyDescriptionNode.SinkTopic", true)?;
            value.stores = reader.values("TopologyDescriptionNode.Stores", true)?;
            value.successors = reader.values("TopologyDescriptionNode.Successors", true)?;
            reader.skip_tags("TopologyDescriptionNode")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("TopologyDescriptionNode.Name", true, &self.name)?;
            writer.i8(self.node_type);
            writer.values(
                "TopologyDescriptionNode.SourceTopics",
                true,
                &self.source_topics,
            )?;
            writer.nullable_text(
                "TopologyDescriptionNode.SinkTopic",
                true,
                self.sink_topic.as_ref(),
            )?;
            writer.values("TopologyDescriptionNode.Stores", true, &self.stores)?;
            writer.values("TopologyDescriptionNode.Successors", true, &self.successors)?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TopologyDescriptionGlobalStore`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopologyDescriptionGlobalStore {
        /// `Source`, TopologyDescriptionNode, versions 0+.
        pub source: TopologyDescriptionNode,
        /// `Processor`, TopologyDescriptionNode, versions 0+.
        pub processor: TopologyDescriptionNode,
    }

    impl Struct for TopologyDescriptionGlobalStore {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.source = TopologyDescriptionNode::read(reader, version)?;
            value.processor = TopologyDescriptionNode::read(reader, version)?;
            reader.skip_tags("TopologyDescriptionGlobalStore")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            self.source.write(writer, version)?;
            self.processor.write(writer, version)?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(StreamsGroupTopologyDescriptionUpdateRequest, 0..=0);
}

pub mod response {
    use codec::prelude::*;

    /// The message `StreamsGroupTopologyDescriptionUpdateResponse`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct StreamsGroupTopologyDescriptionUpdateResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+, default null.
        pub error_message: Option<Text>,
    }

    impl Struct for StreamsGroupTopologyDescriptionUpdateResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms =
                reader.i32("StreamsGroupTopologyDescriptionUpdateResponse.ThrottleTimeMs")?;
            value.error_code =
                reader.i16("StreamsGroupTopologyDescriptionUpdateResponse.ErrorCode")?;
            value.error_message = reader.nullable_text(
                "StreamsGroupTopologyDescriptionUpdateResponse.ErrorMessage",
                true,
            )?;
            reader.skip_tags("StreamsGroupTopologyDescriptionUpdateResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.nullable_text(
                "StreamsGroupTopologyDescriptionUpdateResponse.ErrorMessage",
                true,
                self.error_message.as_ref(),
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(StreamsGroupTopologyDescriptionUpdateResponse, 0..=0);
}

impl crate::Request for StreamsGroupTopologyDescriptionUpdateRequest {
    const KEY: crate::ApiKey = crate::ApiKey::StreamsGroupTopologyDescriptionUpdate;
    type Response = StreamsGroupTopologyDescriptionUpdateResponse;
}
