//! The ControllerRegistration API, key 70.

pub use request::{ControllerRegistrationRequest, Feature, Listener};
pub use response::ControllerRegistrationResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `ControllerRegistrationRequest`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ControllerRegistrationRequest {
        /// `ControllerId`, int32, versions 0+.
        pub controller_id: i32,
        /// `IncarnationId`, uuid, versions 0+.
        pub incarnation_id: Uuid,
        /// `ZkMigrationReady`, bool, versions 0+.
        pub zk_migration_ready: bool,
        /// `Listeners`, array of Listener, versions 0+.
        pub listeners: Vec<Listener>,
        /// `Features`, array of Feature, versions 0+.
        pub features: Vec<Feature>,
    }

    impl Struct for ControllerRegistrationRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.controller_id = reader.i32("ControllerRegistrationRequest.ControllerId")?;
            value.incarnation_id = reader.uuid("ControllerRegistrationRequest.IncarnationId")?;
            value.zk_migration_ready =
                reader.bool("ControllerRegistrationRequest.ZkMigrationReady")?;
            value.listeners =
                reader.structs("ControllerRegistrationRequest.Listeners", true, 7, version)?;
            value.features =
                reader.structs("ControllerRegistrationRequest.Features", true, 6, version)?;
            reader.skip_tags("ControllerRegistrationRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.controller_id);
            writer.uuid(self.incarnation_id);
            writer.bool(self.zk_migration_ready);
            writer.structs(
                "ControllerRegistrationRequest.Listeners",
                true,
                &self.listeners,
                version,
            )?;
            writer.structs(
                "ControllerRegistrationRequest.Features",
                true,
                &self.features,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `Listener`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct Listener {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `Host`, string, versions 0+.
        pub host: Text,
        /// `Port`, uint16, versions 0+.
        pub port: u16,
        /// `SecurityProtocol`, int16, versions 0+.
        pub security_protocol: i16,
    }

    impl Struct for Listener {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.name = reader.text("Listener.Name", true)?;
            value.host = reader.text("Listener.Host", true)?;
            value.port = reader.u16("Listener.Port")?;
            value.security_protocol = reader.i16("Listener.SecurityProtocol")?;
            reader.skip_tags("Listener")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("Listener.Name", true, &self.name)?;
            writer.text("Listener.Host", true, &self.host)?;
            writer.u16(self.port);
            writer.i16(self.security_protocol);
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `Feature`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct Feature {
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `MinSupportedVersion`, int16, versions 0+.
        pub min_supported_version: i16,
        /// `MaxSupportedVersion`, int16, versions 0+.
        pub max_supported_version: i16,
    }

    impl Struct for Feature {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.name = reader.text("Feature.Name", true)?;
            value.min_supported_version = reader.i16("Feature.MinSupportedVersion")?;
            value.max_supported_version = reader.i16("Feature.MaxSupportedVersion")?;
            reader.skip_tags("Feature")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("Feature.Name", true, &self.name)?;
            writer.i16(self.min_supported_version);
            writer.i16(self.max_supported_version);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(ControllerRegistrationRequest, 0..=0);
}

pub mod response {
    use codec::prelude::*;

    /// The message `ControllerRegistrationResponse`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct ControllerRegistrationResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+.
        pub error_message: Option<Text>,
    }

    impl Default for ControllerRegistrationResponse {
        fn default() -> Self {
            Self {
                throttle_time_ms: 0,
                error_code: 0,
                error_message: Some(Default::default()),
            }
        }
    }

    impl Struct for ControllerRegistrationResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("ControllerRegistrationResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("ControllerRegistrationResponse.ErrorCode")?;
            value.error_message =
                reader.nullable_text("ControllerRegistrationResponse.ErrorMessage", true)?;
            reader.skip_tags("ControllerRegistrationResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.nullable_text(
                "ControllerRegistrationResponse.ErrorMessage",
                true,
                self.error_message.as_ref(),
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(ControllerRegistrationResponse, 0..=0);
}

impl crate::Request for ControllerRegistrationRequest {
    const KEY: crate::ApiKey = crate::ApiKey::ControllerRegistration;
    type Response = ControllerRegistrationResponse;
}
