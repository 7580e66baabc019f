//! Runs the manual's examples exactly as written. `docs/development.md` describes their syntax.

mod compare;
mod fixture;
mod page;

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::harness::brokers::Kind;
use crate::harness::cluster::until;
use crate::report::Outcome;
use crate::suites::procedures;
use crate::{Failure, root};
use fixture::Fixture;
use page::{Action, ExpectedOutput, Step};

/// Timeout for the cluster to reach the state that a page shows.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Shorter timeout for updating the pages, when differences are expected.
const UPDATE_TIMEOUT: Duration = Duration::from_secs(5);

/// Read-only commands, which are retried until their output matches the page.
const READ_ONLY_COMMANDS: [&str; 9] = [
    "cluster describe",
    "cluster health",
    "topic describe",
    "topic list",
    "group describe",
    "config describe",
    "explain ",
    "--dry-run",
    "--list",
];

/// Selects the examples to run.
#[derive(Clone, Default, Debug)]
pub struct Options {
    /// Also runs the examples that need Kafka.
    pub with_kafka: bool,
    /// Rewrites the pages with the actual output.
    pub update: bool,
    /// Runs only pages whose names contain one of these words, or all pages if empty.
    pub pages: Vec<String>,
}

impl Options {
    /// Reads `MANUAL_WITH_KAFKA` and `UPDATE_GOLDEN`.
    #[must_use]
    pub fn from_environment() -> Self {
        let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        Self {
            with_kafka: is_set("MANUAL_WITH_KAFKA"),
            update: is_set("UPDATE_GOLDEN"),
            pages: Vec::new(),
        }
    }
}

/// Runs the examples and returns one outcome per page.
// RENAME local left skipped
pub fn check(kind: &Kind, choice: &Options) -> Result<Vec<Outcome>, Failure> {
    let mut outcomes = vec![Outcome::of(
        "manual: a wrong example is found",
        finds_mistakes(kind),
    )];
    for path in pages()? {
        let name = path.strip_prefix(root()).unwrap_or(&path);
        let name = name.display().to_string();
        if !choice.pages.is_empty() && !choice.pages.iter().any(|word| name.contains(word)) {
            continue;
        }
        let text = std::fs::read_to_string(&path).map_err(|error| format!("{name}: {error}"))?;
        let ran = run(kind, &name, &text, choice);
        let left = ran.as_ref().map_or(0, |ran| ran.skipped);
        let result =
            ran.and_then(|ran| update_or_report(&path, &name, &text, ran.mistakes, choice));
        let what = match left {
            0 => format!("manual: {name}"),
            left => format!("manual: {name}, except {left} examples that need Kafka"),
        };
        outcomes.push(Outcome::of(what, result));
    }
    Ok(outcomes)
}

/// Writes the actual output into the page if requested, and fails on the remaining mistakes.
// RENAME local left remaining
fn update_or_report(
    path: &Path,
    name: &str,
    text: &str,
    mistakes: Vec<Mistake>,
    choice: &Options,
) -> Result<(), Failure> {
    let is_written = |mistake: &Mistake| choice.update && mistake.mismatch.is_some();
    let (written, left): (Vec<_>, Vec<_>) = mistakes.into_iter().partition(is_written);
    if !written.is_empty() {
        std::fs::write(path, with_actual_output(text, &written))
            .map_err(|error| format!("{name}: {error}"))?;
    }
    let lines = left
        .iter()
        .map(|mistake| format!("{name}:{}: {}", mistake.line, mistake.reason));
    match left[..] {
        [] => Ok(()),
        _ => Err(lines.collect::<Vec<_>>().join("\n")),
    }
}

/// Returns the README, the changelog and the pages of the manual.
fn pages() -> Result<Vec<PathBuf>, Failure> {
    let docs = root().join("docs");
    let found = std::fs::read_dir(&docs).map_err(|error| format!("{}: {error}", docs.display()))?;
    let mut pages: Vec<PathBuf> = found.flatten().map(|entry| entry.path()).collect();
    pages.retain(|path| path.extension().is_some_and(|extension| extension == "md"));
    // The `procedures` suite tests that page on dedicated clusters.
    pages.retain(|path| !path.ends_with(procedures::PAGE));
    pages.sort();
    pages.insert(0, root().join("CHANGELOG.md"));
    pages.insert(0, root().join("README.md"));
    Ok(pages)
}

/// An error in an example.
#[derive(Debug)]
// RENAME Mistake ExampleError
struct Mistake {
    line: usize,
    reason: String,
    /// The expected and the actual output, if they differ.
    mismatch: Option<(ExpectedOutput, String)>,
}

impl Mistake {
    fn new(line: usize, why: String) -> Self {
        Self {
            line,
            reason: why,
            mismatch: None,
        }
    }
}

/// The result of running a page.
#[derive(Debug)]
struct PageResult {
    mistakes: Vec<Mistake>,
    /// Number of examples that were skipped because they need Java.
    skipped: usize,
}

/// Runs all examples of a page, continuing after mistakes.
// RENAME local what action
fn run(kind: &Kind, name: &str, text: &str, choice: &Options) -> Result<PageResult, Failure> {
    let mut fixture = Fixture::new(kind, &name.replace(['/', '.'], "-"))?;
    if choice.with_kafka {
        fixture.add_scripts()?;
    }
    let mut ran = PageResult {
        mistakes: unknown_metrics(text)?,
        skipped: 0,
    };
    let mut is_without_cluster = false;
    for Step { line, action: what } in page::steps(text) {
        let failed = |why| Mistake::new(line, why);
        let result = match what {
            Action::Cluster(which) if choice.with_kafka => {
                fixture.start_kafka(&which).map_err(failed)
            }
            Action::Cluster(_) => {
                is_without_cluster = true;
                Ok(())
            }
            Action::Prepare(_) | Action::File { .. } if is_without_cluster => Ok(()),
            Action::Run { commands, .. }
                if is_without_cluster
                    || !choice.with_kafka && commands.iter().any(|it| page::needs_java(it)) =>
            {
                ran.skipped += 1;
                let mut ours = commands
                    .iter()
                    .filter_map(|command| page::highwater_invocation(command));
                ours.try_for_each(|command| fixture.exists(command).map_err(failed))
            }
            Action::Run {
                commands,
                code,
                shown,
            } => run_example(&mut fixture, &commands, code, shown, choice.update),
            Action::Prepare(commands) => commands
                .iter()
                .try_for_each(|command| expect_exit_code(&mut fixture, command, 0))
                .map_err(failed),
            Action::Exists(command) => fixture.exists(&command).map_err(failed),
            Action::File { name, text } => fixture.write(&name, &text).map_err(failed),
            Action::Mistake(why) => Err(failed(why)),
        };
        let mistake = result.err().map(|mistake| Mistake { line, ..mistake });
        ran.mistakes.extend(mistake);
    }
    Ok(ran)
}

/// Returns a mistake for each metric name or prefix that is not in `docs/METRICS.md`.
fn unknown_metrics(page: &str) -> Result<Vec<Mistake>, Failure> {
    let reference = root().join("docs/METRICS.md");
    let known = std::fs::read_to_string(&reference)
        .map_err(|error| format!("{}: {error}", reference.display()))?;
    let metrics = page::metrics(page).into_iter();
    let unknown = metrics.filter(|(_, name)| !known.contains(name));
    let mistake = |(line, name)| Mistake::new(line, format!("there is no metric {name}"));
    Ok(unknown.map(mistake).collect())
}

/// Runs a code block and compares the output of its last command.
fn run_example(
    fixture: &mut Fixture,
    commands: &[String],
    code: i32,
    shown: Option<ExpectedOutput>,
    update: bool,
) -> Result<(), Mistake> {
    let failed = |why| Mistake::new(0, why);
    let Some((last, before)) = commands.split_last() else {
        return Ok(());
    };
    for command in before {
        expect_exit_code(fixture, command, 0).map_err(failed)?;
    }
    let Some(shown) = shown else {
        return expect_exit_code(fixture, last, code)
            .map(drop)
            .map_err(failed);
    };
    let mut printed = None;
    let limit = if update { UPDATE_TIMEOUT } else { TIMEOUT };
    let mut look = || {
        printed = None;
        let output = fixture.run(last)?;
        if output.code != Some(code) {
            return Err(format!("unexpected result: {}", output.failure_message()));
        }
        let text = fixture.delocalize(&output.all());
        let difference = compare::difference(&shown.text, &text);
        printed = Some(text);
        match difference {
            Some((shown, printed)) => Err(format!("\n  shown:   {shown}\n  printed: {printed}")),
            None => Ok(Some(())),
        }
    };
    let alike = match is_read_only(last) {
        true => until(limit, &format!("`{last}` prints what is shown"), look),
        false => look().map(drop).map_err(|why| format!("`{last}`: {why}")),
    };
    alike.map_err(|why| Mistake {
        mismatch: printed.map(|printed| (shown, printed)),
        ..failed(why)
    })
}

fn is_read_only(command: &str) -> bool {
    READ_ONLY_COMMANDS
        .iter()
        .any(|words| command.contains(words))
}

/// Runs a command that must exit with `code`. Read-only commands are retried.
fn expect_exit_code(fixture: &mut Fixture, command: &str, code: i32) -> Result<(), Failure> {
    let mut run = || {
        let output = fixture.run(command)?;
        match output.code == Some(code) {
            true => Ok(Some(())),
            false => Err(output.failure_message()),
        }
    };
    match is_read_only(command) {
        true => until(TIMEOUT, &format!("`{command}` exits with {code}"), run),
        false => run().map(drop).map_err(|why| format!("`{command}`: {why}")),
    }
}

/// Returns the page with its expected output replaced by the actual output.
fn with_actual_output(page: &str, mistakes: &[Mistake]) -> String {
    let mut lines: Vec<String> = page.lines().map(str::to_owned).collect();
    // Replace from the bottom up, so that earlier line numbers stay valid.
    let mut blocks: Vec<&(ExpectedOutput, String)> = mistakes
        .iter()
        .filter_map(|it| it.mismatch.as_ref())
        .collect();
    blocks.sort_by_key(|(shown, _)| std::cmp::Reverse(shown.lines.start));
    for (shown, printed) in blocks {
        let indent = " ".repeat(shown.indent);
        let printed = compare::shortened(&shown.text, printed);
        let printed = printed
            .lines()
            .map(|line| format!("{indent}{line}").trim_end().to_owned());
        lines.splice(shown.lines.clone(), printed);
    }
    lines.join("\n") + "\n"
}

/// A page with known mistakes on lines 2, 9 and 13.
// RENAME WRONG PAGE_WITH_MISTAKES
const WRONG: &str = "```sh\nhighwater topic create orders --partitions 2\nseq 3 | highwater \
                     produce orders\nhighwater consume orders --from-beginning --exit-at-end | wc \
                     -l\n```\n```text\n4\n```\nSee `highwater topic describe --healthy`.\n\n<!-- \
                     exit code: 3 -->\n```sh\nhighwater topic delete orders\n```\n";

/// Checks that the runner detects wrong output, an unknown option and a wrong exit code.
// RENAME finds_mistakes check_mistakes_are_detected
fn finds_mistakes(kind: &Kind) -> Result<(), Failure> {
    let mistakes = run(kind, "wrong", WRONG, &Options::default())?.mistakes;
    let lines: Vec<usize> = mistakes.iter().map(|mistake| mistake.line).collect();
    match lines[..] {
        [2, 13, 9] => Ok(()),
        _ => Err(format!("unexpected mistakes: {mistakes:?}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn update_replaces_only_expected_output() {
        let page = "a\n```sh\nhighwater x\n```\n  ```text\n  old\n  ```\nb\n";
        let steps = page::steps(page);
        let Action::Run { shown, .. } = &steps[0].action else {
            panic!("{steps:?}");
        };
        let shown = shown.clone().expect("a shown output");
        let mistake = Mistake {
            mismatch: Some((shown, "NEW  \n\n more\n".to_owned())),
            ..Mistake::new(2, String::new())
        };
        assert_eq!(
            with_actual_output(page, &[mistake]),
            "a\n```sh\nhighwater x\n```\n  ```text\n  NEW\n\n   more\n  ```\nb\n"
        );
    }
}
// RENAME all choice options
// RENAME all ran page_result
// RENAME all what description
// RENAME all found entries
// RENAME all known documented
// RENAME all which cluster_kind
// RENAME all shown expected
// RENAME all look compare_output
// RENAME all alike result
// RENAME all limit timeout
// RENAME all why reason
