//! The UnregisterController API, key 94.

pub use request::UnregisterControllerRequest;
pub use response::UnregisterControllerResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `UnregisterControllerRequest`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct UnregisterControllerRequest {
        /// `ControllerId`, int32, versions 0+.
        pub controller_id: i32,
    }

    impl Struct for UnregisterControllerRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.controller_id = reader.i32("UnregisterControllerRequest.ControllerId")?;
            reader.skip_tags("UnregisterControllerRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.controller_id);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(UnregisterControllerRequest, 0..=0);
}

pub mod response {
    use codec::prelude::*;

    /// The message `UnregisterControllerResponse`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct UnregisterControllerResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+.
        pub error_message: Option<Text>,
    }

    impl Default for UnregisterControllerResponse {
        fn default() -> Self {
            Self {
                throttle_time_ms: 0,
                error_code: 0,
                error_message: Some(Default::default()),
            }
        }
    }

    impl Struct for UnregisterControllerResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("UnregisterControllerResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("UnregisterControllerResponse.ErrorCode")?;
            value.error_message =
                reader.nullable_text("UnregisterControllerResponse.ErrorMessage", true)?;
            reader.skip_tags("UnregisterControllerResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.nullable_text(
                "UnregisterControllerResponse.ErrorMessage",
                true,
                self.error_message.as_ref(),
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(UnregisterControllerResponse, 0..=0);
}

impl crate::Request for UnregisterControllerRequest {
    const KEY: crate::ApiKey = crate::ApiKey::UnregisterController;
    type Response = UnregisterControllerResponse;
}
