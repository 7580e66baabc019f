//! Record type 0 of __transaction_state.

pub use key::TransactionLogKey;
pub use value::{PartitionsSchema, StoredLateMarkers, StoredMarker, TransactionLogValue};

pub mod key {
    use codec::prelude::*;

    /// The message `TransactionLogKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TransactionLogKey {
        /// `TransactionalId`, string, versions 0.
        pub transactional_id: Text,
    }

    impl Struct for TransactionLogKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.transactional_id = reader.text("TransactionLogKey.TransactionalId", false)?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text(
                "TransactionLogKey.TransactionalId",
                false,
                &self.transactional_id,
            )?;
            Ok(())
        }
    }

    impl_message!(TransactionLogKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `TransactionLogValue`, versions 0-1.
    #[derive(Clone, Debug, PartialEq)]
    pub struct TransactionLogValue {
        /// `ProducerId`, int64, versions 0+.
        pub producer_id: i64,
        /// `PreviousProducerId`, int64, versions 1+, tag 0, default -1.
        pub previous_producer_id: i64,
        /// `NextProducerId`, int64, versions 1+, tag 1, default -1.
        pub next_producer_id: i64,
        /// `ProducerEpoch`, int16, versions 0+.
        pub producer_epoch: i16,
        /// `NextProducerEpoch`, int16, versions 1+, tag 3, default -1.
        pub next_producer_epoch: i16,
        /// `TransactionTimeoutMs`, int32, versions 0+.
        pub transaction_timeout_ms: i32,
        /// `TransactionStatus`, int8, versions 0+.
        pub transaction_status: i8,
        /// `TransactionPartitions`, array of PartitionsSchema, versions 0+, nullable 0+.
        pub transaction_partitions: Option<Vec<PartitionsSchema>>,
        /// `TransactionLastUpdateTimestampMs`, int64, versions 0+.
        pub transaction_last_update_timestamp_ms: i64,
        /// `TransactionStartTimestampMs`, int64, versions 0+.
        pub transaction_start_timestamp_ms: i64,
        /// `Markers`, array of StoredMarker, versions 1+, tag 18519.
        pub markers: Vec<StoredMarker>,
        /// `BranchEpoch`, int32, versions 1+, tag 18520, default 0.
        pub branch_epoch: i32,
        /// `ReconciledEpoch`, int32, versions 1+, tag 18521, default 0.
        pub reconciled_epoch: i32,
        /// `RecoveredProducerId`, int64, versions 1+, tag 18522, default -1.
        pub recovered_producer_id: i64,
        /// `RecoveredEpochs`, array of int16, versions 1+, tag 18523.
        pub recovered_epochs: Vec<i16>,
        /// `LateMarkers`, array of StoredLateMarkers, versions 1+, tag 18524.
        pub late_markers: Vec<StoredLateMarkers>,
        /// `ClientTransactionVersion`, int16, versions 1+, tag 2, default 0.
        pub client_transaction_version: i16,
    }

    impl Default for TransactionLogValue {
        fn default() -> Self {
            Self {
                producer_id: 0,
                previous_producer_id: -1,
                next_producer_id: -1,
                producer_epoch: 0,
                next_producer_epoch: -1,
                transaction_timeout_ms: 0,
                transaction_status: 0,
                transaction_partitions: Some(Default::default()),
                transaction_last_update_timestamp_ms: 0,
                transaction_start_timestamp_ms: 0,
                markers: Default::default(),
                branch_epoch: 0,
                reconciled_epoch: 0,
                recovered_producer_id: -1,
                recovered_epochs: Default::default(),
                late_markers: Default::default(),
                client_transaction_version: 0,
            }
        }
    }

    impl Struct for TransactionLogValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.producer_id = reader.i64("TransactionLogValue.ProducerId")?;
            value.producer_epoch = reader.i16("TransactionLogValue.ProducerEpoch")?;
            value.transaction_timeout_ms =
                reader.i32("TransactionLogValue.TransactionTimeoutMs")?;
            value.transaction_status = reader.i8("TransactionLogValue.TransactionStatus")?;
            value.transaction_partitions = reader.nullable_structs(
                "TransactionLogValue.TransactionPartitions",
                flexible,
                3,
                version,
            )?;
            value.transaction_last_update_timestamp_ms =
                reader.i64("TransactionLogValue.TransactionLastUpdateTimestampMs")?;
            value.transaction_start_timestamp_ms =
                reader.i64("TransactionLogValue.TransactionStartTimestampMs")?;
            if flexible {
                let mut tags = reader.tags("TransactionLogValue")?;
                while let Some(tag) = tags.next(reader)? {
                    match tag {
                        0 => {
                            value.previous_producer_id =
                                reader.i64("TransactionLogValue.PreviousProducerId")?
                        }
                        1 => {
                            value.next_producer_id =
                                reader.i64("TransactionLogValue.NextProducerId")?
                        }
                        3 => {
                            value.next_producer_epoch =
                                reader.i16("TransactionLogValue.NextProducerEpoch")?
                        }
                        18519 => {
                            value.markers =
                                reader.structs("TransactionLogValue.Markers", true, 45, version)?
                        }
                        18520 => {
                            value.branch_epoch = reader.i32("TransactionLogValue.BranchEpoch")?
                        }
                        18521 => {
                            value.reconciled_epoch =
                                reader.i32("TransactionLogValue.ReconciledEpoch")?
                        }
                        18522 => {
                            value.recovered_producer_id =
                                reader.i64("TransactionLogValue.RecoveredProducerId")?
                        }
                        18523 => {
                            value.recovered_epochs =
                                reader.values("TransactionLogValue.RecoveredEpochs", true)?
                        }
                        18524 => {
                            value.late_markers = reader.structs(
                                "TransactionLogValue.LateMarkers",
                                true,
                                16,
                                version,
                            )?
                        }
                        2 => {
                            value.client_transaction_version =
                                reader.i16("TransactionLogValue.ClientTransactionVersion")?
                        }
                        _ => tags.skip(reader)?,
                    }
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.i64(self.producer_id);
            if !(version >= 1) && self.previous_producer_id != -1 {
                return not_in_version("TransactionLogValue.PreviousProducerId", version);
            }
            if !(version >= 1) && self.next_producer_id != -1 {
                return not_in_version("TransactionLogValue.NextProducerId", version);
            }
            writer.i16(self.producer_epoch);
            if !(version >= 1) && self.next_producer_epoch != -1 {
                return not_in_version("TransactionLogValue.NextProducerEpoch", version);
            }
            writer.i32(self.transaction_timeout_ms);
            writer.i8(self.transaction_status);
            writer.nullable_structs(
                "TransactionLogValue.TransactionPartitions",
                flexible,
                self.transaction_partitions.as_ref(),
                version,
            )?;
            writer.i64(self.transaction_last_update_timestamp_ms);
            writer.i64(self.transaction_start_timestamp_ms);
            if !(version >= 1) && !self.markers.is_empty() {
                return not_in_version("TransactionLogValue.Markers", version);
            }
            if !(version >= 1) && self.branch_epoch != 0 {
                return not_in_version("TransactionLogValue.BranchEpoch", version);
            }
            if !(version >= 1) && self.reconciled_epoch != 0 {
                return not_in_version("TransactionLogValue.ReconciledEpoch", version);
            }
            if !(version >= 1) && self.recovered_producer_id != -1 {
                return not_in_version("TransactionLogValue.RecoveredProducerId", version);
            }
            if !(version >= 1) && !self.recovered_epochs.is_empty() {
                return not_in_version("TransactionLogValue.RecoveredEpochs", version);
            }
            if !(version >= 1) && !self.late_markers.is_empty() {
                return not_in_version("TransactionLogValue.LateMarkers", version);
            }
            if !(version >= 1) && self.client_transaction_version != 0 {
                return not_in_version("TransactionLogValue.ClientTransactionVersion", version);
            }
            if flexible {
                let count = writer.begin_tags();
                if self.previous_producer_id != -1 {
                    let start = writer.begin_tag(&count, 0);
                    writer.i64(self.previous_producer_id);
                    writer.end_tag(start);
                }
                if self.next_producer_id != -1 {
                    let start = writer.begin_tag(&count, 1);
                    writer.i64(self.next_producer_id);
                    writer.end_tag(start);
                }
                if self.client_transaction_version != 0 {
                    let start = writer.begin_tag(&count, 2);
                    writer.i16(self.client_transaction_version);
                    writer.end_tag(start);
                }
                if self.next_producer_epoch != -1 {
                    let start = writer.begin_tag(&count, 3);
                    writer.i16(self.next_producer_epoch);
                    writer.end_tag(start);
                }
                if !self.markers.is_empty() {
                    let start = writer.begin_tag(&count, 18519);
                    writer.structs("TransactionLogValue.Markers", true, &self.markers, version)?;
                    writer.end_tag(start);
                }
                if self.branch_epoch != 0 {
                    let start = writer.begin_tag(&count, 18520);
                    writer.i32(self.branch_epoch);
                    writer.end_tag(start);
                }
                if self.reconciled_epoch != 0 {
                    let start = writer.begin_tag(&count, 18521);
                    writer.i32(self.reconciled_epoch);
                    writer.end_tag(start);
                }
                if self.recovered_producer_id != -1 {
                    let start = writer.begin_tag(&count, 18522);
                    writer.i64(self.recovered_producer_id);
                    writer.end_tag(start);
                }
                if !self.recovered_epochs.is_empty() {
                    let start = writer.begin_tag(&count, 18523);
                    writer.values(
                        "TransactionLogValue.RecoveredEpochs",
                        true,
                        &self.recovered_epochs,
                    )?;
                    writer.end_tag(start);
                }
                if !self.late_markers.is_empty() {
                    let start = writer.begin_tag(&count, 18524);
                    writer.structs(
                        "TransactionLogValue.LateMarkers",
                        true,
                        &self.late_markers,
                        version,
                    )?;
                    writer.end_tag(start);
                }
            }
            Ok(())
        }
    }

    /// The struct `PartitionsSchema`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct PartitionsSchema {
        /// `Topic`, string, versions 0+.
        pub topic: Text,
        /// `PartitionIds`, array of int32, versions 0+.
        pub partition_ids: Vec<i32>,
    }

    impl Struct for PartitionsSchema {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.topic = reader.text("PartitionsSchema.Topic", flexible)?;
            value.partition_ids = reader.values("PartitionsSchema.PartitionIds", flexible)?;
            reader.skip_tags_if(flexible, "PartitionsSchema")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.text("PartitionsSchema.Topic", flexible, &self.topic)?;
            writer.values(
                "PartitionsSchema.PartitionIds",
                flexible,
                &self.partition_ids,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `StoredMarker`, versions 1.
    #[derive(Clone, Debug, PartialEq)]
    pub struct StoredMarker {
        /// `TopicId`, uuid, versions 1+.
        pub topic_id: Uuid,
        /// `PartitionIndex`, int32, versions 1+.
        pub partition_index: i32,
        /// `LeaderEpoch`, int32, versions 1+.
        pub leader_epoch: i32,
        /// `Offset`, int64, versions 1+.
        pub offset: i64,
        /// `FirstOffset`, int64, versions 1+.
        pub first_offset: i64,
        /// `FirstEpoch`, int32, versions 1+.
        pub first_epoch: i32,
        /// `LateProducerId`, int64, versions 1+, tag 0, default -1.
        pub late_producer_id: i64,
        /// `LateCommitted`, bool, versions 1+, tag 1.
        pub late_committed: bool,
    }

    impl Default for StoredMarker {
        fn default() -> Self {
            Self {
                topic_id: Default::default(),
                partition_index: 0,
                leader_epoch: 0,
                offset: 0,
                first_offset: 0,
                first_epoch: 0,
                late_producer_id: -1,
                late_committed: false,
            }
        }
    }

    impl Struct for StoredMarker {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.topic_id = reader.uuid("StoredMarker.TopicId")?;
            value.partition_index = reader.i32("StoredMarker.PartitionIndex")?;
            value.leader_epoch = reader.i32("StoredMarker.LeaderEpoch")?;
            value.offset = reader.i64("StoredMarker.Offset")?;
            value.first_offset = reader.i64("StoredMarker.FirstOffset")?;
            value.first_epoch = reader.i32("StoredMarker.FirstEpoch")?;
            let mut tags = reader.tags("StoredMarker")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    0 => value.late_producer_id = reader.i64("StoredMarker.LateProducerId")?,
                    1 => value.late_committed = reader.bool("StoredMarker.LateCommitted")?,
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.uuid(self.topic_id);
            writer.i32(self.partition_index);
            writer.i32(self.leader_epoch);
            writer.i64(self.offset);
            writer.i64(self.first_offset);
            writer.i32(self.first_epoch);
            let count = writer.begin_tags();
            if self.late_producer_id != -1 {
                let start = writer.begin_tag(&count, 0);
                writer.i64(self.late_producer_id);
                writer.end_tag(start);
            }
            if self.late_committed {
                let start = writer.begin_tag(&count, 1);
                writer.bool(self.late_committed);
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    /// The struct `StoredLateMarkers`, versions 1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct StoredLateMarkers {
        /// `Topic`, string, versions 1+.
        pub topic: Text,
        /// `Partitions`, array of int32, versions 1+.
        pub partitions: Vec<i32>,
        /// `ProducerId`, int64, versions 1+.
        pub producer_id: i64,
        /// `ProducerEpoch`, int16, versions 1+.
        pub producer_epoch: i16,
        /// `Committed`, bool, versions 1+.
        pub committed: bool,
        /// `TransactionVersion`, int16, versions 1+.
        pub transaction_version: i16,
    }

    impl Struct for StoredLateMarkers {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.topic = reader.text("StoredLateMarkers.Topic", true)?;
            value.partitions = reader.values("StoredLateMarkers.Partitions", true)?;
            value.producer_id = reader.i64("StoredLateMarkers.ProducerId")?;
            value.producer_epoch = reader.i16("StoredLateMarkers.ProducerEpoch")?;
            value.committed = reader.bool("StoredLateMarkers.Committed")?;
            value.transaction_version = reader.i16("StoredLateMarkers.TransactionVersion")?;
            reader.skip_tags("StoredLateMarkers")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("StoredLateMarkers.Topic", true, &self.topic)?;
            writer.values("StoredLateMarkers.Partitions", true, &self.partitions)?;
            writer.i64(self.producer_id);
            writer.i16(self.producer_epoch);
            writer.bool(self.committed);
            writer.i16(self.transaction_version);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(TransactionLogValue, 0..=1);
}
