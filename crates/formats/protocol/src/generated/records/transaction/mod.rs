//! Records of __transaction_state.

pub mod transaction_log;
use bytes::Bytes;
use codec::{DecodeError, EncodeError, Message, Problem, Reader};
pub use transaction_log::{TransactionLogKey, TransactionLogValue};

use crate::coordinator::{CoordinatorKey, encode_key};

#[derive(Clone, Debug, PartialEq)]
pub enum Key {
    /// Type 0.
    TransactionLog(TransactionLogKey),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// Type 0.
    TransactionLog(TransactionLogValue),
}

impl Key {
    /// Returns the record type, which is the first field of the encoded key.
    #[must_use]
    pub fn kind(&self) -> i16 {
        match self {
            Self::TransactionLog(_) => 0,
        }
    }

    /// Encodes the key. Fails if one of its strings is too long.
    pub fn to_bytes(&self) -> Result<Bytes, EncodeError> {
        match self {
            Self::TransactionLog(key) => encode_key(key),
        }
    }
}

/// Decodes a record key. Fails if the key is corrupt, or with [`Problem::Unknown`] if its type is
/// unknown, in which case the caller may skip the record.
pub fn decode_key(bytes: Bytes) -> Result<Key, DecodeError> {
    let mut reader = Reader::trusting(bytes);
    let kind = reader.i16("__transaction_state key")?;
    Ok(match kind {
        0 => Key::TransactionLog(Message::decode(&mut reader, 0)?),
        _ => return Err(reader.error("__transaction_state key", Problem::Unknown(kind.into()))),
    })
}

/// Decodes the value of a record whose key has the type `kind`. Fails if the value is corrupt or
/// has an unknown type or version.
pub fn decode_value(kind: i16, bytes: Bytes) -> Result<Value, DecodeError> {
    let mut reader = Reader::trusting(bytes);
    let version = reader.i16("__transaction_state value")?;
    Ok(match kind {
        0 => Value::TransactionLog(Message::decode(&mut reader, version)?),
        _ => return Err(reader.error("__transaction_state value", Problem::Unknown(kind.into()))),
    })
}

impl CoordinatorKey for TransactionLogKey {
    const TYPE: i16 = 0;
    type Value = TransactionLogValue;
}
