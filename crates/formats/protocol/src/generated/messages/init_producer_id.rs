//! The InitProducerId API, key 22.

pub use request::InitProducerIdRequest;
pub use response::InitProducerIdResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `InitProducerIdRequest`, versions 0-6.
    #[derive(Clone, Debug, PartialEq)]
    pub struct InitProducerIdRequest {
        /// `TransactionalId`, string, versions 0+, nullable 0+.
        pub transactional_id: Option<Text>,
        /// `TransactionTimeoutMs`, int32, versions 0+.
        pub transaction_timeout_ms: i32,
        /// `ProducerId`, int64, versions 3+, default -1.
        pub producer_id: i64,
        /// `ProducerEpoch`, int16, versions 3+, default -1.
        pub producer_epoch: i16,
        /// `Enable2Pc`, bool, versions 6+, default false.
        pub enable2_pc: bool,
        /// `KeepPreparedTxn`, bool, versions 6+, default false.
        pub keep_prepared_txn: bool,
    }

    impl Default for InitProducerIdRequest {
        fn default() -> Self {
            Self {
                transactional_id: Some(Default::default()),
                transaction_timeout_ms: 0,
                producer_id: -1,
                producer_epoch: -1,
                enable2_pc: false,
                keep_prepared_txn: false,
            }
        }
    }

    impl Struct for InitProducerIdRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.transactional_id =
                reader.nullable_text("InitProducerIdRequest.TransactionalId", flexible)?;
            value.transaction_timeout_ms =
                reader.i32("InitProducerIdRequest.TransactionTimeoutMs")?;
            if version >= 3 {
                value.producer_id = reader.i64("InitProducerIdRequest.ProducerId")?;
                value.producer_epoch = reader.i16("InitProducerIdRequest.ProducerEpoch")?;
            }
            if version >= 6 {
                value.enable2_pc = reader.bool("InitProducerIdRequest.Enable2Pc")?;
                value.keep_prepared_txn = reader.bool("InitProducerIdRequest.KeepPreparedTxn")?;
            }
            reader.skip_tags_if(flexible, "InitProducerIdRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.nullable_text(
                "InitProducerIdRequest.TransactionalId",
                flexible,
                self.transactional_id.as_ref(),
            )?;
            writer.i32(self.transaction_timeout_ms);
            if version >= 3 {
                writer.i64(self.producer_id);
                writer.i16(self.producer_epoch);
            } else if self.producer_id != -1 {
                return not_in_version("InitProducerIdRequest.ProducerId", version);
            } else if self.producer_epoch != -1 {
                return not_in_version("InitProducerIdRequest.ProducerEpoch", version);
            }
            if version >= 6 {
                writer.bool(self.enable2_pc);
                writer.bool(self.keep_prepared_txn);
            } else if self.enable2_pc {
                return not_in_version("InitProducerIdRequest.Enable2Pc", version);
            } else if self.keep_prepared_txn {
                return not_in_version("InitProducerIdRequest.KeepPreparedTxn", version);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(InitProducerIdRequest, 0..=6);
}

pub mod response {
    use codec::prelude::*;

    /// The message `InitProducerIdResponse`, versions 0-6.
    #[derive(Clone, Debug, PartialEq)]
    pub struct InitProducerIdResponse {
        /// `ThrottleTimeMs`, int32, versions 0+, ignorable.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ProducerId`, int64, versions 0+, default -1.
        pub producer_id: i64,
        /// `ProducerEpoch`, int16, versions 0+.
        pub producer_epoch: i16,
        /// `OngoingTxnProducerId`, int64, versions 6+, default -1.
        pub ongoing_txn_producer_id: i64,
        /// `OngoingTxnProducerEpoch`, int16, versions 6+, default -1.
        pub ongoing_txn_producer_epoch: i16,
    }

    impl Default for InitProducerIdResponse {
        fn default() -> Self {
            Self {
                throttle_time_ms: 0,
                error_code: 0,
                producer_id: -1,
                producer_epoch: 0,
                ongoing_txn_producer_id: -1,
                ongoing_txn_producer_epoch: -1,
            }
        }
    }

    impl Struct for InitProducerIdResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("InitProducerIdResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("InitProducerIdResponse.ErrorCode")?;
            value.producer_id = reader.i64("InitProducerIdResponse.ProducerId")?;
            value.producer_epoch = reader.i16("InitProducerIdResponse.ProducerEpoch")?;
            if version >= 6 {
                value.ongoing_txn_producer_id =
                    reader.i64("InitProducerIdResponse.OngoingTxnProducerId")?;
                value.ongoing_txn_producer_epoch =
                    reader.i16("InitProducerIdResponse.OngoingTxnProducerEpoch")?;
            }
            reader.skip_tags_if(flexible, "InitProducerIdResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.i64(self.producer_id);
            writer.i16(self.producer_epoch);
            if version >= 6 {
                writer.i64(self.ongoing_txn_producer_id);
                writer.i16(self.ongoing_txn_producer_epoch);
            } else if self.ongoing_txn_producer_id != -1 {
                return not_in_version("InitProducerIdResponse.OngoingTxnProducerId", version);
            } else if self.ongoing_txn_producer_epoch != -1 {
                return not_in_version("InitProducerIdResponse.OngoingTxnProducerEpoch", version);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(InitProducerIdResponse, 0..=6);
}

impl crate::Request for InitProducerIdRequest {
    const KEY: crate::ApiKey = crate::ApiKey::InitProducerId;
    type Response = InitProducerIdResponse;
}
