//! Handles names that clients choose, which may be too long for a URL or impossible to type.

use base64ct::{Base64UrlUnpadded, Encoding as _};

use crate::error::Error;

/// The length of the longest string that the Kafka protocol can carry.
const NAME_BYTES_MAX: usize = i16::MAX as usize;

/// Returns the SHA-256 digest of `name` in unpadded base64url.
pub(crate) fn digest(name: &str) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, name.as_bytes());
    Base64UrlUnpadded::encode_string(digest.as_ref())
}

/// Rejects a name that is too long to send to a broker.
pub(crate) fn check_length(field: &str, name: &str) -> Result<(), Error> {
    match name.len() {
        ..=NAME_BYTES_MAX => Ok(()),
        length => Err(Error::invalid(
            format!("the {field} has {length} bytes, and the limit is {NAME_BYTES_MAX}"),
            "Use a shorter name.",
        )),
    }
}

/// Returns the text that confirms a destructive change: `name`, unless it is hard to type.
pub(crate) fn confirmation(name: &str) -> String {
    let is_plain = (1..=100).contains(&name.len()) && name.chars().all(|c| c.is_ascii_graphic());
    if is_plain { name } else { "confirm" }.to_owned()
}
