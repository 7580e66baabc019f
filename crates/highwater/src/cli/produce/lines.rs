//! Splits input into lines, and decodes text files as editors on any platform save them.

use std::io::{self, BufRead as _, BufReader, Chain, Cursor, Read};

const BUFFER_BYTES: usize = 256 << 10;
/// Maximum size of a line. A batch cannot exceed 2 GiB, and input without line breaks must not
/// exhaust the memory.
const LINE_BYTES_MAX: usize = 1 << 30;
const UTF8_BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";
/// The size of the longest byte order mark, that of UTF-32.
const BYTE_ORDER_MARK_BYTES_MAX: u64 = 4;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Encoding {
    /// Bytes that are never modified.
    Binary,
    /// UTF-8 or another superset of ASCII. It is not validated.
    Bytes,
    Utf16LittleEndian,
    Utf16BigEndian,
}

/// Reads lines without their terminators.
pub(super) struct LineReader<R> {
    /// The bytes that were read to detect the encoding, followed by the rest of the input.
    input: BufReader<Chain<Cursor<Vec<u8>>, R>>,
    encoding: Encoding,
}

impl<R: io::BufRead> LineReader<R> {
    /// Creates a reader that splits at LF and preserves all other bytes.
    pub(super) fn binary(input: R) -> Self {
        Self::with_prefix(Vec::new(), input, Encoding::Binary)
    }

    /// Creates a reader that splits at LF or CRLF, removes byte order marks, and converts UTF-16 to
    /// UTF-8 if the input starts with a byte order mark.
    pub(super) fn text(mut input: R) -> io::Result<Self> {
        let mut prefix = Vec::new();
        let mut sample = input.by_ref().take(BYTE_ORDER_MARK_BYTES_MAX);
        sample.read_until(b'\n', &mut prefix)?;
        let encoding = detect_encoding(&prefix)?;
        Ok(Self::with_prefix(prefix, input, encoding))
    }

    fn with_prefix(prefix: Vec<u8>, rest: R, encoding: Encoding) -> Self {
        Self {
            input: BufReader::with_capacity(BUFFER_BYTES, Cursor::new(prefix).chain(rest)),
            encoding,
        }
    }

    pub(super) fn converts_utf16(&self) -> bool {
        matches!(
            self.encoding,
            Encoding::Utf16LittleEndian | Encoding::Utf16BigEndian
        )
    }

    /// Returns whether a line of text that was not converted contains a NUL byte or starts with a
    /// UTF-16 byte order mark.
    pub(super) fn resembles_utf16(&self, line: &[u8]) -> bool {
        self.encoding == Encoding::Bytes
            && (line.contains(&0) || matches!(line, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]))
    }

    /// Returns whether the next line can probably be read without waiting for input.
    pub(super) fn has_buffered_line(&self) -> bool {
        self.input.buffer().contains(&b'\n')
    }

    /// Returns the next line, or `None` at the end of the input.
    pub(super) fn read_line(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut line = match self.encoding {
            Encoding::Binary | Encoding::Bytes => {
                let mut line = Vec::new();
                let mut limited = self.input.by_ref().take(LINE_BYTES_MAX as u64 + 1);
                limited.read_until(b'\n', &mut line)?;
                line
            }
            Encoding::Utf16LittleEndian => self.read_utf16_line(u16::from_le_bytes)?,
            Encoding::Utf16BigEndian => self.read_utf16_line(u16::from_be_bytes)?,
        };
        if line.len() > LINE_BYTES_MAX {
            return Err(io::Error::other("it is longer than the limit of 1 GiB"));
        }
        let is_text = self.encoding != Encoding::Binary;
        // Concatenated files have byte order marks after the first line too.
        if is_text && line.starts_with(UTF8_BYTE_ORDER_MARK) {
            line.drain(..UTF8_BYTE_ORDER_MARK.len());
        }
        if line.is_empty() {
            return Ok(None);
        }
        if line.pop_if(|byte| *byte == b'\n').is_some() && is_text {
            line.pop_if(|byte| *byte == b'\r');
        }
        Ok(Some(line))
    }

    /// Reads a line with its terminator, and converts it to UTF-8.
    fn read_utf16_line(&mut self, decode_unit: fn([u8; 2]) -> u16) -> io::Result<Vec<u8>> {
        let invalid = || io::Error::new(io::ErrorKind::InvalidData, "it is not valid UTF-16");
        let mut units = Vec::new();
        let (mut last_byte, mut has_zero_byte) = (0, false);
        let mut bytes = self.input.by_ref().bytes();
        while units.last() != Some(&u16::from(b'\n')) && units.len() <= LINE_BYTES_MAX {
            let Some(first) = bytes.next().transpose()? else {
                break;
            };
            let second = bytes.next().transpose()?.ok_or_else(invalid)?;
            units.push(decode_unit([first, second]));
            last_byte = second;
            has_zero_byte |= first == 0 || second == 0;
        }
        // Appended UTF-8 lines would decode as arbitrary characters, and so would appended UTF-16
        // with the other byte order, whose mark is read as U+FFFE.
        if (last_byte == b'\n' && !has_zero_byte) || units.contains(&0xfffe) {
            return Err(invalid());
        }
        let text = String::from_utf16(&units).map_err(|_| invalid())?;
        Ok(text.into_bytes())
    }
}

fn detect_encoding(prefix: &[u8]) -> io::Result<Encoding> {
    match prefix {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "it is encoded as UTF-32, which is not supported",
        )),
        [0xff, 0xfe, ..] => Ok(Encoding::Utf16LittleEndian),
        [0xfe, 0xff, ..] => Ok(Encoding::Utf16BigEndian),
        _ => Ok(Encoding::Bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_all(mut reader: LineReader<impl io::BufRead>) -> io::Result<Vec<Vec<u8>>> {
        std::iter::from_fn(|| reader.read_line().transpose()).collect()
    }

    /// Reads one byte at a time, as a slow pipe delivers them.
    fn read_text(input: &[u8]) -> io::Result<Vec<Vec<u8>>> {
        let bytes = input
            .chunks(1)
            .fold(Box::new(io::empty()) as Box<dyn Read>, |all, byte| {
                Box::new(all.chain(byte))
            });
        read_all(LineReader::text(BufReader::new(bytes))?)
    }

    #[test]
    fn encodings_and_line_endings_yield_same_lines() {
        // U+010A and U+0A05 contain the byte of a line feed in UTF-16.
        let lines = ["key:1", "", "für \u{10a}\u{a05} 🌊", "last"];
        for (mark, ending) in [
            ("", "\n"),
            ("", "\r\n"),
            ("\u{feff}", "\n"),
            ("\u{feff}", "\r\n"),
        ] {
            let text = format!("{mark}{}", lines.join(ending));
            let little = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
            let mut inputs = vec![text.into_bytes()];
            if !mark.is_empty() {
                inputs.extend([little, big]);
            }
            for input in inputs {
                let read = read_text(&input).expect("valid text");
                assert_eq!(read, lines.map(str::as_bytes), "{input:x?}");
            }
        }
    }

    #[test]
    fn byte_order_mark_alone_is_empty_input() {
        for input in [&b""[..], b"\xef\xbb\xbf", b"\xff\xfe"] {
            assert!(read_text(input).expect("valid text").is_empty());
        }
    }

    #[test]
    fn text_reader_preserves_bytes_that_are_not_utf8() {
        for line in [&b"f\xfcr"[..], b"\0\0\0\0\x01avro", b"a\0bc", b"a\rb"] {
            assert_eq!(read_text(line).expect("any bytes"), [line]);
        }
    }

    #[test]
    fn binary_reader_removes_only_line_feeds() {
        let reader = LineReader::binary(&b"\xff\xfea\r\n\xef\xbb\xbf\n"[..]);
        let expected = [&b"\xff\xfea\r"[..], b"\xef\xbb\xbf"];
        assert_eq!(read_all(reader).expect("any bytes"), expected);
    }

    #[test]
    fn malformed_utf16_and_utf32_are_rejected() {
        for input in [
            &b"\xff\xfea\0b"[..],
            b"\xff\xfe\x00\xd8a\0",
            b"\xff\xfea\0\n\0\xfe\xff\0b\0\n",
            b"\xff\xfe\0\0a\0\0\0",
        ] {
            let error = read_text(input).expect_err("invalid text");
            assert_eq!(error.kind(), io::ErrorKind::InvalidData);
        }
    }
}
