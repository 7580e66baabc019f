//! The PushTelemetry API, key 72.

pub use request::PushTelemetryRequest;
pub use response::PushTelemetryResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `PushTelemetryRequest`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct PushTelemetryRequest {
        /// `ClientInstanceId`, uuid, versions 0+.
        pub client_instance_id: Uuid,
        /// `SubscriptionId`, int32, versions 0+.
        pub subscription_id: i32,
        /// `Terminating`, bool, versions 0+.
        pub terminating: bool,
        /// `CompressionType`, int8, versions 0+.
        pub compression_type: i8,
        /// `Metrics`, bytes, versions 0+.
        pub metrics: Bytes,
    }

    impl Struct for PushTelemetryRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.client_instance_id = reader.uuid("PushTelemetryRequest.ClientInstanceId")?;
            value.subscription_id = reader.i32("PushTelemetryRequest.SubscriptionId")?;
            value.terminating = reader.bool("PushTelemetryRequest.Terminating")?;
            value.compression_type = reader.i8("PushTelemetryRequest.CompressionType")?;
            value.metrics = reader.bytes("PushTelemetryRequest.Metrics", true)?;
            reader.skip_tags("PushTelemetryRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.uuid(self.client_instance_id);
            writer.i32(self.subscription_id);
            writer.bool(self.terminating);
            writer.i8(self.compression_type);
            writer.bytes("PushTelemetryRequest.Metrics", true, &self.metrics)?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(PushTelemetryRequest, 0..=0);
}

pub mod response {
    use codec::prelude::*;

    /// The message `PushTelemetryResponse`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct PushTelemetryResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
    }

    impl Struct for PushTelemetryResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("PushTelemetryResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("PushTelemetryResponse.ErrorCode")?;
            reader.skip_tags("PushTelemetryResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(PushTelemetryResponse, 0..=0);
}

impl crate::Request for PushTelemetryRequest {
    const KEY: crate::ApiKey = crate::ApiKey::PushTelemetry;
    type Response = PushTelemetryResponse;
}
