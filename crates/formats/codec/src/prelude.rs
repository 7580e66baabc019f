//! Imports and helpers shared by all generated messages.

pub use bytes::Bytes;

pub use crate::{
    DecodeError, EncodeError, Reader, Records, Struct, Text, Uuid, Writer, impl_message, required,
};

/// Fails with [`EncodeError::NotInVersion`].
#[inline]
pub fn not_in_version(field: &'static str, version: i16) -> Result<(), EncodeError> {
    Err(EncodeError::NotInVersion { field, version })
}

/// Implements [`Message`](crate::Message) for a struct that has the name of a Kafka message.
#[macro_export]
macro_rules! impl_message {
    ($name:ident, $lowest:literal..=$highest:literal) => {
        impl $crate::Message for $name {
            const NAME: &'static str = stringify!($name);
            const LOWEST_VERSION: i16 = $lowest;
            const HIGHEST_VERSION: i16 = $highest;
        }
    };
}
