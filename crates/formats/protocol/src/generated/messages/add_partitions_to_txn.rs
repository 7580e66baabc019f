//! The AddPartitionsToTxn API, key 24.

pub use request::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
pub use response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResponse, AddPartitionsToTxnResult,
    AddPartitionsToTxnTopicResult,
};

pub mod request {
    use codec::prelude::*;

    /// The message `AddPartitionsToTxnRequest`, versions 0-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AddPartitionsToTxnRequest {
        /// `Transactions`, array of AddPartitionsToTxnTransaction, versions 4+.
        pub transactions: Vec<AddPartitionsToTxnTransaction>,
        /// `V3AndBelowTransactionalId`, string, versions 0-3.
        pub v3_and_below_transactional_id: Text,
        /// `V3AndBelowProducerId`, int64, versions 0-3.
        pub v3_and_below_producer_id: i64,
        /// `V3AndBelowProducerEpoch`, int16, versions 0-3.
        pub v3_and_below_producer_epoch: i16,
        /// `V3AndBelowTopics`, array of AddPartitionsToTxnTopic, versions 0-3.
        pub v3_and_below_topics: Vec<AddPartitionsToTxnTopic>,
    }

    impl Struct for AddPartitionsToTxnRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            if version >= 4 {
                value.transactions = reader.structs(
                    "AddPartitionsToTxnRequest.Transactions",
                    flexible,
                    14,
                    version,
                )?;
            }
            if version <= 3 {
                value.v3_and_below_transactional_id = reader.text(
                    "AddPartitionsToTxnRequest.V3AndBelowTransactionalId",
                    flexible,
                )?;
                value.v3_and_below_producer_id =
                    reader.i64("AddPartitionsToTxnRequest.V3AndBelowProducerId")?;
                value.v3_and_below_producer_epoch =
                    reader.i16("AddPartitionsToTxnRequest.V3AndBelowProducerEpoch")?;
                value.v3_and_below_topics = reader.structs(
                    "AddPartitionsToTxnRequest.V3AndBelowTopics",
                    flexible,
                    3,
                    version,
                )?;
            }
            reader.skip_tags_if(flexible, "AddPartitionsToTxnRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            if version >= 4 {
                writer.structs(
                    "AddPartitionsToTxnRequest.Transactions",
                    flexible,
                    &self.transactions,
                    version,
                )?;
            } else if !self.transactions.is_empty() {
                return not_in_version("AddPartitionsToTxnRequest.Transactions", version);
            }
            if version <= 3 {
                writer.text(
                    "AddPartitionsToTxnRequest.V3AndBelowTransactionalId",
                    flexible,
                    &self.v3_and_below_transactional_id,
                )?;
                writer.i64(self.v3_and_below_producer_id);
                writer.i16(self.v3_and_below_producer_epoch);
                writer.structs(
                    "AddPartitionsToTxnRequest.V3AndBelowTopics",
                    flexible,
                    &self.v3_and_below_topics,
                    version,
                )?;
            } else if !self.v3_and_below_transactional_id.is_empty() {
                return not_in_version(
                    "AddPartitionsToTxnRequest.V3AndBelowTransactionalId",
                    version,
                );
            } else if self.v3_and_below_producer_id != 0 {
                return not_in_version("AddPartitionsToTxnRequest.V3AndBelowProducerId", version);
            } else if self.v3_and_below_producer_epoch != 0 {
                return not_in_version(
                    "AddPartitionsToTxnRequest.V3AndBelowProducerEpoch",
                    version,
                );
            } else if !self.v3_and_below_topics.is_empty() {
                return not_in_version("AddPartitionsToTxnRequest.V3AndBelowTopics", version);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AddPartitionsToTxnTransaction`, versions 4-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AddPartitionsToTxnTransaction {
        /// `TransactionalId`, string, versions 4+.
        pub transactional_id: Text,
        /// `ProducerId`, int64, versions 4+.
        pub producer_id: i64,
        /// `ProducerEpoch`, int16, versions 4+.
        pub producer_epoch: i16,
        /// `VerifyOnly`, bool, versions 4+, default false.
        pub verify_only: bool,
        /// `Topics`, array of AddPartitionsToTxnTopic, versions 4+.
        pub topics: Vec<AddPartitionsToTxnTopic>,
    }

    impl Struct for AddPartitionsToTxnTransaction {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.transactional_id =
                reader.text("AddPartitionsToTxnTransaction.TransactionalId", true)?;
            value.producer_id = reader.i64("AddPartitionsToTxnTransaction.ProducerId")?;
            value.producer_epoch = reader.i16("AddPartitionsToTxnTransaction.ProducerEpoch")?;
            value.verify_only = reader.bool("AddPartitionsToTxnTransaction.VerifyOnly")?;
            value.topics =
                reader.structs("AddPartitionsToTxnTransaction.Topics", true, 3, version)?;
            reader.skip_tags("AddPartitionsToTxnTransaction")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text(
                "AddPartitionsToTxnTransaction.TransactionalId",
                true,
                &self.transactional_id,
            )?;
            writer.i64(self.producer_id);
            writer.i16(self.producer_epoch);
            writer.bool(self.verify_only);
            writer.structs(
                "AddPartitionsToTxnTransaction.Topics",
                true,
                &self.topics,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `AddPartitionsToTxnTopic`, versions 0-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AddPartitionsToTxnTopic {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Partitions`, array of int32, versions 0+.
        pub partitions: Vec<i32>,
    }

    impl Struct for AddPartitionsToTxnTopic {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            value.name = reader.text("AddPartitionsToTxnTopic.Name", flexible)?;
            value.partitions = reader.values("AddPartitionsToTxnTopic.Partitions", flexible)?;
            reader.skip_tags_if(flexible, "AddPartitionsToTxnTopic")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            writer.text("AddPartitionsToTxnTopic.Name", flexible, &self.name)?;
            writer.values(
                "AddPartitionsToTxnTopic.Partitions",
                flexible,
                &self.partitions,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(AddPartitionsToTxnRequest, 0..=5);
}

pub mod response {
    use codec::prelude::*;

    /// The message `AddPartitionsToTxnResponse`, versions 0-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AddPartitionsToTxnResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 4+, ignorable.
        pub error_code: i16,
        /// `ResultsByTransaction`, array of AddPartitionsToTxnResult, versions 4+.
        pub results_by_transaction: Vec<AddPartitionsToTxnResult>,
        /// `ResultsByTopicV3AndBelow`, array of AddPartitionsToTxnTopicResult, versions 0-3.
        pub results_by_topic_v3_and_below: Vec<AddPartitionsToTxnTopicResult>,
    }

    impl Struct for AddPartitionsToTxnResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("AddPartitionsToTxnResponse.ThrottleTimeMs")?;
            if version >= 4 {
                value.error_code = reader.i16("AddPartitionsToTxnResponse.ErrorCode")?;
                value.results_by_transaction = reader.structs(
                    "AddPartitionsToTxnResponse.ResultsByTransaction",
                    flexible,
                    3,
                    version,
                )?;
            }
            if version <= 3 {
                value.results_by_topic_v3_and_below = reader.structs(
                    "AddPartitionsToTxnResponse.ResultsByTopicV3AndBelow",
                    flexible,
                    3,
                    version,
                )?;
            }
            reader.skip_tags_if(flexible, "AddPartitionsToTxnResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            writer.i32(self.throttle_time_ms);
            if version >= 4 {
                writer.i16(self.error_code);
                writer.structs(
                    "AddPartitionsToTxnResponse.ResultsByTransaction",
                    flexible,
                    &self.results_by_transaction,
                    version,
                )?;
            } else if !self.results_by_transaction.is_empty() {
                return not_in_version("AddPartitionsToTxnResponse.ResultsByTransaction", version);
            }
            if version <= 3 {
                writer.structs(
                    "AddPartitionsToTxnResponse.ResultsByTopicV3AndBelow",
                    flexible,
                    &self.results_by_topic_v3_and_below,
                    version,
                )?;
            } else if !self.results_by_topic_v3_and_below.is_empty() {
                return not_in_version(
                    "AddPartitionsToTxnResponse.ResultsByTopicV3AndBelow",
                    version,
                );
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AddPartitionsToTxnResult`, versions 4-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AddPartitionsToTxnResult {
        /// `TransactionalId`, string, versions 4+.
        pub transactional_id: Text,
        /// `TopicResults`, array of AddPartitionsToTxnTopicResult, versions 4+.
        pub topic_results: Vec<AddPartitionsToTxnTopicResult>,
    }

    impl Struct for AddPartitionsToTxnResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.transactional_id =
                reader.text("AddPartitionsToTxnResult.TransactionalId", true)?;
            value.topic_results =
                reader.structs("AddPartitionsToTxnResult.TopicResults", true, 3, version)?;
            reader.skip_tags("AddPartitionsToTxnResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text(
                "AddPartitionsToTxnResult.TransactionalId",
                true,
                &self.transactional_id,
            )?;
            writer.structs(
                "AddPartitionsToTxnResult.TopicResults",
                true,
                &self.topic_results,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `AddPartitionsToTxnTopicResult`, versions 0-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AddPartitionsToTxnTopicResult {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `ResultsByPartition`, array of AddPartitionsToTxnPartitionResult, versions 0+.
        pub results_by_partition: Vec<AddPartitionsToTxnPartitionResult>,
    }

    impl Struct for AddPartitionsToTxnTopicResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            value.name = reader.text("AddPartitionsToTxnTopicResult.Name", flexible)?;
            value.results_by_partition = reader.structs(
                "AddPartitionsToTxnTopicResult.ResultsByPartition",
                flexible,
                6,
                version,
            )?;
            reader.skip_tags_if(flexible, "AddPartitionsToTxnTopicResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            writer.text("AddPartitionsToTxnTopicResult.Name", flexible, &self.name)?;
            writer.structs(
                "AddPartitionsToTxnTopicResult.ResultsByPartition",
                flexible,
                &self.results_by_partition,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AddPartitionsToTxnPartitionResult`, versions 0-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AddPartitionsToTxnPartitionResult {
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `PartitionErrorCode`, int16, versions 0+.
        pub partition_error_code: i16,
    }

    impl Struct for AddPartitionsToTxnPartitionResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            value.partition_index =
                reader.i32("AddPartitionsToTxnPartitionResult.PartitionIndex")?;
            value.partition_error_code =
                reader.i16("AddPartitionsToTxnPartitionResult.PartitionErrorCode")?;
            reader.skip_tags_if(flexible, "AddPartitionsToTxnPartitionResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            writer.i32(self.partition_index);
            writer.i16(self.partition_error_code);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(AddPartitionsToTxnResponse, 0..=5);
}

impl crate::Request for AddPartitionsToTxnRequest {
    const KEY: crate::ApiKey = crate::ApiKey::AddPartitionsToTxn;
    type Response = AddPartitionsToTxnResponse;
}
