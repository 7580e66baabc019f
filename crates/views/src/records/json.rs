//! Indents and searches JSON token by token.
//!
//! Without a tree, numbers keep their digits, keys keep their order, and nesting uses no stack.

use std::borrow::Cow;

use serde::de::IgnoredAny;

/// Indentation may make a document this many times larger, plus [`GROWTH_ALLOWANCE_BYTES`].
const GROWTH_FACTOR_MAX: usize = 4;
const GROWTH_ALLOWANCE_BYTES: usize = 512;

/// The tokens of a valid JSON document.
#[derive(Clone)]
pub(super) struct Tokens<'a>(&'a str);

impl<'a> Tokens<'a> {
    /// Returns `None` if `text` is not valid JSON.
    pub(super) fn new(text: &'a str) -> Option<Self> {
        // serde_json skips ignored values without recursion.
        serde_json::from_str::<IgnoredAny>(text).ok()?;
        Some(Self(text))
    }

    /// Returns the tokens of the next value.
    fn value(&mut self) -> impl Iterator<Item = &'a str> {
        let (mut depth, mut is_complete) = (0, false);
        std::iter::from_fn(move || {
            if is_complete {
                return None;
            }
            let token = self.next()?;
            match token {
                "{" | "[" => depth += 1,
                "}" | "]" => depth -= 1,
                _ => {}
            }
            is_complete = depth <= 0;
            Some(token)
        })
    }

    /// Advances to the member or array element `name` of the next value, if it exists.
    pub(super) fn descend(mut self, name: &str) -> Option<Self> {
        let index = match self.next()? {
            "{" => None,
            "[" => Some(name.parse::<usize>().ok()?),
            _ => return None,
        };
        if self.0.trim_ascii_start().starts_with([']', '}']) {
            return None;
        }
        for position in 0.. {
            let is_match = match index {
                Some(index) => index == position,
                None => {
                    let (key, _colon) = (self.next()?, self.next()?);
                    unquote(key).is_some_and(|key| key == name)
                }
            };
            if is_match {
                break;
            }
            self.value().for_each(drop);
            self.next().filter(|token| *token == ",")?;
        }
        Some(self)
    }

    /// Returns whether the next value is the string `text`, or has the same tokens as `text`.
    pub(super) fn value_equals(mut self, text: &str) -> bool {
        match self.clone().next().and_then(unquote) {
            Some(string) => string == text || unquote(text) == Some(string),
            None => Tokens::new(text).is_some_and(|expected| self.value().eq(expected)),
        }
    }

    /// Indents the document. Returns `None` if it is nested so deeply that it would grow too much.
    pub(super) fn indent(self) -> Option<String> {
        let bytes_max = self.0.len() * GROWTH_FACTOR_MAX + GROWTH_ALLOWANCE_BYTES;
        let (mut out, mut depth, mut previous) = (String::new(), 0, "");
        for token in self {
            let (has_opened, closes) = (matches!(previous, "{" | "["), matches!(token, "}" | "]"));
            depth = depth + usize::from(has_opened) - usize::from(closes);
            if has_opened != closes || previous == "," {
                out.push('\n');
                out.extend(std::iter::repeat_n("  ", depth));
            } else if previous == ":" {
                out.push(' ');
            }
            out.push_str(token);
            if out.len() > bytes_max {
                return None;
            }
            previous = token;
        }
        Some(out)
    }
}

impl<'a> Iterator for Tokens<'a> {
    type Item = &'a str;

    fn next(&mut self) -> Option<&'a str> {
        let text = self.0.trim_ascii_start();
        let bytes = text.as_bytes();
        let length = match bytes.first()? {
            b'{' | b'}' | b'[' | b']' | b',' | b':' => 1,
            b'"' => {
                let mut end = 1;
                loop {
                    match bytes.get(end)? {
                        b'"' => break end + 1,
                        b'\\' => end += 2,
                        _ => end += 1,
                    }
                }
            }
            _ => text
                .find([',', ']', '}', ' ', '\t', '\r', '\n'])
                .unwrap_or(text.len()),
        };
        let (token, rest) = text.split_at(length);
        self.0 = rest;
        Some(token)
    }
}

/// Returns the contents of a string token, or `None` for any other token.
fn unquote(token: &str) -> Option<Cow<'_, str>> {
    let contents = token.strip_prefix('"')?.strip_suffix('"')?;
    match contents.contains('\\') {
        true => serde_json::from_str(token).ok().map(Cow::Owned),
        false => Some(contents.into()),
    }
}
