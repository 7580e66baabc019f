//! The ListConfigResources API, key 74.

pub use request::ListConfigResourcesRequest;
pub use response::{ConfigResource, ListConfigResourcesResponse};

pub mod request {
    use codec::prelude::*;

    /// The message `ListConfigResourcesRequest`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListConfigResourcesRequest {
        /// `ResourceTypes`, array of int8, versions 1+.
        pub resource_types: Vec<i8>,
    }

    impl Struct for ListConfigResourcesRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            if version >= 1 {
                value.resource_types =
                    reader.values("ListConfigResourcesRequest.ResourceTypes", true)?;
            }
            reader.skip_tags("ListConfigResourcesRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            if version >= 1 {
                writer.values(
                    "ListConfigResourcesRequest.ResourceTypes",
                    true,
                    &self.resource_types,
                )?;
            } else if !self.resource_types.is_empty() {
                return not_in_version("ListConfigResourcesRequest.ResourceTypes", version);
            }
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(ListConfigResourcesRequest, 0..=1);
}

pub mod response {
    use codec::prelude::*;

    /// The message `ListConfigResourcesResponse`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListConfigResourcesResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ConfigResources`, array of ConfigResource, versions 0+.
        pub config_resources: Vec<ConfigResource>,
    }

    impl Struct for ListConfigResourcesResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("ListConfigResourcesResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("ListConfigResourcesResponse.ErrorCode")?;
            value.config_resources = reader.structs(
                "ListConfigResourcesResponse.ConfigResources",
                true,
                2,
                version,
            )?;
            reader.skip_tags("ListConfigResourcesResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.structs(
                "ListConfigResourcesResponse.ConfigResources",
                true,
                &self.config_resources,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `ConfigResource`, versions 0-1.
    #[derive(Clone, Debug, PartialEq)]
    pub struct ConfigResource {
        /// `ResourceName`, string, versions 0+.
        pub resource_name: Text,
        /// `ResourceType`, int8, versions 1+, default 16, ignorable.
        pub resource_type: i8,
    }

    impl Default for ConfigResource {
        fn default() -> Self {
            Self {
                resource_name: Default::default(),
                resource_type: 16,
            }
        }
    }

    impl Struct for ConfigResource {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.resource_name = reader.text("ConfigResource.ResourceName", true)?;
            if version >= 1 {
                value.resource_type = reader.i8("ConfigResource.ResourceType")?;
            }
            reader.skip_tags("ConfigResource")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("ConfigResource.ResourceName", true, &self.resource_name)?;
            if version >= 1 {
                writer.i8(self.resource_type);
            }
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(ListConfigResourcesResponse, 0..=1);
}

impl crate::Request for ListConfigResourcesRequest {
    const KEY: crate::ApiKey = crate::ApiKey::ListConfigResources;
    type Response = ListConfigResourcesResponse;
}
