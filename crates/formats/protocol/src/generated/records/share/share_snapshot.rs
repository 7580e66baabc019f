//! Record type 0 of __share_group_state.

pub use key::ShareSnapshotKey;
pub use value::{LogEpoch, ShareSnapshotValue, StateBatch};

pub mod key {
    use codec::prelude::*;

    /// The message `ShareSnapshotKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ShareSnapshotKey {
        /// `GroupId`, string, versions 0.
        pub group_id: Text,
        /// `TopicId`, uuid, versions 0.
        pub topic_id: Uuid,
        /// `Partition`, int32, versions 0.
        pub partition: i32,
    }

    impl Struct for ShareSnapshotKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group_id = reader.text("ShareSnapshotKey.GroupId", false)?;
            value.topic_id = reader.uuid("ShareSnapshotKey.TopicId")?;
            value.partition = reader.i32("ShareSnapshotKey.Partition")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("ShareSnapshotKey.GroupId", false, &self.group_id)?;
            writer.uuid(self.topic_id);
            writer.i32(self.partition);
            Ok(())
        }
    }

    impl_message!(ShareSnapshotKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `ShareSnapshotValue`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct ShareSnapshotValue {
        /// `SnapshotEpoch`, int32, versions 0+.
        pub snapshot_epoch: i32,
        /// `StateEpoch`, int32, versions 0+.
        pub state_epoch: i32,
        /// `LeaderEpoch`, int32, versions 0+.
        pub leader_epoch: i32,
        /// `StartOffset`, int64, versions 0+.
        pub start_offset: i64,
        /// `DeliveryCompleteCount`, int32, versions 0+, tag 0, default -1.
        pub delivery_complete_count: i32,
        /// `LogEpochs`, array of LogEpoch, versions 0+, tag 18520.
        pub log_epochs: Vec<LogEpoch>,
        /// `CreateTimestamp`, int64, versions 0+.
        pub create_timestamp: i64,
        /// `WriteTimestamp`, int64, versions 0+.
        pub write_timestamp: i64,
        /// `WriterEpoch`, int32, versions 0+, tag 18519, default -1.
        pub writer_epoch: i32,
        /// `StateBatches`, array of StateBatch, versions 0+.
        pub state_batches: Vec<StateBatch>,
    }

    impl Default for ShareSnapshotValue {
        fn default() -> Self {
            Self {
                snapshot_epoch: 0,
                state_epoch: 0,
                leader_epoch: 0,
                start_offset: 0,
                delivery_complete_count: -1,
                log_epochs: Default::default(),
                create_timestamp: 0,
                write_timestamp: 0,
                writer_epoch: -1,
                state_batches: Default::default(),
            }
        }
    }

    impl Struct for ShareSnapshotValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.snapshot_epoch = reader.i32("ShareSnapshotValue.SnapshotEpoch")?;
            value.state_epoch = reader.i32("ShareSnapshotValue.StateEpoch")?;
            value.leader_epoch = reader.i32("ShareSnapshotValue.LeaderEpoch")?;
            value.start_offset = reader.i64("ShareSnapshotValue.StartOffset")?;
            value.create_timestamp = reader.i64("ShareSnapshotValue.CreateTimestamp")?;
            value.write_timestamp = reader.i64("ShareSnapshotValue.WriteTimestamp")?;
            value.state_batches =
                reader.structs("ShareSnapshotValue.StateBatches", true, 20, version)?;
            let mut tags = reader.tags("ShareSnapshotValue")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    0 => {
                        value.delivery_complete_count =
                            reader.i32("ShareSnapshotValue.DeliveryCompleteCount")?
                    }
                    18520 => {
                        value.log_epochs =
                            reader.structs("ShareSnapshotValue.LogEpochs", true, 13, version)?
                    }
                    18519 => value.writer_epoch = reader.i32("ShareSnapshotValue.WriterEpoch")?,
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.snapshot_epoch);
            writer.i32(self.state_epoch);
            writer.i32(self.leader_epoch);
            writer.i64(self.start_offset);
            writer.i64(self.create_timestamp);
            writer.i64(self.write_timestamp);
            writer.structs(
                "ShareSnapshotValue.StateBatches",
                true,
                &self.state_batches,
                version,
            )?;
            let count = writer.begin_tags();
            if self.delivery_complete_count != -1 {
                let start = writer.begin_tag(&count, 0);
                writer.i32(self.delivery_complete_count);
                writer.end_tag(start);
            }
            if self.writer_epoch != -1 {
                let start = writer.begin_tag(&count, 18519);
                writer.i32(self.writer_epoch);
                writer.end_tag(start);
            }
            if !self.log_epochs.is_empty() {
                let start = writer.begin_tag(&count, 18520);
                writer.structs(
                    "ShareSnapshotValue.LogEpochs",
                    true,
                    &self.log_epochs,
                    version,
                )?;
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    /// The struct `LogEpoch`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct LogEpoch {
        /// `Epoch`, int32, versions 0+.
        pub epoch: i32,
        /// `StartOffset`, int64, versions 0+.
        pub start_offset: i64,
    }

    impl Struct for LogEpoch {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.epoch = reader.i32("LogEpoch.Epoch")?;
            value.start_offset = reader.i64("LogEpoch.StartOffset")?;
            reader.skip_tags("LogEpoch")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.epoch);
            writer.i64(self.start_offset);
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `StateBatch`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct StateBatch {
        /// `FirstOffset`, int64, versions 0+.
        pub first_offset: i64,
        /// `LastOffset`, int64, versions 0+.
        pub last_offset: i64,
        /// `DeliveryState`, int8, versions 0+.
        pub delivery_state: i8,
        /// `DeliveryCount`, int16, versions 0+.
        pub delivery_count: i16,
    }

    impl Struct for StateBatch {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.first_offset = reader.i64("StateBatch.FirstOffset")?;
            value.last_offset = reader.i64("StateBatch.LastOffset")?;
            value.delivery_state = reader.i8("StateBatch.DeliveryState")?;
            value.delivery_count = reader.i16("StateBatch.DeliveryCount")?;
            reader.skip_tags("StateBatch")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i64(self.first_offset);
            writer.i64(self.last_offset);
            writer.i8(self.delivery_state);
            writer.i16(self.delivery_count);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(ShareSnapshotValue, 0..=0);
}
