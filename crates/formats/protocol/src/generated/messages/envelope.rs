//! The Envelope API, key 58.

pub use request::EnvelopeRequest;
pub use response::EnvelopeResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `EnvelopeRequest`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct EnvelopeRequest {
        /// `RequestData`, bytes, versions 0+.
        pub request_data: Bytes,
        /// `RequestPrincipal`, bytes, versions 0+, nullable 0+.
        pub request_principal: Option<Bytes>,
        /// `ClientHostAddress`, bytes, versions 0+.
        pub client_host_address: Bytes,
    }

    impl Default for EnvelopeRequest {
        fn default() -> Self {
            Self {
                request_data: Default::default(),
                request_principal: Some(Default::default()),
                client_host_address: Default::default(),
            }
        }
    }

    impl Struct for EnvelopeRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.request_data = reader.bytes("EnvelopeRequest.RequestData", true)?;
            value.request_principal =
                reader.nullable_bytes("EnvelopeRequest.RequestPrincipal", true)?;
            value.client_host_address = reader.bytes("EnvelopeRequest.ClientHostAddress", true)?;
            reader.skip_tags("EnvelopeRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.bytes("EnvelopeRequest.RequestData", true, &self.request_data)?;
            writer.nullable_bytes(
                "EnvelopeRequest.RequestPrincipal",
                true,
                self.request_principal.as_ref(),
            )?;
            writer.bytes(
                "EnvelopeRequest.ClientHostAddress",
                true,
                &self.client_host_address,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(EnvelopeRequest, 0..=0);
}

pub mod response {
    use codec::prelude::*;

    /// The message `EnvelopeResponse`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct EnvelopeResponse {
        /// `ResponseData`, bytes, versions 0+, nullable 0+, default null.
        pub response_data: Option<Bytes>,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
    }

    impl Struct for EnvelopeResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.response_data = reader.nullable_bytes("EnvelopeResponse.ResponseData", true)?;
            value.error_code = reader.i16("EnvelopeResponse.ErrorCode")?;
            reader.skip_tags("EnvelopeResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.nullable_bytes(
                "EnvelopeResponse.ResponseData",
                true,
                self.response_data.as_ref(),
            )?;
            writer.i16(self.error_code);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(EnvelopeResponse, 0..=0);
}

impl crate::Request for EnvelopeRequest {
    const KEY: crate::ApiKey = crate::ApiKey::Envelope;
    type Response = EnvelopeResponse;
}
