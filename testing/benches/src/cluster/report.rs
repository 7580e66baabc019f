//! Runs the three-broker benchmarks and compares the results with the performance goals.

use std::fmt::Write as _;

use conformance::Failure;
use conformance::harness::goal::{Goal, Verdict};
use conformance::tools::KAFKA_VERSION;

use super::idle::IdleUsage;
use super::{BURST_BYTES, Costs, ROUNDS, dev, idle, measure_costs, median_or_zero};
use crate::procfs::{describe_machine, load_averages};
use crate::report_file::{Section, write};
use crate::statistics::{format_summary, ratios};

/// Runs all benchmarks, writes the report and prints one line per goal.
pub(crate) fn run(date: &str) -> Result<(), Failure> {
    let load_before = load_averages();
    eprintln!("dev …");
    let dev = dev::run()?;
    eprintln!("idle …");
    let idle = idle::run()?;
    eprintln!("floor, ours, Kafka …");
    let costs = measure_costs()?;
    let goals = evaluate_goals(&costs, idle, &dev);
    goals.iter().for_each(|goal| println!("{goal}"));
    write(
        Section::Cluster,
        &format_report(date, &load_before, &costs, &goals),
    )
}

/// Returns a goal that is met if `measured` is below `limit`.
fn upper_limit_goal(
    figure: &str,
    goal: &str,
    measured: f64,
    limit: f64,
    formatted: String,
) -> Goal {
    Goal::new(
        figure,
        goal,
        formatted,
        Verdict::from_bool(measured < limit),
    )
}

fn evaluate_goals(costs: &Costs, idle: IdleUsage, dev: &[f64]) -> Vec<Goal> {
    let ratio = |figure: &str, baseline: &[f64], limit: f64| {
        let ratios = ratios(&costs.highwater, baseline);
        let goal = format!("≤ {limit}");
        match (&costs.kafka_error, ratios.is_empty()) {
            (Some(error), true) => Goal::new(figure, goal, error, Verdict::Missing),
            _ => {
                let verdict = Verdict::from_bool(median_or_zero(&ratios) <= limit);
                Goal::new(figure, goal, format_summary(&ratios, 2), verdict)
            }
        }
    };
    vec![
        ratio(
            "RF 3, acks=all, 64 KB: total CPU time relative to the floor",
            &costs.floor,
            1.4,
        ),
        ratio(
            "RF 3, acks=all, 64 KB: total CPU time relative to Kafka",
            &costs.kafka,
            0.5,
        ),
        upper_limit_goal(
            "three brokers with 3,000 partitions of RF 3, idle: highest CPU usage",
            "< 3 % of a core",
            idle.cpu_percent,
            3.0,
            format!("{:.2} %", idle.cpu_percent),
        ),
        upper_limit_goal(
            "three brokers with 3,000 partitions of RF 3, idle: highest memory usage",
            "< 60 MB",
            idle.resident_mb,
            60.0,
            format!("{:.1} MB", idle.resident_mb),
        ),
        upper_limit_goal(
            "`dev` has three brokers ready",
            "< 1000 ms",
            median_or_zero(dev),
            1000.0,
            format!("{} ms", format_summary(dev, 0)),
        ),
    ]
}

fn format_report(date: &str, load_before: &str, costs: &Costs, goals: &[Goal]) -> String {
    let mut text = format!(
        "Written by `cargo xtask bench cluster` on {date}.\n\nMachine: {}. Load averages: \
         {load_before} before and {} after. Brokers and clients ran \
         on the same CPUs.\n\nCPU time is the sum over three processes. The floor consists of \
         three minimal servers. The leader receives, checksums and writes each request, and sends \
         it with `sendfile` to two followers, which checksum and write it. The leader responds \
         when both have fetched past it. One client sends produce requests of one uncompressed \
         batch of 64 KB with acks=all, five in flight, to one partition with three replicas. Each \
         round is a burst of {} MB against each in turn, {ROUNDS} rounds after warm-up (for Kafka \
         {} such bursts, until its cost stopped falling); memory is written and freed before \
         each. Ratios are taken within a round; figures are medians, with the minimum and maximum \
         in parentheses.\n\n| figure | goal | measured | |\n|---|---|---|---|\n",
        describe_machine(),
        load_averages(),
        BURST_BYTES >> 20,
        costs.kafka_warm_up_bursts
    );
    for goal in goals {
        let _ = writeln!(
            text,
            "| {} | {} | {} | {} |",
            goal.figure, goal.goal, goal.measured, goal.verdict
        );
    }
    text.push_str("\n| RF 3, acks=all | CPU seconds per GB |\n|---|---|\n");
    let kafka = format!("Kafka {KAFKA_VERSION}, warm");
    let rows = [
        ("floor", costs.floor.clone()),
        ("Highwater", costs.highwater.clone()),
        (&kafka, costs.kafka.clone()),
        (
            "floor relative to itself (noise)",
            ratios(&costs.floor_repeat, &costs.floor),
        ),
    ];
    for (name, values) in rows {
        let _ = writeln!(text, "| {name} | {} |", format_summary(&values, 2));
    }
    text
}
