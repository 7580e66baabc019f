//! Matches records against a search.
//!
//! Patterns run on a lazy DFA without a fallback. The `regex` crate would fall back to an NFA
//! simulation, which can take minutes for one large record and cannot be interrupted.

use std::error::Error;

use regex_automata::Input;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson;
use regex_automata::util::syntax;

use super::decode::RawRecord;
use super::json::Tokens;
use super::query::{MatchMode, RecordQuery};
use crate::Failure;
use crate::failure::USAGE;

/// These limits keep a URL and its `Referer` header below 8 KiB together.
const SEARCH_BYTES_MAX: usize = 256;
const FIELD_BYTES_MAX: usize = 128;
const NFA_BYTES_MAX: usize = 64 << 10;
const DFA_CACHE_BYTES: usize = 128 << 10;
/// Number of times that one record may fill the DFA's cache before the search fails.
const CACHE_CLEARS_MAX: usize = 8;

const PATTERN_REMEDY: &str = "Correct or simplify the pattern. Backreferences, look-around and \
                              large repetition counts are not supported.";

pub(super) enum Filter {
    All,
    Pattern(Box<Pattern>),
    Key(String),
    Header {
        name: String,
        value: Option<String>,
    },
    Json {
        path: Vec<String>,
        value: Option<String>,
    },
}

impl Filter {
    pub(super) fn new(query: &RecordQuery) -> Result<Self, Failure> {
        let value = check_length("search text", query.search.as_deref(), SEARCH_BYTES_MAX)?;
        let field = check_length("field", query.field.as_deref(), FIELD_BYTES_MAX)?;
        Ok(match (query.mode, field, value) {
            (MatchMode::Header, Some(name), value) => Self::Header { name, value },
            (MatchMode::Json, Some(pointer), value) => Self::Json {
                path: parse_pointer(&pointer)?,
                value,
            },
            (_, _, None) => Self::All,
            (MatchMode::Contains, _, Some(text)) => {
                Self::Pattern(Pattern::compile(&regex::escape(&text))?)
            }
            (MatchMode::Regex, _, Some(pattern)) => Self::Pattern(Pattern::compile(&pattern)?),
            (MatchMode::Key, _, Some(key)) => Self::Key(key),
            (MatchMode::Header | MatchMode::Json, None, Some(_)) => {
                let remedy = "Specify a header name, or a JSON pointer such as /customer/id.";
                return Err(Failure::new(
                    USAGE,
                    "this search mode requires a field",
                    remedy,
                ));
            }
        })
    }

    /// Fails if a pattern is too expensive for this record.
    pub(super) fn matches(&mut self, record: &RawRecord<'_>) -> Result<bool, Failure> {
        if let Self::Pattern(pattern) = self
            && pattern.cache.clear_count() > 0
        {
            pattern.cache.reset(&pattern.dfa);
        }
        Ok(match self {
            Self::All => true,
            Self::Pattern(pattern) => {
                let headers = record.headers().flat_map(|(key, value)| [Some(key), value]);
                for bytes in [record.key, record.value]
                    .into_iter()
                    .chain(headers)
                    .flatten()
                {
                    if pattern.is_match(bytes)? {
                        return Ok(true);
                    }
                }
                false
            }
            Self::Key(key) => record.key == Some(key.as_bytes()),
            Self::Header { name, value } => record.headers().any(|(key, actual)| {
                key == name.as_bytes()
                    && value
                        .as_ref()
                        .is_none_or(|it| actual == Some(it.as_bytes()))
            }),
            Self::Json { path, value } => find_element(record, path)
                .is_some_and(|element| value.as_ref().is_none_or(|it| element.value_equals(it))),
        })
    }
}

fn find_element<'a>(record: &RawRecord<'a>, path: &[String]) -> Option<Tokens<'a>> {
    let document = Tokens::new(str::from_utf8(record.value?).ok()?)?;
    path.iter()
        .try_fold(document, |tokens, name| tokens.descend(name))
}

/// Returns `None` for a missing or empty text.
fn check_length(
    name: &str,
    text: Option<&str>,
    bytes_max: usize,
) -> Result<Option<String>, Failure> {
    match text.map_or(0, str::len) {
        0 => Ok(None),
        length if length > bytes_max => Err(Failure::new(
            USAGE,
            format!("the {name} has {length} bytes, but the limit is {bytes_max}"),
            "Search for a shorter part of it.",
        )),
        _ => Ok(text.map(str::to_owned)),
    }
}

/// Splits a JSON pointer (RFC 6901) into member names and array indexes.
fn parse_pointer(pointer: &str) -> Result<Vec<String>, Failure> {
    let has_valid_escapes = pointer
        .split('~')
        .skip(1)
        .all(|it| it.starts_with(['0', '1']));
    let Some(path) = pointer.strip_prefix('/').filter(|_| has_valid_escapes) else {
        return Err(Failure::new(
            USAGE,
            format!("{pointer:?} is not a JSON pointer"),
            "Start each name with a slash, as in /items/0/id. In names, use ~0 for ~ and ~1 for /.",
        ));
    };
    let unescape = |name: &str| name.replace("~1", "/").replace("~0", "~");
    Ok(path.split('/').map(unescape).collect())
}

/// A regular expression over bytes. Classes are ASCII unless the pattern has non-ASCII text or
/// enables `(?u)`.
pub(super) struct Pattern {
    dfa: DFA,
    cache: Cache,
}

impl Pattern {
    fn compile(pattern: &str) -> Result<Box<Self>, Failure> {
        match Self::build(pattern, !pattern.is_ascii()) {
            // The DFA supports word boundaries and large classes only for ASCII.
            Err(_) if !pattern.is_ascii() => Self::build(pattern, false),
            result => result,
        }
    }

    fn build(pattern: &str, is_unicode: bool) -> Result<Box<Self>, Failure> {
        let config = DFA::config()
            .cache_capacity(DFA_CACHE_BYTES)
            .minimum_cache_clear_count(Some(CACHE_CLEARS_MAX));
        let dfa = DFA::builder()
            .configure(config)
            .syntax(syntax::Config::new().unicode(is_unicode).utf8(false))
            .thompson(
                thompson::Config::new()
                    .utf8(false)
                    .nfa_size_limit(Some(NFA_BYTES_MAX)),
            )
            .build(pattern)
            .map_err(|error| invalid_pattern_error(&error))?;
        let cache = dfa.create_cache();
        Ok(Box::new(Self { dfa, cache }))
    }

    fn is_match(&mut self, bytes: &[u8]) -> Result<bool, Failure> {
        let input = Input::new(bytes).earliest(true);
        let found = self
            .dfa
            .try_search_fwd(&mut self.cache, &input)
            .map_err(|_| {
                let message = "the regular expression is too complex for the records of this topic";
                Failure::new(USAGE, message, PATTERN_REMEDY)
            })?;
        Ok(found.is_some())
    }
}

fn invalid_pattern_error(mut error: &dyn Error) -> Failure {
    while let Some(source) = error.source() {
        error = source;
    }
    // A syntax error repeats the pattern on several lines, and ends with the reason.
    let text = error.to_string();
    let reason = text
        .lines()
        .last()
        .unwrap_or_default()
        .trim_start_matches("error: ");
    Failure::new(
        USAGE,
        format!("invalid regular expression: {reason}"),
        PATTERN_REMEDY,
    )
}
