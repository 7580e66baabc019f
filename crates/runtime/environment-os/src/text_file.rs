//! Reads hand-edited text files in any encoding that editors commonly use.

use std::fs;
use std::io;
use std::path::Path;

const BYTE_ORDER_MARK: char = '\u{feff}';

/// Reads a text file as UTF-8 or UTF-16, falling back to ISO-8859-1, which Java uses for properties
/// files. Strips a byte order mark.
pub fn read_text(path: &Path) -> io::Result<String> {
    fs::read(path).map(decode)
}

fn decode(bytes: Vec<u8>) -> String {
    match *bytes.as_slice() {
        [0xff, 0xfe, ref rest @ ..] => decode_utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, ref rest @ ..] => decode_utf16(rest, u16::from_be_bytes),
        // UTF-16 without a byte order mark. Text in the other encodings has no zero bytes.
        [first, 0, ..] if first != 0 => decode_utf16(&bytes, u16::from_le_bytes),
        [0, second, ..] if second != 0 => decode_utf16(&bytes, u16::from_be_bytes),
        _ => match String::from_utf8(bytes) {
            Ok(mut text) => {
                if text.starts_with(BYTE_ORDER_MARK) {
                    text.remove(0);
                }
                text
            }
            Err(error) => error.as_bytes().iter().copied().map(char::from).collect(),
        },
    }
}

fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> String {
    let (pairs, _) = bytes.as_chunks();
    let units = pairs.iter().map(|&pair| unit(pair));
    let characters = char::decode_utf16(units);
    characters
        .map(|character| character.unwrap_or(char::REPLACEMENT_CHARACTER))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_supported_encodings_decode_to_same_text() {
        let text = "# für\r\nnode.id=3\n";
        let units: Vec<u16> = text.encode_utf16().collect();
        let little: Vec<u8> = units.iter().flat_map(|unit| unit.to_le_bytes()).collect();
        let big: Vec<u8> = units.iter().flat_map(|unit| unit.to_be_bytes()).collect();
        let latin: Vec<u8> = text
            .chars()
            .map(|it| u8::try_from(it).expect("latin"))
            .collect();
        let marked = |mark: &[u8], text: &[u8]| [mark, text].concat();
        for bytes in [
            text.as_bytes().to_vec(),
            marked(&[0xef, 0xbb, 0xbf], text.as_bytes()),
            marked(&[0xff, 0xfe], &little),
            marked(&[0xfe, 0xff], &big),
            little,
            big,
            latin,
        ] {
            assert_eq!(decode(bytes.clone()), text, "{bytes:x?}");
        }
        assert_eq!(decode(Vec::new()), "");
    }
}
