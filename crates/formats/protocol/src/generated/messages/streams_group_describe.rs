//! The StreamsGroupDescribe API, key 89.

pub use request::StreamsGroupDescribeRequest;
pub use response::{
    Assignment, DescribedGroup, Endpoint, KeyValue, Member, StreamsGroupDescribeResponse,
    Subtopology, TaskIds, TaskOffset, TopicInfo, Topology, TopologyDescription,
    TopologyDescriptionGlobalStore, TopologyDescriptionNode, TopologyDescriptionSubtopology,
};

pub mod request {
    use codec::prelude::*;

    /// The message `StreamsGroupDescribeRequest`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct StreamsGroupDescribeRequest {
        /// `GroupIds`, array of string, versions 0+.
        pub group_ids: Vec<Text>,
        /// `IncludeAuthorizedOperations`, bool, versions 0+.
        pub include_authorized_operations: bool,
        /// `IncludeTopologyDescription`, bool, versions 1+, default false.
        pub include_topology_description: bool,
    }

    impl Struct for StreamsGroupDescribeRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group_ids = reader.values("StreamsGroupDescribeRequest.GroupIds", true)?;
            value.include_authorized_operations =
                reader.bool("StreamsGroupDescribeRequest.IncludeAuthorizedOperations")?;
            if version >= 1 {
                value.include_topology_description =
                    reader.bool("StreamsGroupDescribeRequest.IncludeTopologyDescription")?;
            }
            reader.skip_tags("StreamsGroupDescribeRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.values(
                "StreamsGroupDescribeRequest.GroupIds",
                true,
                &self.group_ids,
            )?;
            writer.bool(self.include_authorized_operations);
            if version >= 1 {
                writer.bool(self.include_topology_description);
            } else if self.include_topology_description {
                return not_in_version(
                    "StreamsGroupDescribeRequest.IncludeTopologyDescription",
                    version,
                );
            }
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(StreamsGroupDescribeRequest, 0..=1);
}

pub mod response {
    use codec::prelude::*;

    /// The message `StreamsGroupDescribeResponse`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct StreamsGroupDescribeResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `Groups`, array of DescribedGroup, versions 0+.
        pub groups: Vec<DescribedGroup>,
    }

    impl Struct for StreamsGroupDescribeResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("StreamsGroupDescribeResponse.ThrottleTimeMs")?;
            value.groups =
                reader.structs("StreamsGroupDescribeResponse.Groups", true, 20, version)?;
            reader.skip_tags("StreamsGroupDescribeResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.structs(
                "StreamsGroupDescribeResponse.Groups",
                true,
                &self.groups,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `DescribedGroup`, versions 0-1.
    #[derive(Clone, Debug, PartialEq)]
    pub struct DescribedGroup {
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+, default null.
        pub error_message: Option<Text>,
        /// `GroupId`, string, versions 0+.
        pub group_id: Text,
        /// `GroupState`, string, versions 0+.
        pub group_state: Text,
        /// `GroupEpoch`, int32, versions 0+.
        pub group_epoch: i32,
        /// `AssignmentEpoch`, int32, versions 0+.
        pub assignment_epoch: i32,
        /// `Topology`, Topology, versions 0+, nullable 0+, default null.
        pub topology: Option<Topology>,
        /// `Members`, array of Member, versions 0+.
        pub members: Vec<Member>,
        /// `AuthorizedOperations`, int32, versions 0+, default -2147483648.
        pub authorized_operations: i32,
        /// `TopologyDescription`, TopologyDescription, versions 1+, nullable 1+, default null.
        pub topology_description: Option<TopologyDescription>,
        /// `TopologyDescriptionStatus`, int8, versions 1+, default 0.
        pub topology_description_status: i8,
        /// `AssignorName`, string, versions 1+, nullable 1+, default null, ignorable.
        pub assignor_name: Option<Text>,
    }

    impl Default for DescribedGroup {
        fn default() -> Self {
            Self {
                error_code: 0,
                error_message: None,
                group_id: Default::default(),
                group_state: Default::default(),
                group_epoch: 0,
                assignment_epoch: 0,
                topology: None,
                members: Default::default(),
                authorized_operations: i32::MIN,
                topology_description: None,
                topology_description_status: 0,
                assignor_name: None,
            }
        }
    }

    impl Struct for DescribedGroup {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.error_code = reader.i16("DescribedGroup.ErrorCode")?;
            value.error_message = reader.nullable_text("DescribedGroup.ErrorMessage", true)?;
            value.group_id = reader.text("DescribedGroup.GroupId", true)?;
            value.group_state = reader.text("DescribedGroup.GroupState", true)?;
            value.group_epoch = reader.i32("DescribedGroup.GroupEpoch")?;
            value.assignment_epoch = reader.i32("DescribedGroup.AssignmentEpoch")?;
            value.topology =
                reader.nullable_struct::<Topology>("DescribedGroup.Topology", version)?;
            value.members = reader.structs("DescribedGroup.Members", true, 28, version)?;
            value.authorized_operations = reader.i32("DescribedGroup.AuthorizedOperations")?;
            if version >= 1 {
                value.topology_description = reader.nullable_struct::<TopologyDescription>(
                    "DescribedGroup.TopologyDescription",
                    version,
                )?;
                value.topology_description_status =
                    reader.i8("DescribedGroup.TopologyDescriptionStatus")?;
                value.assignor_name = reader.nullable_text("DescribedGroup.AssignorName", true)?;
            }
            reader.skip_tags("DescribedGroup")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i16(self.error_code);
            writer.nullable_text(
                "DescribedGroup.ErrorMessage",
                true,
                self.error_message.as_ref(),
            )?;
            writer.text("DescribedGroup.GroupId", true, &self.group_id)?;
            writer.text("DescribedGroup.GroupState", true, &self.group_state)?;
            writer.i32(self.group_epoch);
            writer.i32(self.assignment_epoch);
            writer.nullable_struct(self.topology.as_ref(), version)?;
            writer.structs("DescribedGroup.Members", true, &self.members, version)?;
            writer.i32(self.authorized_operations);
            if version >= 1 {
                writer.nullable_struct(self.topology_description.as_ref(), version)?;
                writer.i8(self.topology_description_status);
                writer.nullable_text(
                    "DescribedGroup.AssignorName",
                    true,
                    self.assignor_name.as_ref(),
                )?;
            } else if self.topology_description.is_some() {
                return not_in_version("DescribedGroup.TopologyDescription", version);
            } else if self.topology_description_status != 0 {
                return not_in_version("DescribedGroup.TopologyDescriptionStatus", version);
            }
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `Topology`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct Topology {
        /// `Epoch`, int32, versions 0+.
        pub epoch: i32,
        /// `Subtopologies`, array of Subtopology, versions 0+, nullable 0+, default null.
        pub subtopologies: Option<Vec<Subtopology>>,
    }

    impl Struct for Topology {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.epoch = reader.i32("Topology.Epoch")?;
            value.subtopologies =
                reader.nullable_structs("Topology.Subtopologies", true, 6, version)?;
            reader.skip_tags("Topology")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.epoch);
            writer.nullable_structs(
                "Topology.Subtopologies",
                true,
                self.subtopologies.as_ref(),
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `Subtopology`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct Subtopology {
        /// `SubtopologyId`, string, versions 0+.
        pub subtopology_id: Text,
        /// `SourceTopics`, array of string, versions 0+.
        pub source_topics: Vec<Text>,
        /// `RepartitionSinkTopics`, array of string, versions 0+.
        pub repartition_sink_topics: Vec<Text>,
        /// `StateChangelogTopics`, array of TopicInfo, versions 0+.
        pub state_changelog_topics: Vec<TopicInfo>,
        /// `RepartitionSourceTopics`, array of TopicInfo, versions 0+.
        pub repartition_source_topics: Vec<TopicInfo>,
    }

    impl Struct for Subtopology {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.subtopology_id = reader.text("Subtopology.SubtopologyId", true)?;
            value.source_topics = reader.values("Subtopology.SourceTopics", true)?;
            value.repartition_sink_topics =
                reader.values("Subtopology.RepartitionSinkTopics", true)?;
            value.state_changelog_topics =
                reader.structs("Subtopology.StateChangelogTopics", true, 9, version)?;
            value.repartition_source_topics =
                reader.structs("Subtopology.RepartitionSourceTopics", true, 9, version)?;
            reader.skip_tags("Subtopology")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("Subtopology.SubtopologyId", true, &self.subtopology_id)?;
            writer.values("Subtopology.SourceTopics", true, &self.source_topics)?;
            writer.values(
                "Subtopology.RepartitionSinkTopics",
                true,
                &self.repartition_sink_topics,
            )?;
            writer.structs(
                "Subtopology.StateChangelogTopics",
                true,
                &self.state_changelog_topics,
                version,
            )?;
            writer.structs(
                "Subtopology.RepartitionSourceTopics",
                true,
                &self.repartition_source_topics,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `Member`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct Member {
        /// `MemberId`, string, versions 0+.
        pub member_id: Text,
        /// `MemberEpoch`, int32, versions 0+.
        pub member_epoch: i32,
        /// `InstanceId`, string, versions 0+, nullable 0+, default null.
        pub instance_id: Option<Text>,
        /// `RackId`, string, versions 0+, nullable 0+, default null.
        pub rack_id: Option<Text>,
        /// `ClientId`, string, versions 0+.
        pub client_id: Text,
        /// `ClientHost`, string, versions 0+.
        pub client_host: Text,
        /// `TopologyEpoch`, int32, versions 0+.
        pub topology_epoch: i32,
        /// `ProcessId`, string, versions 0+.
        pub process_id: Text,
        /// `UserEndpoint`, Endpoint, versions 0+, nullable 0+, default null.
        pub user_endpoint: Option<Endpoint>,
        /// `ClientTags`, array of KeyValue, versions 0+.
        pub client_tags: Vec<KeyValue>,
        /// `TaskOffsets`, array of TaskOffset, versions 0+.
        pub task_offsets: Vec<TaskOffset>,
        /// `TaskEndOffsets`, array of TaskOffset, versions 0+.
        pub task_end_offsets: Vec<TaskOffset>,
        /// `Assignment`, Assignment, versions 0+.
        pub assignment: Assignment,
        /// `TargetAssignment`, Assignment, versions 0+.
        pub target_assignment: Assignment,
        /// `IsClassic`, bool, versions 0+.
        pub is_classic: bool,
    }

    impl Struct for Member {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.member_id = reader.text("Member.MemberId", true)?;
            value.member_epoch = reader.i32("Member.MemberEpoch")?;
            value.instance_id = reader.nullable_text("Member.InstanceId", true)?;
            value.rack_id = reader.nullable_text("Member.RackId", true)?;
            value.client_id = reader.text("Member.ClientId", true)?;
            value.client_host = reader.text("Member.ClientHost", true)?;
            value.topology_epoch = reader.i32("Member.TopologyEpoch")?;
            value.process_id = reader.text("Member.ProcessId", true)?;
            value.user_endpoint =
                reader.nullable_struct::<Endpoint>("Member.UserEndpoint", version)?;
            value.client_tags = reader.structs("Member.ClientTags", true, 3, version)?;
            value.task_offsets = reader.structs("Member.TaskOffsets", true, 14, version)?;
            value.task_end_offsets = reader.structs("Member.TaskEndOffsets", true, 14, version)?;
            value.assignment = Assignment::read(reader, version)?;
            value.target_assignment = Assignment::read(reader, version)?;
            value.is_classic = reader.bool("Member.IsClassic")?;
            reader.skip_tags("Member")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("Member.MemberId", true, &self.member_id)?;
            writer.i32(self.member_epoch);
            writer.nullable_text("Member.InstanceId", true, self.instance_id.as_ref())?;
            writer.nullable_text("Member.RackId", true, self.rack_id.as_ref())?;
            writer.text("Member.ClientId", true, &self.client_id)?;
            writer.text("Member.ClientHost", true, &self.client_host)?;
            writer.i32(self.topology_epoch);
            writer.text("Member.ProcessId", true, &self.process_id)?;
            writer.nullable_struct(self.user_endpoint.as_ref(), version)?;
            writer.structs("Member.ClientTags", true, &self.client_tags, version)?;
            writer.structs("Member.TaskOffsets", true, &self.task_offsets, version)?;
            writer.structs(
                "Member.TaskEndOffsets",
                true,
                &self.task_end_offsets,
                version,
            )?;
            self.assignment.write(writer, version)?;
            self.target_assignment.write(writer, version)?;
            writer.bool(self.is_classic);
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `Endpoint`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct Endpoint {
        /// `Host`, string, versions 0+.
        pub host: Text,
        /// `Port`, uint16, versions 0+.
        pub port: u16,
    }

    impl Struct for Endpoint {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.host = reader.text("Endpoint.Host", true)?;
            value.port = reader.u16("Endpoint.Port")?;
            reader.skip_tags("Endpoint")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("Endpoint.Host", true, &self.host)?;
            writer.u16(self.port);
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TaskOffset`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TaskOffset {
        /// `SubtopologyId`, string, versions 0+.
        pub subtopology_id: Text,
        /// `Partition`, int32, versions 0+.
        pub partition: i32,
        /// `Offset`, int64, versions 0+.
        pub offset: i64,
    }

    impl Struct for TaskOffset {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.subtopology_id = reader.text("TaskOffset.SubtopologyId", true)?;
            value.partition = reader.i32("TaskOffset.Partition")?;
            value.offset = reader.i64("TaskOffset.Offset")?;
            reader.skip_tags("TaskOffset")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("TaskOffset.SubtopologyId", true, &self.subtopology_id)?;
            writer.i32(self.partition);
            writer.i64(self.offset);
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `Assignment`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct Assignment {
        /// `ActiveTasks`, array of TaskIds, versions 0+.
        pub active_tasks: Vec<TaskIds>,
        /// `StandbyTasks`, array of TaskIds, versions 0+.
        pub standby_tasks: Vec<TaskIds>,
        /// `WarmupTasks`, array of TaskIds, versions 0+.
        pub warmup_tasks: Vec<TaskIds>,
    }

    impl Struct for Assignment {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.active_tasks = reader.structs("Assignment.ActiveTasks", true, 3, version)?;
            value.standby_tasks = reader.structs("Assignment.StandbyTasks", true, 3, version)?;
            value.warmup_tasks = reader.structs("Assignment.WarmupTasks", true, 3, version)?;
            reader.skip_tags("Assignment")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.structs("Assignment.ActiveTasks", true, &self.active_tasks, version)?;
            writer.structs(
                "Assignment.StandbyTasks",
                true,
                &self.standby_tasks,
                version,
            )?;
            writer.structs("Assignment.WarmupTasks", true, &self.warmup_tasks, version)?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TaskIds`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TaskIds {
        /// `SubtopologyId`, string, versions 0+.
        pub subtopology_id: Text,
        /// `Partitions`, array of int32, versions 0+.
        pub partitions: Vec<i32>,
    }

    impl Struct for TaskIds {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.subtopology_id = reader.text("TaskIds.SubtopologyId", true)?;
            value.partitions = reader.values("TaskIds.Partitions", true)?;
            reader.skip_tags("TaskIds")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("TaskIds.SubtopologyId", true, &self.subtopology_id)?;
            writer.values("TaskIds.Partitions", true, &self.partitions)?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `KeyValue`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct KeyValue {
        /// `Key`, string, versions 0+.
        pub key: Text,
        /// `Value`, string, versions 0+.
        pub value: Text,
    }

    impl Struct for KeyValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.key = reader.text("KeyValue.Key", true)?;
            value.value = reader.text("KeyValue.Value", true)?;
            reader.skip_tags("KeyValue")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("KeyValue.Key", true, &self.key)?;
            writer.text("KeyValue.Value", true, &self.value)?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TopicInfo`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopicInfo {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Partitions`, int32, versions 0+.
        pub partitions: i32,
        /// `ReplicationFactor`, int16, versions 0+.
        pub replication_factor: i16,
        /// `TopicConfigs`, array of KeyValue, versions 0+.
        pub topic_configs: Vec<KeyValue>,
    }

    impl Struct for TopicInfo {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.name = reader.text("TopicInfo.Name", true)?;
            value.partitions = reader.i32("TopicInfo.Partitions")?;
            value.replication_factor = reader.i16("TopicInfo.ReplicationFactor")?;
            value.topic_configs = reader.structs("TopicInfo.TopicConfigs", true, 3, version)?;
            reader.skip_tags("TopicInfo")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("TopicInfo.Name", true, &self.name)?;
            writer.i32(self.partitions);
            writer.i16(self.replication_factor);
            writer.structs("TopicInfo.TopicConfigs", true, &self.topic_configs, version)?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TopologyDescription`, versions 1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopologyDescription {
        /// `Subtopologies`, array of TopologyDescriptionSubtopology, versions 1+.
        pub subtopologies: Vec<TopologyDescriptionSubtopology>,
        /// `GlobalStores`, array of TopologyDescriptionGlobalStore, versions 1+.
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

    /// The struct `TopologyDescriptionSubtopology`, versions 1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopologyDescriptionSubtopology {
        /// `SubtopologyId`, string, versions 1+.
        pub subtopology_id: Text,
        /// `Nodes`, array of TopologyDescriptionNode, versions 1+.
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

    /// The struct `TopologyDescriptionNode`, versions 1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopologyDescriptionNode {
        /// `Name`, string, versions 1+.
        pub name: Text,
        /// `NodeType`, int8, versions 1+.
        pub node_type: i8,
        /// `SourceTopics`, array of string, versions 1+.
        pub source_topics: Vec<Text>,
        /// `SinkTopic`, string, versions 1+, nullable 1+, default null.
        pub sink_topic: Option<Text>,
        /// `Stores`, array of string, versions 1+.
        pub stores: Vec<Text>,
        /// `Successors`, array of string, versions 1+.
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

    /// The struct `TopologyDescriptionGlobalStore`, versions 1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopologyDescriptionGlobalStore {
        /// `Source`, TopologyDescriptionNode, versions 1+.
        pub source: TopologyDescriptionNode,
        /// `Processor`, TopologyDescriptionNode, versions 1+.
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

    impl_message!(StreamsGroupDescribeResponse, 0..=1);
}

impl crate::Request for StreamsGroupDescribeRequest {
    const KEY: crate::ApiKey = crate::ApiKey::StreamsGroupDescribe;
    type Response = StreamsGroupDescribeResponse;
}
