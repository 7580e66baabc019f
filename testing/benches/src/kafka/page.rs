//! Formats the comparison with Kafka as tables and writes them into the manual.

use std::fmt::Write as _;

use conformance::harness::goal::{Goal, Verdict};
use conformance::tools::KAFKA_VERSION;
use conformance::{Failure, root};

use super::RowSamples;
use super::harness::Sample;
use super::rows::{Load, Metric};
use crate::procfs::describe_machine;
use crate::statistics::{format_summary, median, ratios};

const PAGE_PATH: &str = "docs/performance.md";
const SECTION_START: &str = "### Figures\n";
const SECTION_END: &str = "### CPU profile\n";

impl RowSamples {
    /// Returns the ratio of Highwater's result to Kafka's for each pair of runs.
    fn ratios(&self, metric: Metric) -> Vec<f64> {
        let values = |samples: &[Sample]| {
            samples
                .iter()
                .map(|it| it.value(metric))
                .collect::<Vec<_>>()
        };
        ratios(&values(&self.highwater), &values(&self.kafka))
    }

    /// Formats the medians as `Highwater / Kafka`.
    fn format_medians(&self, digits: usize, value: impl Fn(&Sample) -> f64) -> String {
        let medians = [&self.highwater, &self.kafka].map(|samples| {
            let values: Vec<f64> = samples.iter().map(&value).collect();
            format!("{:.digits$}", median(&values).unwrap_or(0.0))
        });
        medians.join(" / ")
    }

    fn cost_columns(&self) -> [String; 4] {
        let (records, gigabytes) = (self.row.counted_records(), self.row.counted_gigabytes());
        let (per_record, per_gigabyte) = match self.row.load {
            Load::Idle(_) => (
                self.format_medians(1, |it| 100.0 * it.cpu_seconds / it.seconds) + " % of a core",
                "–".to_owned(),
            ),
            _ => (
                self.format_medians(2, |it| it.cpu_seconds * 1e6 / records),
                self.format_medians(2, |it| it.cpu_seconds / gigabytes),
            ),
        };
        [
            per_record,
            per_gigabyte,
            format_summary(&self.ratios(Metric::Cpu), 2),
            self.format_medians(0, |it| it.megabytes),
        ]
    }

    fn speed_columns(&self) -> [String; 5] {
        let [p50, p99, p999] = [0, 1, 2].map(|index| match self.row.load {
            Load::Consume => "–".to_owned(),
            _ => self.format_medians(0, |it| it.latencies_ms[index]),
        });
        let rate = self.format_medians(0, |it| f64::from(self.row.records) / it.seconds / 1000.0);
        [
            rate,
            format_summary(&self.ratios(Metric::Throughput), 1),
            p50,
            p99,
            p999,
        ]
    }

    /// Returns the ratios that a goal limits. `floor` is the baseline's CPU seconds per GB.
    fn goal_ratios(&self, metric: Metric, floor: &[f64]) -> Vec<f64> {
        let own = self.highwater.iter().map(|it| it.value(metric));
        match metric {
            Metric::P99Growth => own.collect(),
            Metric::CpuOverFloor => {
                let gigabytes = self.row.counted_gigabytes();
                ratios(&own.map(|it| it / gigabytes).collect::<Vec<_>>(), floor)
            }
            _ => self.ratios(metric),
        }
    }

    fn goal(&self, metric: Metric, limit: f64, floor: &[f64]) -> Goal {
        let ratios = self.goal_ratios(metric, floor);
        let (name, is_minimum) = match metric {
            Metric::Cpu => ("processor time", false),
            Metric::CpuOverFloor => ("processor time over the baseline's", false),
            Metric::P99Growth => ("p99 over that without cold reads", false),
            Metric::Throughput => ("throughput", true),
            Metric::P99 => ("p99", false),
            Metric::Memory => ("memory", false),
        };
        let is_met = |ratio| {
            if is_minimum {
                ratio >= limit
            } else {
                ratio <= limit
            }
        };
        Goal::new(
            format!("{}: {name}", self.row.title),
            format!("at {} {limit}", if is_minimum { "least" } else { "most" }),
            format_summary(&ratios, 2),
            median(&ratios).map_or(Verdict::Missing, |ratio| Verdict::from_bool(is_met(ratio))),
        )
    }
}

pub(super) fn goals(results: &[RowSamples], floor: &[f64]) -> Vec<Goal> {
    let of_rows = results.iter().flat_map(|it| {
        it.row
            .goals
            .iter()
            .map(|(metric, limit)| it.goal(*metric, *limit, floor))
    });
    of_rows.collect()
}

/// Formats all figures as Markdown. `floor` is the cost of the baseline in CPU seconds per GB.
pub(super) fn format_tables(results: &[RowSamples], floor: &[f64]) -> String {
    let mut text = format!(
        "Measured against Kafka {KAFKA_VERSION} on {}.\nIn the same run, three baselines with the \
         base row's batches took {} CPU seconds per GB.\n",
        describe_machine(),
        format_summary(floor, 2)
    );
    text += "\n| cost of all brokers | pairs | CPU µs per record | CPU s per GB | ratio | memory \
             in MB |\n|---|---|---|---|---|---|\n";
    let is_cold = |it: &&RowSamples| matches!(it.row.load, Load::ColdReads(_));
    for it in results.iter().filter(|it| !is_cold(it)) {
        let _ = writeln!(
            text,
            "| {} | {} | {} |",
            it.row.title,
            it.kafka.len(),
            it.cost_columns().join(" | ")
        );
    }
    text += "\n| speed | 1,000 records per s | ratio | p50 in ms | p99 | p99.9 \
             |\n|---|---|---|---|---|---|\n";
    for it in results.iter().filter(|it| it.row.records > 0) {
        let _ = writeln!(
            text,
            "| {} | {} |",
            it.row.title,
            it.speed_columns().join(" | ")
        );
    }
    for it in results.iter().filter(is_cold) {
        let _ = writeln!(
            text,
            "\nCold reads change the producer's p99 from {} ms to {} ms,\nfor Highwater by a \
             factor of {}.",
            it.format_medians(1, |it| it.undisturbed_p99_ms),
            it.format_medians(1, |it| it.value(Metric::P99)),
            format_summary(&it.goal_ratios(Metric::P99Growth, floor), 2)
        );
    }
    text
}

pub(super) fn write_tables(tables: &str) -> Result<(), Failure> {
    let (path, failed) = (root().join(PAGE_PATH), |error| {
        format!("{PAGE_PATH}: {error}")
    });
    let page = std::fs::read_to_string(&path).map_err(failed)?;
    let page = replace_tables(&page, tables)
        .ok_or_else(|| format!("{PAGE_PATH} lacks the lines\n{SECTION_START}{SECTION_END}"))?;
    std::fs::write(&path, page).map_err(failed)
}

fn replace_tables(page: &str, tables: &str) -> Option<String> {
    let (before, rest) = page.split_once(SECTION_START)?;
    let (_, after) = rest.split_once(SECTION_END)?;
    Some(format!(
        "{before}{SECTION_START}\n{tables}\n{SECTION_END}{after}"
    ))
}

#[cfg(test)]
mod tests {
    use super::super::rows::BASE_ROW;
    use super::*;

    #[test]
    fn manual_has_section_for_tables() {
        let page = std::fs::read_to_string(root().join(PAGE_PATH)).expect("the page");
        let once = replace_tables(&page, "first tables\n").expect("a place");
        assert!(once.contains("first tables") && once.contains("## Failover"));
        assert_eq!(
            replace_tables(&once, "second\n"),
            replace_tables(&page, "second\n")
        );
    }

    #[test]
    fn median_ratio_decides_whether_goal_is_met() {
        let sample = |seconds| Sample {
            seconds,
            cpu_seconds: seconds,
            ..Sample::default()
        };
        let measured = RowSamples {
            row: BASE_ROW,
            highwater: [1.0, 2.0, 9.0].map(sample).to_vec(),
            kafka: vec![sample(10.0); 3],
        };
        let verdicts = |metric, limits: [f64; 2]| {
            limits.map(|limit| measured.goal(metric, limit, &[5.0; 3]).verdict)
        };
        assert_eq!(
            verdicts(Metric::CpuOverFloor, [2.1, 1.9]),
            [Verdict::Met, Verdict::Missed]
        );
        assert_eq!(
            verdicts(Metric::Cpu, [0.21, 0.19]),
            [Verdict::Met, Verdict::Missed]
        );
        assert_eq!(
            verdicts(Metric::Throughput, [4.9, 5.1]),
            [Verdict::Met, Verdict::Missed]
        );
    }
}
