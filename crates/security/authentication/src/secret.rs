//! Texts that are never shown.

use std::fmt;

use ring::hmac;

/// A password or a private key: its debug output says that there is one, and nothing else.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Secret(pub String);

impl Secret {
    /// Whether a text is the same. The time that this takes does not tell where they differ.
    #[must_use]
    pub fn is(&self, given: &str) -> bool {
        are_same(self.0.as_bytes(), given.as_bytes())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// Whether two texts are the same, in a time that does not tell where they differ.
pub(crate) fn are_same(expected: &[u8], given: &[u8]) -> bool {
    let key = hmac::Key::new(hmac::HMAC_SHA256, b"comparison");
    hmac::verify(&key, given, hmac::sign(&key, expected).as_ref()).is_ok()
}
