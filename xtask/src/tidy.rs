//! Style checks that the compiler does not cover: size limits, module comments, type names, markers
//! of unfinished work, purity of the core crates, undocumented dependencies and broken links.

mod line_scanner;

use std::fs;
use std::path::Path;

use devtools::root;
use devtools::steps::git;

use crate::codegen;
use line_scanner::{LineScanner, LineSyntax};

const FILE_LINES_MAX: usize = 600;
const FUNCTION_LINES_MAX: usize = 70;
/// Maximum line length for code and comments. See [`is_unbreakable`] for the exceptions.
const LINE_CHARACTERS_MAX: usize = 100;

/// Exemptions from the rules, as (path, rule, reason). Do not add to this list.
const EXEMPTIONS: [(&str, &str, &str); 0] = [];

const BANNED_SUFFIXES: [&str; 7] = [
    "Manager", "Util", "Utils", "Helper", "Common", "Impl", "Base",
];

/// Crates that must be deterministic and free of I/O.
const PURE_CRATES: [&str; 21] = [
    "types",
    "lag-core",
    "timeline-core",
    "codec",
    "records",
    "protocol",
    "metadata",
    "remote-format",
    "log-state",
    "settings",
    "replica-core",
    "quorum-core",
    "controller-core",
    "coordinator-core",
    "assignor-core",
    "group-core",
    "share-core",
    "tier-core",
    "transaction-core",
    "authorizer-core",
    "quota-core",
];

/// Names that pure crates must not use: clocks, threads, files, sockets, the process environment,
/// and collections whose iteration order varies between runs.
const IMPURE_NAMES: [&str; 10] = [
    "std::fs",
    "std::net",
    "std::thread",
    "std::env",
    "std::time::Instant",
    "SystemTime",
    "HashMap",
    "HashSet",
    "tokio",
    "async fn",
];

/// Markers of unfinished work. Each is split in two so that this file passes the check.
const UNFINISHED_MARKERS: [&str; 6] = [
    concat!("FIX", "ME"),
    concat!("TO", "DO"),
    concat!("XX", "X"),
    concat!("todo", "!("),
    concat!("unimplemented", "!("),
    // An ignored test must state what it needs, so that `verify` can run it.
    concat!("#[ig", "nore]"),
];

#[derive(Clone, PartialEq, Eq, Debug)]
struct Violation {
    path: String,
    rule: &'static str,
    message: String,
}

/// Checks all files that git does not ignore.
pub(crate) fn check() -> Result<(), String> {
    let listed = git(&["ls-files", "--cached", "--others", "--exclude-standard"])?;
    let mut problems = Vec::new();
    for path in listed.lines().filter(|path| root().join(path).is_file()) {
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
    problems.extend(duplicate_decision_numbers(listed.lines()));
    problems.extend(undocumented_dependencies()?);
    problems.retain(|problem| {
        !EXEMPTIONS
            .iter()
            .any(|(path, rule, _)| *path == problem.path && *rule == problem.rule)
    });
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

/// Returns whether the file is non-test code of a pure crate.
fn is_pure(path: &str) -> bool {
    let rest = path
        .strip_prefix("crates/")
        .and_then(|rest| rest.split_once("/src/"));
    rest.is_some_and(|(directory, file)| {
        let package = directory.rsplit('/').next().unwrap_or(directory);
        PURE_CRATES.contains(&package) && !file.contains("tests/") && !file.ends_with("tests.rs")
    })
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
    if is_pure(path) {
        let code = text.lines().take_while(|line| *line != "#[cfg(test)]");
        for (number, line) in (1..)
            .zip(code)
            .filter(|(_, line)| !line.trim_start().starts_with("//"))
        {
            if let Some(word) = IMPURE_NAMES.iter().find(|word| line.contains(*word)) {
                problems.push(problem("purity", format!("line {number} has {word}")));
            }
        }
    }
    if is_generated(path) || path.contains("/tests/") || path.ends_with("tests.rs") {
        return problems;
    }
    problems.extend(check_sizes(path, text));
    problems
}

/// Checks the length of a file and of its functions, excluding the test module.
fn check_sizes(path: &str, text: &str) -> Vec<Violation> {
    let violation = |rule, message| Violation {
        path: path.to_owned(),
        rule,
        message,
    };
    let mut violations = Vec::new();
    let code: Vec<&str> = text
        .lines()
        .take_while(|line| *line != "#[cfg(test)]")
        .collect();
    if code.len() > FILE_LINES_MAX {
        let message = format!("{} lines, the limit is {FILE_LINES_MAX}", code.len());
        violations.push(violation("file size", message));
    }
    for (name, lines) in function_lengths(&code) {
        if lines > FUNCTION_LINES_MAX {
            let message = format!("{name} has {lines} lines, the limit is {FUNCTION_LINES_MAX}");
            violations.push(violation("function size", message));
        }
    }
    violations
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

/// Returns the name and line count of each function. Relies on rustfmt: a body ends at the first
/// closing brace with the same indentation as the signature.
fn function_lengths<'a>(code: &[&'a str]) -> Vec<(&'a str, usize)> {
    let mut lengths = Vec::new();
    for (at, line) in code.iter().enumerate() {
        let indent = line.len() - line.trim_start().len();
        let declared = line.trim_start();
        let is_function = [
            "fn ",
            "pub fn ",
            "pub(crate) fn ",
            "pub(super) fn ",
            "async fn ",
            "pub async fn ",
            "const fn ",
            "pub const fn ",
        ]
        .iter()
        .any(|start| declared.starts_with(start));
        if !is_function {
            continue;
        }
        let end = format!("{}}}", " ".repeat(indent));
        let length = code
            .get(at..)
            .and_then(|rest| rest.iter().position(|line| *line == end));
        let name = declared
            .split_once("fn ")
            .map_or(declared, |(_, rest)| rest);
        let name = name.split(['(', '<']).next().unwrap_or(name);
        // A single-line function or a declaration has no closing brace on a line of its own.
        let one_line = line.ends_with('}') || line.ends_with(';');
        if let (Some(length), false) = (length, one_line) {
            lengths.push((name, length + 1));
        }
    }
    lengths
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
        let long = format!("//! A.\nfn long() {{\n{}}}\n", "    x();\n".repeat(70));
        assert_eq!(violated_rules(&long), ["function size"]);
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
    fn purity_rule_applies_only_to_non_test_code_of_pure_crates() {
        let text =
            "//! A.\n// No HashMap here.\nuse std::time::Instant;\n#[cfg(test)]\nuse std::fs;\n";
        let rules = |path| {
            check_file(path, text)
                .iter()
                .map(|p| p.rule)
                .collect::<Vec<_>>()
        };
        assert_eq!(rules("crates/broker/group-core/src/a.rs"), ["purity"]);
        assert_eq!(rules("crates/broker/group-core/tests/a.rs"), [""; 0]);
        assert_eq!(rules("crates/runtime/environment-os/src/a.rs"), [""; 0]);
    }

    #[test]
    fn method_length_ends_at_matching_brace() {
        let code = [
            "impl A {",
            "    fn b(&self) {",
            "        if c {",
            "        }",
            "    }",
            "",
            "    fn d() {}",
            "}",
        ];
        assert_eq!(function_lengths(&code), [("b", 4)]);
    }
}
