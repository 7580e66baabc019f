//! Runs the single-broker benchmarks and compares the results with the performance goals.

use std::fmt::Write as _;

use conformance::Failure;
use conformance::harness::goal::{self, Verdict};
use conformance::tools::KAFKA_VERSION;

use crate::brokers::CpuCost;
use crate::comparison::Comparison;
use crate::memory::MemoryUsage;
use crate::procfs::{describe_machine, load_averages};
use crate::report_file::{Section, write};
use crate::startup::StartupTimes;
use crate::statistics::{format_summary, median, ratios};
use crate::{comparison, memory, micro, startup};

const ROUNDS: usize = 20;

/// A performance goal: a measurement and its upper limit.
struct Goal {
    name: &'static str,
    /// `None` if the measurement was not possible.
    measured: Option<f64>,
    measured_text: String,
    upper_limit: f64,
    unit: &'static str,
    /// Explanation to print if the goal is missed.
    reason: String,
}

impl Goal {
    fn verdict(&self) -> Verdict {
        match self.measured {
            Some(measured) => Verdict::from_bool(measured <= self.upper_limit),
            None => Verdict::Missing,
        }
    }

    /// Returns the explanation, or an empty string if the goal is met.
    fn reason(&self) -> &str {
        if self.verdict() == Verdict::Met {
            ""
        } else {
            &self.reason
        }
    }

    fn to_printable(&self) -> goal::Goal {
        let requirement = format!("≤ {}{}", self.upper_limit, self.unit);
        goal::Goal::new(self.name, requirement, &self.measured_text, self.verdict())
            .with_reason(self.reason())
    }
}

/// Runs all benchmarks, writes the report and prints one line per goal.
pub(crate) fn run_one_broker(date: &str) -> Result<(), Failure> {
    let load_before = load_averages();
    eprintln!("microbenchmarks …");
    let micro = micro::run()?;
    eprintln!("starts …");
    let starts = startup::run()?;
    eprintln!("memory …");
    let memory = memory::run()?;
    eprintln!("floor, ours, Kafka …");
    let comparison = comparison::run(ROUNDS)?;
    let goals = evaluate_goals(&comparison, &starts, memory.0, &load_before);
    let mut text = format!(
        "Written by `cargo xtask bench one-broker` on {date}.\n\nMachine: {}. Load averages: \
         {load_before} before and {} after. The clients ran on the \
         same CPUs.\n\nCPU time is the user and system time of the broker's process, without \
         kernel writeback threads. The floor is a minimal server that makes the same system calls \
         as a broker: receive, checksum, append to a preallocated file, respond; `sendfile` for \
         reads, with the send buffer that brokers have by default. One client sends produce \
         requests of one uncompressed batch of 64 records (64 KB), acks=1, five in flight, to one \
         partition; then it reads what was written by fetch requests of 1 MB from the page cache. \
         Each round is a burst of 256 MB, written once and read four times, against each server \
         in turn, {ROUNDS} rounds after warm-up (for Kafka {} such bursts, until its cost stopped \
         falling). Before each burst memory is written and freed, so that no server pays for \
         first-touch page faults. Ratios are taken within a round; figures are medians, with the \
         minimum and maximum in parentheses.\n\n## Goals\n\n| command | figure | goal | measured \
         | | |\n|---|---|---|---|---|---|\n",
        describe_machine(),
        load_averages(),
        comparison.kafka_warm_up_bursts
    );
    for goal in &goals {
        let _ = writeln!(
            text,
            "| `cargo xtask bench one-broker` | {} | ≤ {}{} | {} | {} | {} |",
            goal.name,
            goal.upper_limit,
            goal.unit,
            goal.measured_text,
            goal.verdict(),
            goal.reason()
        );
        println!("{}", goal.to_printable());
    }
    write_cost_table(&mut text, &comparison);
    write_startup_and_memory_table(&mut text, &starts, &memory);
    text.push_str("\n## Microbenchmarks\n\n| operation | time | |\n|---|---|---|\n");
    for line in &micro {
        let speed = line.bytes.map_or(String::new(), |bytes| {
            format!("{:.2} GB/s", bytes as f64 / line.nanoseconds)
        });
        let _ = writeln!(
            text,
            "| {} | {:.0} ns | {speed} |",
            line.operation, line.nanoseconds
        );
    }
    write(Section::OneBroker, &text)
}

fn select_costs(costs: &[CpuCost], metric: fn(&CpuCost) -> f64) -> Vec<f64> {
    costs.iter().map(metric).collect()
}

fn produce_cost(cost: &CpuCost) -> f64 {
    cost.produce
}

fn fetch_cost(cost: &CpuCost) -> f64 {
    cost.fetch
}

/// Returns a goal for the ratio of Highwater's cost to the cost in `baseline`.
fn ratio_goal(
    comparison: &Comparison,
    baseline: &[CpuCost],
    metric: fn(&CpuCost) -> f64,
    name: &'static str,
    at_most: f64,
) -> Goal {
    let ratios = ratios(
        &select_costs(&comparison.highwater, metric),
        &select_costs(baseline, metric),
    );
    Goal {
        name,
        measured: median(&ratios),
        measured_text: match (&comparison.kafka_error, ratios.is_empty()) {
            (Some(error), true) => format!("not measured: {error}"),
            _ => format_summary(&ratios, 2),
        },
        upper_limit: at_most,
        unit: "",
        reason: explain_missed_ratio(comparison, baseline, metric),
    }
}

fn evaluate_goals(
    comparison: &Comparison,
    starts: &StartupTimes,
    memory: MemoryUsage,
    load: &str,
) -> Vec<Goal> {
    let ratio = |baseline_costs, metric, name, at_most| {
        ratio_goal(comparison, baseline_costs, metric, name, at_most)
    };
    let plain = |name, values: &[f64], at_most, unit| Goal {
        name,
        measured: median(values),
        measured_text: match values.len() {
            0 | 1 => format!("{:.1}{unit}", median(values).unwrap_or(0.0)),
            _ => format!("{}{unit}", format_summary(values, 1)),
        },
        upper_limit: at_most,
        unit,
        // Elapsed time depends on other load on the machine.
        reason: if unit == " ms" {
            format!("measured under load averages of {load}")
        } else {
            String::new()
        },
    };
    vec![
        ratio(
            &comparison.floor,
            produce_cost,
            "CPU time to produce, relative to the floor",
            1.4,
        ),
        ratio(
            &comparison.kafka,
            produce_cost,
            "CPU time to produce, relative to Kafka",
            0.5,
        ),
        ratio(
            &comparison.floor,
            fetch_cost,
            "CPU time to consume, relative to the floor",
            1.4,
        ),
        ratio(
            &comparison.kafka,
            fetch_cost,
            "CPU time to consume, relative to Kafka",
            0.5,
        ),
        plain(
            "start to first acknowledged record",
            &starts.highwater,
            100.0,
            " ms",
        ),
        plain(
            "resident memory, 100 partitions, idle",
            &[memory.idle_mb],
            20.0,
            " MB",
        ),
        plain(
            "resident memory, 100 partitions, under load",
            &[memory.peak_mb],
            40.0,
            " MB",
        ),
    ]
}

/// Explains why a cost ratio goal was missed, by showing the ratio of the baseline (floor) server.
fn explain_missed_ratio(
    comparison: &Comparison,
    baseline: &[CpuCost],
    metric: fn(&CpuCost) -> f64,
) -> String {
    match median(&ratios(
        &select_costs(&comparison.floor, metric),
        &select_costs(baseline, metric),
    )) {
        Some(floor) if !std::ptr::eq(baseline, comparison.floor.as_slice()) => {
            format!("the floor itself is at {floor:.2}: the rest is kernel work")
        }
        _ => String::new(),
    }
}

fn write_cost_table(text: &mut String, comparison: &Comparison) {
    text.push_str("\n## CPU seconds per GB\n\n| | produce | consume |\n|---|---|---|\n");
    let kafka = format!("Kafka {KAFKA_VERSION}, warm");
    for (name, costs) in [
        ("floor", &comparison.floor),
        ("Highwater", &comparison.highwater),
        (kafka.as_str(), &comparison.kafka),
    ] {
        let _ = writeln!(
            text,
            "| {name} | {} | {} |",
            format_summary(&select_costs(costs, produce_cost), 2),
            format_summary(&select_costs(costs, fetch_cost), 2)
        );
    }
    let noise = |metric: fn(&CpuCost) -> f64| {
        let ratios = ratios(
            &select_costs(&comparison.floor_repeat, metric),
            &select_costs(&comparison.floor, metric),
        );
        format_summary(&ratios, 2)
    };
    let _ = writeln!(
        text,
        "| floor relative to itself (noise) | {} | {} |",
        noise(produce_cost),
        noise(fetch_cost)
    );
}

fn write_startup_and_memory_table(
    text: &mut String,
    starts: &StartupTimes,
    memory: &(MemoryUsage, Option<MemoryUsage>),
) {
    text.push_str(
        "\n## Start and memory\n\nStartup is the time from process start, with an empty log \
         directory, to the first record that is acknowledged with acks=all in an automatically \
         created topic. Memory is VmRSS while four clients write 200 MB to 100 partitions, and \
         three seconds later.\n\n| | start | idle | under load |\n|---|---|---|---|\n",
    );
    let mut line = |name: &str, starts: &[f64], resident: Option<MemoryUsage>| {
        let megabytes = |metric: fn(MemoryUsage) -> f64| {
            resident.map_or("–".to_owned(), |resident| {
                format!("{:.1} MB", metric(resident))
            })
        };
        let _ = writeln!(
            text,
            "| {name} | {} ms | {} | {} |",
            format_summary(starts, 0),
            megabytes(|resident| resident.idle_mb),
            megabytes(|resident| resident.peak_mb)
        );
    };
    line("Highwater", &starts.highwater, Some(memory.0));
    line(&format!("Kafka {KAFKA_VERSION}"), &starts.kafka, memory.1);
}
