//! Record type 7 of __consumer_offsets.

pub use key::ConsumerGroupTargetAssignmentMemberKey;
pub use value::{ConsumerGroupTargetAssignmentMemberValue, TopicPartition};

pub mod key {
    use codec::prelude::*;

    /// The message `ConsumerGroupTargetAssignmentMemberKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ConsumerGroupTargetAssignmentMemberKey {
        /// `GroupId`, string, versions 0.
        pub group_id: Text,
        /// `MemberId`, string, versions 0.
        pub member_id: Text,
    }

    impl Struct for ConsumerGroupTargetAssignmentMemberKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group_id =
                reader.text("ConsumerGroupTargetAssignmentMemberKey.GroupId", false)?;
            value.member_id =
                reader.text("ConsumerGroupTargetAssignmentMemberKey.MemberId", false)?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text(
                "ConsumerGroupTargetAssignmentMemberKey.GroupId",
                false,
                &self.group_id,
            )?;
            writer.text(
                "ConsumerGroupTargetAssignmentMemberKey.MemberId",
                false,
                &self.member_id,
            )?;
            Ok(())
        }
    }

    impl_message!(ConsumerGroupTargetAssignmentMemberKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `ConsumerGroupTargetAssignmentMemberValue`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ConsumerGroupTargetAssignmentMemberValue {
        /// `TopicPartitions`, array of TopicPartition, versions 0+.
        pub topic_partitions: Vec<TopicPartition>,
    }

    impl Struct for ConsumerGroupTargetAssignmentMemberValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.topic_partitions = reader.structs(
                "ConsumerGroupTargetAssignmentMemberValue.TopicPartitions",
                true,
                18,
                version,
            )?;
            reader.skip_tags("ConsumerGroupTargetAssignmentMemberValue")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.structs(
                "ConsumerGroupTargetAssignmentMemberValue.TopicPartitions",
                true,
                &self.topic_partitions,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `TopicPartition`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TopicPartition {
        /// `TopicId`, uuid, versions 0+.
        pub topic_id: Uuid,
        /// `Partitions`, array of int32, versions 0+.
        pub partitions: Vec<i32>,
    }

    impl Struct for TopicPartition {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.topic_id = reader.uuid("TopicPartition.TopicId")?;
            value.partitions = reader.values("TopicPartition.Partitions", true)?;
            reader.skip_tags("TopicPartition")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.uuid(self.topic_id);
            writer.values("TopicPartition.Partitions", true, &self.partitions)?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(ConsumerGroupTargetAssignmentMemberValue, 0..=0);
}
