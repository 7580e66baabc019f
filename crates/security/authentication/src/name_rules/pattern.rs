//! Translates Java regular expressions to the syntax of `fancy_regex`.
//!
//! The two dialects differ: in `fancy_regex`, `\w` and `(?i)` cover Unicode, and character classes
//! have different operators. Every character set is therefore expanded to explicit ranges, and
//! constructs that cannot be translated are rejected.

use std::collections::BTreeMap;

use fancy_regex::{Regex, RegexBuilder};

use super::character_set::{self as set, Flags, Scanner};
use super::replacement::Replacement;

/// Maximum number of backtracking steps of one search. Patterns without look-around and
/// backreferences run in linear time.
const BACKTRACKING_STEPS_MAX: usize = 100_000;

/// A regular expression in the syntax of `java.util.regex`.
#[derive(Clone, Debug)]
pub struct JavaPattern {
    /// Matches only the whole input.
    anchored: Regex,
    unanchored: Regex,
    pub(super) groups: Groups,
}

/// The capturing groups of a pattern.
#[derive(Clone, Debug, Default)]
pub(super) struct Groups {
    pub(super) count: usize,
    names: BTreeMap<String, usize>,
}

impl Groups {
    pub(super) fn index_of(&self, name: &str) -> Result<usize, String> {
        let index = self.names.get(name).copied();
        index.ok_or_else(|| format!("there is no group named {name}"))
    }
}

/// Splits a leading group number from `text`. The first digit is always taken; further digits are
/// taken only while the number does not exceed `count`.
pub(super) fn take_group_number(text: &str, count: usize) -> Option<(usize, &str)> {
    let mut digits = text.chars().map_while(|digit| digit.to_digit(10));
    let (mut number, mut length) = (digits.next()? as usize, 1);
    for digit in digits {
        let longer = number * 10 + digit as usize;
        if longer > count {
            break;
        }
        (number, length) = (longer, length + 1);
    }
    Some((number, &text[length..]))
}

impl JavaPattern {
    /// Compiles a pattern. Fails if it is invalid or uses an unsupported construct.
    pub fn compile(java: &str) -> Result<Self, String> {
        let unquoted = escape_quotations(java);
        let mut translator = Translator {
            scanner: Scanner::new(&unquoted),
            outer_flags: Vec::new(),
            groups: Groups::default(),
            out: String::new(),
        };
        let mut previous = '(';
        while let Some(character) = translator.scanner.next_token() {
            // Java rejects a `{` with nothing to repeat, but `fancy_regex` treats it as a literal.
            if character == '{' && "(|*+?{".contains(previous) {
                return Err("a repetition has nothing to repeat".to_owned());
            }
            translator.translate(character)?;
            previous = character;
        }
        if !translator.outer_flags.is_empty() {
            return Err("a group is not closed".to_owned());
        }
        let build = |pattern: &str| {
            let mut builder = RegexBuilder::new(pattern);
            let built = builder.backtrack_limit(BACKTRACKING_STEPS_MAX).build();
            built.map_err(|error| match error {
                // Omit the position, which refers to the translated pattern.
                fancy_regex::Error::ParseError(_, reason) => reason.to_string(),
                other => other.to_string(),
            })
        };
        Ok(Self {
            anchored: build(&format!(r"\A(?:{})\z", translator.out))?,
            unanchored: build(&translator.out)?,
            groups: translator.groups,
        })
    }

    /// Returns whether the whole text matches. Exceeding the backtracking limit counts as a
    /// mismatch.
    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        self.anchored.is_match(text).unwrap_or(false)
    }

    /// Returns `None` unless the whole subject matches. Otherwise replaces every match, as Java's
    /// `replaceAll` does.
    pub(super) fn replace(
        &self,
        subject: &str,
        replacement: &Replacement,
    ) -> Result<Option<String>, fancy_regex::Error> {
        if !self.anchored.is_match(subject)? {
            return Ok(None);
        }
        let (mut out, mut copied, mut from) = (String::new(), 0, 0);
        // Loop manually: Java finds an empty match right after a match; `captures_iter` does not.
        while from <= subject.len()
            && let Some(captures) = self.unanchored.captures_from_pos(subject, from)?
            && let Some(matched) = captures.get(0)
        {
            out.push_str(&subject[copied..matched.start()]);
            replacement.append(&captures, &mut out);
            (copied, from) = (matched.end(), matched.end());
            if matched.start() == matched.end() {
                from += subject[from..].chars().next().map_or(1, char::len_utf8);
            }
        }
        out.push_str(&subject[copied..]);
        Ok(Some(out))
    }
}

/// Replaces each `\Q…\E` with escaped characters.
fn escape_quotations(pattern: &str) -> String {
    let (mut out, mut rest) = (String::new(), pattern);
    while let Some((before, after)) = rest.split_once('\\') {
        out.push_str(before);
        let mut escaped = after.chars();
        match escaped.next() {
            Some('Q') => {
                let text = escaped.as_str();
                let (quoted, after) = text.split_once(r"\E").unwrap_or((text, ""));
                out.extend(quoted.chars().map(set::hex_escape));
                rest = after;
            }
            other => {
                out.push('\\');
                out.extend(other);
                rest = escaped.as_str();
            }
        }
    }
    out + rest
}

struct Translator<'a> {
    scanner: Scanner<'a>,
    /// The flags to restore at the end of each open group.
    outer_flags: Vec<Flags>,
    groups: Groups,
    out: String,
}

impl Translator<'_> {
    fn translate(&mut self, character: char) -> Result<(), String> {
        let multiline = self.scanner.flags.multiline;
        let text = match character {
            '(' => self.translate_group()?,
            ')' => {
                self.scanner.flags = self.outer_flags.pop().ok_or("a ) has no matching (")?;
                ")".to_owned()
            }
            '^' if multiline => "(?m:^)".to_owned(),
            '$' if multiline => "(?m:$)".to_owned(),
            '^' | '$' | '|' | '*' | '+' | '?' => character.to_string(),
            '{' => {
                let is_count =
                    |it: &str| !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit());
                let bounds = self.scanner.take_until('}')?;
                let (min, max) = bounds.split_once(',').unwrap_or((bounds, ""));
                if !is_count(min) || !(max.is_empty() || is_count(max)) {
                    return Err(format!("{{{bounds}}} is not a repetition"));
                }
                format!("{{{bounds}}}")
            }
            '.' => set::render_class(&self.scanner.dot_set()),
            '[' => set::render_class(&self.scanner.parse_class(0)?),
            '\\' => self.translate_escape()?,
            literal => set::render_class(&self.scanner.range(literal, literal)),
        };
        self.out.push_str(&text);
        Ok(())
    }

    /// Translates the text after a backslash.
    fn translate_escape(&mut self) -> Result<String, String> {
        for (java, translation) in [
            ("A", r"\A"),
            ("z", r"\z"),
            ("Z", r"\z"),
            ("b", r"\b"),
            ("B", r"\B"),
        ] {
            if self.scanner.eat(java) {
                return Ok(translation.to_owned());
            }
        }
        let group = if self.scanner.eat("k<") {
            self.groups.index_of(self.scanner.take_until('>')?)?
        } else if !self.scanner.rest.starts_with('0')
            && let Some((group, rest)) = take_group_number(self.scanner.rest, self.groups.count)
        {
            self.scanner.rest = rest;
            group
        } else {
            return Ok(set::render_class(&self.scanner.escaped_set()?));
        };
        match self.scanner.flags.ignore_case {
            true => Err("a backreference cannot be case-insensitive".to_owned()),
            false => Ok(format!(r"(?:\{group})")),
        }
    }

    /// Translates the text after an opening parenthesis.
    fn translate_group(&mut self) -> Result<String, String> {
        self.outer_flags.push(self.scanner.flags);
        for kind in ["?=", "?!", "?<=", "?<!", "?>"] {
            if self.scanner.eat(kind) {
                return Ok(format!("({kind}"));
            }
        }
        if self.scanner.eat("?<") || self.scanner.eat("?P<") {
            let name = self.scanner.take_until('>')?;
            let index = self.groups.count + 1;
            if self.groups.names.insert(name.to_owned(), index).is_some() {
                return Err(format!("two groups are named {name}"));
            }
        } else if self.scanner.eat("?") {
            return self.translate_flags();
        }
        self.groups.count += 1;
        Ok("(".to_owned())
    }

    /// Parses inline flags. `(?flags)` applies to the rest of the enclosing group, and `(?flags:`
    /// opens a non-capturing group.
    fn translate_flags(&mut self) -> Result<String, String> {
        let mut enable = true;
        loop {
            let letter = self.scanner.next()?;
            let flags = &mut self.scanner.flags;
            match letter {
                ':' => return Ok("(?:".to_owned()),
                ')' => {
                    self.outer_flags.pop();
                    return Ok(String::new());
                }
                '-' => enable = false,
                'i' => flags.ignore_case = enable,
                'u' => flags.unicode_case = enable,
                's' => flags.dot_all = enable,
                'm' => flags.multiline = enable,
                'x' => flags.comments = enable,
                other => return Err(format!("the flag {other} is not one of i, m, s, u and x")),
            }
        }
    }
}
