//! Strings that must never be logged.

use std::fmt;

use ring::hmac;

/// A password or private key. Its `Debug` output hides the value.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Secret(pub String);

impl Secret {
    /// Compares with `given` in constant time.
    #[must_use]
    pub fn matches(&self, given: &str) -> bool {
        constant_time_eq(self.0.as_bytes(), given.as_bytes())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// Compares two byte strings in constant time.
pub(crate) fn constant_time_eq(expected: &[u8], given: &[u8]) -> bool {
    let key = hmac::Key::new(hmac::HMAC_SHA256, b"comparison");
    hmac::verify(&key, given, hmac::sign(&key, expected).as_ref()).is_ok()
}
