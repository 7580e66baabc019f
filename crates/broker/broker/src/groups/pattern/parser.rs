//! Parses the syntax of RE2/J into a syntax tree that matches ASCII text without line breaks.
//!
//! On such text, only the `i` flag affects whether a pattern matches. The other flags, lazy
//! repetitions and group names are validated and then ignored.

use std::collections::BTreeSet;
use std::mem;

use regex_syntax::hir::{Class, Hir, Look, Repetition};

use super::ascii_set::AsciiSet;
use super::{
    DEPTH_MAX, EXPANDED_SIZE_MAX, PATTERN_BYTES_MAX, PatternError, REPETITIONS_MAX, SyntaxProblem,
};

const ASSERTIONS: [(&str, Look); 6] = [
    ("^", Look::Start),
    ("$", Look::End),
    (r"\A", Look::Start),
    (r"\z", Look::End),
    (r"\b", Look::WordAscii),
    (r"\B", Look::WordAsciiNegate),
];

/// A parsed expression and its cost.
pub(super) struct Expression {
    pub(super) hir: Hir,
    /// The number of characters, ranges and operators after expanding counted repetitions.
    pub(super) size: usize,
    depth: usize,
}

impl Expression {
    fn leaf(hir: Hir, size: usize) -> Self {
        let depth = 0;
        Self { hir, size, depth }
    }

    fn combine(parts: Vec<Self>, operator: fn(Vec<Hir>) -> Hir) -> Self {
        let sizes = parts.iter().map(|part| part.size);
        Self {
            size: sizes.fold(0, usize::saturating_add).max(1),
            depth: parts.iter().map(|part| part.depth).max().unwrap_or(0),
            hir: operator(parts.into_iter().map(|part| part.hir).collect()),
        }
    }
}

/// The part of a group, or of the whole pattern, that has been parsed so far.
#[derive(Default)]
struct Group {
    finished_alternatives: Vec<Expression>,
    sequence: Vec<Expression>,
    ignores_case: bool,
}

impl Group {
    fn end_alternative(&mut self) {
        let sequence = Expression::combine(mem::take(&mut self.sequence), Hir::concat);
        self.finished_alternatives.push(sequence);
    }

    fn into_expression(mut self) -> Expression {
        self.end_alternative();
        let mut expression = Expression::combine(self.finished_alternatives, Hir::alternation);
        expression.depth += 1;
        expression
    }
}

/// The bounds of a repetition. A `max` of `None` means unbounded.
struct Bounds {
    min: u32,
    max: Option<u32>,
}

struct Parser<'a> {
    rest: &'a str,
    group: Group,
    enclosing_groups: Vec<Group>,
    group_names: BTreeSet<&'a str>,
    follows_repetition: bool,
    /// The length of the input from its last `:]` on. It saves a search for every `[:`.
    last_class_name_end: usize,
}

pub(super) fn parse(pattern: &str) -> Result<Expression, PatternError> {
    if pattern.len() > PATTERN_BYTES_MAX {
        let bytes = pattern.len();
        return Err(PatternError::TooLong { bytes });
    }
    let syntax_error = |problem, rest: &str| PatternError::Syntax {
        problem,
        position: pattern.chars().count() - rest.chars().count() + 1,
    };
    let mut parser = Parser {
        rest: pattern,
        group: Group::default(),
        enclosing_groups: Vec::new(),
        group_names: BTreeSet::new(),
        follows_repetition: false,
        last_class_name_end: pattern.len() - pattern.rfind(":]").unwrap_or(0),
    };
    while !parser.rest.is_empty() {
        let element = parser.rest;
        parser
            .parse_element()
            .map_err(|problem| syntax_error(problem, element))?;
        let latest_depth = parser.group.sequence.last().map_or(0, |it| it.depth);
        if parser.enclosing_groups.len() + latest_depth > DEPTH_MAX {
            return Err(PatternError::TooDeep);
        }
    }
    if !parser.enclosing_groups.is_empty() {
        return Err(syntax_error(SyntaxProblem::UnclosedGroup, ""));
    }
    match parser.group.into_expression() {
        Expression { size, .. } if size > EXPANDED_SIZE_MAX => Err(PatternError::TooLarge { size }),
        expression => Ok(expression),
    }
}

impl<'a> Parser<'a> {
    /// Advances past `prefix` if the remaining input starts with it.
    fn skip_prefix(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Returns the input before `delimiter` and advances past both, if the delimiter occurs.
    fn take_until(&mut self, delimiter: &str) -> Option<&'a str> {
        let (text, rest) = self.rest.split_once(delimiter)?;
        self.rest = rest;
        Some(text)
    }

    fn take_char(&mut self) -> Option<char> {
        let mut chars = self.rest.chars();
        let next = chars.next();
        self.rest = chars.as_str();
        next
    }

    fn parse_element(&mut self) -> Result<(), SyntaxProblem> {
        let follows_repetition = mem::take(&mut self.follows_repetition);
        if let Some(bounds) = self.parse_repetition_operator()? {
            if follows_repetition {
                return Err(SyntaxProblem::ConsecutiveRepetitions);
            }
            return self.repeat_latest(bounds);
        }
        if let Some((_, look)) = ASSERTIONS.iter().find(|(text, _)| self.skip_prefix(text)) {
            let assertion = Expression::leaf(Hir::look(*look), 1);
            self.group.sequence.push(assertion);
        } else if self.skip_prefix("(") {
            self.parse_group_start()?;
        } else if self.skip_prefix(")") {
            let enclosing = self.enclosing_groups.pop();
            let enclosing = enclosing.ok_or(SyntaxProblem::UnopenedGroup)?;
            let closed = mem::replace(&mut self.group, enclosing);
            self.group.sequence.push(closed.into_expression());
        } else if self.skip_prefix("|") {
            self.group.end_alternative();
        } else if self.skip_prefix(r"\Q") {
            let quoted = self.take_until(r"\E");
            for literal in quoted.unwrap_or_else(|| mem::take(&mut self.rest)).chars() {
                self.push_set(self.range_set(literal.into(), literal.into()));
            }
        } else {
            let set = self.parse_character_matcher()?;
            self.push_set(set);
        }
        Ok(())
    }

    fn push_set(&mut self, set: AsciiSet) {
        let class = set.to_class();
        let size = class.ranges().len().max(1);
        let expression = Expression::leaf(Hir::class(Class::Bytes(class)), size);
        self.group.sequence.push(expression);
    }

    fn parse_repetition_operator(&mut self) -> Result<Option<Bounds>, SyntaxProblem> {
        let (min, max) = if self.skip_prefix("*") {
            (0, None)
        } else if self.skip_prefix("+") {
            (1, None)
        } else if self.skip_prefix("?") {
            (0, Some(1))
        } else if let Some((Bounds { min, max }, rest)) = split_counted_repetition(self.rest) {
            self.rest = rest;
            (min, max)
        } else {
            return Ok(None);
        };
        if !(min..=REPETITIONS_MAX).contains(&max.unwrap_or(min)) {
            return Err(SyntaxProblem::InvalidRepetitionCount);
        }
        // A lazy repetition accepts the same names as a greedy one.
        self.skip_prefix("?");
        Ok(Some(Bounds { min, max }))
    }

    fn repeat_latest(&mut self, Bounds { min, max }: Bounds) -> Result<(), SyntaxProblem> {
        let repeated = self.group.sequence.pop();
        let repeated = repeated.ok_or(SyntaxProblem::NothingToRepeat)?;
        let copies = max.unwrap_or(min).max(1) as usize;
        self.group.sequence.push(Expression {
            size: repeated.size.saturating_add(1).saturating_mul(copies),
            depth: repeated.depth + 1,
            hir: Hir::repetition(Repetition {
                min,
                max,
                greedy: true,
                sub: Box::new(repeated.hir),
            }),
        });
        self.follows_repetition = true;
        Ok(())
    }

    /// Parses the text after `(`, which starts a group or sets flags for the current one.
    fn parse_group_start(&mut self) -> Result<(), SyntaxProblem> {
        let is_lookbehind = self.rest.starts_with("?<=") || self.rest.starts_with("?<!");
        if !is_lookbehind && (self.skip_prefix("?P<") || self.skip_prefix("?<")) {
            let name = self.take_until(">").unwrap_or_default();
            let is_word = name
                .bytes()
                .all(|it| it.is_ascii_alphanumeric() || it == b'_');
            if name.is_empty() || !is_word || !self.group_names.insert(name) {
                return Err(SyntaxProblem::InvalidGroupName);
            }
        } else if self.skip_prefix("?") {
            return self.parse_flags();
        }
        self.open_group(self.group.ignores_case);
        Ok(())
    }

    /// Parses the rest of `(?flags)` or `(?flags:`, where a `-` precedes the flags to clear.
    fn parse_flags(&mut self) -> Result<(), SyntaxProblem> {
        let mut ignores_case = self.group.ignores_case;
        let (mut is_clearing, mut needs_flag) = (false, false);
        loop {
            match self.take_char() {
                Some('i') => (ignores_case, needs_flag) = (!is_clearing, false),
                Some('m' | 's' | 'U') => needs_flag = false,
                Some('-') if !is_clearing => (is_clearing, needs_flag) = (true, true),
                Some(':') if !needs_flag => {
                    self.open_group(ignores_case);
                    return Ok(());
                }
                Some(')') if !needs_flag => {
                    self.group.ignores_case = ignores_case;
                    return Ok(());
                }
                _ => return Err(SyntaxProblem::InvalidFlags),
            }
        }
    }

    fn open_group(&mut self, ignores_case: bool) {
        let opened = Group {
            ignores_case,
            ..Group::default()
        };
        let enclosing = mem::replace(&mut self.group, opened);
        self.enclosing_groups.push(enclosing);
    }

    /// Parses an element that matches exactly one character.
    fn parse_character_matcher(&mut self) -> Result<AsciiSet, SyntaxProblem> {
        if self.skip_prefix(".") {
            Ok(AsciiSet::ALL)
        } else if self.skip_prefix("[") {
            self.parse_bracketed_class()
        } else if let Some(set) = self.parse_class_escape()? {
            Ok(set)
        } else {
            let literal = self.parse_code_point()?;
            Ok(self.range_set(literal, literal))
        }
    }

    /// Parses the text after `[`. A `]` in the first position is a literal.
    fn parse_bracketed_class(&mut self) -> Result<AsciiSet, SyntaxProblem> {
        let is_negated = self.skip_prefix("^");
        let mut set = self.parse_class_item()?;
        while !self.skip_prefix("]") {
            set = set.union(self.parse_class_item()?);
        }
        Ok(if is_negated { set.complement() } else { set })
    }

    fn parse_class_item(&mut self) -> Result<AsciiSet, SyntaxProblem> {
        if self.rest.starts_with("[:")
            && self.rest.len() > self.last_class_name_end
            && let Some(text) = self.take_until(":]")
        {
            let name = text.strip_prefix("[:").unwrap_or_default();
            return self.named_set(name, AsciiSet::posix_class);
        }
        if let Some(set) = self.parse_class_escape()? {
            return Ok(set);
        }
        let first = self.parse_code_point()?;
        let is_range = !self.rest.starts_with("-]") && self.skip_prefix("-");
        let last = if is_range {
            self.parse_code_point()?
        } else {
            first
        };
        if last < first {
            return Err(SyntaxProblem::InvalidRange);
        }
        Ok(self.range_set(first, last))
    }

    /// Parses `\d`, `\s`, `\w`, `\p` or their upper-case negations, if one of them is next.
    fn parse_class_escape(&mut self) -> Result<Option<AsciiSet>, SyntaxProblem> {
        let [b'\\', letter, ..] = *self.rest.as_bytes() else {
            return Ok(None);
        };
        let posix_name = match letter.to_ascii_lowercase() {
            b'd' => Some("digit"),
            b's' => Some("space"),
            b'w' => Some("word"),
            b'p' => None,
            _ => return Ok(None),
        };
        self.rest = &self.rest[2..];
        let set = match posix_name {
            Some(name) => self.named_set(name, AsciiSet::posix_class)?,
            None if self.skip_prefix("{") => {
                let name = self.take_until("}").unwrap_or_default();
                self.named_set(name, AsciiSet::unicode_class)?
            }
            None => {
                let name = String::from_iter(self.take_char());
                self.named_set(&name, AsciiSet::unicode_class)?
            }
        };
        let is_negated = letter.is_ascii_uppercase();
        Ok(Some(if is_negated { set.complement() } else { set }))
    }

    /// Looks up a class by its name, which a leading `^` negates.
    fn named_set(
        &self,
        name: &str,
        find_class: fn(&str) -> Option<AsciiSet>,
    ) -> Result<AsciiSet, SyntaxProblem> {
        let negated_name = name.strip_prefix('^');
        let mut set =
            find_class(negated_name.unwrap_or(name)).ok_or(SyntaxProblem::UnknownClass)?;
        if self.group.ignores_case {
            set = set.with_both_cases();
        }
        Ok(negated_name.map_or(set, |_| set.complement()))
    }

    fn range_set(&self, first: u32, last: u32) -> AsciiSet {
        if self.group.ignores_case {
            AsciiSet::range_ignoring_case(first, last)
        } else {
            AsciiSet::range(first, last)
        }
    }

    /// Parses a literal or escaped character. The input can end here only inside a class.
    fn parse_code_point(&mut self) -> Result<u32, SyntaxProblem> {
        match self.take_char().ok_or(SyntaxProblem::UnclosedClass)? {
            '\\' => self.parse_escape().ok_or(SyntaxProblem::InvalidEscape),
            literal => Ok(literal.into()),
        }
    }

    /// Parses the text after a backslash.
    fn parse_escape(&mut self) -> Option<u32> {
        let is_octal = |byte: &u8| matches!(byte, b'0'..=b'7');
        let octal_digits = self.rest.bytes().take(3).take_while(is_octal).count();
        // A single digit other than 0 would be a backreference.
        if octal_digits > 1 || self.rest.starts_with('0') {
            return self.parse_digits(octal_digits, 8);
        }
        match self.take_char()? {
            'x' if self.skip_prefix("{") => {
                let code_point = self.parse_digits(self.rest.find('}')?, 16)?;
                self.skip_prefix("}");
                (code_point <= char::MAX.into()).then_some(code_point)
            }
            'x' => self.parse_digits(2, 16),
            'a' => Some(0x07),
            'f' => Some(0x0c),
            'n' => Some(0x0a),
            'r' => Some(0x0d),
            't' => Some(0x09),
            'v' => Some(0x0b),
            escaped => (!escaped.is_ascii_alphanumeric()).then_some(escaped.into()),
        }
    }

    fn parse_digits(&mut self, length: usize, radix: u32) -> Option<u32> {
        let (digits, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        let value = u32::from_str_radix(digits, radix).ok();
        value.filter(|_| !digits.starts_with('+'))
    }
}

/// Splits `{n}`, `{n,}` or `{n,m}` off the start of `text`. Any other `{` is a literal.
fn split_counted_repetition(text: &str) -> Option<(Bounds, &str)> {
    let (min, rest) = split_count(text.strip_prefix('{')?)?;
    let (max, rest) = match rest.strip_prefix(',') {
        None => (Some(min), rest),
        Some(rest) if rest.starts_with('}') => (None, rest),
        Some(rest) => split_count(rest).map(|(max, rest)| (Some(max), rest))?,
    };
    Some((Bounds { min, max }, rest.strip_prefix('}')?))
}

/// Splits a decimal number without leading zeros off the start of `text`. Saturates on overflow.
fn split_count(text: &str) -> Option<(u32, &str)> {
    let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    let is_number = digits == "0" || !(digits.is_empty() || digits.starts_with('0'));
    is_number.then(|| (digits.parse().unwrap_or(u32::MAX), rest))
}
