//! The JSON form of a record, as `highwater consume -o json` prints it.

use std::borrow::Cow;

use client::FetchedRecord;
use schemars::JsonSchema;
use serde::{Serialize, Serializer};

/// A record. Keys and values are text if they are valid UTF-8, and hexadecimal otherwise.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct RecordView<'a> {
    /// The number of headers. Replaces `headers` if they are too large to include.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header_count: Option<usize>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<HeaderView<'a>>,
    #[serde(flatten, serialize_with = "serialize_key")]
    #[schemars(with = "KeyField<'static>")]
    pub key: Payload<'a>,
    pub offset: i64,
    pub partition: i32,
    /// Unix time in milliseconds, or -1 if the record has none.
    pub timestamp: i64,
    pub topic: Cow<'a, str>,
    #[serde(flatten, serialize_with = "serialize_value")]
    #[schemars(with = "ValueField<'static>")]
    pub value: Payload<'a>,
}

/// A record header.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct HeaderView<'a> {
    #[serde(flatten, serialize_with = "serialize_key")]
    #[schemars(with = "KeyField<'static>")]
    pub key: Payload<'a>,
    #[serde(flatten, serialize_with = "serialize_value")]
    #[schemars(with = "ValueField<'static>")]
    pub value: Payload<'a>,
}

/// A key or value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Payload<'a> {
    Null,
    Bytes(Cow<'a, [u8]>),
    /// The size in bytes of a payload that is too large to include.
    Omitted(usize),
}

impl<'a> From<Option<&'a [u8]>> for Payload<'a> {
    fn from(bytes: Option<&'a [u8]>) -> Self {
        bytes.map_or(Self::Null, |bytes| Self::Bytes(bytes.into()))
    }
}

impl Payload<'_> {
    /// Copies `bytes`, unless there are more than `bytes_max`.
    pub fn copy(bytes: Option<&[u8]>, bytes_max: usize) -> Self {
        match bytes {
            None => Self::Null,
            Some(bytes) if bytes.len() > bytes_max => Self::Omitted(bytes.len()),
            Some(bytes) => Self::Bytes(bytes.to_vec().into()),
        }
    }

    fn heap_size(&self) -> usize {
        match self {
            Self::Bytes(bytes) => bytes.len(),
            Self::Null | Self::Omitted(_) => 0,
        }
    }
}

impl RecordView<'_> {
    /// Returns the memory that an owned record occupies, in bytes.
    pub fn memory_size(&self) -> usize {
        let headers = self.headers.iter();
        let headers = headers.map(|it| size_of_val(it) + it.key.heap_size() + it.value.heap_size());
        let payloads = self.key.heap_size() + self.value.heap_size();
        size_of::<Self>() + self.topic.len() + payloads + headers.sum::<usize>()
    }
}

impl<'a> From<&'a FetchedRecord> for RecordView<'a> {
    fn from(fetched: &'a FetchedRecord) -> Self {
        let record = &fetched.record;
        let headers = record.headers.iter().map(|header| HeaderView {
            key: Some(&*header.key).into(),
            value: header.value.as_deref().into(),
        });
        Self {
            header_count: None,
            headers: headers.collect(),
            key: record.key.as_deref().into(),
            offset: record.offset.0,
            partition: fetched.partition,
            timestamp: record.timestamp.0,
            topic: Cow::Borrowed(&fetched.topic),
            value: record.value.as_deref().into(),
        }
    }
}

#[derive(Serialize, JsonSchema)]
enum KeyField<'a> {
    #[serde(rename = "key")]
    Text(Option<&'a str>),
    /// A key that is not valid UTF-8.
    #[serde(rename = "key_hex")]
    Hex(String),
    /// The size of a key that must be downloaded separately.
    #[serde(rename = "key_bytes")]
    Size(usize),
}

#[derive(Serialize, JsonSchema)]
enum ValueField<'a> {
    #[serde(rename = "value")]
    Text(Option<&'a str>),
    /// A value that is not valid UTF-8.
    #[serde(rename = "value_hex")]
    Hex(String),
    /// The size of a value that must be downloaded separately.
    #[serde(rename = "value_bytes")]
    Size(usize),
}

impl<'a> ValueField<'a> {
    fn new(payload: &'a Payload<'_>) -> Self {
        match payload {
            Payload::Null => Self::Text(None),
            Payload::Omitted(size) => Self::Size(*size),
            Payload::Bytes(bytes) => match str::from_utf8(bytes) {
                Ok(text) => Self::Text(Some(text)),
                Err(_) => Self::Hex(encode_hex(bytes)),
            },
        }
    }
}

fn serialize_key<S: Serializer>(key: &Payload<'_>, serializer: S) -> Result<S::Ok, S::Error> {
    let field = match ValueField::new(key) {
        ValueField::Text(text) => KeyField::Text(text),
        ValueField::Hex(digits) => KeyField::Hex(digits),
        ValueField::Size(size) => KeyField::Size(size),
    };
    field.serialize(serializer)
}

fn serialize_value<S: Serializer>(value: &Payload<'_>, serializer: S) -> Result<S::Ok, S::Error> {
    ValueField::new(value).serialize(serializer)
}

pub(super) fn hex_digits(byte: u8) -> [char; 2] {
    [byte >> 4, byte & 0xf].map(|digit| char::from(b"0123456789abcdef"[usize::from(digit)]))
}

fn encode_hex(bytes: &[u8]) -> String {
    bytes.iter().copied().flat_map(hex_digits).collect()
}

/// Returns `None` unless `digits` consists of pairs of hexadecimal digits.
pub fn decode_hex(digits: &str) -> Option<Vec<u8>> {
    let (pairs, []) = digits.as_bytes().as_chunks() else {
        return None;
    };
    let digit = |byte| char::from(byte).to_digit(16);
    let decode_pair = |&[high, low]: &[u8; 2]| u8::try_from(digit(high)? * 16 + digit(low)?).ok();
    pairs.iter().map(decode_pair).collect()
}
