//! The character classes of RE2/J, reduced to their ASCII members.

use regex_syntax::hir::{Class, ClassBytes, ClassBytesRange, HirKind};

/// The only non-ASCII characters that equal an ASCII letter when case is ignored: the long s and
/// the Kelvin sign.
const NON_ASCII_CASE_VARIANTS: [(u32, u8); 2] = [(0x17f, b's'), (0x212a, b'k')];

/// A set of ASCII characters, with one bit per character.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct AsciiSet(u128);

impl AsciiSet {
    pub(super) const EMPTY: Self = Self(0);
    pub(super) const ALL: Self = Self(u128::MAX);

    /// Returns the ASCII characters among the code points from `first` to `last`.
    pub(super) fn range(first: u32, last: u32) -> Self {
        let from = |code_point| u128::MAX.checked_shl(code_point).unwrap_or(0);
        Self(from(first) & !from(last + 1))
    }

    /// Like [`Self::range`], but also includes the letters that differ only in case.
    pub(super) fn range_ignoring_case(first: u32, last: u32) -> Self {
        let mut set = Self::range(first, last);
        for (code_point, letter) in NON_ASCII_CASE_VARIANTS {
            if (first..=last).contains(&code_point) {
                set.0 |= 1 << letter;
            }
        }
        set.with_both_cases()
    }

    /// Returns the class that `[:name:]` denotes.
    pub(super) fn posix_class(name: &str) -> Option<Self> {
        // Each pair of bytes is an inclusive range.
        let ranges: &[u8] = match name {
            "alnum" => b"09AZaz",
            "alpha" => b"AZaz",
            "ascii" => b"\0\x7f",
            "blank" => b"\t\t  ",
            "cntrl" => b"\0\x1f\x7f\x7f",
            "digit" => b"09",
            "graph" => b"!~",
            "lower" => b"az",
            "print" => b" ~",
            "punct" => b"!/:@[`{~",
            "space" => b"\t\r  ",
            "upper" => b"AZ",
            "word" => b"09AZ__az",
            "xdigit" => b"09AFaf",
            _ => return None,
        };
        let (ranges, _) = ranges.as_chunks();
        let sets = ranges
            .iter()
            .map(|&[first, last]| Self::range(first.into(), last.into()));
        sets.reduce(Self::union)
    }

    /// Returns the class that `\p{name}` denotes: a general category, a script or `Any`.
    pub(super) fn unicode_class(name: &str) -> Option<Self> {
        let is_well_formed = name.starts_with(|first: char| first.is_ascii_uppercase())
            && name
                .bytes()
                .all(|it| it.is_ascii_alphabetic() || it == b'_');
        let property = match name {
            _ if !is_well_formed => return None,
            "Any" => return Some(Self::ALL),
            // `regex_syntax` has no table of surrogates.
            "Cs" => return Some(Self::EMPTY),
            _ if name.len() <= 2 && name != "Yi" => "gc",
            _ => "sc",
        };
        let parsed = regex_syntax::parse(&format!(r"\p{{{property}={name}}}")).ok()?;
        let HirKind::Class(Class::Unicode(class)) = parsed.kind() else {
            // Only `Zl` and `Zp` consist of a single character, and neither is ASCII.
            return Some(Self::EMPTY);
        };
        let sets = class
            .iter()
            .map(|range| Self::range(range.start().into(), range.end().into()));
        sets.reduce(Self::union)
    }

    pub(super) fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(super) fn complement(self) -> Self {
        Self(!self.0)
    }

    pub(super) fn with_both_cases(self) -> Self {
        const CASE_DISTANCE: u8 = b'a' - b'A';
        let upper = self.0 & Self::range('A'.into(), 'Z'.into()).0;
        let lower = self.0 & Self::range('a'.into(), 'z'.into()).0;
        Self(self.0 | upper << CASE_DISTANCE | lower >> CASE_DISTANCE)
    }

    pub(super) fn to_class(self) -> ClassBytes {
        let mut ranges = Vec::new();
        let mut remaining = self.0;
        while remaining != 0 {
            let first = remaining.trailing_zeros();
            let last = first + (remaining >> first).trailing_ones() - 1;
            ranges.push(ClassBytesRange::new(first as u8, last as u8));
            remaining &= !Self::range(first, last).0;
        }
        ClassBytes::new(ranges)
    }
}
