//! The EndTxn API, key 26.

pub use request::EndTxnRequest;
pub use response::EndTxnResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `EndTxnRequest`, versions 0-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct EndTxnRequest {
        /// `TransactionalId`, string, versions 0+.
        pub transactional_id: Text,
        /// `ProducerId`, int64, versions 0+.
        pub producer_id: i64,
        /// `ProducerEpoch`, int16, versions 0+.
        pub producer_epoch: i16,
        /// `Committed`, bool, versions 0+.
        pub committed: bool,
    }

    impl Struct for EndTxnRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            value.transactional_id = reader.text("EndTxnRequest.TransactionalId", flexible)?;
            value.producer_id = reader.i64("EndTxnRequest.ProducerId")?;
            value.producer_epoch = reader.i16("EndTxnRequest.ProducerEpoch")?;
            value.committed = reader.bool("EndTxnRequest.Committed")?;
            reader.skip_tags_if(flexible, "EndTxnRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            writer.text(
                "EndTxnRequest.TransactionalId",
                flexible,
                &self.transactional_id,
            )?;
            writer.i64(self.producer_id);
            writer.i16(self.producer_epoch);
            writer.bool(self.committed);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(EndTxnRequest, 0..=5);
}

pub mod response {
    use codec::prelude::*;

    /// The message `EndTxnResponse`, versions 0-5.
    #[derive(Clone, Debug, PartialEq)]
    pub struct EndTxnResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ProducerId`, int64, versions 5+, default -1, ignorable.
        pub producer_id: i64,
        /// `ProducerEpoch`, int16, versions 5+, default -1, ignorable.
        pub producer_epoch: i16,
    }

    impl Default for EndTxnResponse {
        fn default() -> Self {
            Self {
                throttle_time_ms: 0,
                error_code: 0,
                producer_id: -1,
                producer_epoch: -1,
            }
        }
    }

    impl Struct for EndTxnResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("EndTxnResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("EndTxnResponse.ErrorCode")?;
            if version >= 5 {
                value.producer_id = reader.i64("EndTxnResponse.ProducerId")?;
                value.producer_epoch = reader.i16("EndTxnResponse.ProducerEpoch")?;
            }
            reader.skip_tags_if(flexible, "EndTxnResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            if version >= 5 {
                writer.i64(self.producer_id);
                writer.i16(self.producer_epoch);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(EndTxnResponse, 0..=5);
}

impl crate::Request for EndTxnRequest {
    const KEY: crate::ApiKey = crate::ApiKey::EndTxn;
    type Response = EndTxnResponse;
}
