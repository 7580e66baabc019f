//! Words that users would not search for, and what to write instead: in the manual, and in what the programs print.

use crate::texts::{Source, Text};

/// Each phrase to avoid, in lower case, with its replacement. `docs/development.md` says why.
const AVOID: &[(&str, &str)] = &[
    ("not served", "not supported"),
    ("hands over", "transfers leadership"),
    ("handed over", "transferred"),
    ("set aside", "moved to a -stray directory"),
    ("put back", "repaired or restored"),
    ("spoilt", "corrupt"),
    ("mended", "fixed"),
    ("made anew", "created or rebuilt"),
    ("passed over", "ignored"),
    ("whoever", "who it is: a client, an operator"),
    ("is told", "receives, or is reported"),
    ("are told", "receive, or are reported"),
    ("of ours", "Highwater's"),
    ("does not live", "is not running"),
    ("what is there", "the thing itself"),
    ("a room", "a crate"),
];

/// Also avoided in what a program prints: there a sentence stands alone, and nothing explains it.
const AVOID_IN_MESSAGES: &[(&str, &str)] = &[
    ("what is", "the thing itself: records, a replica, an offset"),
    (
        "what was",
        "the thing itself: records, a replica, an offset",
    ),
    ("somebody", "who it is: a client, an operator"),
    ("nobody leads", "no replica is the leader"),
    ("nobody can", "no client can"),
    ("our own", "Highwater's, or that of this broker"),
    ("ours already", "Highwater's already"),
    ("the tree", "the znodes, or ZooKeeper"),
    ("tells of", "reports, or names"),
    ("tell of", "report, or name"),
    ("anew", "again"),
    ("in vain", "without success"),
    ("without further ado", "automatically"),
    ("stands in the way", "prevents it"),
    ("must live", "must be running"),
    ("mend", "correct, or repair"),
    ("is cut", "is truncated"),
    ("was cut", "was truncated"),
    ("cut to", "truncated to"),
    ("cut at", "truncated at"),
    ("cutting", "truncating"),
    ("written down", "saved, or logged"),
    ("whole again", "repaired"),
    ("given up by", "limited by"),
    ("all the same", "nevertheless"),
    ("comes next", "is the next one"),
    ("looked for", "searched, or checked"),
    ("looked at", "checked"),
    ("is asked", "who asks whom"),
    ("are asked", "who asks whom"),
    ("asked for", "requested"),
    ("is served", "is supported, or listens"),
    ("known here", "supported, or known to this node"),
    ("closed in order", "closed cleanly"),
    ("came into service", "were ready"),
    ("controllership", "the active controller"),
];

/// Crates whose texts no user reads.
const NOT_FOR_USERS: &[&str] = &[
    "crates/history/",
    "crates/simulator/",
    "crates/environment-sim/",
];

/// Files that only tests compile.
const FOR_TESTS: &[&str] = &["/tests/", "/tests.rs", "/scenarios", "/schedules/"];

/// Where clap takes the help from documentation.
const HELP: &str = "crates/highwater/src/cli/arguments";

/// Why sentences of the first release stay as they are.
const IN_JSON: &str = "a value in JSON output, which programs may compare";

/// Texts that may have a phrase or show a value as Rust does: the end of a path, a part of the text, and why.
const ALLOWED: &[(&str, &str, &str)] = &[
    (
        "broker/src/lifecycle/registration.rs",
        "{endpoints:?}",
        "it is stored and compared, not shown",
    ),
    (
        "controller/src/driver.rs",
        "This is a bug in Highwater",
        "the whole request helps to find the bug",
    ),
    (
        "controller-core/src/partitions/isr.rs",
        "was just decided",
        "an assertion",
    ),
    (
        "controller-core/src/partitions/invariants.rs",
        "breaks the rule",
        "an assertion",
    ),
    ("replica-core/src/offsets.rs", "{self:?}", "an assertion"),
    (
        "transaction-core/src/invariants.rs",
        "{previous:?}",
        "an assertion",
    ),
    (
        "settings/src/setting.rs",
        "{number:?}",
        "a fraction with its point, as Java writes it",
    ),
    (
        "zookeeper/znodes/entities.rs",
        "{value:?}",
        "a fraction with its point, as Java writes it",
    ),
    ("cli/ensemble.rs", "ms are asked for", IN_JSON),
    ("cli/explain/reasons.rs", "Nobody leads: ", IN_JSON),
    ("cli/explain/reasons.rs", "is cut there when", IN_JSON),
    ("cli/explain/reasons.rs", "without further ado", IN_JSON),
    ("cli/import.rs", "no such setting is known here", IN_JSON),
    ("cli/import.rs", "was not closed in order", IN_JSON),
    ("cli/import.rs", "has logs that the tree does not", IN_JSON),
];

const DEBUG_OUTPUT: &str = "a value as Rust shows it";
const PLAIN_VALUE: &str = "the value as people write it (Display, or a name)";

/// A phrase in a line, with its replacement.
pub(crate) type Found = (usize, &'static str, &'static str);

/// The lines of a document that have such a phrase.
pub(crate) fn avoided(text: &str) -> Vec<Found> {
    let lines = (1..).zip(text.lines());
    let found = lines.flat_map(|(number, line)| phrases(number, line, AVOID));
    found.collect()
}

/// The texts of a Rust file that have such a phrase, and messages that show values as Rust does.
pub(crate) fn avoided_in_program(path: &str, code: &str) -> Vec<Found> {
    let is_one_of = |parts: &[&str]| parts.iter().any(|part| path.contains(part));
    if !path.starts_with("crates/") || is_one_of(NOT_FOR_USERS) || is_one_of(FOR_TESTS) {
        return Vec::new();
    }
    let source = Source::read(code);
    let mut found = Vec::new();
    for literal in &source.literals {
        if is_allowed(path, &literal.text) {
            continue;
        }
        found.extend(in_message(literal));
        if literal.text.contains(":?}") || literal.text.contains(":#?}") {
            found.push((literal.line, DEBUG_OUTPUT, PLAIN_VALUE));
        }
    }
    if path.starts_with(HELP) {
        found.extend(source.documentation.iter().flat_map(in_message));
    }
    for (number, line) in (1..).zip(&source.code) {
        if has_debug_field(line) && !is_allowed(path, line) {
            found.push((number, DEBUG_OUTPUT, PLAIN_VALUE));
        }
    }
    found
}

fn is_allowed(path: &str, text: &str) -> bool {
    let mut allowed = ALLOWED.iter();
    allowed.any(|(end, part, _)| path.ends_with(end) && text.contains(part))
}

fn in_message(text: &Text) -> Vec<Found> {
    let one_line = text.text.replace('\n', " ");
    let mut found = phrases(text.line, &one_line, AVOID);
    found.extend(phrases(text.line, &one_line, AVOID_IN_MESSAGES));
    if is_no_thing(&one_line.to_lowercase()) {
        found.push((text.line, "is no …", "is not a …, or invalid …"));
    }
    found
}

fn phrases(number: usize, line: &str, avoid: &[(&'static str, &'static str)]) -> Vec<Found> {
    let line = line.to_lowercase();
    let found = avoid.iter().filter(|(phrase, _)| has(&line, phrase));
    found
        .map(|(phrase, write)| (number, *phrase, *write))
        .collect()
}

/// Whether a line has a phrase as whole words.
fn has(line: &str, phrase: &str) -> bool {
    let is_letter = |c: Option<char>| c.is_some_and(char::is_alphanumeric);
    line.match_indices(phrase).any(|(at, _)| {
        let before = line.get(..at).and_then(|part| part.chars().next_back());
        let after = line.get(at + phrase.len()..);
        !is_letter(before) && !is_letter(after.and_then(|part| part.chars().next()))
    })
}

/// Whether a text says "X is no Y". "There is no Y" and "X is no longer Y" are good English.
fn is_no_thing(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().collect();
    words.windows(3).enumerate().any(|(at, three)| {
        let before = at.checked_sub(1).and_then(|at| words.get(at));
        matches!(three, ["is" | "are", "no", after] if !["longer", "more"].contains(after))
            && before != Some(&"there")
    })
}

/// Whether code, without its literals, has an argument such as `?error`, which tracing shows as Rust does.
fn has_debug_field(code: &str) -> bool {
    code.match_indices('?').any(|(at, _)| {
        let before = code.get(..at).unwrap_or_default().trim_end();
        let after = code.get(at + 1..).and_then(|rest| rest.chars().next());
        let begins = before.is_empty() || before.ends_with(['(', ',', '=']);
        begins && after.is_some_and(|c| c.is_alphabetic() || c == '_')
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phrases_are_found_as_whole_words() {
        let text = "The leader Hands over.\nrecommended\nQuotas are not served yet.";
        assert_eq!(
            avoided(text),
            [
                (1, "hands over", "transfers leadership"),
                (3, "not served", "not supported")
            ]
        );
    }

    fn in_program(path: &str, code: &str) -> Vec<(usize, &'static str)> {
        let found = avoided_in_program(path, code).into_iter();
        found.map(|(line, phrase, _)| (line, phrase)).collect()
    }

    #[test]
    fn messages_are_looked_into_and_code_is_not() {
        let code = "// What is set aside.\nlet what_is = \"It is set \\\n    aside\";\nfail(\"foo is no offset\");\n\
                    fail(\"there is no topic, it is no longer known\");\n#[cfg(test)]\nmod tests {\n    \"put back\"\n}\n";
        let expected = [(2, "set aside"), (4, "is no …")];
        assert_eq!(in_program("crates/broker/src/a.rs", code), expected);
        for path in [
            "crates/broker/src/tests/a.rs",
            "crates/simulator/src/a.rs",
            "xtask/src/a.rs",
        ] {
            assert_eq!(in_program(path, code), []);
        }
    }

    #[test]
    fn help_is_looked_into_over_the_ends_of_lines() {
        let code = "/// Shows what\n/// is moved.\nfn a() {}\n";
        assert_eq!(in_program("crates/broker/src/a.rs", code), []);
        let found = in_program("crates/highwater/src/cli/arguments/a.rs", code);
        assert_eq!(found, [(1, "what is")]);
    }

    #[test]
    fn values_as_rust_shows_them_are_found() {
        let code = "warn!(?error, \"a\");\nwarn!(why = ?b,\n    ?c, \"d\");\nlet e = f()?.g(h?, i);\nformat!(\"{j:?} {k}\");\n\
                    fn l<T: ?Sized>() {}\n";
        let lines: Vec<usize> = avoided_in_program("crates/broker/src/a.rs", code)
            .into_iter()
            .map(|(line, ..)| line)
            .collect();
        assert_eq!(lines, [5, 1, 2, 3]);
    }
}
