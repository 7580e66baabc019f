//! Decoding and encoding errors.

use std::fmt;

/// A malformed message. The failed decode stayed within its memory budget.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DecodeError {
    /// The field being decoded, as `Struct.Field` with Kafka's names.
    pub field: &'static str,
    /// Byte position within the frame.
    pub position: usize,
    pub problem: Problem,
}

/// The cause of a [`DecodeError`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Problem {
    /// The frame ends in the middle of the field.
    Truncated {
        needed: u64,
        remaining: usize,
    },
    /// A varint has too many bytes or overflows its type.
    Varint,
    /// A non-nullable field is null.
    Null,
    /// A length or count is less than -1.
    NegativeLength(i64),
    /// A string longer than 32,767 bytes.
    StringTooLong(u64),
    Utf8,
    /// An array declares more elements than the remaining bytes can hold.
    Count {
        count: u64,
        remaining: usize,
    },
    /// The decoded message would exceed the frame's memory budget.
    Budget {
        /// Memory that this array needs, in bytes.
        needed: u64,
        remaining: usize,
    },
    /// A tag is out of order or duplicated.
    TagOrder(u32),
    /// The content of a tagged field does not match its declared size.
    TagSize {
        tag: u32,
        /// Declared size in bytes.
        announced: u32,
        /// Bytes actually consumed.
        taken: usize,
    },
    /// The message has no such version.
    Version(i16),
    /// Trailing bytes follow the message.
    LeftOver(usize),
    /// An unknown record type, frame version or similar discriminator.
    Unknown(i64),
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at byte {}: ", self.field, self.position)?;
        match self.problem {
            Problem::Truncated { needed, remaining } => {
                write!(f, "needs {needed} bytes, but only {remaining} are left")
            }
            Problem::Varint => f.write_str("a variable-length number is too long"),
            Problem::Null => f.write_str("null is not allowed here"),
            Problem::NegativeLength(len) => write!(f, "the length {len} is negative"),
            Problem::StringTooLong(len) => {
                write!(f, "a string of {len} bytes is above the limit of 32767")
            }
            Problem::Utf8 => f.write_str("the string is not valid UTF-8"),
            Problem::Count { count, remaining } => {
                write!(
                    f,
                    "{count} elements do not fit in the remaining {remaining} bytes"
                )
            }
            Problem::Budget { needed, remaining } => write!(
                f,
                "{needed} bytes of memory are needed, but only {remaining} remain in the frame's \
                 memory budget"
            ),
            Problem::TagOrder(tag) => write!(f, "tag {tag} is out of order or given twice"),
            Problem::TagSize {
                tag,
                announced,
                taken,
            } => {
                write!(
                    f,
                    "tag {tag} declares {announced} bytes, but its content takes {taken}"
                )
            }
            Problem::Version(version) => write!(f, "there is no version {version}"),
            Problem::LeftOver(bytes) => write!(f, "{bytes} bytes are left over"),
            Problem::Unknown(value) => write!(f, "the value {value} is not known"),
        }
    }
}

impl std::error::Error for DecodeError {}

/// A message cannot be encoded in the requested version. This is a local bug, never the peer's
/// fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeError {
    /// The field is null, but is not nullable in this version.
    #[error("{field} is null, which version {version} does not allow")]
    Null {
        /// `Struct.Field` with Kafka's names.
        field: &'static str,
        version: i16,
    },
    /// The field is set and not ignorable, but does not exist in this version.
    #[error("{field} is set, but version {version} cannot carry it")]
    NotInVersion {
        /// `Struct.Field` with Kafka's names.
        field: &'static str,
        version: i16,
    },
    /// A string, byte field, array or record set is too long for its length prefix.
    #[error("{field} has length {len}, which is too large for its length prefix")]
    TooLong {
        /// `Struct.Field` with Kafka's names.
        field: &'static str,
        /// Length in bytes or elements.
        len: u64,
    },
    /// The message has no such version.
    #[error("{message} has no version {version}")]
    Version { message: &'static str, version: i16 },
}
