//! Runs named steps, and prints the result and duration of each.

use std::process::{Command, Stdio};
use std::time::Instant;

use crate::report::{CheckStatus, Outcome, Tally};

/// The outcomes of the steps run so far.
#[derive(Default)]
pub struct Steps {
    outcomes: Vec<Outcome>,
    child_totals: Tally,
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

    /// Adds the totals that a child program reported.
    pub fn add_tally(&mut self, tally: Tally) {
        self.child_totals.passed += tally.passed;
        self.child_totals.failed += tally.failed;
        self.child_totals.skipped += tally.skipped;
    }

    fn record(&mut self, outcome: Outcome, started: Option<Instant>) {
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
        self.outcomes.push(outcome);
    }

    /// Returns the totals over all steps and child programs.
    pub fn tally(&self) -> Tally {
        let direct = Tally::of(&self.outcomes);
        Tally {
            passed: direct.passed + self.child_totals.passed,
            failed: direct.failed + self.child_totals.failed,
            skipped: direct.skipped + self.child_totals.skipped,
        }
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
    let output = crate::build::cargo()
        .envs(variables.iter().copied())
        .args(arguments)
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("cargo: {error}"))?;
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
    let tails = [stdout, stderr].map(|text| {
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(80)..].join("\n")
    });
    tails.join("\n").trim().to_owned()
}

/// Runs `git` in the workspace and returns its stdout.
pub fn git(arguments: &[&str]) -> Result<String, String> {
    let output = Command::new("git")
        .current_dir(crate::root())
        .args(arguments)
        .output();
    let output = output.map_err(|error| format!("git: {error}"))?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_summary_keeps_test_name_after_long_build() {
        let summary = summarize_failure("test a::b ... FAILED\n", &"Compiling\n".repeat(200));
        assert!(summary.contains("a::b"), "{summary}");
    }
}
