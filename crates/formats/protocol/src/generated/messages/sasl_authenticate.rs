//! The SaslAuthenticate API, key 36.

pub use request::SaslAuthenticateRequest;
pub use response::SaslAuthenticateResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `SaslAuthenticateRequest`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct SaslAuthenticateRequest {
        /// `AuthBytes`, bytes, versions 0+.
        pub auth_bytes: Bytes,
    }

    impl Struct for SaslAuthenticateRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.auth_bytes = reader.bytes("SaslAuthenticateRequest.AuthBytes", flexible)?;
            reader.skip_tags_if(flexible, "SaslAuthenticateRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.bytes(
                "SaslAuthenticateRequest.AuthBytes",
                flexible,
                &self.auth_bytes,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(SaslAuthenticateRequest, 0..=2);
}

pub mod response {
    use codec::prelude::*;

    /// The message `SaslAuthenticateResponse`, versions 0-2.
    #[derive(Clone, Debug, PartialEq)]
    pub struct SaslAuthenticateResponse {
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+.
        pub error_message: Option<Text>,
        /// `AuthBytes`, bytes, versions 0+.
        pub auth_bytes: Bytes,
        /// `SessionLifetimeMs`, int64, versions 1+, default 0, ignorable.
        pub session_lifetime_ms: i64,
    }

    impl Default for SaslAuthenticateResponse {
        fn default() -> Self {
            Self {
                error_code: 0,
                error_message: Some(Default::default()),
                auth_bytes: Default::default(),
                session_lifetime_ms: 0,
            }
        }
    }

    impl Struct for SaslAuthenticateResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.error_code = reader.i16("SaslAuthenticateResponse.ErrorCode")?;
            value.error_message =
                reader.nullable_text("SaslAuthenticateResponse.ErrorMessage", flexible)?;
            value.auth_bytes = reader.bytes("SaslAuthenticateResponse.AuthBytes", flexible)?;
            if version >= 1 {
                value.session_lifetime_ms =
                    reader.i64("SaslAuthenticateResponse.SessionLifetimeMs")?;
            }
            reader.skip_tags_if(flexible, "SaslAuthenticateResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i16(self.error_code);
            writer.nullable_text(
                "SaslAuthenticateResponse.ErrorMessage",
                flexible,
                self.error_message.as_ref(),
            )?;
            writer.bytes(
                "SaslAuthenticateResponse.AuthBytes",
                flexible,
                &self.auth_bytes,
            )?;
            if version >= 1 {
                writer.i64(self.session_lifetime_ms);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(SaslAuthenticateResponse, 0..=2);
}

impl crate::Request for SaslAuthenticateRequest {
    const KEY: crate::ApiKey = crate::ApiKey::SaslAuthenticate;
    type Response = SaslAuthenticateResponse;
}
