//! The DescribeUserScramCredentials API, key 50.

pub use request::{DescribeUserScramCredentialsRequest, UserName};
pub use response::{
    CredentialInfo, DescribeUserScramCredentialsResponse, DescribeUserScramCredentialsResult,
};

pub mod request {
    use codec::prelude::*;

    /// The message `DescribeUserScramCredentialsRequest`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct DescribeUserScramCredentialsRequest {
        /// `Users`, array of UserName, versions 0+, nullable 0+.
        pub users: Option<Vec<UserName>>,
    }

    impl Default for DescribeUserScramCredentialsRequest {
        fn default() -> Self {
            Self {
                users: Some(Default::default()),
            }
        }
    }

    impl Struct for DescribeUserScramCredentialsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.users = reader.nullable_structs(
                "DescribeUserScramCredentialsRequest.Users",
                true,
                2,
                version,
            )?;
            reader.skip_tags("DescribeUserScramCredentialsRequest")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.nullable_structs(
                "DescribeUserScramCredentialsRequest.Users",
                true,
                self.users.as_ref(),
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `UserName`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct UserName {
        /// `Name`, string, versions 0+.
        pub name: Text,
    }

    impl Struct for UserName {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.name = reader.text("UserName.Name", true)?;
            reader.skip_tags("UserName")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("UserName.Name", true, &self.name)?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(DescribeUserScramCredentialsRequest, 0..=0);
}

pub mod response {
    use codec::prelude::*;

    /// The message `DescribeUserScramCredentialsResponse`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct DescribeUserScramCredentialsResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+.
        pub error_message: Option<Text>,
        /// `Results`, array of DescribeUserScramCredentialsResult, versions 0+.
        pub results: Vec<DescribeUserScramCredentialsResult>,
    }

    impl Default for DescribeUserScramCredentialsResponse {
        fn default() -> Self {
            Self {
                throttle_time_ms: 0,
                error_code: 0,
                error_message: Some(Default::default()),
                results: Default::default(),
            }
        }
    }

    impl Struct for DescribeUserScramCredentialsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms =
                reader.i32("DescribeUserScramCredentialsResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("DescribeUserScramCredentialsResponse.ErrorCode")?;
            value.error_message =
                reader.nullable_text("DescribeUserScramCredentialsResponse.ErrorMessage", true)?;
            value.results = reader.structs(
                "DescribeUserScramCredentialsResponse.Results",
                true,
                6,
                version,
            )?;
            reader.skip_tags("DescribeUserScramCredentialsResponse")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.nullable_text(
                "DescribeUserScramCredentialsResponse.ErrorMessage",
                true,
                self.error_message.as_ref(),
            )?;
            writer.structs(
                "DescribeUserScramCredentialsResponse.Results",
                true,
                &self.results,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `DescribeUserScramCredentialsResult`, versions 0.
    #[derive(Clone, Debug, PartialEq)]
    pub struct DescribeUserScramCredentialsResult {
        /// `User`, string, versions 0+.
        pub user: Text,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `ErrorMessage`, string, versions 0+, nullable 0+.
        pub error_message: Option<Text>,
        /// `CredentialInfos`, array of CredentialInfo, versions 0+.
        pub credential_infos: Vec<CredentialInfo>,
    }

    impl Default for DescribeUserScramCredentialsResult {
        fn default() -> Self {
            Self {
                user: Default::default(),
                error_code: 0,
                error_message: Some(Default::default()),
                credential_infos: Default::default(),
            }
        }
    }

    impl Struct for DescribeUserScramCredentialsResult {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.user = reader.text("DescribeUserScramCredentialsResult.User", true)?;
            value.error_code = reader.i16("DescribeUserScramCredentialsResult.ErrorCode")?;
            value.error_message =
                reader.nullable_text("DescribeUserScramCredentialsResult.ErrorMessage", true)?;
            value.credential_infos = reader.structs(
                "DescribeUserScramCredentialsResult.CredentialInfos",
                true,
                6,
                version,
            )?;
            reader.skip_tags("DescribeUserScramCredentialsResult")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("DescribeUserScramCredentialsResult.User", true, &self.user)?;
            writer.i16(self.error_code);
            writer.nullable_text(
                "DescribeUserScramCredentialsResult.ErrorMessage",
                true,
                self.error_message.as_ref(),
            )?;
            writer.structs(
                "DescribeUserScramCredentialsResult.CredentialInfos",
                true,
                &self.credential_infos,
                version,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `CredentialInfo`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct CredentialInfo {
        /// `Mechanism`, int8, versions 0+.
        pub mechanism: i8,
        /// `Iterations`, int32, versions 0+.
        pub iterations: i32,
    }

    impl Struct for CredentialInfo {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.mechanism = reader.i8("CredentialInfo.Mechanism")?;
            value.iterations = reader.i32("CredentialInfo.Iterations")?;
            reader.skip_tags("CredentialInfo")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i8(self.mechanism);
            writer.i32(self.iterations);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(DescribeUserScramCredentialsResponse, 0..=0);
}

impl crate::Request for DescribeUserScramCredentialsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::DescribeUserScramCredentials;
    type Response = DescribeUserScramCredentialsResponse;
}
