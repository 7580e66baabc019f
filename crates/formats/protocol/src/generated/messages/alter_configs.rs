//! The AlterConfigs API, key 33.

pub use request::{AlterConfigsRequest, AlterConfigsResource, AlterableConfig};
pub use response::{AlterConfigsResourceResponse, AlterConfigsResponse};

pub mod request {
    use codec::prelude::*;

    /// The message `AlterConfigsRequest`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AlterConfigsRequest {
        /// `Resources`, array of AlterConfigsResource, versions 0+.
        pub resources: Vec<AlterConfigsResource>,
        /// `ValidateOnly`, bool, versions 0+.
        pub validate_only: bool,
    }

    impl Struct for AlterConfigsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.resources =
                reader.structs("AlterConfigsRequest.Resources", flexible, 4, version)?;
            value.validate_only = reader.bool("AlterConfigsRequest.ValidateOnly")?;
            reader.skip_tags_if(flexible, "AlterConfigsRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.structs(
                "AlterConfigsRequest.Resources",
                flexible,
                &self.resources,
                version,
            )?;
            writer.bool(self.validate_only);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AlterConfigsResource`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AlterConfigsResource {
        /// `ResourceType`, int8, versions 0+.
        pub resource_type: i8,
        /// `ResourceName`, string, versions 0+.
        pub resource_name: Text,
        /// `Configs`, array of AlterableConfig, versions 0+.
        pub configs: Vec<AlterableConfig>,
    }

    impl Struct for AlterConfigsResource {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.resource_type = reader.i8("AlterConfigsResource.ResourceType")?;
            value.resource_name = reader.text("AlterConfigsResource.ResourceName", flexible)?;
            value.configs = reader.structs("AlterConfigsResource.Configs", flexible, 3, version)?;
            reader.skip_tags_if(flexible, "AlterConfigsResource")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i8(self.resource_type);
            writer.text(
                "AlterConfigsResource.ResourceName",
                flexible,
                &self.resource_name,
            )?;
            writer.structs(
                "AlterConfigsResource.Configs",
                flexible,
                &self.configs,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AlterableConfig`, versions 0-2.
    #[derive(Clone, Debug, PartialEq)]
    pub struct AlterableConfig {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Value`, string, versions 0+, nullable 0+.
        pub value: Option<Text>,
    }

    impl Default for AlterableConfig {
        fn default() -> Self {
            Self {
                name: Default::default(),
                value: Some(Default::default()),
            }
        }
    }

    impl Struct for AlterableConfig {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.name = reader.text("AlterableConfig.Name", flexible)?;
            value.value = reader.nullable_text("AlterableConfig.Value", flexible)?;
            reader.skip_tags_if(flexible, "AlterableConfig")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.text("AlterableConfig.Name", flexible, &self.name)?;
            writer.nullable_text("AlterableConfig.Value", flexible, self.value.as_ref())?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(AlterConfigsRequest, 0..=2);
}

pub mod response {
    use codec::prelude::*;

    /// The message `AlterConfigsResponse`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct AlterConfigsResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `Responses`, array of AlterConfigsResourceResponse, versions 0+.
        pub responses: Vec<AlterConfigsResourceResponse>,
    }

    impl Struct for AlterConfigsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("AlterConfigsResponse.ThrottleTimeMs")?;
            value.responses =
                reader.structs("AlterConfigsResponse.Responses", flexible, 6, version)?;
            reader.skip_tags_if(flexible, "AlterConfigsResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i32(self.throttle_time_ms);
            writer.structs(
                "AlterConfigsResponse.Responses",
                flexible,
                &self.responses,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AlterConfigsResourceResponse`, versions 0-2.
    #[derive(Clone, Debug, PartialEq)]
    pub struct AlterConfigsResourceResponse {
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+.
        pub error_message: Option<Text>,
        /// `ResourceType`, int8, versions 0+.
        pub resource_type: i8,
        /// `ResourceName`, string, versions 0+.
        pub resource_name: Text,
    }

    impl Default for AlterConfigsResourceResponse {
        fn default() -> Self {
            Self {
                error_code: 0,
                error_message: Some(Default::default()),
                resource_type: 0,
                resource_name: Default::default(),
            }
        }
    }

    impl Struct for AlterConfigsResourceResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 2;
            let mut value = Self::default();
            value.error_code = reader.i16("AlterConfigsResourceResponse.ErrorCode")?;
            value.error_message =
                reader.nullable_text("AlterConfigsResourceResponse.ErrorMessage", flexible)?;
            value.resource_type = reader.i8("AlterConfigsResourceResponse.ResourceType")?;
            value.resource_name =
                reader.text("AlterConfigsResourceResponse.ResourceName", flexible)?;
            reader.skip_tags_if(flexible, "AlterConfigsResourceResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 2;
            writer.i16(self.error_code);
            writer.nullable_text(
                "AlterConfigsResourceResponse.ErrorMessage",
                flexible,
                self.error_message.as_ref(),
            )?;
            writer.i8(self.resource_type);
            writer.text(
                "AlterConfigsResourceResponse.ResourceName",
                flexible,
                &self.resource_name,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(AlterConfigsResponse, 0..=2);
}

impl crate::Request for AlterConfigsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::AlterConfigs;
    type Response = AlterConfigsResponse;
}
