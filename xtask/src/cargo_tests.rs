//! The `verify` steps that run `cargo test`.
//!
//! Plain `cargo test` covers the product and the simulator. This module also runs the tests of the
//! tools, and the tests that are ignored by default because they need more than Rust. Every step
//! selects packages with the same dependency features, so that nothing is compiled twice.

use std::process::Command;

use devtools::report::{CheckStatus, Outcome, Tally};
use devtools::steps::{Steps, cargo_with};
use devtools::{Failure, build};

use crate::CONFORMANCE;

/// Cargo arguments that select the tests of the tools. The `highwater` package has no library, and
/// is listed only so that dependencies get the same features.
const TOOL_TARGETS: &str = "-p highwater -p highwater-benches -p highwater-conformance \
                            -p highwater-devtools -p highwater-fuzz -p xtask \
                            --lib --bin highwater-benches --bin fuzz --bin xtask";
const JAVA_TARGETS: &str = "--workspace --test logs --test zookeeper_store -- --ignored";
const MINIO_TARGETS: &str = "--workspace --test object_store -- --include-ignored";
const MOUNT_TARGETS: &str = "--workspace --test mounts --test refused_starts -- --ignored";
const TERMINAL_TARGETS: &str = "--workspace --test routine_tasks -- --ignored";

/// Runs the README's test command.
pub(crate) fn run_product_tests(steps: &mut Steps) {
    run(steps, "cargo test", "", &[]);
}

pub(crate) fn run_tool_tests(steps: &mut Steps) {
    run(steps, "tests of the tools", TOOL_TARGETS, &[]);
}

/// Runs the ignored tests, or reports them as skipped if this machine lacks what they need.
pub(crate) fn run_ignored_tests(steps: &mut Steps) {
    let name = "tests that need Java";
    let jars = build::debug(CONFORMANCE).and_then(|it| stdout_of(Command::new(it).arg("jars")));
    match jars {
        Ok(jars) => run(
            steps,
            name,
            JAVA_TARGETS,
            &[("HIGHWATER_KAFKA_JARS", &jars)],
        ),
        Err(reason) => steps.extend(vec![Outcome::skipped(name, reason)]),
    }
    let name = "tests that need MinIO";
    match build::debug(CONFORMANCE).and_then(|it| stdout_of(Command::new(it).arg("minio"))) {
        Ok(_) => run(steps, name, MINIO_TARGETS, &[]),
        Err(reason) => steps.extend(vec![Outcome::skipped(name, reason)]),
    }
    let name = "tests that need mount namespaces";
    let probe = "--user --map-root-user --mount mount -t tmpfs tmpfs /mnt";
    match stdout_of(Command::new("unshare").args(probe.split(' '))) {
        Ok(_) => run(steps, name, MOUNT_TARGETS, &[]),
        Err(reason) => steps.extend(vec![Outcome::skipped(name, reason)]),
    }
    let name = "tests that need a terminal";
    match stdout_of(Command::new("script").arg("--version")) {
        Ok(_) => run(steps, name, TERMINAL_TARGETS, &[]),
        Err(reason) => steps.extend(vec![Outcome::skipped(name, reason)]),
    }
    let name = "tests that need root";
    let probe = "--net ip link add type veth";
    match stdout_of(Command::new("unshare").args(probe.split(' '))) {
        Ok(_) => run(steps, name, &format!("{TOOL_TARGETS} -- --ignored"), &[]),
        // Skipping is allowed even in CI, which may lack the privileges for `unshare`.
        Err(reason) => steps.extend(vec![Outcome {
            name: name.to_owned(),
            status: CheckStatus::Skipped(reason),
        }]),
    }
}

fn run(steps: &mut Steps, name: &str, targets: &str, variables: &[(&str, &str)]) {
    let mut arguments = vec!["test", "--locked", "--no-fail-fast"];
    arguments.extend(targets.split_whitespace());
    let mut tally = Tally::default();
    steps.step(name, || {
        let result = cargo_with(&arguments, variables);
        tally = count_tests(result.as_ref().unwrap_or_else(|output| output));
        result.map(drop)
    });
    steps.add_tally(tally);
}

fn stdout_of(command: &mut Command) -> Result<String, Failure> {
    let program = command.get_program().display().to_string();
    let output = command
        .output()
        .map_err(|error| format!("cannot run {program}: {error}"))?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    if output.status.success() {
        Ok(text(&output.stdout))
    } else {
        Err(text(&output.stderr))
    }
}

/// Sums lines such as `test result: ok. 3 passed; 0 failed; 1 ignored`. Ignored tests are not
/// counted here, because [`run_ignored_tests`] runs or skips them.
fn count_tests(output: &str) -> Tally {
    let mut tally = Tally::default();
    for line in output.lines().filter(|it| it.starts_with("test result:")) {
        let count = |label: &str| {
            let (before, _) = line.split_once(label)?;
            before.rsplit(' ').next()?.parse::<usize>().ok()
        };
        tally.passed += count(" passed;").unwrap_or(0);
        tally.failed += count(" failed;").unwrap_or(0);
    }
    tally
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_of_all_test_binaries_are_summed() {
        let tally = count_tests(
            "running 4 tests\ntest result: ok. 3 passed; 0 failed; 1 ignored; 0 measured\ntest \
             result: FAILED. 10 passed; 2 failed; 0 ignored; 0 measured\n",
        );
        assert_eq!((tally.passed, tally.failed, tally.skipped), (13, 2, 0));
    }
}
