//! The event log of a simulation.

use std::fmt::{self, Write};

use types::Instant;

/// The lines logged by a simulation, and their digest. Two runs with the same seed have equal
/// traces.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Trace {
    lines: Vec<String>,
    keeps_lines: bool,
    digest: u64,
    len: u64,
    /// A reusable buffer for formatting a line.
    line: String,
}

impl Trace {
    pub(crate) fn new(keeps_lines: bool) -> Self {
        Self {
            keeps_lines,
            digest: 0xcbf2_9ce4_8422_2325,
            ..Self::default()
        }
    }

    pub(crate) fn add_line(&mut self, now: Instant, text: &fmt::Arguments<'_>) {
        self.line.clear();
        let micros = now.0 / 1_000;
        // Writing to a `String` cannot fail.
        let _ = write!(
            self.line,
            "{:>7}.{:06} {text}",
            micros / 1_000_000,
            micros % 1_000_000
        );
        self.digest = update_digest(self.digest, self.line.as_bytes());
        self.len += 1;
        tracing::trace!("{}", self.line);
        if self.keeps_lines {
            self.lines.push(self.line.clone());
        }
    }

    /// Returns the lines. Empty unless `keeps_trace` is set.
    #[must_use]
    pub fn lines(&self) -> &[String] {
        &self.lines
    }

    #[must_use]
    pub fn digest(&self) -> u64 {
        self.digest
    }

    /// Returns the number of lines, whether or not they were kept.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.len
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }
}

/// Mixes bytes into a digest, eight at a time.
pub(crate) fn update_digest(start: u64, bytes: &[u8]) -> u64 {
    let mix = |digest: u64, word: u64| {
        (digest.rotate_left(29) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    };
    let (words, rest) = bytes.as_chunks::<8>();
    let digest = words
        .iter()
        .fold(start, |digest, word| mix(digest, u64::from_le_bytes(*word)));
    let digest = rest
        .iter()
        .fold(digest, |digest, &byte| mix(digest, u64::from(byte)));
    mix(digest, bytes.len() as u64)
}
