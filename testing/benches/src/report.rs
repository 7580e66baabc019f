//! Runs the single-broker benchmarks and reports their results against the goals.

use std::fmt::Write as _;

use conformance::Failure;
use conformance::harness::goal::{self, Verdict};
use conformance::tools::KAFKA_VERSION;

use crate::brokers::Cost;
use crate::document::{Part, write};
use crate::figures::{median, ratios, spread};
use crate::measure::{load, machine};
use crate::memory::Resident;
use crate::pairs::Pairs;
use crate::start::Starts;
use crate::{memory, micro, pairs, start};

const ROUNDS: usize = 20;

/// A measurement and its upper limit.
struct Goal {
    // RENAME what name
    what: &'static str,
    /// `None` if the measurement was not possible.
    measured: Option<f64>,
    // RENAME shown formatted
    shown: String,
    at_most: f64,
    unit: &'static str,
    /// Explanation to print if the goal is missed.
    reason: String,
}

impl Goal {
    fn verdict(&self) -> Verdict {
        match self.measured {
            Some(measured) => Verdict::of(measured <= self.at_most),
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

    // RENAME line to_printable
    fn line(&self) -> goal::Goal {
        let must = format!("≤ {}{}", self.at_most, self.unit);
        goal::Goal::new(self.what, must, &self.shown, self.verdict()).because(self.reason())
    }
}

/// Runs all benchmarks, writes the report and prints one line per goal.
pub(crate) fn one_broker(date: &str) -> Result<(), Failure> {
    let load_before = load();
    eprintln!("microbenchmarks …");
    let micro = micro::run()?;
    eprintln!("starts …");
    let starts = start::run()?;
    eprintln!("memory …");
    let memory = memory::run()?;
    eprintln!("floor, ours, Kafka …");
    let pairs = pairs::run(ROUNDS)?;
    let goals = goals(&pairs, &starts, memory.0, &load_before);
    let mut text = format!(
        "Written by `cargo xtask bench one-broker` on {date}.\n\n\
         Machine: {}. The machine was shared, with load averages of {load_before} before and {} after. The clients ran on \
         the same CPUs.\n\n\
         CPU time is the user and system time of the broker's process, without kernel writeback threads. The floor is a minimal server that makes the same system calls as a broker: receive, checksum, append to a preallocated file, respond; `sendfile` for reads, \
         with the send buffer that brokers have by default. One client sends produce requests of one uncompressed batch of \
         64 records (64 KB), acks=1, five in flight, \
         to one partition; then it reads what was written by fetch requests of 1 MB from the page cache. Each round is a \
         burst of 256 MB, written once and read four times, against each server in turn, {ROUNDS} rounds after warm-up (for Kafka \
         {} such bursts, until its cost stopped falling). Before each burst memory is written and freed, so that no server pays for first-touch page faults. Ratios are taken within a round; figures are medians, with the minimum and maximum in parentheses.\n\n\
         ## Goals\n\n| command | figure | goal | measured | | |\n|---|---|---|---|---|---|\n",
        machine(),
        load(),
        pairs.kafka_warming
    );
    for goal in &goals {
        let _ = writeln!(
            text,
            "| `cargo xtask bench one-broker` | {} | ≤ {}{} | {} | {} | {} |",
            goal.what,
            goal.at_most,
            goal.unit,
            goal.shown,
            goal.verdict(),
            goal.reason()
        );
        println!("{}", goal.line());
    }
    costs(&mut text, &pairs);
    others(&mut text, &starts, &memory);
    text.push_str("\n## Microbenchmarks\n\n| operation | time | |\n|---|---|---|\n");
    for line in &micro {
        let speed = line.bytes.map_or(String::new(), |bytes| {
            format!("{:.2} GB/s", bytes as f64 / line.nanoseconds)
        });
        let _ = writeln!(
            text,
            "| {} | {:.0} ns | {speed} |",
            line.what, line.nanoseconds
        );
    }
    write(Part::OneBroker, &text)
}

// RENAME part select_costs
fn part(costs: &[Cost], of: fn(&Cost) -> f64) -> Vec<f64> {
    costs.iter().map(of).collect()
}

// RENAME produced produce_cost
fn produced(cost: &Cost) -> f64 {
    cost.produce
}

// RENAME fetched fetch_cost
fn fetched(cost: &Cost) -> f64 {
    cost.fetch
}

/// Returns a goal for the ratio of Highwater's cost to the cost in `baseline`.
fn ratio_goal(
    pairs: &Pairs,
    // RENAME to baseline
    to: &[Cost],
    of: fn(&Cost) -> f64,
    what: &'static str,
    at_most: f64,
) -> Goal {
    let ratios = ratios(&part(&pairs.ours, of), &part(to, of));
    Goal {
        what,
        measured: median(&ratios),
        shown: match (&pairs.no_kafka, ratios.is_empty()) {
            (Some(error), true) => format!("not measured: {error}"),
            _ => spread(&ratios, 2),
        },
        at_most,
        unit: "",
        reason: reason(pairs, to, of),
    }
}

fn goals(pairs: &Pairs, starts: &Starts, memory: Resident, load: &str) -> Vec<Goal> {
    let ratio = |to, of, what, at_most| ratio_goal(pairs, to, of, what, at_most);
    let plain = |what, values: &[f64], at_most, unit| Goal {
        what,
        measured: median(values),
        shown: if values.len() > 1 {
            format!("{}{unit}", spread(values, 1))
        } else {
            format!("{:.1}{unit}", median(values).unwrap_or(0.0))
        },
        at_most,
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
            &pairs.floor,
            produced,
            "CPU time to produce, relative to the floor",
            1.4,
        ),
        ratio(
            &pairs.kafka,
            produced,
            "CPU time to produce, relative to Kafka",
            0.5,
        ),
        ratio(
            &pairs.floor,
            fetched,
            "CPU time to consume, relative to the floor",
            1.4,
        ),
        ratio(
            &pairs.kafka,
            fetched,
            "CPU time to consume, relative to Kafka",
            0.5,
        ),
        plain(
            "start to first acknowledged record",
            &starts.ours,
            100.0,
            " ms",
        ),
        plain(
            "resident memory, 100 partitions, idle",
            &[memory.idle],
            20.0,
            " MB",
        ),
        plain(
            "resident memory, 100 partitions, under load",
            &[memory.loaded],
            40.0,
            " MB",
        ),
    ]
}

/// Explains a missed ratio by giving the ratio that the floor server achieves.
// RENAME to baseline
// RENAME reason explain_missed_ratio
fn reason(pairs: &Pairs, to: &[Cost], of: fn(&Cost) -> f64) -> String {
    match median(&ratios(&part(&pairs.floor, of), &part(to, of))) {
        Some(floor) if !std::ptr::eq(to, pairs.floor.as_slice()) => {
            format!("the floor itself is at {floor:.2}: the rest is kernel work")
        }
        _ => String::new(),
    }
}

// RENAME costs write_cost_table
fn costs(text: &mut String, pairs: &Pairs) {
    text.push_str("\n## CPU seconds per GB\n\n| | produce | consume |\n|---|---|---|\n");
    let kafka = format!("Kafka {KAFKA_VERSION}, warm");
    for (name, costs) in [
        ("floor", &pairs.floor),
        ("Highwater", &pairs.ours),
        (kafka.as_str(), &pairs.kafka),
    ] {
        let _ = writeln!(
            text,
            "| {name} | {} | {} |",
            spread(&part(costs, produced), 2),
            spread(&part(costs, fetched), 2)
        );
    }
    let again = |of: fn(&Cost) -> f64| {
        let ratios = ratios(&part(&pairs.floor_again, of), &part(&pairs.floor, of));
        spread(&ratios, 2)
    };
    let _ = writeln!(
        text,
        "| floor relative to itself (noise) | {} | {} |",
        again(produced),
        again(fetched)
    );
}

// RENAME others write_startup_and_memory_table
fn others(text: &mut String, starts: &Starts, memory: &(Resident, Option<Resident>)) {
    text.push_str(
        "\n## Start and memory\n\nStartup is the time from process start, with an empty log directory, to the first \
         record that is acknowledged with acks=all in an automatically created topic. Memory is VmRSS while four clients write \
         200 MB to 100 partitions, and three seconds later.\n\n\
         | | start | idle | under load |\n|---|---|---|---|\n",
    );
    let mut line = |name: &str, starts: &[f64], resident: Option<Resident>| {
        let megabytes = |of: fn(Resident) -> f64| {
            resident.map_or("–".to_owned(), |resident| {
                format!("{:.1} MB", of(resident))
            })
        };
        let _ = writeln!(
            text,
            "| {name} | {} ms | {} | {} |",
            spread(starts, 0),
            megabytes(|resident| resident.idle),
            megabytes(|resident| resident.loaded)
        );
    };
    line("Highwater", &starts.ours, Some(memory.0));
    line(&format!("Kafka {KAFKA_VERSION}"), &starts.kafka, memory.1);
}
