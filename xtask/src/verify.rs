//! `cargo xtask verify`: all checks that a change must pass. It writes only to the target
//! directory.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use devtools::report::Tally;
use devtools::steps::{Steps, cargo, cargo_with, git};
use devtools::{build, root};

use crate::{CONFORMANCE, cargo_tests, codegen, console, layers, mutants, structure, tidy};

type Step = fn() -> Result<(), String>;

/// Number of corrupted inputs per message type and version.
const CORRUPT_INPUT_COUNT: &str = "10000";

/// Cargo arguments for the tests that run the broker under many thread interleavings.
const SCHEDULE_TEST_ARGS: [&str; 10] = [
    "test",
    "--package",
    "highwater-broker",
    "--locked",
    "--features",
    "schedules",
    "--lib",
    "schedules::",
    "--",
    "--nocapture",
];

const CLIPPY_ARGS: [&str; 8] = [
    "clippy",
    "--quiet",
    "--workspace",
    "--all-targets",
    "--locked",
    "--",
    "-D",
    "warnings",
];

/// Number of simulated histories, which takes about five minutes on two cores.
const HISTORY_COUNT: &str = "150";
const SIMULATION_SECONDS_MAX: &str = "1800";

/// Derives the first seed from the git hash of `crates`, so that each change gets new seeds and all
/// machines use the same ones.
fn first_seed() -> Result<u64, String> {
    let hash: String = git(&["rev-parse", "HEAD:crates"])?
        .chars()
        .take(12)
        .collect();
    u64::from_str_radix(&hash, 16).map_err(|error| format!("git printed {hash}: {error}"))
}

fn simulate() -> Result<(), String> {
    let from = first_seed()?.to_string();
    let output = Command::new("timeout")
        .arg(SIMULATION_SECONDS_MAX)
        .arg(build::debug("sim")?)
        // Stay below ten minutes: longer runs fail unless every type of fault has been injected.
        .args([
            "--from",
            &from,
            "--histories",
            HISTORY_COUNT,
            "--minutes",
            "9",
        ])
        .output()
        .map_err(|error| format!("cannot run the simulator: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let text = [output.stdout, output.stderr].concat();
    Err(format!(
        "{}{}",
        String::from_utf8_lossy(&text),
        output.status
    ))
}

fn run_soak_test() -> Result<(), String> {
    let seed = first_seed()?.to_string();
    crate::conformance(&["soak", "--minutes", "2", "--seed", &seed], &[])
}

/// Runs the decoder tests with many corrupt inputs. Selects the whole workspace, as the other test
/// steps do, because a single package would have different features and be rebuilt.
fn test_corrupt_messages() -> Result<(), String> {
    let arguments = ["test", "--workspace", "--locked", "--test", "hostile"];
    cargo_with(&arguments, &[("HIGHWATER_MUTANTS", CORRUPT_INPUT_COUNT)]).map(drop)
}

/// Runs the steps whose names contain a word of `only`, or all if it is empty, except those whose
/// names contain a word of `skip`.
pub(crate) fn run(only: &[String], skip: &[String]) -> Result<(), String> {
    let matches = |name: &str, words: &[String]| words.iter().any(|word| name.contains(word));
    let is_selected = |name: &str| (only.is_empty() || matches(name, only)) && !matches(name, skip);
    let mut steps = Steps::default();
    let quick: [(&str, Step); 7] = [
        ("format", || {
            cargo(&["fmt", "--all", "--", "--check", "-l"]).map(drop)
        }),
        ("layers", layers::check),
        ("tidy", || tidy::check().and(structure::check())),
        ("places of planted bugs", mutants::check),
        ("generated code is fresh", || {
            codegen::run(codegen::Options {
                check: true,
                ..Default::default()
            })
        }),
        ("docs/CONFIG.md is fresh", check_config_page),
        ("docs/METRICS.md is fresh", check_metrics_page),
    ];
    for (name, run) in quick {
        if is_selected(name) {
            steps.step(name, run);
        }
    }
    if is_selected("lints") {
        steps.step("lints", || cargo(&CLIPPY_ARGS).map(drop));
    }
    if is_selected("cargo tests") {
        cargo_tests::run_product_tests(&mut steps);
    }
    if is_selected("tool tests") {
        cargo_tests::run_tool_tests(&mut steps);
    }
    if is_selected("ignored tests") {
        cargo_tests::run_ignored_tests(&mut steps);
    }
    if is_selected("mutants") {
        steps.step("decoder mutants", test_corrupt_messages);
    }
    if is_selected("schedules") {
        run_schedule_tests(&mut steps);
    }
    if is_selected("simulation") {
        steps.step("simulation", simulate);
    }
    for suite in [
        "chart",
        "manual",
        "procedures",
        "budgets",
        "smoke",
        "tiering",
        "voters",
    ] {
        if is_selected(suite) {
            let mut counted = Tally::default();
            steps.step(suite, || run_suite(suite, &mut counted));
            steps.add_tally(counted);
        }
    }
    if is_selected("console") {
        steps.step("console", || console::run(&console::Options::default()));
    }
    if is_selected("soak") {
        steps.step("soak", run_soak_test);
    }
    steps.result()
}

/// Runs a conformance suite. Prints its output, except for the final counts, which go to `counted`.
fn run_suite(suite: &str, counted: &mut Tally) -> Result<(), String> {
    let mut command = Command::new(build::debug(CONFORMANCE)?);
    command.arg(suite).stdout(Stdio::piped());
    let mut child = command.spawn().map_err(|error| error.to_string())?;
    let lines = child
        .stdout
        .take()
        .into_iter()
        .flat_map(|stdout| BufReader::new(stdout).lines());
    for line in lines.map_while(Result::ok) {
        match Tally::parse(&line) {
            Some(tally) => *counted = tally,
            None => println!("{line}"),
        }
    }
    let status = child.wait().map_err(|error| error.to_string())?;
    status
        .success()
        .then_some(())
        .ok_or_else(|| status.to_string())
}

/// `cargo xtask fix`: regenerates all generated files and formats the code.
pub(crate) fn fix() -> Result<(), String> {
    codegen::run(codegen::Options::default())?;
    fs::create_dir_all(root().join("docs")).map_err(|error| error.to_string())?;
    fs::write(root().join("docs/CONFIG.md"), settings::markdown())
        .map_err(|error| error.to_string())?;
    fs::write(root().join("docs/METRICS.md"), metrics::markdown())
        .map_err(|error| error.to_string())?;
    let command_reference = ["test", "--bin", "highwater", "command_reference"];
    cargo_with(&command_reference, &[("UPDATE_GOLDEN", "1")])?;
    cargo(&["fmt", "--all"]).map(drop)
}

fn check_config_page() -> Result<(), String> {
    let committed = fs::read_to_string(root().join("docs/CONFIG.md")).unwrap_or_default();
    if committed == settings::markdown() {
        Ok(())
    } else {
        Err("it differs from the table in crates/base/settings: run `cargo xtask fix`".to_owned())
    }
}

fn check_metrics_page() -> Result<(), String> {
    let committed = fs::read_to_string(root().join("docs/METRICS.md")).unwrap_or_default();
    if committed == metrics::markdown() {
        Ok(())
    } else {
        Err("it differs from the table in crates/base/metrics: run `cargo xtask fix`".to_owned())
    }
}

/// Runs the thread interleaving tests and prints how many interleavings they explored.
fn run_schedule_tests(steps: &mut Steps) {
    let mut orders = String::new();
    steps.step("schedules", || {
        orders = summarize_schedules(&cargo(&SCHEDULE_TEST_ARGS)?);
        Ok(())
    });
    println!("    {orders}");
}

/// Sums the `800 orders: …` lines, one per scenario.
fn summarize_schedules(text: &str) -> String {
    let orders = text.lines().filter_map(|line| {
        let (before, _) = line.split_once(" orders: ")?;
        before.rsplit(' ').next()?.parse::<usize>().ok()
    });
    let orders: Vec<usize> = orders.collect();
    format!(
        "{} thread interleavings in {} scenarios",
        orders.iter().sum::<usize>(),
        orders.len()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedule_counts_are_summed_over_scenarios() {
        let text = "test a ... 800 orders: a reader\nok\n20 orders: a topic\n";
        assert_eq!(
            summarize_schedules(text),
            "820 thread interleavings in 2 scenarios"
        );
    }
}
