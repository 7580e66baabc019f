//! The Heartbeat API, key 12.

pub use request::HeartbeatRequest;
pub use response::HeartbeatResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `HeartbeatRequest`, versions 0-4.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct HeartbeatRequest {
        /// `GroupId`, string, versions 0+.
        pub group_id: Text,
        /// `GenerationId`, int32, versions 0+.
        pub generation_id: i32,
        /// `MemberId`, string, versions 0+.
        pub member_id: Text,
        /// `GroupInstanceId`, string, versions 3+, nullable 3+, default null.
        pub group_instance_id: Option<Text>,
    }

    impl Struct for HeartbeatRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            value.group_id = reader.text("HeartbeatRequest.GroupId", flexible)?;
            value.generation_id = reader.i32("HeartbeatRequest.GenerationId")?;
            value.member_id = reader.text("HeartbeatRequest.MemberId", flexible)?;
            if version >= 3 {
                value.group_instance_id =
                    reader.nullable_text("HeartbeatRequest.GroupInstanceId", flexible)?;
            }
            reader.skip_tags_if(flexible, "HeartbeatRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            writer.text("HeartbeatRequest.GroupId", flexible, &self.group_id)?;
            writer.i32(self.generation_id);
            writer.text("HeartbeatRequest.MemberId", flexible, &self.member_id)?;
            if version >= 3 {
                writer.nullable_text(
                    "HeartbeatRequest.GroupInstanceId",
                    flexible,
                    self.group_instance_id.as_ref(),
                )?;
            } else if self.group_instance_id.is_some() {
                return not_in_version("HeartbeatRequest.GroupInstanceId", version);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(HeartbeatRequest, 0..=4);
}

pub mod response {
    use codec::prelude::*;

    /// The message `HeartbeatResponse`, versions 0-4.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct HeartbeatResponse {
        /// `ThrottleTimeMs`, int32, versions 1+, ignorable.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
    }

    impl Struct for HeartbeatResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            if version >= 1 {
                value.throttle_time_ms = reader.i32("HeartbeatResponse.ThrottleTimeMs")?;
            }
            value.error_code = reader.i16("HeartbeatResponse.ErrorCode")?;
            reader.skip_tags_if(flexible, "HeartbeatResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            if version >= 1 {
                writer.i32(self.throttle_time_ms);
            }
            writer.i16(self.error_code);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(HeartbeatResponse, 0..=4);
}

impl crate::Request for HeartbeatRequest {
    const KEY: crate::ApiKey = crate::ApiKey::Heartbeat;
    type Response = HeartbeatResponse;
}
