//! Traits for messages, records and their nested structs.

use bytes::Bytes;

use crate::{DecodeError, EncodeError, Frame, Problem, Reader, Writer};

/// A top-level message or record with its own version range.
pub trait Message: Struct + Default {
    /// Kafka's name for the message.
    const NAME: &'static str;
    const LOWEST_VERSION: i16;
    /// The highest version, including unstable ones.
    const HIGHEST_VERSION: i16;

    /// Decodes a message. Fails if the bytes are malformed or the version does not exist.
    fn decode(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        if !(Self::LOWEST_VERSION..=Self::HIGHEST_VERSION).contains(&version) {
            return Err(reader.error(Self::NAME, Problem::Version(version)));
        }
        Self::read(reader, version)
    }

    /// Encodes the message. Fails if it cannot be represented in `version`.
    fn encode(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !(Self::LOWEST_VERSION..=Self::HIGHEST_VERSION).contains(&version) {
            return Err(EncodeError::Version {
                message: Self::NAME,
                version,
            });
        }
        self.write(writer, version)
    }

    /// Like [`Message::decode`], but also fails if there are trailing bytes.
    fn from_bytes(bytes: Bytes, version: i16) -> Result<Self, DecodeError> {
        let mut reader = Reader::trusting(bytes);
        let message = Self::decode(&mut reader, version)?;
        match reader.remaining() {
            0 => Ok(message),
            left => Err(reader.error(Self::NAME, Problem::LeftOver(left))),
        }
    }

    /// Encodes the message as a frame without a header.
    fn to_frame(&self, version: i16) -> Result<Frame, EncodeError> {
        let mut writer = Writer::new();
        self.encode(&mut writer, version)?;
        Ok(writer.finish())
    }

    /// Encodes the message into a contiguous buffer.
    ///
    /// # Panics
    /// If it contains a file range that cannot be read.
    fn to_bytes(&self, version: i16) -> Result<Bytes, EncodeError> {
        Ok(self
            .to_frame(version)?
            .into_bytes()
            .expect("a message in memory"))
    }
}

/// The fields of a message, or of a struct nested in one. The version is that of the message, and
/// has already been checked.
pub trait Struct: Sized {
    fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError>;

    fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError>;
}
