//! A list of steps, each of which passes, fails or is skipped, and is timed.

use std::process::{Command, Stdio};
use std::time::Instant;

use crate::report::{Ending, Outcome, Tally};

/// What was done so far.
#[derive(Default)]
pub struct Steps {
    outcomes: Vec<Outcome>,
    /// Tests that were counted by somebody else.
    counted: Tally,
}

impl Steps {
    /// Makes one step, and says how it ended.
    pub fn step(&mut self, name: &str, run: impl FnOnce() -> Result<(), String>) {
        let begun = Instant::now();
        let outcome = Outcome::of(name, run());
        self.say(outcome, Some(begun));
    }

    /// Takes over outcomes of checks.
    pub fn extend(&mut self, outcomes: Vec<Outcome>) {
        for outcome in outcomes {
            self.say(outcome, None);
        }
    }

    /// Adds tests that a program counted.
    pub fn count(&mut self, tally: Tally) {
        self.counted.passed += tally.passed;
        self.counted.failed += tally.failed;
        self.counted.skipped += tally.skipped;
    }

    fn say(&mut self, outcome: Outcome, begun: Option<Instant>) {
        let time = begun.map_or(String::new(), |at| {
            format!(" ({:.1} s)", at.elapsed().as_secs_f64())
        });
        match &outcome.ending {
            Ending::Passed => println!("PASS {}{time}", outcome.name),
            Ending::Failed(why) => println!("FAIL {}{time}\n{}", outcome.name, indented(why)),
            Ending::Skipped(why) => println!("SKIP {}: {why}", outcome.name),
        }
        self.outcomes.push(outcome);
    }

    /// All of it: what the last line says.
    pub fn tally(&self) -> Tally {
        let own = Tally::of(&self.outcomes);
        Tally {
            passed: own.passed + self.counted.passed,
            failed: own.failed + self.counted.failed,
            skipped: own.skipped + self.counted.skipped,
        }
    }

    /// An error when anything failed.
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

/// Runs cargo in the workspace and gathers what it says.
pub fn cargo(arguments: &[&str]) -> Result<String, String> {
    cargo_with(arguments, &[])
}

/// As [`cargo`], with variables set.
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

/// Returns the end of both outputs. Tests report on the first, and the compiler on the second.
fn summarize_failure(stdout: &str, stderr: &str) -> String {
    let tails = [stdout, stderr].map(|text| {
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(80)..].join("\n")
    });
    tails.join("\n").trim().to_owned()
}

/// What `git` answers about the workspace.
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
    fn failure_names_the_test_after_a_long_build() {
        let summary = summarize_failure("test a::b ... FAILED\n", &"Compiling\n".repeat(200));
        assert!(summary.contains("a::b"), "{summary}");
    }
}
