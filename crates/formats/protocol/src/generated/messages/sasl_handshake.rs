//! The SaslHandshake API, key 17.

pub use request::SaslHandshakeRequest;
pub use response::SaslHandshakeResponse;

pub mod request {
    use bytes::Bytes;
    use codec::{
        DecodeError, EncodeError, Message, Problem, Reader, Records, Struct, Text, Writer, required,
    };
    use types::Uuid;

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

    impl Message for SaslHandshakeRequest {
        const NAME: &'static str = "SaslHandshakeRequest";
        const LOWEST_VERSION: i16 = 0;
        const HIGHEST_VERSION: i16 = 1;
    }
}

pub mod response {
    use bytes::Bytes;
    use codec::{
        DecodeError, EncodeError, Message, Problem, Reader, Records, Struct, Text, Writer, required,
    };
    use types::Uuid;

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

    impl Message for SaslHandshakeResponse {
        const NAME: &'static str = "SaslHandshakeResponse";
        const LOWEST_VERSION: i16 = 0;
        const HIGHEST_VERSION: i16 = 1;
    }
}

impl crate::Request for SaslHandshakeRequest {
    const KEY: crate::ApiKey = crate::ApiKey::SaslHandshake;
    type Response = SaslHandshakeResponse;
}
