//! Record output formats: kcat-style format strings and JSON lines.

use std::io::{self, Write};

use client::FetchedRecord;
use views::records::RecordView;

use crate::cli::{Failure, humanize};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Format {
    /// One JSON object per line.
    Json,
    /// The parts of a format string, in order.
    Parts(Vec<Part>),
}

/// Literal text or a placeholder.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Part {
    Text(Vec<u8>),
    Value,
    Key,
    Headers,
    Topic,
    Partition,
    Offset,
    Time,
    Date,
    ValueLength,
    KeyLength,
}

impl Format {
    /// Returns the format for the options `--format` and `--output`.
    pub(crate) fn select(format: Option<&str>, is_json: bool) -> Result<Self, Failure> {
        match format {
            None if is_json => Ok(Self::Json),
            _ => Self::parse(format.unwrap_or("%s\\n")),
        }
    }

    /// Parses a format string with `%` placeholders and the escapes `\n`, `\t`, `\r`, `\0` and
    /// `\\`.
    pub(crate) fn parse(format: &str) -> Result<Self, Failure> {
        let mut parts = Vec::new();
        let mut text = Vec::new();
        let mut characters = format.chars();
        while let Some(character) = characters.next() {
            let part = match character {
                '\\' => {
                    text.push(match characters.next() {
                        Some('n') => b'\n',
                        Some('t') => b'\t',
                        Some('r') => b'\r',
                        Some('0') => 0,
                        Some('\\') => b'\\',
                        other => return Err(unknown_sequence_error('\\', other)),
                    });
                    continue;
                }
                '%' => match characters.next() {
                    Some('s') => Part::Value,
                    Some('k') => Part::Key,
                    Some('h') => Part::Headers,
                    Some('t') => Part::Topic,
                    Some('p') => Part::Partition,
                    Some('o') => Part::Offset,
                    Some('T') => Part::Time,
                    Some('D') => Part::Date,
                    Some('S') => Part::ValueLength,
                    Some('K') => Part::KeyLength,
                    Some('%') => {
                        text.push(b'%');
                        continue;
                    }
                    other => return Err(unknown_sequence_error('%', other)),
                },
                other => {
                    text.extend_from_slice(other.encode_utf8(&mut [0; 4]).as_bytes());
                    continue;
                }
            };
            if !text.is_empty() {
                parts.push(Part::Text(std::mem::take(&mut text)));
            }
            parts.push(part);
        }
        if !text.is_empty() {
            parts.push(Part::Text(text));
        }
        Ok(Self::Parts(parts))
    }

    pub(crate) fn write(&self, out: &mut impl Write, fetched: &FetchedRecord) -> io::Result<()> {
        match self {
            Self::Json => {
                serde_json::to_writer(&mut *out, &RecordView::from(fetched))?;
                out.write_all(b"\n")
            }
            Self::Parts(parts) => parts.iter().try_for_each(|part| part.write(out, fetched)),
        }
    }
}

impl Part {
    fn write(&self, out: &mut impl Write, fetched: &FetchedRecord) -> io::Result<()> {
        let record = &fetched.record;
        let length = |bytes: &Option<bytes::Bytes>| {
            bytes
                .as_ref()
                .map_or("-1".to_owned(), |bytes| bytes.len().to_string())
        };
        match self {
            Self::Text(text) => out.write_all(text),
            Self::Value => out.write_all(record.value.as_deref().unwrap_or_default()),
            Self::Key => out.write_all(record.key.as_deref().unwrap_or_default()),
            Self::Topic => out.write_all(fetched.topic.as_bytes()),
            Self::Partition => write!(out, "{}", fetched.partition),
            Self::Offset => write!(out, "{}", record.offset.0),
            Self::Time => write!(out, "{}", record.timestamp.0),
            Self::Date => out.write_all(humanize::timestamp(record.timestamp.0).as_bytes()),
            Self::ValueLength => out.write_all(length(&record.value).as_bytes()),
            Self::KeyLength => out.write_all(length(&record.key).as_bytes()),
            Self::Headers => {
                for (index, header) in record.headers.iter().enumerate() {
                    if index > 0 {
                        out.write_all(b",")?;
                    }
                    out.write_all(&header.key)?;
                    out.write_all(b"=")?;
                    out.write_all(header.value.as_deref().unwrap_or(b"NULL"))?;
                }
                Ok(())
            }
        }
    }
}

fn unknown_sequence_error(prefix: char, letter: Option<char>) -> Failure {
    let suffix = letter.map_or_else(String::new, String::from);
    Failure::usage(format!(
        "unknown sequence {prefix}{suffix} in the format string"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use records::{Record, RecordHeader};
    use types::{Offset, Timestamp};

    fn fetched_record(value: &'static [u8]) -> FetchedRecord {
        let header = RecordHeader {
            key: Bytes::from_static(b"h"),
            value: None,
        };
        let record = Record {
            offset: Offset(7),
            timestamp: Timestamp(9),
            key: None,
            value: Some(Bytes::from_static(value)),
            headers: vec![header],
        };
        FetchedRecord {
            topic: "t".into(),
            partition: 3,
            record,
        }
    }

    fn format_record(format: &Format, value: &'static [u8]) -> String {
        let mut out = Vec::new();
        format
            .write(&mut out, &fetched_record(value))
            .expect("memory");
        String::from_utf8(out).expect("text")
    }

    #[test]
    fn placeholders_and_escapes_are_expanded() {
        let format = Format::parse("%t-%p@%o %T [%k|%s] %K %S %h 100%%\\t\\\\\\n").expect("known");
        assert_eq!(
            format_record(&format, b"v"),
            "t-3@7 9 [|v] -1 1 h=NULL 100%\t\\\n"
        );
        let date = Format::parse("%D").expect("known");
        assert_eq!(format_record(&date, b"v"), "1970-01-01T00:00:00.009Z");
        assert!(Format::parse("%z").is_err() && Format::parse("%").is_err());
    }

    #[test]
    fn invalid_utf8_is_hex_encoded_in_json() {
        let line = format_record(&Format::Json, &[0xff, 0x00]);
        let expected = concat!(
            r#"{"headers":[{"key":"h","value":null}],"key":null,"offset":7,"partition":3,"#,
            r#""timestamp":9,"topic":"t","value_hex":"ff00"}"#,
            "\n"
        );
        assert_eq!(line, expected);
    }
}
