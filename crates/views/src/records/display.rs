//! Formats keys and values for display: indented JSON, plain text or a hex dump.

use std::borrow::Cow;

use super::json::Tokens;
use super::record::hex_digits;

const HEX_LINE_BYTES: usize = 16;

/// A formatted key or value.
#[derive(PartialEq, Eq, Debug)]
pub struct FormattedPayload<'a> {
    /// `JSON`, `text` or `binary`.
    pub format: &'static str,
    pub text: Cow<'a, str>,
}

/// Formats `bytes` in full. The size of the result is linear in the size of the input.
pub fn format(bytes: &[u8]) -> FormattedPayload<'_> {
    let (format, text) = match as_text(bytes) {
        None => ("binary", hex_dump(bytes).into()),
        Some(text) => match Tokens::new(text) {
            Some(tokens) if text.trim_ascii_start().starts_with(['{', '[']) => {
                ("JSON", tokens.indent().map_or(text.into(), Cow::Owned))
            }
            _ => ("text", text.into()),
        },
    };
    FormattedPayload { format, text }
}

/// Formats `bytes` on one line, and truncates the result after `characters_max` characters.
pub fn preview(bytes: &[u8], characters_max: usize) -> String {
    let characters: &mut dyn Iterator<Item = char> = match as_text(bytes) {
        Some(text) => &mut text
            .chars()
            .map(|it| if it.is_ascii_whitespace() { ' ' } else { it }),
        None => &mut "0x"
            .chars()
            .chain(bytes.iter().copied().flat_map(hex_digits)),
    };
    let mut line: String = characters.take(characters_max).collect();
    line.extend(characters.next().map(|_| '…'));
    line
}

/// Returns `None` for binary data. Integers and Protobuf messages are often valid UTF-8, so control
/// characters other than whitespace also indicate binary data.
fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_binary = |byte: &u8| byte.is_ascii_control() && !b"\t\n\r".contains(byte);
    str::from_utf8(bytes)
        .ok()
        .filter(|_| !bytes.iter().any(is_binary))
}

fn hex_dump(bytes: &[u8]) -> String {
    let mut out = String::new();
    for (index, line) in bytes.chunks(HEX_LINE_BYTES).enumerate() {
        out.push_str(&format!("{:04x} ", index * HEX_LINE_BYTES));
        for column in 0..HEX_LINE_BYTES {
            out.push(' ');
            out.extend(line.get(column).map_or([' '; 2], |&byte| hex_digits(byte)));
        }
        out.push_str("  ");
        out.extend(line.iter().map(|&byte| match byte {
            b' '..=b'~' => char::from(byte),
            _ => '.',
        }));
        out.push('\n');
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_keeps_digits_key_order_and_escapes() {
        let json = br#" {"z":9007199254740993,"a":[1.10,{ },[]],"z":"\",:{\\"}"#;
        let expected = r#"{
  "z": 9007199254740993,
  "a": [
    1.10,
    {},
    []
  ],
  "z": "\",:{\\"
}"#;
        assert_eq!(format(json).text, expected);
        assert_eq!(format(b"{\"a\":1,}").format, "text");
    }

    #[test]
    fn deeply_nested_json_is_not_indented() {
        let json = "[".repeat(200_000) + &"]".repeat(200_000);
        let formatted = format(json.as_bytes());
        assert_eq!(formatted.format, "JSON");
        assert!(formatted.text == json);
    }

    #[test]
    fn binary_data_is_hexadecimal() {
        assert_eq!(format(b"\xffA").text, format!("0000  ff 41{:44}.A\n", ""));
        assert_eq!(preview(&7_i32.to_be_bytes(), 10), "0x00000007");
        assert_eq!(preview("é\nabc".as_bytes(), 3), "é a…");
    }
}
