//! The DeleteGroups API, key 42.

pub use request::DeleteGroupsRequest;
pub use response::{DeletableGroupResult, DeleteGroupsResponse};

pub mod request {
    use codec::prelude::*;

    /// The message `DeleteGroupsRequest`, versions 0-3.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DeleteGroupsRequest {
        /// `GroupsNames`, array of string, versions 0+.
        pub groups_names: Vec<Text>,
    }

    impl Struct for DeleteGroupsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.groups_names = reader.values("DeleteGroupsRequest.GroupsNames", flexible)?;
            reader.skip_tags_if(flexible, "DeleteGroupsRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.values(
                "DeleteGroupsRequest.GroupsNames",
                flexible,
                &self.groups_names,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(DeleteGroupsRequest, 0..=3);
}

pub mod response {
    use codec::prelude::*;

    /// The message `DeleteGroupsResponse`, versions 0-3.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DeleteGroupsResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `Results`, array of DeletableGroupResult, versions 0+.
        pub results: Vec<DeletableGroupResult>,
    }

    impl Struct for DeleteGroupsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("DeleteGroupsResponse.ThrottleTimeMs")?;
            value.results = reader.structs("DeleteGroupsResponse.Results", flexible, 4, version)?;
            reader.skip_tags_if(flexible, "DeleteGroupsResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.throttle_time_ms);
            writer.structs(
                "DeleteGroupsResponse.Results",
                flexible,
                &self.results,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `DeletableGroupResult`, versions 0-3.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DeletableGroupResult {
        /// `GroupId`, string, versions 0+.
        pub group_id: Text,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 3+, nullable 3+, default null, ignorable.
        pub error_message: Option<Text>,
    }

    impl Struct for DeletableGroupResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.group_id = reader.text("DeletableGroupResult.GroupId", flexible)?;
            value.error_code = reader.i16("DeletableGroupResult.ErrorCode")?;
            if version >= 3 {
                value.error_message =
                    reader.nullable_text("DeletableGroupResult.ErrorMessage", flexible)?;
            }
            reader.skip_tags_if(flexible, "DeletableGroupResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.text("DeletableGroupResult.GroupId", flexible, &self.group_id)?;
            writer.i16(self.error_code);
            if version >= 3 {
                writer.nullable_text(
                    "DeletableGroupResult.ErrorMessage",
                    flexible,
                    self.error_message.as_ref(),
                )?;
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(DeleteGroupsResponse, 0..=3);
}

impl crate::Request for DeleteGroupsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::DeleteGroups;
    type Response = DeleteGroupsResponse;
}
