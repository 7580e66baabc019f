//! Compares three Highwater brokers with three Kafka brokers, using the same real clients.

mod cold_reads;
mod harness;
mod page;
mod rows;

use conformance::{Failure, tools, write_report};

use crate::brokers::{highwater, kafka};
use crate::cluster::floor_costs;
use crate::statistics::median;
use harness::{Harness, Sample};
use rows::{BASE_ROW, Load, ROWS, Row};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct RunCounts {
    /// Unmeasured runs of the base load, during which the JVM compiles Kafka's code.
    warm_ups: usize,
    /// Number of Highwater/Kafka run pairs for a workload that has a performance goal.
    pairs_with_goal: usize,
    /// Number of run pairs for other workloads.
    pairs: usize,
}

const FULL_RUN: RunCounts = RunCounts {
    warm_ups: 22,
    pairs_with_goal: 3,
    pairs: 2,
};
const QUICK_RUN: RunCounts = RunCounts {
    warm_ups: 6,
    pairs_with_goal: 1,
    pairs: 1,
};

/// The samples of one workload. The Highwater and Kafka samples at the same index form a pair.
#[derive(Debug)]
struct RowSamples {
    row: Row,
    highwater: Vec<Sample>,
    kafka: Vec<Sample>,
}

#[derive(clap::Args)]
pub(crate) struct Options {
    /// Measure one pair per row and leave the manual unchanged
    #[arg(long)]
    quick: bool,
    /// The rows to measure [default: all]
    #[arg(value_name = "ROW", value_parser = ROWS.map(|row| row.name))]
    rows: Vec<String>,
}

/// Measures the selected workloads. A full run of all workloads also updates the manual.
pub(crate) fn run(options: &Options) -> Result<(), Failure> {
    let run_counts = if options.quick { QUICK_RUN } else { FULL_RUN };
    let names = &options.rows;
    let rows = ROWS
        .into_iter()
        .filter(|row| names.is_empty() || names.iter().any(|name| name == row.name));
    let results = compare(rows, run_counts)?;
    let floor = floor_costs(run_counts.pairs_with_goal, BASE_ROW.partitions_per_broker())?;
    let text = page::format_tables(&results, &floor);
    println!("{text}");
    page::goals(&results, &floor)
        .iter()
        .for_each(|goal| println!("{goal}"));
    if run_counts == FULL_RUN && names.is_empty() {
        page::write_tables(&text)?;
    }
    write_report("kafka.md", &text)
}

fn compare(
    rows: impl Iterator<Item = Row>,
    run_counts: RunCounts,
) -> Result<Vec<RowSamples>, Failure> {
    let java = tools::java().map_err(|missing| missing.to_string())?;
    let python = tools::python().map_err(|missing| missing.to_string())?;
    let mut ours = Harness::start(&highwater(), &java, &python)?;
    let mut reference = Harness::start(&kafka()?, &java, &python)?;
    let mut measure = |row: Row, pairs: usize, rate: u32| {
        let mut measured = RowSamples {
            row,
            highwater: Vec::new(),
            kafka: Vec::new(),
        };
        for _ in 0..pairs {
            let pair = (ours.measure(&row, rate)?, reference.measure(&row, rate)?);
            eprintln!("{}: {pair:.2?}", row.name);
            measured.highwater.push(pair.0);
            measured.kafka.push(pair.1);
        }
        Ok::<_, Failure>(measured)
    };
    let mut rate = half_rate(&measure(BASE_ROW, run_counts.warm_ups, 0)?.kafka);
    let mut results = Vec::new();
    for row in rows {
        // The base load does not warm up these code paths in Kafka.
        let has_new_paths = matches!(
            row.load,
            Load::Consume | Load::Paced(_) | Load::FanOut { .. } | Load::Transact(_)
        );
        if row.is_encrypted || has_new_paths {
            measure(row, run_counts.warm_ups / 6, rate)?;
        }
        let pairs = if row.goals.is_empty() {
            run_counts.pairs
        } else {
            run_counts.pairs_with_goal
        };
        let measured = measure(row, pairs, rate)?;
        if row.name == BASE_ROW.name {
            rate = half_rate(&measured.kafka);
        }
        results.push(measured);
    }
    Ok(results)
}

/// Returns half the median throughput of the base workload's samples, in records per second.
fn half_rate(samples: &[Sample]) -> u32 {
    let rates: Vec<f64> = samples
        .iter()
        .map(|it| f64::from(BASE_ROW.records) / it.seconds)
        .collect();
    (median(&rates).unwrap_or(0.0) / 2.0) as u32
}
