//! Regular expressions in topic subscriptions. As in Kafka, they use the syntax of RE2/J and must
//! match the entire topic name.
//!
//! The syntax of the `regex` crate differs from RE2/J in many details: it has no `\Q...\E`, gives a
//! meaning to `&&` and `[` inside a class, and rejects a literal `{`. Patterns are therefore parsed
//! here, and only the syntax tree is passed to that crate's linear-time engine. Topic names are
//! ASCII, so every character class is reduced to its ASCII members.

mod ascii_set;
mod parser;
#[cfg(test)]
mod tests;

use regex_automata::meta::Regex;
use regex_syntax::hir::{Hir, Look};

/// Maximum length of a pattern, which bounds the time that a request thread spends parsing it.
const PATTERN_BYTES_MAX: usize = 16 * 1024;
/// Maximum count in `{n,m}`, as in RE2/J.
const REPETITIONS_MAX: u32 = 1000;
/// Maximum nesting of groups and repetitions, which bounds the compiler's recursion.
const DEPTH_MAX: usize = 100;
/// Maximum number of characters, ranges and operators after expanding counted repetitions. It
/// bounds the compiled pattern to a few megabytes.
const EXPANDED_SIZE_MAX: usize = 50_000;

/// The reason why a pattern is rejected.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum PatternError {
    #[error("{problem} at character {position} (patterns use the syntax of RE2/J)")]
    Syntax {
        problem: SyntaxProblem,
        /// The position of the invalid element, starting at 1.
        position: usize,
    },
    #[error(
        "it has {bytes} bytes, and the limit is {PATTERN_BYTES_MAX}; shorten it, or subscribe to \
         the topics by name"
    )]
    TooLong { bytes: usize },
    #[error("it is nested more than {DEPTH_MAX} levels deep; remove some parentheses")]
    TooDeep,
    #[error(
        "it expands to {size} elements, and the limit is {EXPANDED_SIZE_MAX}; lower the counts in \
         {{n,m}}, or use * or + instead"
    )]
    TooLarge { size: usize },
    #[error("it cannot be compiled: {0}")]
    NotCompiled(String),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum SyntaxProblem {
    #[error("missing closing )")]
    UnclosedGroup,
    #[error("unmatched )")]
    UnopenedGroup,
    #[error("missing closing ]")]
    UnclosedClass,
    #[error("invalid character range")]
    InvalidRange,
    #[error("unknown character class")]
    UnknownClass,
    #[error("invalid or unsupported escape sequence")]
    InvalidEscape,
    #[error("invalid flag or unsupported lookaround")]
    InvalidFlags,
    #[error("invalid or duplicate group name")]
    InvalidGroupName,
    #[error("repetition operator with nothing to repeat")]
    NothingToRepeat,
    #[error("consecutive repetition operators")]
    ConsecutiveRepetitions,
    #[error("repetition count out of order or above {REPETITIONS_MAX}")]
    InvalidRepetitionCount,
}

/// A compiled subscription pattern.
#[derive(Debug)]
pub(crate) struct TopicPattern {
    regex: Regex,
    expanded_size: usize,
}

impl TopicPattern {
    /// Checks the syntax and limits without compiling. The time is linear in the pattern's length,
    /// so a request thread may call this.
    pub(crate) fn validate(pattern: &str) -> Result<(), PatternError> {
        parser::parse(pattern).map(drop)
    }

    pub(crate) fn compile(pattern: &str) -> Result<Self, PatternError> {
        let parsed = parser::parse(pattern)?;
        let (start, end) = (Hir::look(Look::Start), Hir::look(Look::End));
        let regex = Regex::builder()
            // The parser has already limited the size.
            .configure(Regex::config().nfa_size_limit(None))
            .build_from_hir(&Hir::concat(vec![start, parsed.hir, end]))
            .map_err(|error| PatternError::NotCompiled(error.to_string()))?;
        Ok(Self {
            regex,
            expanded_size: parsed.size,
        })
    }

    pub(crate) fn matches(&self, topic: &str) -> bool {
        self.regex.is_match(topic)
    }

    /// Returns an upper bound on the number of automaton steps that matching `topic` takes.
    pub(crate) fn matching_cost(&self, topic: &str) -> usize {
        self.expanded_size * topic.len()
    }
}
