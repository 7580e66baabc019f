//! Compares Highwater's outcomes with Kafka's and renders the report.

use std::fmt::Write as _;

use crate::harness::goal::{Goal, Verdict};
use crate::report::{CheckStatus, Outcome, Tally};
use crate::suites::third_party::unsupported_feature;
use crate::today;

/// Substring that identifies the checks that run only on Kafka's log directory. The equivalent
/// checks for Highwater have different names.
const KAFKA_ONLY_MARKER: &str = "Highwater opens";

/// The results of one suite for both products. A field is `None` if the suite did not run against
/// that product.
pub(super) struct Suite {
    pub(super) name: String,
    pub(super) nodes: usize,
    pub(super) kafka: Option<SuiteResults>,
    pub(super) ours: Option<SuiteResults>,
}

pub(super) struct SuiteResults {
    /// The checks that are reported by name.
    pub(super) outcomes: Vec<Outcome>,
    /// Totals over all checks, including unnamed ones.
    pub(super) tally: Tally,
}

impl SuiteResults {
    pub(super) fn from_outcomes(outcomes: Vec<Outcome>) -> Self {
        let tally = Tally::of(&outcomes);
        Self { outcomes, tally }
    }
}

impl Suite {
    fn kafka(&self) -> &[Outcome] {
        self.kafka.as_ref().map_or(&[], |results| &results.outcomes)
    }

    fn ours(&self) -> &[Outcome] {
        self.ours.as_ref().map_or(&[], |results| &results.outcomes)
    }

    /// Returns the checks that Highwater failed or skipped, and those that passed on Kafka but did
    /// not run on Highwater. A failure or skip is ignored if Kafka also failed or skipped the
    /// check, or if the check needs an unsupported feature.
    pub(super) fn regressions(&self) -> Vec<String> {
        let passes = |ending: &CheckStatus| matches!(ending, CheckStatus::Passed);
        let mut worse = Vec::new();
        for outcome in self
            .ours()
            .iter()
            .filter(|outcome| !passes(&outcome.status))
        {
            let kafka_fails_too =
                find_status(self.kafka(), &outcome.name).is_some_and(|theirs| !passes(theirs));
            if !kafka_fails_too && unsupported_feature(&outcome.name, self.nodes).is_none() {
                worse.push(format!("{}: {}", outcome.name, outcome.status));
            }
        }
        let passed = self
            .kafka()
            .iter()
            .filter(|outcome| passes(&outcome.status));
        let not_run = passed.filter(|outcome| {
            let was_run = find_status(self.ours(), &outcome.name).is_some()
                || outcome.name.contains(KAFKA_ONLY_MARKER);
            self.ours.is_some() && !was_run
        });
        worse.extend(not_run.map(|outcome| format!("{}: not run", outcome.name)));
        worse
    }

    /// Summarizes the comparison as one line of the report.
    pub(super) fn goal(&self) -> Goal {
        let tally = |results: &Option<SuiteResults>| {
            results
                .as_ref()
                .map_or("not run".to_owned(), |results| results.tally.to_string())
        };
        let unsupported_count = self
            .ours()
            .iter()
            .filter(|outcome| outcome.status != CheckStatus::Passed);
        let unsupported_count = unsupported_count
            .filter(|outcome| unsupported_feature(&outcome.name, self.nodes).is_some())
            .count();
        let unsupported_count = if unsupported_count == 0 {
            String::new()
        } else {
            format!(" ({unsupported_count} need unsupported features)")
        };
        let measured = format!(
            "Kafka: {}; Highwater: {}{unsupported_count}",
            tally(&self.kafka),
            tally(&self.ours)
        );
        let regressions = self.regressions();
        let goal = "Highwater passes every check that Kafka passes";
        // If one side passes nothing, the setup is broken and the comparison is meaningless.
        let sides = [&self.kafka, &self.ours];
        let verdict = if sides
            .into_iter()
            .flatten()
            .any(|results| results.tally.passed == 0)
        {
            Verdict::Missing
        } else {
            Verdict::from_bool(regressions.is_empty())
        };
        Goal::new(&self.name, goal, measured, verdict).with_reason(regressions.join("; "))
    }
}

fn find_status<'a>(outcomes: &'a [Outcome], name: &str) -> Option<&'a CheckStatus> {
    let matching = outcomes.iter().find(|outcome| outcome.name == name);
    matching.map(|outcome| &outcome.status)
}

/// Returns the totals over all suites for the product that `side` selects.
pub(super) fn total_tally(suites: &[Suite], side: fn(&Suite) -> Option<&SuiteResults>) -> Tally {
    suites
        .iter()
        .filter_map(side)
        .map(|results| results.tally)
        .sum()
}

/// Renders the Markdown report, with one table of suites and one of checks.
pub(super) fn render_report(versions: &[String], suites: &[Suite]) -> String {
    let mut text = String::from(
        "# Conformance\n\nThe same checks with the same clients against Kafka and against \
         Highwater, one broker each, written by `cargo xtask conformance`. Highwater must pass \
         every check that Kafka passes. A response to bad input must match Kafka's or be an \
         [intentional difference](../testing/conformance/golden/bad-input-ours.txt). For \
         third-party suites only the differences count, except in tests that need an [unsupported \
         feature](../testing/conformance/third-party-unsupported.txt). Some of these suites name \
         only the tests that did not pass.\n\n",
    );
    let _ = writeln!(
        text,
        "Generated on {} with {}.\n",
        today(),
        versions.join("; ")
    );
    let _ = writeln!(text, "| | Kafka | Highwater | |\n|---|---|---|---|");
    for suite in suites {
        let side = |results: &Option<SuiteResults>| {
            results
                .as_ref()
                .map(|results| results.tally)
                .unwrap_or_default()
        };
        let (theirs, highwater) = (side(&suite.kafka), side(&suite.ours));
        let _ = writeln!(
            text,
            "| {} | {theirs} | {highwater} | {} |",
            suite.name,
            suite.goal().verdict
        );
    }
    let theirs = total_tally(suites, |suite| suite.kafka.as_ref());
    let highwater = total_tally(suites, |suite| suite.ours.as_ref());
    let _ = writeln!(text, "| all checks | {theirs} | {highwater} | |\n");
    text.push_str(&render_checks_table(suites));
    text
}

/// Renders a table of each check's result on both sides.
pub(super) fn render_checks_table(suites: &[Suite]) -> String {
    let mut text = "| check | Kafka | Highwater |\n|---|---|---|\n".to_owned();
    for suite in suites {
        let mut names: Vec<&str> = suite
            .kafka()
            .iter()
            .map(|outcome| outcome.name.as_str())
            .collect();
        let ours = suite.ours().iter().map(|outcome| outcome.name.as_str());
        names.extend(ours.filter(|name| find_status(suite.kafka(), name).is_none()));
        for name in names {
            let cell =
                |outcomes| find_status(outcomes, name).map_or("–".to_owned(), ToString::to_string);
            let plain = |text: String| text.replace('|', "/").replace('\n', " ");
            let highwater = match (
                find_status(suite.ours(), name),
                unsupported_feature(name, suite.nodes),
            ) {
                (Some(CheckStatus::Passed), _) | (_, None) => cell(suite.ours()),
                (_, Some(feature)) => format!("needs an unsupported feature: {feature}"),
            };
            let _ = writeln!(
                text,
                "| {name} | {} | {} |",
                plain(cell(suite.kafka())),
                plain(highwater)
            );
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suite_results(of: &[(&str, CheckStatus)]) -> Option<SuiteResults> {
        let outcome = |(name, status): &(&str, CheckStatus)| Outcome {
            name: (*name).to_owned(),
            status: status.clone(),
        };
        Some(SuiteResults::from_outcomes(
            of.iter().map(outcome).collect(),
        ))
    }

    fn failed() -> CheckStatus {
        CheckStatus::Failed("why".to_owned())
    }

    fn suite(kafka: &[(&str, CheckStatus)], ours: &[(&str, CheckStatus)]) -> Suite {
        Suite {
            name: "suite".to_owned(),
            nodes: 1,
            kafka: suite_results(kafka),
            ours: suite_results(ours),
        }
    }

    fn regressions_of(kafka: &[(&str, CheckStatus)], ours: &[(&str, CheckStatus)]) -> Vec<String> {
        suite(kafka, ours).regressions()
    }

    #[test]
    fn suite_is_inconclusive_if_one_side_passes_nothing() {
        let verdict = |kafka, ours| suite(&[("a", kafka)], &[("a", ours)]).goal().verdict;
        assert_eq!(verdict(failed(), failed()), Verdict::Missing);
        assert_eq!(verdict(failed(), CheckStatus::Passed), Verdict::Missing);
        assert_eq!(verdict(CheckStatus::Passed, failed()), Verdict::Missing);
        assert_eq!(
            verdict(CheckStatus::Passed, CheckStatus::Passed),
            Verdict::Met
        );
    }

    #[test]
    fn check_that_also_fails_on_kafka_is_not_a_regression() {
        assert!(regressions_of(&[("a", failed())], &[("a", failed())]).is_empty());
        assert!(regressions_of(&[("a", failed())], &[("a", CheckStatus::Passed)]).is_empty());
        let skipped = CheckStatus::Skipped("no share groups".to_owned());
        assert_eq!(
            regressions_of(&[("a", CheckStatus::Passed)], &[("a", skipped)]),
            ["a: skip: no share groups"]
        );
        assert_eq!(
            regressions_of(&[("a", CheckStatus::Passed)], &[("a", failed())]),
            ["a: FAIL: why"]
        );
        assert_eq!(regressions_of(&[], &[("a", failed())]), ["a: FAIL: why"]);
    }

    #[test]
    fn check_run_only_against_kafka_is_regression() {
        assert_eq!(
            regressions_of(&[("a", CheckStatus::Passed)], &[]),
            ["a: not run"]
        );
        assert!(
            regressions_of(&[("disk: Highwater opens it", CheckStatus::Passed)], &[]).is_empty()
        );
    }
}
