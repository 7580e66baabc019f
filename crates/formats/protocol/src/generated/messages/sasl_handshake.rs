//! The SaslHandshake API, key 17.

pub use request::SaslHandshakeRequest;
pub use response::SaslHandshakeResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `SaslHandshakeRequest`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct SaslHandshakeRequest {
        /// `Mechanism`, string, versions 0+.
        pub mechanism: Text,
    }

    impl Struct for SaslHandshakeRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.mechanism = reader.text("SaslHandshakeRequest.Mechanism", false)?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("SaslHandshakeRequest.Mechanism", false, &self.mechanism)?;
            Ok(())
        }
    }

    impl_message!(SaslHandshakeRequest, 0..=1);
}

pub mod response {
    use codec::prelude::*;

    /// The message `SaslHandshakeResponse`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct SaslHandshakeResponse {
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `Mechanisms`, array of string, versions 0+.
        pub mechanisms: Vec<Text>,
    }

    impl Struct for SaslHandshakeResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.error_code = reader.i16("SaslHandshakeResponse.ErrorCode")?;
            value.mechanisms = reader.values("SaslHandshakeResponse.Mechanisms", false)?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i16(self.error_code);
            writer.values("SaslHandshakeResponse.Mechanisms", false, &self.mechanisms)?;
            Ok(())
        }
    }

    impl_message!(SaslHandshakeResponse, 0..=1);
}

impl crate::Request for SaslHandshakeRequest {
    const KEY: crate::ApiKey = crate::ApiKey::SaslHandshake;
    type Response = SaslHandshakeResponse;
}
