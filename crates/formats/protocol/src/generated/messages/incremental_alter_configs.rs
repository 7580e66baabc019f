//! The IncrementalAlterConfigs API, key 44.

pub use request::{AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest};
pub use response::{AlterConfigsResourceResponse, IncrementalAlterConfigsResponse};

pub mod request {
    use codec::prelude::*;

    /// The message `IncrementalAlterConfigsRequest`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct IncrementalAlterConfigsRequest {
        /// `Resources`, array of AlterConfigsResource, versions 0+.
        pub resources: Vec<AlterConfigsResource>,
        /// `ValidateOnly`, bool, versions 0+.
        pub validate_only: bool,
    }

    impl Struct for IncrementalAlterConfigsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.resources = reader.structs(
                "IncrementalAlterConfigsRequest.Resources",
                flexible,
                4,
                version,
            )?;
            value.validate_only = reader.bool("IncrementalAlterConfigsRequest.ValidateOnly")?;
            reader.skip_tags_if(flexible, "IncrementalAlterConfigsRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.structs(
                "IncrementalAlterConfigsRequest.Resources",
                flexible,
                &self.resources,
                version,
            )?;
            writer.bool(self.validate_only);
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AlterConfigsResource`, versions 0-1.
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
            let flexible = version >= 1;
            let mut value = Self::default();
            value.resource_type = reader.i8("AlterConfigsResource.ResourceType")?;
            value.resource_name = reader.text("AlterConfigsResource.ResourceName", flexible)?;
            value.configs = reader.structs("AlterConfigsResource.Configs", flexible, 4, version)?;
            reader.skip_tags_if(flexible, "AlterConfigsResource")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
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

    /// The struct `AlterableConfig`, versions 0-1.
    #[derive(Clone, Debug, PartialEq)]
    pub struct AlterableConfig {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `ConfigOperation`, int8, versions 0+.
        pub config_operation: i8,
        /// `Value`, string, versions 0+, nullable 0+.
        pub value: Option<Text>,
    }

    impl Default for AlterableConfig {
        fn default() -> Self {
            Self {
                name: Default::default(),
                config_operation: 0,
                value: Some(Default::default()),
            }
        }
    }

    impl Struct for AlterableConfig {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.name = reader.text("AlterableConfig.Name", flexible)?;
            value.config_operation = reader.i8("AlterableConfig.ConfigOperation")?;
            value.value = reader.nullable_text("AlterableConfig.Value", flexible)?;
            reader.skip_tags_if(flexible, "AlterableConfig")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.text("AlterableConfig.Name", flexible, &self.name)?;
            writer.i8(self.config_operation);
            writer.nullable_text("AlterableConfig.Value", flexible, self.value.as_ref())?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(IncrementalAlterConfigsRequest, 0..=1);
}

pub mod response {
    use codec::prelude::*;

    /// The message `IncrementalAlterConfigsResponse`, versions 0-1.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct IncrementalAlterConfigsResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `Responses`, array of AlterConfigsResourceResponse, versions 0+.
        pub responses: Vec<AlterConfigsResourceResponse>,
    }

    impl Struct for IncrementalAlterConfigsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 1;
            let mut value = Self::default();
            value.throttle_time_ms =
                reader.i32("IncrementalAlterConfigsResponse.ThrottleTimeMs")?;
            value.responses = reader.structs(
                "IncrementalAlterConfigsResponse.Responses",
                flexible,
                6,
                version,
            )?;
            reader.skip_tags_if(flexible, "IncrementalAlterConfigsResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 1;
            writer.i32(self.throttle_time_ms);
            writer.structs(
                "IncrementalAlterConfigsResponse.Responses",
                flexible,
                &self.responses,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `AlterConfigsResourceResponse`, versions 0-1.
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
            let flexible = version >= 1;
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
            let flexible = version >= 1;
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

    impl_message!(IncrementalAlterConfigsResponse, 0..=1);
}

impl crate::Request for IncrementalAlterConfigsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::IncrementalAlterConfigs;
    type Response = IncrementalAlterConfigsResponse;
}
