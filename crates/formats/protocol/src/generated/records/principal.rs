//! The principal of a forwarded request.

pub use default_principal_data::DefaultPrincipalData;

pub mod default_principal_data {
    use codec::prelude::*;

    /// The message `DefaultPrincipalData`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct DefaultPrincipalData {
        /// `Type`, string, versions 0+.
        pub r#type: Text,
        /// `Name`, string, versions 0+.
        pub name: Text,
        /// `TokenAuthenticated`, bool, versions 0+.
        pub token_authenticated: bool,
    }

    impl Struct for DefaultPrincipalData {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.r#type = reader.text("DefaultPrincipalData.Type", true)?;
            value.name = reader.text("DefaultPrincipalData.Name", true)?;
            value.token_authenticated = reader.bool("DefaultPrincipalData.TokenAuthenticated")?;
            reader.skip_tags("DefaultPrincipalData")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("DefaultPrincipalData.Type", true, &self.r#type)?;
            writer.text("DefaultPrincipalData.Name", true, &self.name)?;
            writer.bool(self.token_authenticated);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(DefaultPrincipalData, 0..=0);
}
