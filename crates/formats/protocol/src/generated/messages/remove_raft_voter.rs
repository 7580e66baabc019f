//! The RemoveRaftVoter API, key 81.

pub use request::RemoveRaftVoterRequest;
pub use response::RemoveRaftVoterResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `RemoveRaftVoterRequest`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct RemoveRaftVoterRequest {
        /// `ClusterId`, string, versions 0+, nullable 0+.
        pub cluster_id: Option<Text>,
        /// `VoterId`, int32, versions 0+.
        pub voter_id: i32,
        /// `VoterDirectoryId`, uuid, versions 0+.
        pub voter_directory_id: Uuid,
    }

    impl Default for RemoveRaftVoterRequest {
        fn default() -> Self {
            Self {
                cluster_id: Some(Default::default()),
                voter_id: 0,
                voter_directory_id: Default::default(),
            }
        }
    }

    impl Struct for RemoveRaftVoterRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.cluster_id = reader.nullable_text("RemoveRaftVoterRequest.ClusterId", true)?;
            value.voter_id = reader.i32("RemoveRaftVoterRequest.VoterId")?;
            value.voter_directory_id = reader.uuid("RemoveRaftVoterRequest.VoterDirectoryId")?;
            reader.skip_tags("RemoveRaftVoterRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.nullable_text(
                "RemoveRaftVoterRequest.ClusterId",
                true,
                self.cluster_id.as_ref(),
            )?;
            writer.i32(self.voter_id);
            writer.uuid(self.voter_directory_id);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(RemoveRaftVoterRequest, 0..=0);
}

pub mod response {
    use codec::prelude::*;

    /// The message `RemoveRaftVoterResponse`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct RemoveRaftVoterResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+, ignorable.
        pub error_message: Option<Text>,
    }

    impl Default for RemoveRaftVoterResponse {
        fn default() -> Self {
            Self {
                throttle_time_ms: 0,
                error_code: 0,
                error_message: Some(Default::default()),
            }
        }
    }

    impl Struct for RemoveRaftVoterResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("RemoveRaftVoterResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("RemoveRaftVoterResponse.ErrorCode")?;
            value.error_message =
                reader.nullable_text("RemoveRaftVoterResponse.ErrorMessage", true)?;
            reader.skip_tags("RemoveRaftVoterResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.nullable_text(
                "RemoveRaftVoterResponse.ErrorMessage",
                true,
                self.error_message.as_ref(),
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(RemoveRaftVoterResponse, 0..=0);
}

impl crate::Request for RemoveRaftVoterRequest {
    const KEY: crate::ApiKey = crate::ApiKey::RemoveRaftVoter;
    type Response = RemoveRaftVoterResponse;
}
