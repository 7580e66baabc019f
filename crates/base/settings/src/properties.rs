//! Parses Java's `.properties` format: `=`, `:` or whitespace as the separator, `#` and `!`
//! comments, escapes and line continuations.

use crate::raw_settings::RawSettings;

/// Key-value pairs. If a key appears twice, the last value wins.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Properties {
    values: RawSettings,
}

/// A syntax error in a properties file.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line}: {reason}")]
pub struct PropertiesError {
    /// One-based line number.
    pub line: usize,
    pub reason: &'static str,
}

impl Properties {
    /// Parses the contents of a file. Fails if a `\u` escape is malformed or denotes a surrogate.
    pub fn parse(text: &str) -> Result<Self, PropertiesError> {
        let mut properties = Self::default();
        // Java also treats a lone carriage return as a line break.
        let text = text.replace("\r\n", "\n");
        let mut lines = text.split(['\n', '\r']).enumerate();
        while let Some((index, line)) = lines.next() {
            // Concatenated files can have a byte order mark in the middle.
            let first = line.trim_start_matches(|it| is_space(it) || it == '\u{feff}');
            if first.is_empty() || first.starts_with(['#', '!']) {
                continue;
            }
            let mut logical = first.to_owned();
            while ends_in_continuation(&logical) {
                logical.pop();
                let Some((_, next)) = lines.next() else { break };
                logical.push_str(next.trim_start_matches(is_space));
            }
            let (key, value) = split_entry(&logical).map_err(|reason| PropertiesError {
                line: index + 1,
                reason,
            })?;
            properties.values.insert(key, value);
        }
        Ok(properties)
    }

    pub fn get(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(String::as_str)
    }

    pub fn set(&mut self, key: impl Into<String>, value: impl Into<String>) {
        self.values.insert(key.into(), value.into());
    }

    /// Returns all entries, sorted by key.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values
            .iter()
            .map(|(key, value)| (key.as_str(), value.as_str()))
    }
}

fn is_space(character: char) -> bool {
    matches!(character, ' ' | '\t' | '\u{c}')
}

/// A line that ends in an odd number of backslashes continues on the next line.
fn ends_in_continuation(line: &str) -> bool {
    line.chars()
        .rev()
        .take_while(|&character| character == '\\')
        .count()
        % 2
        == 1
}

fn split_entry(line: &str) -> Result<(String, String), &'static str> {
    let mut characters = line.chars().peekable();
    let mut key = String::new();
    while let Some(&character) = characters.peek() {
        if is_space(character) || character == '=' || character == ':' {
            break;
        }
        characters.next();
        push_unescaped(&mut key, character, &mut characters)?;
    }
    let mut separated = false;
    while let Some(&character) = characters.peek() {
        let separator = character == '=' || character == ':';
        if !is_space(character) && (!separator || separated) {
            break;
        }
        separated |= separator;
        characters.next();
    }
    let mut value = String::new();
    while let Some(character) = characters.next() {
        push_unescaped(&mut value, character, &mut characters)?;
    }
    Ok((key, value))
}

fn push_unescaped(
    into: &mut String,
    character: char,
    rest: &mut impl Iterator<Item = char>,
) -> Result<(), &'static str> {
    if character != '\\' {
        into.push(character);
        return Ok(());
    }
    match rest.next() {
        Some('u') => into.push(parse_unicode_escape(rest)?),
        Some('n') => into.push('\n'),
        Some('t') => into.push('\t'),
        Some('r') => into.push('\r'),
        Some('f') => into.push('\u{c}'),
        Some(other) => into.push(other),
        None => {}
    }
    Ok(())
}

fn parse_unicode_escape(rest: &mut impl Iterator<Item = char>) -> Result<char, &'static str> {
    let mut code = 0;
    for _ in 0..4 {
        let digit = rest.next().and_then(|character| character.to_digit(16));
        code = code * 16 + digit.ok_or("\\u needs four hexadecimal digits")?;
    }
    char::from_u32(code).ok_or("\\u names half of a surrogate pair; write the character itself")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_entries(text: &str) -> Vec<(String, String)> {
        let properties = Properties::parse(text).expect("well formed");
        properties
            .iter()
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect()
    }

    #[test]
    fn separators_comments_escapes_and_continuations_are_parsed() {
        let text = "# c\n\
                    ! c\n\
                    a=1\n b : 2 \n\
                    c 3\n\
                    d\n\n\
                    e==x\n\
                    f=\\\n   long\\\n  er\n\
                    g\\:h=\\u0041\\n\\\\\na=9\n\
                    #x\\\nk=v";
        let expected = [
            ("a", "9"),
            ("b", "2 "),
            ("c", "3"),
            ("d", ""),
            ("e", "=x"),
            ("f", "longer"),
            ("g:h", "A\n\\"),
            ("k", "v"),
        ];
        let expected = expected.map(|(key, value)| (key.to_owned(), value.to_owned()));
        assert_eq!(parse_entries(text), expected);
    }

    #[test]
    fn line_endings_and_byte_order_marks_are_not_part_of_keys() {
        let unix = "a=1\nb=\\\n  2\n# c\nd=3\n";
        let expected = parse_entries(unix);
        assert_eq!(expected.len(), 3);
        for line_end in ["\r\n", "\r"] {
            assert_eq!(
                parse_entries(&unix.replace('\n', line_end)),
                expected,
                "{line_end:?}"
            );
        }
        assert_eq!(parse_entries("a=1\nb=2\n\u{feff}d=3"), expected);
    }

    #[test]
    fn invalid_escape_error_reports_line_number() {
        let error = Properties::parse("a=1\nb=\\u12").expect_err("broken");
        assert_eq!(error.line, 2);
    }
}
