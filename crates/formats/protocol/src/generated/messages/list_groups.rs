//! The ListGroups API, key 16.

pub use request::ListGroupsRequest;
pub use response::{ListGroupsResponse, ListedGroup};

pub mod request {
    use codec::prelude::*;

    /// The message `ListGroupsRequest`, versions 0-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListGroupsRequest {
        /// `StatesFilter`, array of string, versions 4+.
        pub states_filter: Vec<Text>,
        /// `TypesFilter`, array of string, versions 5+.
        pub types_filter: Vec<Text>,
    }

    impl Struct for ListGroupsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            if version >= 4 {
                value.states_filter = reader.values("ListGroupsRequest.StatesFilter", flexible)?;
            }
            if version >= 5 {
                value.types_filter = reader.values("ListGroupsRequest.TypesFilter", flexible)?;
            }
            reader.skip_tags_if(flexible, "ListGroupsRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            if version >= 4 {
                writer.values(
                    "ListGroupsRequest.StatesFilter",
                    flexible,
                    &self.states_filter,
                )?;
            } else if !self.states_filter.is_empty() {
                return not_in_version("ListGroupsRequest.StatesFilter", version);
            }
            if version >= 5 {
                writer.values(
                    "ListGroupsRequest.TypesFilter",
                    flexible,
                    &self.types_filter,
                )?;
            } else if !self.types_filter.is_empty() {
                return not_in_version("ListGroupsRequest.TypesFilter", version);
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(ListGroupsRequest, 0..=5);
}

pub mod response {
    use codec::prelude::*;

    /// The message `ListGroupsResponse`, versions 0-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListGroupsResponse {
        /// `ThrottleTimeMs`, int32, versions 1+, ignorable.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `Groups`, array of ListedGroup, versions 0+.
        pub groups: Vec<ListedGroup>,
    }

    impl Struct for ListGroupsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            if version >= 1 {
                value.throttle_time_ms = reader.i32("ListGroupsResponse.ThrottleTimeMs")?;
            }
            value.error_code = reader.i16("ListGroupsResponse.ErrorCode")?;
            value.groups = reader.structs("ListGroupsResponse.Groups", flexible, 3, version)?;
            reader.skip_tags_if(flexible, "ListGroupsResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            if version >= 1 {
                writer.i32(self.throttle_time_ms);
            }
            writer.i16(self.error_code);
            writer.structs("ListGroupsResponse.Groups", flexible, &self.groups, version)?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `ListedGroup`, versions 0-5.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListedGroup {
        /// `GroupId`, string, versions 0+.
        pub group_id: Text,
        /// `ProtocolType`, string, versions 0+.
        pub protocol_type: Text,
        /// `GroupState`, string, versions 4+, ignorable.
        pub group_state: Text,
        /// `GroupType`, string, versions 5+, ignorable.
        pub group_type: Text,
    }

    impl Struct for ListedGroup {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 3;
            let mut value = Self::default();
            value.group_id = reader.text("ListedGroup.GroupId", flexible)?;
            value.protocol_type = reader.text("ListedGroup.ProtocolType", flexible)?;
            if version >= 4 {
                value.group_state = reader.text("ListedGroup.GroupState", flexible)?;
            }
            if version >= 5 {
                value.group_type = reader.text("ListedGroup.GroupType", flexible)?;
            }
            reader.skip_tags_if(flexible, "ListedGroup")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 3;
            writer.text("ListedGroup.GroupId", flexible, &self.group_id)?;
            writer.text("ListedGroup.ProtocolType", flexible, &self.protocol_type)?;
            if version >= 4 {
                writer.text("ListedGroup.GroupState", flexible, &self.group_state)?;
            }
            if version >= 5 {
                writer.text("ListedGroup.GroupType", flexible, &self.group_type)?;
            }
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(ListGroupsResponse, 0..=5);
}

impl crate::Request for ListGroupsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::ListGroups;
    type Response = ListGroupsResponse;
}
