//! Escapes and truncates client-supplied text for logs.

use std::fmt::{self, Display};

use types::{Escaping, is_unsafe_in_log};

/// Default limit, which is enough for any ordinary name.
const NAME_BYTES_MAX: usize = 256;

/// Displays a value on one line and with a bounded length.
///
/// Control characters, line separators and bidirectional overrides are escaped. Backslashes are
/// not, so applying this twice does not change the escapes. A truncated value ends with its full
/// length.
#[derive(Clone, Copy, Debug)]
pub struct ClientText<T> {
    value: T,
    bytes_max: usize,
}

impl<T: Display> ClientText<T> {
    /// Wraps a name or another short value.
    pub fn new(value: T) -> Self {
        Self::with_limit(value, NAME_BYTES_MAX)
    }

    /// Wraps a value of which at most `bytes_max` bytes are shown, counted after escaping.
    pub fn with_limit(value: T, bytes_max: usize) -> Self {
        Self { value, bytes_max }
    }
}

impl<T: Display> Display for ClientText<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        RUST_ESCAPES.write_truncated(f, &self.value, self.bytes_max)
    }
}

const RUST_ESCAPES: Escaping = Escaping {
    escaped_len: |character| {
        if is_unsafe_in_log(character) {
            character.escape_default().len()
        } else {
            character.len_utf8()
        }
    },
    write: |out, character| {
        if is_unsafe_in_log(character) {
            write!(out, "{}", character.escape_default())
        } else {
            out.write_char(character)
        }
    },
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escaping_control_characters_is_idempotent() {
        let text = ClientText::new("é\\,\r\n\u{1b}[1m\u{85}\u{2028}\u{202e}");
        let expected = r"é\,\r\n\u{1b}[1m\u{85}\u{2028}\u{202e}";
        assert_eq!(text.to_string(), expected);
        assert_eq!(ClientText::new(text).to_string(), expected);
    }

    #[test]
    fn long_text_is_truncated_between_characters() {
        let display = |text: &str| ClientText::with_limit(text, 5).to_string();
        assert_eq!(display("abcde"), "abcde");
        assert_eq!(display("abcdé1"), "abcd... (7 bytes)");
        assert_eq!(display("\n\n\n"), r"\n\n... (3 bytes)");
    }
}
