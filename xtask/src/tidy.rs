//! Style checks that Clippy does not have: file sizes, line lengths, module comments, type names,
//! markers of unfinished work, undocumented dependencies and broken links.

mod line_scanner;

use std::fs;
use std::path::Path;

use devtools::root;
use devtools::steps::source_files;

use crate::codegen;
use line_scanner::{LineScanner, LineSyntax};

const FILE_LINES_MAX: usize = 600;
/// Maximum line length for code and comments. See [`is_unbreakable`] for the exceptions.
const LINE_CHARACTERS_MAX: usize = 100;

const BANNED_SUFFIXES: [&str; 7] = [
    "Manager", "Util", "Utils", "Helper", "Common", "Impl", "Base",
];

/// Crates that must be deterministic and free of I/O, in addition to those named `*-core`.
const PURE_CRATES: [&str; 8] = [
    "types",
    "codec",
    "records",
    "protocol",
    "metadata",
    "remote-format",
    "log-state",
    "settings",
];
/// Enables the rules of `clippy.toml` for a pure crate.
const PURITY_ATTRIBUTE: &str = "#![deny(clippy::disallowed_methods, clippy::disallowed_types)]";

/// Markers of unfinished work. Each is split in two so that this file passes the check.
const UNFINISHED_MARKERS: [&str; 3] = [
    concat!("FIX", "ME"),
    concat!("TO", "DO"),
    concat!("XX", "X"),
];

#[derive(Clone, PartialEq, Eq, Debug)]
struct Violation {
    path: String,
    rule: &'static str,
    message: String,
}

/// Checks all files that git does not ignore.
pub(crate) fn check() -> Result<(), String> {
    let listed = source_files()?;
    let mut problems = Vec::new();
    for path in &listed {
        let text = fs::read(root().join(path)).map_err(|error| format!("{path}: {error}"))?;
        let Ok(text) = String::from_utf8(text) else {
            continue;
        };
        problems.extend(check_file(path, &text));
        if Path::new(path)
            .extension()
            .is_some_and(|extension| extension == "md")
        {
            problems.extend(broken_links(path, &text));
        }
    }
    problems.extend(duplicate_decision_numbers(
        listed.iter().map(String::as_str),
    ));
    problems.extend(undocumented_dependencies()?);
    if problems.is_empty() {
        return Ok(());
    }
    let lines: Vec<String> = problems
        .iter()
        .map(|p| format!("{}: {} ({})", p.path, p.message, p.rule))
        .collect();
    Err(lines.join("\n"))
}

fn is_generated(path: &str) -> bool {
    codegen::GENERATED_DIRECTORIES
        .iter()
        .any(|dir| path.starts_with(dir))
}

/// Returns whether the file is one of a pure crate, and has this path within the crate.
fn is_in_pure_crate(path: &str, file: &str) -> bool {
    let directory = path.strip_suffix(file).unwrap_or_default();
    let name = directory.rsplit('/').nth(1).unwrap_or_default();
    name.ends_with("-core") || PURE_CRATES.contains(&name)
}

fn check_file(path: &str, text: &str) -> Vec<Violation> {
    let problem = |rule, description: String| Violation {
        path: path.to_owned(),
        rule,
        message: description,
    };
    let mut problems = Vec::new();
    if path.ends_with("Cargo.toml")
        && text.contains("[package]")
        && !text.contains("[lints]\nworkspace = true")
    {
        problems.push(problem(
            "lints",
            "does not inherit the workspace's lints".into(),
        ));
    }
    if is_in_pure_crate(path, "Cargo.toml") && text.contains("tokio") {
        problems.push(problem("purity", "depends on Tokio".into()));
    }
    if is_in_pure_crate(path, "src/lib.rs") && !text.lines().any(|it| it == PURITY_ATTRIBUTE) {
        problems.push(problem("purity", format!("lacks {PURITY_ATTRIBUTE}")));
    }
    if !path.ends_with(".rs") {
        return problems;
    }
    if !text.starts_with("//!") {
        problems.push(problem("first line", "does not open with `//!`".into()));
    }
    let mut scanner = LineScanner::default();
    for (number, line) in (1..).zip(text.lines()) {
        let syntax = scanner.scan(line);
        if let Some(word) = UNFINISHED_MARKERS.iter().find(|word| line.contains(*word)) {
            problems.push(problem("leftover", format!("line {number} has {word}")));
        }
        if let Some(name) = banned_name(line) {
            problems.push(problem(
                "names",
                format!("line {number}: {name} has a banned suffix"),
            ));
        }
        if line.chars().count() > LINE_CHARACTERS_MAX
            && !is_generated(path)
            && !is_unbreakable(line, &syntax)
        {
            problems.push(problem("line length", format!("line {number} is too long")));
        }
    }
    if is_generated(path) || path.contains("/tests/") || path.ends_with("tests.rs") {
        return problems;
    }
    let lines = count_lines_outside_tests(text);
    if lines > FILE_LINES_MAX {
        let message = format!("{lines} lines, the limit is {FILE_LINES_MAX}");
        problems.push(problem("file size", message));
    }
    problems
}

/// Relies on rustfmt: a test module ends at the next closing brace that is not indented.
fn count_lines_outside_tests(text: &str) -> usize {
    let (mut lines, mut count) = (text.lines().peekable(), 0);
    while let Some(line) = lines.next() {
        let opens_module = |next: &&str| next.contains("mod ") && next.ends_with('{');
        if line == "#[cfg(test)]" && lines.peek().is_some_and(opens_module) {
            lines.find(|line| *line == "}");
        } else {
            count += 1;
        }
    }
    count
}

/// Returns whether a line is exempt from the length limit because it cannot be wrapped: it is
/// [verbatim](LineSyntax::is_verbatim), ends with string text that has no space to break at, has a
/// URL, or is a table row.
fn is_unbreakable(line: &str, syntax: &LineSyntax<'_>) -> bool {
    if syntax.is_verbatim || line.contains("http://") || line.contains("https://") {
        return true;
    }
    if let Some(comment) = line.trim_start().strip_prefix("//") {
        return comment.trim_start_matches(['/', '!', ' ']).starts_with('|');
    }
    syntax
        .trailing_string
        .is_some_and(|text| !text.contains(' '))
}

/// Returns the name of the type or trait declared on this line if it has a banned suffix.
fn banned_name(line: &str) -> Option<&str> {
    let declared = line
        .trim_start()
        .trim_start_matches("pub(crate) ")
        .trim_start_matches("pub ");
    let (word, rest) = declared.split_once(' ')?;
    if !["struct", "enum", "trait", "type"].contains(&word) {
        return None;
    }
    let name = rest
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .next()?;
    BANNED_SUFFIXES
        .iter()
        .any(|ending| name.ends_with(ending))
        .then_some(name)
}

/// Finds Markdown links to files that do not exist.
fn broken_links(path: &str, text: &str) -> Vec<Violation> {
    let dir = Path::new(path).parent().unwrap_or(Path::new(""));
    let mut problems = Vec::new();
    for part in text.split("](").skip(1) {
        let Some(link) = part.split(')').next() else {
            continue;
        };
        let file = link.split('#').next().unwrap_or_default();
        let is_external = file.is_empty() || file.contains("://") || file.starts_with("mailto:");
        if !is_external && !root().join(dir).join(file).exists() {
            let description = format!("links to {link}, which does not exist");
            problems.push(Violation {
                path: path.to_owned(),
                rule: "links",
                message: description,
            });
        }
    }
    problems
}

/// Finds decision records that share a number, which happens when they are written concurrently.
fn duplicate_decision_numbers<'a>(paths: impl Iterator<Item = &'a str>) -> Vec<Violation> {
    let records = paths.filter_map(|path| path.strip_prefix("docs/decisions/"));
    let mut numbered: Vec<(&str, &str)> = records.filter_map(|name| name.split_once('-')).collect();
    numbered.sort_unstable();
    let pairs = numbered.windows(2).filter_map(|pair| match pair {
        [(one, _), (other, name)] if one == other => Some((*other, *name)),
        _ => None,
    });
    pairs
        .map(|(number, name)| Violation {
            path: format!("docs/decisions/{number}-{name}"),
            rule: "decision numbers",
            message: format!("another decision record also has number {number}"),
        })
        .collect()
}

/// Finds third-party dependencies that no decision record mentions.
fn undocumented_dependencies() -> Result<Vec<Violation>, String> {
    let manifest =
        fs::read_to_string(root().join("Cargo.toml")).map_err(|error| error.to_string())?;
    let dir = root().join("docs/decisions");
    let records: String = fs::read_dir(&dir)
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|entry| fs::read_to_string(entry.path()).ok())
        .collect();
    let section = manifest
        .split_once("[workspace.dependencies]")
        .map_or("", |(_, rest)| rest);
    let section = section
        .split_once("\n[")
        .map_or(section, |(section, _)| section);
    let undocumented = section
        .lines()
        .filter(|line| !line.contains("path ="))
        .filter_map(|line| line.split_once(" ="))
        .map(|(name, _)| name.trim().to_owned())
        .filter(|name| !records.contains(&format!("`{name}`")));
    Ok(undocumented
        .map(|name| Violation {
            path: "Cargo.toml".into(),
            rule: "dependencies",
            message: format!("`{name}` is not mentioned in docs/decisions"),
        })
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn violated_rules(text: &str) -> Vec<&'static str> {
        check_file("crates/x/src/a.rs", text)
            .iter()
            .map(|problem| problem.rule)
            .collect()
    }

    #[test]
    fn each_rule_reports_its_violation() {
        let nothing: [&str; 0] = [];
        assert_eq!(violated_rules("//! A file.\nfn a() {}\n"), nothing);
        assert_eq!(violated_rules("fn a() {}\n"), ["first line"]);
        assert_eq!(
            violated_rules(&format!("//! A.\n// {} later\n", UNFINISHED_MARKERS[0])),
            ["leftover"]
        );
        assert_eq!(
            violated_rules("//! A.\npub struct ReplicaManager;\n"),
            ["names"]
        );
        assert_eq!(
            violated_rules(&format!(
                "//! A.\n{}\n",
                "x".repeat(LINE_CHARACTERS_MAX + 1)
            )),
            ["line length"]
        );
        assert_eq!(
            violated_rules(&format!("//! A.\n{}", "x\n".repeat(600))),
            ["file size"]
        );
        let test = format!(
            "//! A.\n#[cfg(test)]\nmod tests {{\n{}}}\n",
            "    x();\n".repeat(700)
        );
        assert_eq!(violated_rules(&test), nothing);
    }

    #[test]
    fn only_unbreakable_lines_may_exceed_length_limit() {
        let word = "x".repeat(LINE_CHARACTERS_MAX);
        let is_rejected =
            |line: String| violated_rules(&format!("//! A.\n{line}\n")) == ["line length"];
        assert!(!is_rejected(word.clone()));
        assert!(!is_rejected(format!(r#"f(a, "{word}");"#)));
        assert!(!is_rejected(format!(r##"r#"["{word}"]"#,"##)));
        assert!(!is_rejected(format!("// See https://example.com/{word}")));
        assert!(!is_rejected(format!("/// | a | {word} |")));
        assert!(is_rejected(format!(r#"f("a {word}");"#)));
        assert!(is_rejected(format!(r#"f("a \"{word}\"");"#)));
        assert!(is_rejected(format!(r#"f("a", {word});"#)));
        assert!(is_rejected(format!(r#"// See "{word}""#)));
    }

    /// Returns whether `source` is too long once each `@` is replaced with a very long word.
    fn is_too_long(source: &str) -> bool {
        let source = source.replace('@', &"x".repeat(LINE_CHARACTERS_MAX));
        violated_rules(&format!("//! A.\n{source}\n")).contains(&"line length")
    }

    #[test]
    fn raw_and_byte_strings_may_exceed_length_limit() {
        assert!(!is_too_long("f(r\"a @\", b);"));
        assert!(!is_too_long("f(b\"a @\");"));
        assert!(!is_too_long("f(br#\"a \"b\"\nc @\nd @\"#);"));
        assert!(is_too_long("f(r#\"a\nb\"#);\ng(a, @);"));
        assert!(is_too_long("f(r\"a\\\");\ng(a, @);"));
        assert!(is_too_long("f(\"a number\", \"a b\", \"a @\");"));
        assert!(is_too_long("f(); // r\"\ng(a, @);"));
        assert!(is_too_long("f(r#type, b'\"', '\\\"', \"r\");\ng(a, @);"));
    }

    #[test]
    fn doc_code_blocks_may_exceed_length_limit() {
        assert!(!is_too_long("/// ```text\n/// a @\n/// ```"));
        assert!(!is_too_long("//! ```\n//! a @\n//! ```"));
        assert!(is_too_long("/// ```\n/// a\n/// ```\n/// a @"));
        assert!(is_too_long("/// ```\nfn f() {}\n/// a @"));
        assert!(is_too_long("// ```\n// a @\n// ```"));
    }

    #[test]
    fn long_line_in_multiline_string_is_allowed_only_if_unbreakable() {
        assert!(!is_too_long("f(\"a \\\n    @ \\\n    b\");"));
        assert!(!is_too_long("f(\"a \\\n    @\");"));
        assert!(is_too_long("f(\"a \\\n    @ b\\\n    c\");"));
        assert!(is_too_long("f(\"a \\\n    b\", @);"));
    }

    #[test]
    fn duplicate_decision_numbers_are_reported() {
        let count_duplicates =
            |paths: &[&str]| duplicate_decision_numbers(paths.iter().copied()).len();
        let (one, other) = ("docs/decisions/0001-a.md", "docs/decisions/0001-b.md");
        assert_eq!(
            count_duplicates(&[one, "docs/decisions/0002-b.md", "0001-c.md"]),
            0
        );
        assert_eq!(count_duplicates(&[one, other]), 1);
    }

    #[test]
    fn code_after_a_test_module_counts_towards_file_size() {
        for module in ["mod tests;", "mod tests {\n}"] {
            let text = format!("//! A.\n#[cfg(test)]\n{module}\n{}", "x\n".repeat(600));
            assert_eq!(violated_rules(&text), ["file size"]);
        }
    }

    #[test]
    fn every_core_crate_must_enable_the_purity_lints() {
        let core = "crates/broker/new-core/src/lib.rs";
        assert_eq!(check_file(core, "//! A.\n")[0].rule, "purity");
        assert_eq!(
            check_file(core, &format!("//! A.\n{PURITY_ATTRIBUTE}\n")),
            []
        );
        assert_eq!(check_file("crates/node/src/lib.rs", "//! A.\n"), []);
    }
}
