//! Record type 17 of __consumer_offsets.

pub use key::StreamsGroupMetadataKey;
pub use value::{LastAssignmentConfig, StreamsGroupMetadataValue};

pub mod key {
    use codec::prelude::*;

    /// The message `StreamsGroupMetadataKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct StreamsGroupMetadataKey {
        /// `GroupId`, string, versions 0.
        pub group_id: Text,
    }

    impl Struct for StreamsGroupMetadataKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group_id = reader.text("StreamsGroupMetadataKey.GroupId", false)?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("StreamsGroupMetadataKey.GroupId", false, &self.group_id)?;
            Ok(())
        }
    }

    impl_message!(StreamsGroupMetadataKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `StreamsGroupMetadataValue`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct StreamsGroupMetadataValue {
        /// `Epoch`, int32, versions 0+.
        pub epoch: i32,
        /// `MetadataHash`, int64, versions 0+.
        pub metadata_hash: i64,
        /// `ValidatedTopologyEpoch`, int32, versions 0+, tag 0, default -1.
        pub validated_topology_epoch: i32,
        /// `LastAssignmentConfigs`, array of LastAssignmentConfig, versions 0+, nullable 0+, tag 1.
        pub last_assignment_configs: Option<Vec<LastAssignmentConfig>>,
        /// `StoredDescriptionTopologyEpoch`, int32, versions 0+, tag 2, default -1.
        pub stored_description_topology_epoch: i32,
        /// `FailedDescriptionTopologyEpoch`, int32, versions 0+, tag 3, default -1.
        pub failed_description_topology_epoch: i32,
    }

    impl Default for StreamsGroupMetadataValue {
        fn default() -> Self {
            Self {
                epoch: 0,
                metadata_hash: 0,
                validated_topology_epoch: -1,
                last_assignment_configs: Some(Default::default()),
                stored_description_topology_epoch: -1,
                failed_description_topology_epoch: -1,
            }
        }
    }

    impl Struct for StreamsGroupMetadataValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.epoch = reader.i32("StreamsGroupMetadataValue.Epoch")?;
            value.metadata_hash = reader.i64("StreamsGroupMetadataValue.MetadataHash")?;
            let mut tags = reader.tags("StreamsGroupMetadataValue")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    0 => {
                        value.validated_topology_epoch =
                            reader.i32("StreamsGroupMetadataValue.ValidatedTopologyEpoch")?
                    }
                    1 => {
                        value.last_assignment_configs = reader.nullable_structs(
                            "StreamsGroupMetadataValue.LastAssignmentConfigs",
                            true,
                            3,
                            version,
                        )?
                    }
                    2 => {
                        value.stored_description_topology_epoch = reader
                            .i32("StreamsGroupMetadataValue.StoredDescriptionTopologyEpoch")?
                    }
                    3 => {
                        value.failed_description_topology_epoch = reader
                            .i32("StreamsGroupMetadataValue.FailedDescriptionTopologyEpoch")?
                    }
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.epoch);
            writer.i64(self.metadata_hash);
            let count = writer.begin_tags();
            if self.validated_topology_epoch != -1 {
                let start = writer.begin_tag(&count, 0);
                writer.i32(self.validated_topology_epoch);
                writer.end_tag(start);
            }
            if self
                .last_assignment_configs
                .as_ref()
                .is_none_or(|value| !value.is_empty())
            {
                let start = writer.begin_tag(&count, 1);
                writer.nullable_structs(
                    "StreamsGroupMetadataValue.LastAssignmentConfigs",
                    true,
                    self.last_assignment_configs.as_ref(),
                    version,
                )?;
                writer.end_tag(start);
            }
            if self.stored_description_topology_epoch != -1 {
                let start = writer.begin_tag(&count, 2);
                writer.i32(self.stored_description_topology_epoch);
                writer.end_tag(start);
            }
            if self.failed_description_topology_epoch != -1 {
                let start = writer.begin_tag(&count, 3);
                writer.i32(self.failed_description_topology_epoch);
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    /// The struct `LastAssignmentConfig`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct LastAssignmentConfig {
        /// `Key`, string, versions 0+.
        pub key: Text,
        /// `Value`, string, versions 0+.
        pub value: Text,
    }

    impl Struct for LastAssignmentConfig {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.key = reader.text("LastAssignmentConfig.Key", true)?;
            value.value = reader.text("LastAssignmentConfig.Value", true)?;
            reader.skip_tags("LastAssignmentConfig")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("LastAssignmentConfig.Key", true, &self.key)?;
            writer.text("LastAssignmentConfig.Value", true, &self.value)?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(StreamsGroupMetadataValue, 0..=0);
}
