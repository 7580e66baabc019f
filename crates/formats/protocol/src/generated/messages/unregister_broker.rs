//! The UnregisterBroker API, key 64.

pub use request::UnregisterBrokerRequest;
pub use response::UnregisterBrokerResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `UnregisterBrokerRequest`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct UnregisterBrokerRequest {
        /// `BrokerId`, int32, versions 0+.
        pub broker_id: i32,
    }

    impl Struct for UnregisterBrokerRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.broker_id = reader.i32("UnregisterBrokerRequest.BrokerId")?;
            reader.skip_tags("UnregisterBrokerRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.broker_id);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(UnregisterBrokerRequest, 0..=0);
}

pub mod response {
    use codec::prelude::*;

    /// The message `UnregisterBrokerResponse`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct UnregisterBrokerResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+.
        pub error_message: Option<Text>,
    }

    impl Default for UnregisterBrokerResponse {
        fn default() -> Self {
            Self {
                throttle_time_ms: 0,
                error_code: 0,
                error_message: Some(Default::default()),
            }
        }
    }

    impl Struct for UnregisterBrokerResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("UnregisterBrokerResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("UnregisterBrokerResponse.ErrorCode")?;
            value.error_message =
                reader.nullable_text("UnregisterBrokerResponse.ErrorMessage", true)?;
            reader.skip_tags("UnregisterBrokerResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.nullable_text(
                "UnregisterBrokerResponse.ErrorMessage",
                true,
                self.error_message.as_ref(),
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(UnregisterBrokerResponse, 0..=0);
}

impl crate::Request for UnregisterBrokerRequest {
    const KEY: crate::ApiKey = crate::ApiKey::UnregisterBroker;
    type Response = UnregisterBrokerResponse;
}
