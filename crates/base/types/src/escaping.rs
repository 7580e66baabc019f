//! Escapes and truncates untrusted text for logs.

use std::fmt::{self, Display, Write};

/// Returns whether a character could forge or disguise a log line: a control character, a line
/// separator or a bidirectional override.
pub fn is_unsafe_in_log(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// The escape syntax of a log format.
#[derive(Clone, Copy, Debug)]
pub struct Escaping {
    /// Returns how many bytes a character contributes to the length limit.
    pub escaped_len: fn(char) -> usize,
    /// Writes a character or its escape sequence.
    pub write: fn(&mut dyn Write, char) -> fmt::Result,
}

impl Escaping {
    /// Writes the escaped `value`. If it exceeds `bytes_max`, it is truncated between two
    /// characters and followed by its full length.
    pub fn write_truncated(
        self,
        out: &mut dyn Write,
        value: &dyn Display,
        bytes_max: usize,
    ) -> fmt::Result {
        let mut writer = TruncatingWriter {
            escaping: self,
            out,
            remaining: Some(bytes_max),
            input_bytes: 0,
        };
        write!(writer, "{value}")?;
        match writer.remaining {
            Some(_) => Ok(()),
            None => write!(writer.out, "... ({} bytes)", writer.input_bytes),
        }
    }
}

struct TruncatingWriter<'a> {
    escaping: Escaping,
    out: &'a mut dyn Write,
    /// `None` once the output is truncated.
    remaining: Option<usize>,
    input_bytes: usize,
}

impl Write for TruncatingWriter<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.input_bytes += text.len();
        for character in text.chars() {
            let size = (self.escaping.escaped_len)(character);
            self.remaining = self.remaining.and_then(|bytes| bytes.checked_sub(size));
            if self.remaining.is_none() {
                break;
            }
            (self.escaping.write)(self.out, character)?;
        }
        Ok(())
    }
}
