//! Builds and runs test binaries.

use std::cmp::Reverse;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use devtools::report::Tally;
use devtools::steps::{cargo, stdout_of};
use devtools::{Failure, root};
use serde_json::Value;

use crate::workspace::{Package, directory_of};

pub(super) struct TestBinary {
    /// The package and the target, such as `partition-log/logs`.
    pub(super) name: String,
    path: PathBuf,
    package_directory: PathBuf,
}

impl TestBinary {
    pub(super) fn command(&self) -> Command {
        let mut command = Command::new(&self.path);
        command
            .current_dir(&self.package_directory)
            .stdin(Stdio::null());
        command
    }
}

/// Builds all tests, and returns the binaries of `packages`. The largest come first, because they
/// tend to run longest.
pub(super) fn build(packages: &[&Package]) -> Result<Vec<TestBinary>, Failure> {
    let format = "--message-format=json-render-diagnostics";
    let built = cargo(&[
        "test",
        "--workspace",
        "--locked",
        "--no-run",
        "--quiet",
        format,
    ]);
    let messages = built.map_err(|output| {
        let diagnostics: Vec<&str> = output.lines().filter(|it| !it.starts_with('{')).collect();
        diagnostics.join("\n")
    })?;
    let parse = |line: &str| {
        let artifact: Value = serde_json::from_str(line).ok()?;
        let is_test = artifact["profile"]["test"] == true;
        let path = artifact["executable"].as_str().filter(|_| is_test)?;
        let directory = directory_of(&artifact);
        let package = packages.iter().find(|it| it.directory == directory)?;
        Some(TestBinary {
            name: format!("{}/{}", package.name, artifact["target"]["name"].as_str()?),
            path: path.into(),
            package_directory: root().join(directory),
        })
    };
    let mut binaries: Vec<TestBinary> = messages.lines().filter_map(parse).collect();
    binaries.sort_by_cached_key(|it| Reverse(it.path.metadata().map_or(0, |file| file.len())));
    Ok(binaries)
}

/// Runs a test binary, and returns its result and the number of tests.
pub(super) fn run(command: &mut Command) -> (Result<(), Failure>, Tally) {
    let result = stdout_of(command);
    let output = result.as_ref().unwrap_or_else(|output| output);
    let tally = output.lines().rev().find_map(parse_summary);
    (result.map(drop), tally.unwrap_or_default())
}

/// Parses a line such as `test result: ok. 3 passed; 0 failed; 1 ignored`. Ignored tests are not
/// counted, because `--ignored` runs or skips them.
fn parse_summary(line: &str) -> Option<Tally> {
    let counts = line.strip_prefix("test result:")?;
    let count = |label: &str| counts.split_once(label)?.0.rsplit(' ').next()?.parse().ok();
    Some(Tally {
        passed: count(" passed;")?,
        failed: count(" failed;")?,
        skipped: 0,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summary_counts_passed_and_failed_tests() {
        let line = "test result: FAILED. 10 passed; 2 failed; 1 ignored; 0 measured";
        assert_eq!(
            parse_summary(line),
            Tally::parse("10 passed, 2 failed, 0 skipped")
        );
        assert_eq!(parse_summary("running 4 tests"), None);
    }
}
