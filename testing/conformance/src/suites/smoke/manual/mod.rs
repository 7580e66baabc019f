//! Runs the manual's examples exactly as written. `docs/development.md` describes their syntax.

mod compare;
mod fixture;
mod page;

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::harness::brokers::BrokerKind;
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
const READ_ONLY_COMMANDS: [&str; 10] = [
    "cluster describe",
    "cluster health",
    "topic describe",
    "topic list",
    "group describe",
    "group list",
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
pub fn check(kind: &BrokerKind, options: &Options) -> Result<Vec<Outcome>, Failure> {
    let mut outcomes = vec![Outcome::of(
        "manual: a wrong example is found",
        check_mistakes_are_detected(kind),
    )];
    for path in pages()? {
        let name = path.strip_prefix(root()).unwrap_or(&path);
        let name = name.display().to_string();
        if !options.pages.is_empty() && !options.pages.iter().any(|word| name.contains(word)) {
            continue;
        }
        let text = std::fs::read_to_string(&path).map_err(|error| format!("{name}: {error}"))?;
        let page_result = run(kind, &name, &text, options);
        let skipped = page_result
            .as_ref()
            .map_or(0, |page_result| page_result.skipped);
        let result = page_result.and_then(|page_result| {
            update_or_report(&path, &name, &text, page_result.example_errors, options)
        });
        let description = match skipped {
            0 => format!("manual: {name}"),
            skipped => format!("manual: {name}, except {skipped} examples that need Kafka"),
        };
        outcomes.push(Outcome::of(description, result));
    }
    Ok(outcomes)
}

/// Writes the actual output into the page if requested, and fails on the remaining errors.
fn update_or_report(
    path: &Path,
    name: &str,
    text: &str,
    mistakes: Vec<ExampleError>,
    options: &Options,
) -> Result<(), Failure> {
    let is_written = |mistake: &ExampleError| options.update && mistake.mismatch.is_some();
    let (written, remaining): (Vec<_>, Vec<_>) = mistakes.into_iter().partition(is_written);
    if !written.is_empty() {
        std::fs::write(path, with_actual_output(text, &written))
            .map_err(|error| format!("{name}: {error}"))?;
    }
    let lines = remaining
        .iter()
        .map(|mistake| format!("{name}:{}: {}", mistake.line, mistake.reason));
    match remaining[..] {
        [] => Ok(()),
        _ => Err(lines.collect::<Vec<_>>().join("\n")),
    }
}

/// Returns the README, the changelog and the pages of the manual.
fn pages() -> Result<Vec<PathBuf>, Failure> {
    let docs = root().join("docs");
    let entries =
        std::fs::read_dir(&docs).map_err(|error| format!("{}: {error}", docs.display()))?;
    let mut pages: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    pages.retain(|path| path.extension().is_some_and(|extension| extension == "md"));
    // The `procedures` suite tests that page on dedicated clusters.
    pages.retain(|path| !path.ends_with(procedures::PAGE));
    pages.sort();
    pages.insert(0, root().join("CHANGELOG.md"));
    pages.insert(0, root().join("README.md"));
    Ok(pages)
}

#[derive(Debug)]
struct ExampleError {
    line: usize,
    reason: String,
    /// The expected and the actual output, if they differ.
    mismatch: Option<(ExpectedOutput, String)>,
}

impl ExampleError {
    fn new(line: usize, reason: String) -> Self {
        Self {
            line,
            reason,
            mismatch: None,
        }
    }
}

#[derive(Debug)]
struct PageResult {
    example_errors: Vec<ExampleError>,
    /// Number of examples that were skipped because they need Java.
    skipped: usize,
}

/// Runs all examples of a page, continuing after errors.
fn run(
    kind: &BrokerKind,
    name: &str,
    text: &str,
    options: &Options,
) -> Result<PageResult, Failure> {
    let mut fixture = Fixture::new(kind, &name.replace(['/', '.'], "-"))?;
    if options.with_kafka {
        fixture.add_scripts()?;
    }
    let mut page_result = PageResult {
        example_errors: unknown_metrics(text)?,
        skipped: 0,
    };
    let mut is_without_cluster = false;
    for Step { line, action } in page::parse_steps(text) {
        let failed = |reason| ExampleError::new(line, reason);
        let result = match action {
            Action::Cluster(cluster_kind) if options.with_kafka => {
                fixture.start_kafka(&cluster_kind).map_err(failed)
            }
            Action::Cluster(_) => {
                is_without_cluster = true;
                Ok(())
            }
            Action::Prepare(_) | Action::File { .. } if is_without_cluster => Ok(()),
            Action::Run { commands, .. }
                if is_without_cluster
                    || !options.with_kafka && commands.iter().any(|it| page::needs_java(it)) =>
            {
                page_result.skipped += 1;
                let mut ours = commands
                    .iter()
                    .filter_map(|command| page::highwater_invocation(command));
                ours.try_for_each(|command| fixture.check_command_exists(command).map_err(failed))
            }
            Action::Run {
                commands,
                code,
                expected_output: shown,
            } => run_example(&mut fixture, &commands, code, shown, options.update),
            Action::Prepare(commands) => commands
                .iter()
                .try_for_each(|command| expect_exit_code(&mut fixture, command, 0))
                .map_err(failed),
            Action::Exists(command) => fixture.check_command_exists(&command).map_err(failed),
            Action::File { name, text } => fixture.write(&name, &text).map_err(failed),
            Action::Mistake(reason) => Err(failed(reason)),
        };
        let mistake = result.err().map(|mistake| ExampleError { line, ..mistake });
        page_result.example_errors.extend(mistake);
    }
    Ok(page_result)
}

/// Returns an error for each metric name or prefix that is not in `docs/METRICS.md`.
fn unknown_metrics(page: &str) -> Result<Vec<ExampleError>, Failure> {
    let reference = root().join("docs/METRICS.md");
    let documented = std::fs::read_to_string(&reference)
        .map_err(|error| format!("{}: {error}", reference.display()))?;
    let metrics = page::metrics(page).into_iter();
    let unknown = metrics.filter(|(_, name)| !documented.contains(name));
    let mistake = |(line, name)| ExampleError::new(line, format!("there is no metric {name}"));
    Ok(unknown.map(mistake).collect())
}

/// Runs a code block and compares the output of its last command.
fn run_example(
    fixture: &mut Fixture,
    commands: &[String],
    code: i32,
    expected: Option<ExpectedOutput>,
    update: bool,
) -> Result<(), ExampleError> {
    let failed = |reason| ExampleError::new(0, reason);
    let Some((last, before)) = commands.split_last() else {
        return Ok(());
    };
    for command in before {
        expect_exit_code(fixture, command, 0).map_err(failed)?;
    }
    let Some(expected) = expected else {
        return expect_exit_code(fixture, last, code)
            .map(drop)
            .map_err(failed);
    };
    let mut printed = None;
    let timeout = if update { UPDATE_TIMEOUT } else { TIMEOUT };
    let mut compare_output = || {
        printed = None;
        let output = fixture.run(last)?;
        if output.code != Some(code) {
            return Err(format!("unexpected result: {}", output.failure_message()));
        }
        let text = fixture.delocalize(&output.combined_text());
        let difference = compare::difference(&expected.text, &text);
        printed = Some(text);
        match difference {
            Some((expected, printed)) => {
                Err(format!("\n  shown:   {expected}\n  printed: {printed}"))
            }
            None => Ok(Some(())),
        }
    };
    let result = match is_read_only(last) {
        true => until(
            timeout,
            &format!("`{last}` prints what is shown"),
            compare_output,
        ),
        false => compare_output()
            .map(drop)
            .map_err(|reason| format!("`{last}`: {reason}")),
    };
    result.map_err(|reason| ExampleError {
        mismatch: printed.map(|printed| (expected, printed)),
        ..failed(reason)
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
        false => run()
            .map(drop)
            .map_err(|reason| format!("`{command}`: {reason}")),
    }
}

/// Returns the page with its expected output replaced by the actual output.
fn with_actual_output(page: &str, mistakes: &[ExampleError]) -> String {
    let mut lines: Vec<String> = page.lines().map(str::to_owned).collect();
    // Replace from the bottom up, so that earlier line numbers stay valid.
    let mut blocks: Vec<&(ExpectedOutput, String)> = mistakes
        .iter()
        .filter_map(|it| it.mismatch.as_ref())
        .collect();
    blocks.sort_by_key(|(expected, _)| std::cmp::Reverse(expected.lines.start));
    for (expected, printed) in blocks {
        let indent = " ".repeat(expected.indent);
        let printed = compare::abbreviate_like(&expected.text, printed);
        let printed = printed
            .lines()
            .map(|line| format!("{indent}{line}").trim_end().to_owned());
        lines.splice(expected.lines.clone(), printed);
    }
    lines.join("\n") + "\n"
}

/// A page with known mistakes on lines 2, 9 and 13.
const PAGE_WITH_MISTAKES: &str = "```sh\nhighwater topic create orders --partitions 2\n\
     seq 3 | highwater produce orders\n\
     highwater consume orders --from-beginning --exit-at-end | wc -l\n```\n```text\n4\n```\n\
     See `highwater topic describe --healthy`.\n\n<!-- exit code: 3 -->\n```sh\n\
     highwater topic delete orders\n```\n";

/// Checks that the runner detects wrong output, an unknown option and a wrong exit code.
fn check_mistakes_are_detected(kind: &BrokerKind) -> Result<(), Failure> {
    let mistakes = run(kind, "wrong", PAGE_WITH_MISTAKES, &Options::default())?.example_errors;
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
        let steps = page::parse_steps(page);
        let Action::Run {
            expected_output: shown,
            ..
        } = &steps[0].action
        else {
            panic!("{steps:?}");
        };
        let expected = shown.clone().expect("a shown output");
        let mistake = ExampleError {
            mismatch: Some((expected, "NEW  \n\n more\n".to_owned())),
            ..ExampleError::new(2, String::new())
        };
        assert_eq!(
            with_actual_output(page, &[mistake]),
            "a\n```sh\nhighwater x\n```\n  ```text\n  NEW\n\n   more\n  ```\nb\n"
        );
    }
}
