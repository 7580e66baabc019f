//! Runs the tests that are ignored by default because they are slow or need more than Rust.
//!
//! The reason in a test's `ignore` attribute names its requirement. An unknown reason is an error,
//! so a test cannot be switched off unnoticed.

use std::collections::BTreeMap;
use std::process::Command;
use std::time::Instant;

use devtools::report::Outcome;
use devtools::steps::{Steps, stdout_of};
use devtools::{Failure, build};

use super::binary::{self, TestBinary};
use crate::CONFORMANCE;

pub(super) fn run(binaries: &[TestBinary], variables: &[(&str, &str)]) -> Result<(), Failure> {
    let mut steps = Steps::default();
    for binary in binaries {
        for (reason, tests) in ignored_tests(binary)? {
            let (name, started) = (format!("{} ({reason})", binary.name), Instant::now());
            let mut command = binary.command();
            command.args(["--ignored", "--exact"]).args(tests);
            command.envs(variables.iter().copied());
            match prepare(&name, &reason, &mut command) {
                Ok(()) => {
                    let (result, tally) = binary::run(&mut command);
                    steps.add_program(&name, started, result, tally);
                }
                Err(outcome) => steps.extend(vec![outcome]),
            }
        }
    }
    steps.result()
}

/// Returns the names of the ignored tests by reason.
fn ignored_tests(binary: &TestBinary) -> Result<BTreeMap<String, Vec<String>>, Failure> {
    let listed = stdout_of(binary.command().args(["--list", "--ignored"]))?;
    let mut tests: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for name in listed.lines().filter_map(|it| it.strip_suffix(": test")) {
        let output = stdout_of(binary.command().args(["--exact", name]))?;
        let line = output.lines().find_map(|it| it.split_once("... ignored, "));
        let reason = line.map_or("no reason", |(_, reason)| reason);
        tests
            .entry(reason.to_owned())
            .or_default()
            .push(name.to_owned());
    }
    Ok(tests)
}

/// Provides what `tests` need, or returns the outcome to report instead of running them.
fn prepare(name: &str, reason: &str, tests: &mut Command) -> Result<(), Outcome> {
    let fetch = |tool: &str| stdout_of(Command::new(build::debug(CONFORMANCE)?).arg(tool));
    let probe = |script: &str| stdout_of(Command::new("sh").args(["-c", script])).map(drop);
    let available = match reason {
        "needs Java" | "needs Java and Kafka's jars" => fetch("jars").map(|directory| {
            tests.env("HIGHWATER_KAFKA_JARS", directory.trim());
        }),
        "slow" => Ok(()),
        "needs MinIO" => fetch("minio").map(drop),
        "needs script from util-linux" => probe("script --version"),
        "needs unprivileged mount namespaces" => {
            probe("unshare --user --map-root-user --mount mount -t tmpfs tmpfs /mnt")
        }
        // Skipping is allowed even in CI, which may lack the privileges.
        "needs root" => {
            return probe("unshare --net ip link add type veth")
                .map_err(|error| Outcome::impossible(name, error));
        }
        _ => {
            let error = format!("unknown requirement: add it to {}", file!());
            return Err(Outcome::of::<()>(name, Err(error)));
        }
    };
    available.map_err(|error| Outcome::skipped(name, error))
}

#[cfg(test)]
mod tests {
    use devtools::report::CheckStatus;

    use super::*;

    #[test]
    fn test_ignored_for_unknown_reason_fails() {
        let outcome = prepare("a", "flaky", &mut Command::new("true")).unwrap_err();
        assert!(matches!(outcome.status, CheckStatus::Failed(_)));
    }
}
