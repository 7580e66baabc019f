//! The parts of a Java pattern that match one character: literals, escapes and character classes.

use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, HirKind};

/// Deepest nesting of character classes.
const DEPTH_MAX: usize = 32;

/// Java's POSIX classes, which contain only ASCII.
const POSIX_CLASSES: [&str; 13] = [
    "Alnum", "Alpha", "ASCII", "Blank", "Cntrl", "Digit", "Graph", "Lower", "Print", "Punct",
    "Space", "Upper", "XDigit",
];

/// The embedded flags, such as `(?i)`, that are in effect.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Flags {
    pub(super) ignore_case: bool,
    pub(super) unicode_case: bool,
    pub(super) dot_all: bool,
    pub(super) multiline: bool,
    pub(super) comments: bool,
}

/// Reads a pattern from left to right.
pub(super) struct Scanner<'a> {
    pub(super) rest: &'a str,
    pub(super) flags: Flags,
}

enum Escape {
    Character(char),
    Set(ClassUnicode),
}

impl<'a> Scanner<'a> {
    pub(super) fn new(pattern: &'a str) -> Self {
        Self {
            rest: pattern,
            flags: Flags::default(),
        }
    }

    pub(super) fn next(&mut self) -> Result<char, String> {
        let mut characters = self.rest.chars();
        let next = characters.next().ok_or("it ends unexpectedly")?;
        self.rest = characters.as_str();
        Ok(next)
    }

    /// Returns the next character, skipping whitespace and comments if the flag `x` is set.
    pub(super) fn next_token(&mut self) -> Option<char> {
        loop {
            match self.next().ok()? {
                '#' if self.flags.comments => {
                    self.rest = self.rest.split_once('\n').map_or("", |it| it.1)
                }
                space if self.flags.comments && space.is_ascii_whitespace() => {}
                other => return Some(other),
            }
        }
    }

    /// Consumes `prefix` if it comes next.
    pub(super) fn eat(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    pub(super) fn take_until(&mut self, end: char) -> Result<&'a str, String> {
        let split = self.rest.split_once(end);
        let (taken, rest) = split.ok_or_else(|| format!("a {end} is missing"))?;
        self.rest = rest;
        Ok(taken)
    }

    pub(super) fn dot_set(&self) -> ClassUnicode {
        let line_terminators = ['\n', '\r', '\u{85}', '\u{2028}', '\u{2029}'];
        let excluded = line_terminators.into_iter().filter(|_| !self.flags.dot_all);
        let mut set = ClassUnicode::new(excluded.map(|it| ClassUnicodeRange::new(it, it)));
        set.negate();
        set
    }

    /// Returns the characters that a range matches. Without the flag `u`, only ASCII letters are
    /// case-insensitive.
    pub(super) fn range(&self, first: char, last: char) -> ClassUnicode {
        let mut set = ClassUnicode::new([ClassUnicodeRange::new(first, last)]);
        if self.flags.ignore_case && self.flags.unicode_case {
            set.case_fold_simple();
        } else if self.flags.ignore_case {
            let letters = (first..=last.min('z')).filter(char::is_ascii_alphabetic);
            let cases = letters.flat_map(|it| [it.to_ascii_lowercase(), it.to_ascii_uppercase()]);
            cases.for_each(|it| set.push(ClassUnicodeRange::new(it, it)));
        }
        set
    }

    /// Parses a character class after its `[`.
    pub(super) fn parse_class(&mut self, depth: usize) -> Result<ClassUnicode, String> {
        if depth > DEPTH_MAX {
            return Err(format!(
                "character classes are nested more than {DEPTH_MAX} deep"
            ));
        }
        let is_negated = self.eat("^");
        // `&&` splits the class into operands to intersect. A leading `]` is a literal.
        let (mut operands, mut current) = (Vec::new(), None);
        loop {
            let token = self.next_token().ok_or("a character class is not closed")?;
            let member = match token {
                ']' if current.is_some() || !operands.is_empty() => break,
                '&' if self.eat("&") => {
                    operands.push(current.take().ok_or("&& has no left operand")?);
                    continue;
                }
                '[' => self.nested_class(depth)?,
                '\\' => match self.parse_escape()? {
                    Escape::Character(first) => self.range_from(first)?,
                    Escape::Set(set) => set,
                },
                first => self.range_from(first)?,
            };
            current
                .get_or_insert_with(ClassUnicode::empty)
                .union(&member);
        }
        let mut set = current.ok_or("&& has no right operand")?;
        operands.iter().for_each(|operand| set.intersect(operand));
        Ok(negated_if(is_negated, set))
    }

    /// Also accepts `[:alpha:]` and the like, which Java lacks but earlier releases of Highwater
    /// support.
    fn nested_class(&mut self, depth: usize) -> Result<ClassUnicode, String> {
        let is_next = |name: &&str| self.eat(&format!(":{}:]", name.to_lowercase()));
        match POSIX_CLASSES.into_iter().find(is_next) {
            Some(name) => self.named_set(name),
            None => self.parse_class(depth + 1),
        }
    }

    /// Parses the rest of a range, if `first` starts one.
    fn range_from(&mut self, first: char) -> Result<ClassUnicode, String> {
        if self.rest.starts_with("-]") || self.rest.starts_with("-[") || !self.eat("-") {
            return Ok(self.range(first, first));
        }
        let last = match self.next()? {
            '\\' => self.parse_escape()?,
            last => Escape::Character(last),
        };
        match last {
            Escape::Character(last) if first <= last => Ok(self.range(first, last)),
            _ => Err(format!(
                "the character range that starts at {first} is invalid"
            )),
        }
    }

    /// Parses the text after a backslash outside of a class.
    pub(super) fn escaped_set(&mut self) -> Result<ClassUnicode, String> {
        Ok(match self.parse_escape()? {
            Escape::Character(character) => self.range(character, character),
            Escape::Set(set) => set,
        })
    }

    fn parse_escape(&mut self) -> Result<Escape, String> {
        let letter = self.next()?;
        let set = match letter.to_ascii_lowercase() {
            'd' => parse_set("[0-9]")?,
            's' => parse_set("[[:space:]]")?,
            'w' => parse_set("[[:word:]]")?,
            'h' => parse_set(r"[\t\x{180e}\p{Zs}]")?,
            'v' => parse_set(r"[\n-\r\x{85}\x{2028}\x{2029}]")?,
            'p' => {
                let name = match self.next()? {
                    '{' => self.take_until('}')?.to_owned(),
                    category => category.to_string(),
                };
                self.named_set(&name)?
            }
            _ => return self.escaped_character(letter).map(Escape::Character),
        };
        Ok(Escape::Set(negated_if(letter.is_ascii_uppercase(), set)))
    }

    fn escaped_character(&mut self, letter: char) -> Result<char, String> {
        let (digits, radix) = match letter {
            't' => return Ok('\t'),
            'n' => return Ok('\n'),
            'r' => return Ok('\r'),
            'f' => return Ok('\u{c}'),
            'a' => return Ok('\u{7}'),
            'e' => return Ok('\u{1b}'),
            'x' if self.eat("{") => (self.take_until('}')?, 16),
            'x' => (self.take_digits(2..=2, 16), 16),
            'u' => (self.take_digits(4..=4, 16), 16),
            '0' if self.rest.starts_with(['0', '1', '2', '3']) => (self.take_digits(1..=3, 8), 8),
            '0' => (self.take_digits(1..=2, 8), 8),
            _ if letter.is_ascii_alphanumeric() => {
                return Err(format!("\\{letter} is not a supported escape"));
            }
            _ => return Ok(letter),
        };
        let code = u32::from_str_radix(digits, radix).ok();
        code.and_then(char::from_u32)
            .ok_or_else(|| format!("\\{letter} is not followed by a valid character code"))
    }

    /// Returns an empty string if there are too few digits.
    fn take_digits(&mut self, counts: std::ops::RangeInclusive<usize>, radix: u32) -> &'a str {
        let digits = self.rest.chars().take_while(|digit| digit.is_digit(radix));
        let count = digits.take(*counts.end()).count();
        let (taken, rest) = self
            .rest
            .split_at(if counts.contains(&count) { count } else { 0 });
        self.rest = rest;
        taken
    }

    /// Returns the set for `\p{name}`: a POSIX class, a Unicode category, or a script or property
    /// with the prefix `Is`.
    fn named_set(&self, name: &str) -> Result<ClassUnicode, String> {
        let unprefixed = name.strip_prefix("Is").unwrap_or(name);
        let has_case =
            ["Lower", "Upper", "Lowercase", "Uppercase", "Ll", "Lu", "Lt"].contains(&unprefixed);
        let ignores_case = has_case && self.flags.ignore_case;
        let is_posix = POSIX_CLASSES.contains(&name);
        let pattern = match unprefixed.len() {
            _ if is_posix && ignores_case => "[[:alpha:]]".to_owned(),
            _ if is_posix => format!("[[:{}:]]", name.to_lowercase()),
            2 if ignores_case => r"\p{LC}".to_owned(),
            _ if ignores_case => r"\p{Cased}".to_owned(),
            1 | 2 => format!(r"\p{{gc={unprefixed}}}"),
            _ if unprefixed != name => format!(r"\p{{{unprefixed}}}"),
            _ => String::new(),
        };
        parse_set(&pattern)
            .map_err(|_| format!("\\p{{{name}}} is not a supported character property"))
    }
}

/// Parses a character class in the syntax of `regex`.
fn parse_set(pattern: &str) -> Result<ClassUnicode, String> {
    match regex_syntax::parse(pattern).map(|parsed| parsed.into_kind()) {
        Ok(HirKind::Class(Class::Unicode(set))) => Ok(set),
        _ => Err(format!("{pattern} is not a character class")),
    }
}

fn negated_if(is_negated: bool, mut set: ClassUnicode) -> ClassUnicode {
    if is_negated {
        set.negate();
    }
    set
}

/// Returns an escape that means the same in Java and in `fancy_regex`.
pub(super) fn hex_escape(character: char) -> String {
    format!(r"\x{{{:x}}}", u32::from(character))
}

/// Writes a set as a character class for `fancy_regex`.
pub(super) fn render_class(set: &ClassUnicode) -> String {
    if set.ranges().is_empty() {
        return r"[^\x{0}-\x{10ffff}]".to_owned();
    }
    // Write the hyphen last: `fancy_regex` unescapes it, and in any other position it would denote
    // a range.
    let mut others = set.clone();
    others.difference(&ClassUnicode::new([ClassUnicodeRange::new('-', '-')]));
    let hyphen = if others == *set { "" } else { "-" };
    let ranges = others
        .iter()
        .map(|range| format!("{}-{}", hex_escape(range.start()), hex_escape(range.end())));
    format!("[{}{hyphen}]", ranges.collect::<String>())
}
