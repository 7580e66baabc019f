//! Formats audit log lines as JSON.

use std::fmt::{self, Display, Write as _};

use types::{Escaping, is_unsafe_in_log};

use crate::requester::Client;

/// The `tracing` target of audit log lines.
pub const AUDIT: &str = "audit";
/// Maximum number of bytes of one value before escaping.
const VALUE_BYTES_MAX: usize = 1_024;

/// One audit event. It never contains values from the request, such as config values, because they
/// may be secrets.
pub struct AuditLine<'a> {
    /// The event type, such as `denied`.
    pub event: &'static str,
    pub client: &'a Client,
    pub fields: &'a [(&'static str, &'a dyn Display)],
}

impl Display for AuditLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{{\"event\":\"{}\"", self.event)?;
        let client: [(&str, &dyn Display); 2] = [
            ("principal", &self.client.principal),
            ("host", &self.client.host),
        ];
        for (name, value) in client.iter().chain(self.fields) {
            write!(f, ",\"{name}\":\"{}\"", Escaped(*value))?;
        }
        f.write_char('}')
    }
}

/// Displays a value as the contents of a JSON string. A long value is truncated and ends with its
/// length.
pub(crate) struct Escaped<'a>(pub(crate) &'a dyn Display);

impl Display for Escaped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        JSON_ESCAPES.write_truncated(f, self.0, VALUE_BYTES_MAX)
    }
}

const JSON_ESCAPES: Escaping = Escaping {
    escaped_len: char::len_utf8,
    write: |out, character| match character {
        '"' | '\\' => write!(out, "\\{character}"),
        _ if is_unsafe_in_log(character) => write!(out, "\\u{:04x}", u32::from(character)),
        _ => out.write_char(character),
    },
};

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use types::Principal;

    use super::*;

    #[test]
    fn quotes_and_newlines_in_client_text_are_escaped() {
        let client = Client {
            principal: Arc::new(Principal::user("a\"b\\")),
            host: "10.0.0.1".into(),
        };
        let line = AuditLine {
            event: "denied",
            client: &client,
            fields: &[("resource", &"TOPIC x\n\u{1b}[31m")],
        };
        assert_eq!(
            line.to_string(),
            r#"{"event":"denied","principal":"User:a\"b\\","host":"10.0.0.1","resource":"TOPIC x\u000a\u001b[31m"}"#
        );
    }

    #[test]
    fn unicode_line_breaks_are_escaped() {
        let escaped = Escaped(&"a\u{85}b\u{2028}ü").to_string();
        assert_eq!(escaped, r"a\u0085b\u2028ü");
    }

    #[test]
    fn long_value_is_truncated_at_a_character_boundary() {
        let longest = "a".repeat(VALUE_BYTES_MAX);
        assert_eq!(Escaped(&longest).to_string(), longest);
        let truncated = Escaped(&"€".repeat(1_000)).to_string();
        assert_eq!(truncated, format!("{}... (3000 bytes)", "€".repeat(341)));
    }
}
