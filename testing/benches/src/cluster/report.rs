//! Runs the three-broker benchmarks and reports their results against the goals.

use std::fmt::Write as _;

use conformance::Failure;
use conformance::harness::goal::{Goal, Verdict};
use conformance::tools::KAFKA_VERSION;

use super::idle::Idle;
use super::{BURST_BYTES, Costs, ROUNDS, dev, idle, measure, middle};
use crate::document::{Part, write};
use crate::figures::{ratios, spread};
use crate::measure::{load, machine};

/// Runs all benchmarks, writes the report and prints one line per goal.
pub(crate) fn run(date: &str) -> Result<(), Failure> {
    let load_before = load();
    eprintln!("dev …");
    let dev = dev::run()?;
    eprintln!("idle …");
    let idle = idle::run()?;
    eprintln!("floor, ours, Kafka …");
    let costs = measure()?;
    let goals = goals(&costs, idle, &dev);
    goals.iter().for_each(|goal| println!("{goal}"));
    write(Part::Cluster, &text(date, &load_before, &costs, &goals))
}

/// Returns a goal that is met if `measured` is below `limit`.
// RENAME below upper_limit_goal
fn below(figure: &str, goal: &str, measured: f64, limit: f64, shown: String) -> Goal {
    Goal::new(figure, goal, shown, Verdict::of(measured < limit))
}

fn goals(costs: &Costs, idle: Idle, dev: &[f64]) -> Vec<Goal> {
    let ratio = |figure: &str, to: &[f64], limit: f64| {
        let ratios = ratios(&costs.ours, to);
        let goal = format!("≤ {limit}");
        match (&costs.no_kafka, ratios.is_empty()) {
            (Some(error), true) => Goal::new(figure, goal, error, Verdict::Missing),
            _ => {
                let met = Verdict::of(middle(&ratios) <= limit);
                Goal::new(figure, goal, spread(&ratios, 2), met)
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
        below(
            "three brokers with 3,000 partitions of RF 3, idle: highest CPU usage",
            "< 3 % of a core",
            idle.percent,
            3.0,
            format!("{:.2} %", idle.percent),
        ),
        below(
            "three brokers with 3,000 partitions of RF 3, idle: highest memory usage",
            "< 60 MB",
            idle.megabytes,
            60.0,
            format!("{:.1} MB", idle.megabytes),
        ),
        below(
            "`dev` has three brokers ready",
            "< 1000 ms",
            middle(dev),
            1000.0,
            format!("{} ms", spread(dev, 0)),
        ),
    ]
}

// RENAME text format_report
fn text(date: &str, load_before: &str, costs: &Costs, goals: &[Goal]) -> String {
    let mut text = format!(
        "Written by `cargo xtask bench cluster` on {date}.\n\n\
         Machine: {}. The machine was shared, with load averages of {load_before} before and {} after. Brokers and clients ran \
         on the same CPUs.\n\n\
         CPU time is the sum over three processes. The floor consists of three minimal servers. The leader receives, checksums and writes each request, and sends it with `sendfile` to two followers, which checksum and write it. The leader responds when both have fetched past it. One client sends produce requests of one uncompressed batch of 64 KB \
         with acks=all, five in flight, to one partition with three replicas. Each round is a burst of {} MB against \
         each in turn, {ROUNDS} rounds after warm-up (for Kafka {} such bursts, until its cost stopped falling); memory is \
         written and freed before each. Ratios are taken within a round; figures are medians, with the minimum and maximum in parentheses.\n\n| figure | goal | measured | |\n|---|---|---|---|\n",
        machine(),
        load(),
        BURST_BYTES >> 20,
        costs.kafka_warming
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
        ("Highwater", costs.ours.clone()),
        (&kafka, costs.kafka.clone()),
        (
            "floor relative to itself (noise)",
            ratios(&costs.floor_again, &costs.floor),
        ),
    ];
    for (name, values) in rows {
        let _ = writeln!(text, "| {name} | {} |", spread(&values, 2));
    }
    text
}
