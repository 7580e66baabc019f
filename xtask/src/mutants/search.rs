//! Runs histories with one bug enabled until one fails, and repeats that one without the bug.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::Mutex;

use devtools::steps::last_lines;

use super::catalog::{Bug, Finder};
use super::edits::SWITCH_VARIABLE;
use super::tree;

/// Maximum number of histories per bug. Most bugs are found within ten.
const HISTORIES_MAX: &str = "400";
/// The number that enables no bug.
const NO_BUG: usize = 0;

/// The first history that failed.
pub(super) struct Failure {
    pub(super) seed: String,
    pub(super) violation: String,
}

pub(super) struct Search<'a> {
    tree: &'a Path,
    /// The histories that are known to pass without a bug. A test has no seed of its own.
    passing: Mutex<BTreeSet<(Finder, Option<String>)>>,
}

impl<'a> Search<'a> {
    pub(super) fn new(tree: &'a Path) -> Self {
        Self {
            tree,
            passing: Mutex::default(),
        }
    }

    /// Returns a failure that the bug causes, or the reason why it does not count as found.
    pub(super) fn find(&self, bug: &Bug) -> Result<Failure, String> {
        let failure = self
            .run(bug.finder, bug.number, None)?
            .ok_or("no history failed")?;
        let seed = matches!(bug.finder, Finder::Features(_)).then(|| failure.seed.clone());
        let history = (bug.finder, seed);
        let passing = || self.passing.lock().expect("no holder panics");
        if !passing().contains(&history) {
            if let Some(Failure { seed, violation }) =
                self.run(bug.finder, NO_BUG, history.1.as_deref())?
            {
                return Err(format!(
                    "seed {seed} also fails without the bug: {violation}"
                ));
            }
            passing().insert(history);
        }
        Ok(failure)
    }

    /// Runs the history of `seed`, or else all histories up to the first failure.
    fn run(
        &self,
        finder: Finder,
        number: usize,
        seed: Option<&str>,
    ) -> Result<Option<Failure>, String> {
        let mut command;
        match finder {
            Finder::Features(features) => {
                command = Command::new(self.tree.join("target/debug/sim"));
                let (from, count) = seed.map_or(("1", HISTORIES_MAX), |seed| (seed, "1"));
                command.args(["--from", from, "--histories", count]);
                command
                    .args(["--cores", "1", "--broken", "1", "--features"])
                    .args(features);
            }
            Finder::Test { target, name } => {
                command = tree::cargo(self.tree, "test");
                match target {
                    "lib" => command.arg("--lib"),
                    _ => command.args(["--test", target]),
                };
                command.args(["--workspace", name, "--", "--include-ignored"]);
            }
        }
        command
            .env(SWITCH_VARIABLE, number.to_string())
            .stdin(Stdio::null());
        let output = command
            .output()
            .map_err(|error| format!("{command:?}: {error}"))?;
        parse_output(finder, &output)
    }
}

/// Returns the failed history, if any. Any other failure of the command is an error.
fn parse_output(finder: Finder, output: &Output) -> Result<Option<Failure>, String> {
    let printed = String::from_utf8_lossy(&output.stdout);
    let mut lines = printed.lines();
    let (success, failure) = match finder {
        Finder::Features(_) => {
            let failure = lines.find_map(|it| it.strip_prefix("BROKEN seed ")?.split_once(": "));
            (printed.contains("no invariant violations"), failure)
        }
        Finder::Test { .. } => {
            let before_panic = lines.by_ref().take_while(|it| !it.contains("panicked at"));
            let seed = before_panic
                .filter_map(|it| it.strip_prefix("seed "))
                .last();
            // Several packages may have a test target of this name.
            let is_pass = |it: &str| it.contains("result: ok.") && !it.contains("ok. 0 passed");
            let has_passed = printed.lines().any(is_pass);
            // A scripted test uses the default seed.
            (has_passed, seed.or(Some("1")).zip(lines.next()))
        }
    };
    match failure {
        Some((seed, violation)) => Ok(Some(Failure {
            seed: seed.to_owned(),
            violation: violation.to_owned(),
        })),
        None if output.status.success() && success => Ok(None),
        None => {
            let stderr = last_lines(&String::from_utf8_lossy(&output.stderr));
            Err(format!(
                "the histories did not run ({}): {stderr}",
                output.status
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_without_result_is_error() {
        let parse = |finder, text: &str| {
            let output = Output {
                status: Default::default(),
                stdout: text.into(),
                stderr: Vec::new(),
            };
            parse_output(finder, &output).map(|failure| failure.map(|it| it.seed))
        };
        let (sim, test) = (
            Finder::Features(&[]),
            Finder::Test {
                target: "t",
                name: "n",
            },
        );
        assert_eq!(parse(sim, "BROKEN seed 7: lost"), Ok(Some("7".into())));
        assert_eq!(parse(sim, "1 histories, no invariant violations"), Ok(None));
        assert!(parse(sim, "from seed 1").is_err());
        assert_eq!(
            parse(test, "seed 0\nseed 1\npanicked at a.rs\nlost"),
            Ok(Some("1".into()))
        );
        assert!(parse(test, "test result: ok. 0 passed").is_err());
        assert_eq!(
            parse(test, "result: ok. 1 passed\nresult: ok. 0 passed"),
            Ok(None)
        );
    }
}
