//! Handles names that clients choose, which may be too long for a URL or impossible to type.

use base64ct::{Base64UrlUnpadded, Encoding as _};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::error::Error;

/// The length of the longest string that the Kafka protocol can carry.
const NAME_BYTES_MAX: usize = i16::MAX as usize;
const TOPIC_BYTES_MAX: usize = 249;
const LIST_ITEMS_MAX: usize = 1000;

/// A topic name of at most 249 bytes.
#[derive(Clone, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(inline)]
pub(crate) struct TopicName(pub(crate) String);

impl TryFrom<String> for TopicName {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        match name.len() {
            1..=TOPIC_BYTES_MAX => Ok(Self(name)),
            length => Err(format!(
                "a topic name must have 1 to {TOPIC_BYTES_MAX} bytes, not {length}"
            )),
        }
    }
}

/// Returns the SHA-256 digest of `name` in unpadded base64url.
pub(crate) fn digest(name: &str) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, name.as_bytes());
    Base64UrlUnpadded::encode_string(digest.as_ref())
}

/// Rejects a string that is too long to send to a broker.
pub(crate) fn check_length(field: &str, name: &str) -> Result<(), Error> {
    match name.len() {
        ..=NAME_BYTES_MAX => Ok(()),
        length => Err(Error::invalid(
            format!("the {field} has {length} bytes, and the limit is {NAME_BYTES_MAX}"),
            "Shorten it.",
        )),
    }
}

/// Rejects a list that is too long for one change.
pub(crate) fn check_count(items: &str, count: usize) -> Result<(), Error> {
    match count {
        ..=LIST_ITEMS_MAX => Ok(()),
        _ => Err(Error::invalid(
            format!("the request has {count} {items}, and the limit is {LIST_ITEMS_MAX}"),
            format!("Send fewer {items}."),
        )),
    }
}

/// Rejects a setting that is too long to send to a broker.
pub(crate) fn check_setting(key: &str, value: &str) -> Result<(), Error> {
    check_length("setting name", key)?;
    check_length(&format!("value of {key:.100}"), value)
}

/// Returns the text that confirms a destructive change: `name`, unless it is hard to type.
pub(crate) fn confirmation(name: &str) -> String {
    let is_plain = (1..=100).contains(&name.len()) && name.chars().all(|c| c.is_ascii_graphic());
    if is_plain { name } else { "confirm" }.to_owned()
}
