//! Runs named steps, and prints the result and duration of each.

use std::process::{Command, Stdio};
use std::time::Instant;

use crate::report::{CheckStatus, Outcome, Tally};

/// The outcomes of the steps run so far.
#[derive(Default)]
pub struct Steps {
    tallies: Vec<Tally>,
}

impl Steps {
    /// Runs one step and prints its result.
    pub fn step(&mut self, name: &str, run: impl FnOnce() -> Result<(), String>) {
        let started = Instant::now();
        let outcome = Outcome::of(name, run());
        self.record(outcome, Some(started));
    }

    /// Records and prints the outcomes of checks that have already run.
    pub fn extend(&mut self, outcomes: Vec<Outcome>) {
        for outcome in outcomes {
            self.record(outcome, None);
        }
    }

    /// Records and prints the result of a program that ran the checks in `tally`.
    pub fn add_program(
        &mut self,
        name: &str,
        started: Instant,
        result: Result<(), String>,
        mut tally: Tally,
    ) {
        // A program can fail before it reports a failed check.
        tally.failed = tally.failed.max(result.is_err().into());
        print_outcome(&Outcome::of(name, result), Some(started));
        self.tallies.push(tally);
    }

    fn record(&mut self, outcome: Outcome, started: Option<Instant>) {
        print_outcome(&outcome, started);
        self.tallies.push(Tally::of(&[outcome]));
    }

    /// Returns the totals over all steps and programs.
    pub fn tally(&self) -> Tally {
        self.tallies.iter().copied().sum()
    }

    /// Prints the totals. Fails if any step or test failed.
    pub fn result(&self) -> Result<(), String> {
        let tally = self.tally();
        println!("{tally}");
        if tally.failed == 0 {
            Ok(())
        } else {
            Err(String::new())
        }
    }
}

fn print_outcome(outcome: &Outcome, started: Option<Instant>) {
    let time = started.map_or(String::new(), |at| {
        format!(" ({:.1} s)", at.elapsed().as_secs_f64())
    });
    match &outcome.status {
        CheckStatus::Passed => println!("PASS {}{time}", outcome.name),
        CheckStatus::Failed(reason) => {
            println!("FAIL {}{time}\n{}", outcome.name, indented(reason))
        }
        CheckStatus::Skipped(reason) => println!("SKIP {}: {reason}", outcome.name),
    }
}

fn indented(text: &str) -> String {
    text.lines()
        .map(|line| format!("    {line}\n"))
        .collect::<String>()
        .trim_end()
        .to_owned()
}

/// Runs Cargo in the workspace and returns its stdout.
pub fn cargo(arguments: &[&str]) -> Result<String, String> {
    cargo_with(arguments, &[])
}

/// Like [`cargo`], with additional environment variables.
pub fn cargo_with(arguments: &[&str], variables: &[(&str, &str)]) -> Result<String, String> {
    stdout_of(
        crate::build::cargo()
            .envs(variables.iter().copied())
            .args(arguments),
    )
}

/// Runs a command and returns its stdout, or the end of its output if it fails.
pub fn stdout_of(command: &mut Command) -> Result<String, String> {
    let output = command.stdin(Stdio::null()).output();
    let program = command.get_program().display();
    let output = output.map_err(|error| format!("cannot run {program}: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(text);
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    Err(summarize_failure(&text, &errors))
}

/// Returns the last lines of both streams, because tests report on stdout and the compiler on
/// stderr.
fn summarize_failure(stdout: &str, stderr: &str) -> String {
    [stdout, stderr]
        .map(last_lines)
        .join("\n")
        .trim()
        .to_owned()
}

/// Returns as much of the end of a program's output as fits into a failure report. Passed checks
/// are omitted, so that they do not displace the reason.
pub fn last_lines(output: &str) -> String {
    let is_pass = |line: &str| line.starts_with("PASS ") || line.ends_with("... ok");
    let lines: Vec<&str> = output.lines().filter(|it| !is_pass(it)).collect();
    lines[lines.len().saturating_sub(150)..].join("\n")
}

/// Runs `git` in the workspace and returns its stdout.
pub fn git(arguments: &[&str]) -> Result<String, String> {
    stdout_of(crate::build::command("git").args(arguments))
}

/// Returns the files that Git does not ignore, relative to the workspace.
pub fn source_files() -> Result<Vec<String>, String> {
    let listed = git(&[
        "ls-files",
        "-z",
        "--cached",
        "--others",
        "--exclude-standard",
    ])?;
    let existing = listed
        .split('\0')
        .filter(|path| crate::root().join(path).is_file());
    Ok(existing.map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn program_that_crashes_without_a_summary_is_a_failure() {
        let mut steps = Steps::default();
        steps.add_program("a", Instant::now(), Err("killed".into()), Tally::default());
        assert!(steps.result().is_err());
    }

    #[test]
    fn reason_of_early_failure_is_reported() {
        let output = format!("FAIL a\n    reason\n{}", "PASS b\n".repeat(500));
        assert_eq!(last_lines(&output), "FAIL a\n    reason");
    }

    #[test]
    fn failed_git_command_is_an_error() {
        assert!(git(&["rev-parse", "--verify", "no-such-revision"]).is_err());
    }

    #[test]
    fn failure_summary_keeps_test_name_after_long_build() {
        let summary = summarize_failure("test a::b ... FAILED\n", &"Compiling\n".repeat(200));
        assert!(summary.contains("a::b"), "{summary}");
    }
}
