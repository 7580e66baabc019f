//! Record type 21 of __consumer_offsets.

pub use key::StreamsGroupTargetAssignmentMemberKey;
pub use value::{StreamsGroupTargetAssignmentMemberValue, TaskIds};

pub mod key {
    use codec::prelude::*;

    /// The message `StreamsGroupTargetAssignmentMemberKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct StreamsGroupTargetAssignmentMemberKey {
        /// `GroupId`, string, versions 0.
        pub group_id: Text,
        /// `MemberId`, string, versions 0.
        pub member_id: Text,
    }

    impl Struct for StreamsGroupTargetAssignmentMemberKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group_id = reader.text("StreamsGroupTargetAssignmentMemberKey.GroupId", false)?;
            value.member_id =
                reader.text("StreamsGroupTargetAssignmentMemberKey.MemberId", false)?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text(
                "StreamsGroupTargetAssignmentMemberKey.GroupId",
                false,
                &self.group_id,
            )?;
            writer.text(
                "StreamsGroupTargetAssignmentMemberKey.MemberId",
                false,
                &self.member_id,
            )?;
            Ok(())
        }
    }

    impl_message!(StreamsGroupTargetAssignmentMemberKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `StreamsGroupTargetAssignmentMemberValue`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct StreamsGroupTargetAssignmentMemberValue {
        /// `ActiveTasks`, array of TaskIds, versions 0+.
        pub active_tasks: Vec<TaskIds>,
        /// `StandbyTasks`, array of TaskIds, versions 0+.
        pub standby_tasks: Vec<TaskIds>,
        /// `WarmupTasks`, array of TaskIds, versions 0+.
        pub warmup_tasks: Vec<TaskIds>,
    }

    impl Struct for StreamsGroupTargetAssignmentMemberValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.active_tasks = reader.structs(
                "StreamsGroupTargetAssignmentMemberValue.ActiveTasks",
                true,
                3,
                version,
            )?;
            value.standby_tasks = reader.structs(
                "StreamsGroupTargetAssignmentMemberValue.StandbyTasks",
                true,
                3,
                version,
            )?;
            value.warmup_tasks = reader.structs(
                "StreamsGroupTargetAssignmentMemberValue.WarmupTasks",
                true,
                3,
                version,
            )?;
            reader.skip_tags("StreamsGroupTargetAssignmentMemberValue")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.structs(
                "StreamsGroupTargetAssignmentMemberValue.ActiveTasks",
                true,
                &self.active_tasks,
                version,
            )?;
            writer.structs(
                "StreamsGroupTargetAssignmentMemberValue.StandbyTasks",
                true,
                &self.standby_tasks,
                version,
            )?;
            writer.structs(
                "StreamsGroupTargetAssignmentMemberValue.WarmupTasks",
                true,
                &self.warmup_tasks,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TaskIds`, versions 0.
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

    impl_message!(StreamsGroupTargetAssignmentMemberValue, 0..=0);
}
