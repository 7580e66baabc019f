//! The RenewDelegationToken API, key 39.

pub use request::RenewDelegationTokenRequest;
pub use response::RenewDelegationTokenResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `RenewDelegationTokenRequest`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct RenewDelegationTokenRequest {
        /// `Hmac`, bytes, versions 0+.
        pub hmac: Bytes,
        /// `RenewPeriodMs`, int64, versions 0+.
        pub renew_period_ms: i64,
    }

    impl Struct for RenewDelegationTokenRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.hmac = reader.bytes("RenewDelegationTokenRequest.Hmac", flexible)?;
            value.renew_period_ms = reader.i64("RenewDelegationTokenRequest.RenewPeriodMs")?;
            reader.skip_tags_if(flexible, "RenewDelegationTokenRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.bytes("RenewDelegationTokenRequest.Hmac", flexible, &self.hmac)?;
            writer.i64(self.renew_period_ms);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(RenewDelegationTokenRequest, 1..=2);
}

pub mod response {
    use codec::prelude::*;

    /// The message `RenewDelegationTokenResponse`, versions 1-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct RenewDelegationTokenResponse {
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ExpiryTimestampMs`, int64, versions 0+.
        pub expiry_timestamp_ms: i64,
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
    }

    impl Struct for RenewDelegationTokenResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.error_code = reader.i16("RenewDelegationTokenResponse.ErrorCode")?;
            value.expiry_timestamp_ms =
                reader.i64("RenewDelegationTokenResponse.ExpiryTimestampMs")?;
            value.throttle_time_ms = reader.i32("RenewDelegationTokenResponse.ThrottleTimeMs")?;
            reader.skip_tags_if(flexible, "RenewDelegationTokenResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i16(self.error_code);
            writer.i64(self.expiry_timestamp_ms);
            writer.i32(self.throttle_time_ms);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(RenewDelegationTokenResponse, 1..=2);
}

impl crate::Request for RenewDelegationTokenRequest {
    const KEY: crate::ApiKey = crate::ApiKey::RenewDelegationToken;
    type Response = RenewDelegationTokenResponse;
}
