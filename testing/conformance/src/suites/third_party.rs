//! Runs the test suites of other projects against a broker.
//!
//! Each suite is a script in the directory given by `--third-party DIR`; the scripts are not in
//! this repository. A script reads `BOOTSTRAP`, `SUITE_CACHE` and `LIMIT` from its environment. It
//! prints a line for each test that did not pass (some also print passed tests), and finally
//! `N passed, N failed, N skipped`.

use std::path::Path;

use crate::harness::brokers::{Broker, BrokerKind};
use crate::harness::process::Run;
use crate::report::{CheckStatus, Outcome, Tally};
use crate::{Failure, target};

/// Time allowed for downloading and building a suite's dependencies on a busy machine.
const BUILD_TIMEOUT_SECONDS: u64 = 3600;

#[derive(Clone, Copy, Debug)]
pub struct Suite {
    /// The script's file name without the extension.
    pub name: &'static str,
    /// Broker settings that the suite requires.
    settings: &'static [&'static str],
    /// Timeout for the tests, a few times what a busy machine needs. It also ends tests that hang
    /// on an unsupported feature.
    timeout_seconds: u64,
}

/// All third-party suites. A suite fails if its script is missing.
pub const SUITES: [Suite; 4] = [
    Suite {
        name: "kafka-python",
        settings: &["num.partitions=4"],
        timeout_seconds: 900,
    },
    Suite {
        name: "franz-go",
        settings: &["num.partitions=4"],
        timeout_seconds: 420,
    },
    Suite {
        name: "java-tools",
        settings: &["num.partitions=4"],
        timeout_seconds: 1500,
    },
    Suite {
        name: "rust-rdkafka",
        settings: &["num.partitions=3"],
        timeout_seconds: 600,
    },
];

/// Tests that need an unsupported feature, as lines of `suite: test = feature`. A `*` in the test
/// name is a wildcard.
const UNSUPPORTED_TESTS: &str = include_str!("../../third-party-unsupported.txt");

/// Prefix of lines that apply only to clusters with several brokers.
const MULTI_BROKER_PREFIX: &str = "among several, ";

/// Returns the unsupported feature that `test` needs on a cluster of `nodes` brokers, if any.
#[must_use]
pub fn unsupported_feature(test: &str, nodes: usize) -> Option<&'static str> {
    let lines = UNSUPPORTED_TESTS
        .lines()
        .filter_map(|line| line.split_once(" = "));
    let mut matching =
        lines.filter(
            |(pattern, _)| match pattern.strip_prefix(MULTI_BROKER_PREFIX) {
                Some(pattern) => nodes > 1 && matches_glob(pattern, test),
                None => matches_glob(pattern, test),
            },
        );
    matching.next().map(|(_, feature)| feature.trim())
}

/// Returns whether `name` matches a pattern with `*` wildcards.
pub(crate) fn matches_glob(pattern: &str, name: &str) -> bool {
    let Some((before, after)) = pattern.split_once('*') else {
        return pattern == name;
    };
    let rest = name.strip_prefix(before);
    rest.is_some_and(|rest| {
        (0..=rest.len()).any(|at| rest.get(at..).is_some_and(|rest| matches_glob(after, rest)))
    })
}

/// Runs a suite against a new cluster of `nodes` brokers. Returns the tests that it reports by
/// name, and the totals.
#[must_use]
pub fn run(
    kind: &BrokerKind,
    suite: &Suite,
    scripts: &Path,
    nodes: usize,
) -> (Vec<Outcome>, Tally) {
    match run_script(kind, suite, scripts, nodes) {
        Ok(printed) => parse_output(suite.name, &printed),
        Err(reason) => {
            let outcomes = vec![Outcome::of::<()>(
                completion_check_name(suite.name),
                Err(reason),
            )];
            let tally = Tally::of(&outcomes);
            (outcomes, tally)
        }
    }
}

/// Returns the name of the check that verifies that a suite ran to completion.
fn completion_check_name(suite: &str) -> String {
    format!("{suite}: comes to its end")
}

fn run_script(
    kind: &BrokerKind,
    suite: &Suite,
    scripts: &Path,
    nodes: usize,
) -> Result<String, Failure> {
    let script = scripts.join(suite.name).with_extension("sh");
    if !script.is_file() {
        return Err(format!("the script {} does not exist", script.display()));
    }
    let broker = match nodes {
        1 => Broker::start(kind.clone(), suite.settings)?,
        nodes => Broker::start_in_cluster(kind.clone(), suite.settings, nodes)?,
    };
    let run = Run::new("bash")
        .args([script])
        .env("BOOTSTRAP", broker.bootstrap())
        .env("SUITE_CACHE", target().join("suites"))
        .env("RF", nodes.min(3).to_string())
        .env("NODES", nodes.to_string())
        .env("LIMIT", suite.timeout_seconds.to_string());
    let output = run
        .timeout_seconds(suite.timeout_seconds + BUILD_TIMEOUT_SECONDS)
        .output()?;
    Ok(output.text())
}

/// Parses the named tests in a script's output, and the totals on its last line.
fn parse_output(suite: &str, printed: &str) -> (Vec<Outcome>, Tally) {
    let mut outcomes = Vec::new();
    for line in printed.lines() {
        let Some((word, rest)) = line.split_once(' ') else {
            continue;
        };
        let reason = || rest.chars().take(200).collect();
        let status = match word {
            "PASS" => CheckStatus::Passed,
            "FAIL" | "FAILED" | "ERROR" => CheckStatus::Failed(reason()),
            "SKIP" | "SKIPPED" | "ignored" => CheckStatus::Skipped(reason()),
            _ => continue,
        };
        // A count in brackets may precede the name.
        let mut words = rest
            .split([' ', '\t'])
            .filter(|word| !word.starts_with('['));
        let test = words.next().unwrap_or(rest);
        outcomes.push(Outcome {
            name: format!("{suite}: {test}"),
            status,
        });
    }
    let last = printed.lines().last().unwrap_or("nothing was printed");
    let totals = Tally::parse(last).filter(|tally| tally.passed > 0);
    let completion = totals.ok_or_else(|| last.to_owned());
    outcomes.push(Outcome::of(completion_check_name(suite), completion));
    let tally = totals.unwrap_or_else(|| Tally::of(&outcomes));
    (outcomes, tally)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn star_matches_any_characters() {
        assert!(
            matches_glob("s: a*", "s: abc")
                && matches_glob("s: *b*", "s: abc")
                && matches_glob("s: abc", "s: abc")
        );
        assert!(
            !matches_glob("s: b*", "s: abc")
                && !matches_glob("s: ab", "s: abc")
                && !matches_glob("s: *b", "s: abc")
        );
        assert!(unsupported_feature("rust-rdkafka: test_base_producer_timeout", 1).is_some());
        assert_eq!(unsupported_feature("java-tools: share-consumer", 1), None);
        assert_eq!(unsupported_feature("java-tools: topic-create", 1), None);
    }

    #[test]
    fn multi_broker_exclusion_does_not_apply_to_single_broker() {
        let test =
            "kafka-python: test/integration/test_admin_integration.py::test_alter_replica_log_dirs";
        assert_eq!(unsupported_feature(test, 1), None);
        assert!(unsupported_feature(test, 3).is_some());
    }

    #[test]
    fn output_is_parsed_into_outcomes_and_totals() {
        let (outcomes, tally) = parse_output(
            "s",
            "noise\nPASS a\nFAILED b - why\nSKIPPED [1] c: no\n7 passed, 1 failed, 1 skipped\n",
        );
        let names: Vec<&str> = outcomes
            .iter()
            .map(|outcome| outcome.name.as_str())
            .collect();
        assert_eq!(names, ["s: a", "s: b", "s: c:", "s: comes to its end"]);
        assert_eq!((tally.passed, tally.failed, tally.skipped), (7, 1, 1));
        assert_eq!(outcomes[3].status, CheckStatus::Passed);
    }

    #[test]
    fn suite_without_passed_tests_fails_completion_check() {
        for printed in ["", "cannot fetch", "0 passed, 1 failed, 0 skipped"] {
            let (outcomes, tally) = parse_output("s", printed);
            let last = outcomes.last().expect("the end");
            assert!(matches!(last.status, CheckStatus::Failed(_)), "{printed}");
            assert_eq!(tally.failed, 1, "{printed}");
        }
    }
}
