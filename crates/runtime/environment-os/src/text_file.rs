//! Text files that people write, in whatever encoding their editor saves them.

use std::fs;
use std::io;
use std::path::Path;

const BYTE_ORDER_MARK: char = '\u{feff}';

/// The text of a file in UTF-8, in UTF-16, or else in ISO-8859-1, which Java reads properties files as. A byte order mark is
/// no part of the text.
///
/// # Errors
/// When the file cannot be read.
pub fn read_text(path: &Path) -> io::Result<String> {
    fs::read(path).map(decoded)
}

fn decoded(bytes: Vec<u8>) -> String {
    match *bytes.as_slice() {
        [0xff, 0xfe, ref rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, ref rest @ ..] => utf16(rest, u16::from_be_bytes),
        // Without a mark: text in another encoding has no zero byte.
        [first, 0, ..] if first != 0 => utf16(&bytes, u16::from_le_bytes),
        [0, second, ..] if second != 0 => utf16(&bytes, u16::from_be_bytes),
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

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> String {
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
    fn every_encoding_of_a_text_is_the_same_text() {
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
            assert_eq!(decoded(bytes.clone()), text, "{bytes:x?}");
        }
        assert_eq!(decoded(Vec::new()), "");
    }
}
