//! Represents messages as generic trees, so that all response types are compared in the same way.
//! The trees are parsed from `Debug` output.

use std::fmt;
use std::iter::Peekable;
use std::str::Chars;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Value {
    /// A number, a quoted string, a byte string or `None`.
    Leaf(String),
    List(Vec<Value>),
    Fields(Vec<(String, Value)>),
}

impl Value {
    /// Parses the derived `Debug` output of `message`. `Some` and other single-value wrappers are
    /// unwrapped.
    #[must_use]
    pub(crate) fn from_debug(message: &impl fmt::Debug) -> Self {
        let text = format!("{message:?}");
        Parser {
            rest: text.chars().peekable(),
        }
        .parse_value()
    }

    #[must_use]
    pub(crate) fn leaf(value: impl fmt::Display) -> Self {
        Self::Leaf(value.to_string())
    }

    #[must_use]
    pub(crate) fn fields<const N: usize>(fields: [(&str, Value); N]) -> Self {
        let named = fields.map(|(name, value)| (name.to_owned(), value));
        Self::Fields(named.into())
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Leaf(text) => f.write_str(text),
            Self::List(items) => {
                f.write_str("[")?;
                for (at, item) in items.iter().enumerate() {
                    let separator = if at == 0 { "" } else { ", " };
                    write!(f, "{separator}{item}")?;
                }
                f.write_str("]")
            }
            Self::Fields(fields) => {
                f.write_str("{")?;
                for (at, (name, value)) in fields.iter().enumerate() {
                    let separator = if at == 0 { "" } else { ", " };
                    write!(f, "{separator}{name}: {value}")?;
                }
                f.write_str("}")
            }
        }
    }
}

struct Parser<'a> {
    rest: Peekable<Chars<'a>>,
}

impl Parser<'_> {
    fn skip(&mut self, unwanted: &[char]) {
        while self.rest.next_if(|c| unwanted.contains(c)).is_some() {}
    }

    fn parse_value(&mut self) -> Value {
        self.skip(&[' ']);
        match self.rest.peek() {
            Some('[') => Value::List(self.parse_items(']')),
            Some('{') => Value::Fields(self.parse_fields()),
            Some('"') => Value::Leaf(self.parse_quoted()),
            _ => self.parse_word(),
        }
    }

    /// Parses values up to the closing bracket `end`.
    fn parse_items(&mut self, end: char) -> Vec<Value> {
        self.rest.next();
        let mut items = Vec::new();
        loop {
            self.skip(&[' ', ',']);
            match self.rest.peek() {
                None => return items,
                Some(c) if *c == end => {
                    self.rest.next();
                    return items;
                }
                Some(_) => items.push(self.parse_value()),
            }
        }
    }

    /// Parses named fields up to the closing brace.
    fn parse_fields(&mut self) -> Vec<(String, Value)> {
        self.rest.next();
        let mut fields = Vec::new();
        loop {
            self.skip(&[' ', ',']);
            match self.rest.peek() {
                None => return fields,
                Some('}') => {
                    self.rest.next();
                    return fields;
                }
                Some(_) => {
                    let name = self.take_until(&[':', '}']);
                    self.skip(&[':']);
                    fields.push((name, self.parse_value()));
                }
            }
        }
    }

    fn take_until(&mut self, ends: &[char]) -> String {
        let mut text = String::new();
        while let Some(c) = self.rest.next_if(|c| !ends.contains(c)) {
            text.push(c);
        }
        text
    }

    fn parse_quoted(&mut self) -> String {
        let mut text = String::from('"');
        self.rest.next();
        while let Some(c) = self.rest.next() {
            text.push(c);
            match c {
                '\\' => text.extend(self.rest.next()),
                '"' => break,
                _ => {}
            }
        }
        text
    }

    /// Parses a number, a byte string, or a type name with its contents.
    fn parse_word(&mut self) -> Value {
        let word = self.take_until(&[' ', ',', '(', '{', '[', ']', '}', ')', '"']);
        match self.rest.peek() {
            Some('"') => Value::Leaf(word + &self.parse_quoted()),
            Some('(') => {
                let mut contents = self.parse_items(')');
                match contents.len() {
                    1 => contents.remove(0),
                    _ => Value::List(contents),
                }
            }
            Some(' ') => {
                // `Name { … }` starts a struct. Any other word is a leaf.
                self.skip(&[' ']);
                match self.rest.peek() {
                    Some('{') => Value::Fields(self.parse_fields()),
                    _ => Value::Leaf(word),
                }
            }
            _ => Value::Leaf(word),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bytes::Bytes;

    use super::*;

    #[derive(Debug)]
    #[expect(dead_code, reason = "only `Debug` reads the fields")]
    struct Inner {
        name: Option<String>,
        bytes: Bytes,
        numbers: Vec<i32>,
    }

    #[derive(Debug)]
    #[expect(dead_code, reason = "only `Debug` reads the fields")]
    struct Outer {
        first: i64,
        inner: Vec<Inner>,
        none: Option<i32>,
        others: BTreeMap<i32, Bytes>,
    }

    #[test]
    fn parses_every_kind_of_debug_value() {
        let inner = Inner {
            name: Some("a \"quoted\", {odd} [name]".to_owned()),
            bytes: Bytes::from_static(b"\x00\"}"),
            numbers: vec![-1, 2],
        };
        let outer = Outer {
            first: -7,
            inner: vec![inner],
            none: None,
            others: BTreeMap::new(),
        };
        let tree = Value::from_debug(&Some(outer));
        let expected = Value::fields([
            ("first", Value::leaf(-7)),
            (
                "inner",
                Value::List(vec![Value::fields([
                    ("name", Value::leaf(r#""a \"quoted\", {odd} [name]""#)),
                    ("bytes", Value::leaf(r#"b"\0\"}""#)),
                    (
                        "numbers",
                        Value::List(vec![Value::leaf(-1), Value::leaf(2)]),
                    ),
                ])]),
            ),
            ("none", Value::leaf("None")),
            ("others", Value::Fields(Vec::new())),
        ]);
        assert_eq!(tree, expected, "{tree}");
    }
}
