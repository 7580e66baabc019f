//! Benchmarks of the web console on three brokers: page load times, the effect of viewers on
//! produce latency, and the time until a failover is shown.
//!
//! The console runs as `highwater console`, so that it can be restarted with empty caches and
//! suspended. Times are measured over HTTP and do not include rendering in a browser.

mod failover;
mod latency;
mod pages;
mod server;
mod viewer;
mod workload;

use std::thread::ScopedJoinHandle;
use std::time::{Duration, Instant};

use clap::ValueEnum;
use conformance::Failure;
use conformance::harness::goal::{Goal, Verdict};

use crate::groups::parse_positive_count;
use crate::procfs::{describe_machine, load_averages};
use crate::statistics::{format_summary, median};

const STEP_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, ValueEnum)]
enum Scenario {
    /// Every page is loaded with empty and with warm caches
    Pages,
    /// A producer runs with and without five viewers
    Latency,
    /// A broker is killed while the map and the timeline are open
    Failover,
}

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The scenarios to run [default: all]
    #[arg(value_name = "SCENARIO")]
    scenarios: Vec<Scenario>,
    /// Number of partitions, each with three replicas
    #[arg(long, default_value_t = 10_000, value_parser = parse_positive_count())]
    partitions: usize,
    /// Number of groups
    #[arg(long, default_value_t = 10_000, value_parser = parse_positive_count())]
    groups: usize,
    /// Number of loads per page, and of failovers per role
    #[arg(long, default_value_t = 3, value_parser = parse_positive_count())]
    rounds: usize,
    /// Number of pairs of 10-second measurements in `latency`
    #[arg(long, default_value_t = 6, value_parser = parse_positive_count())]
    pairs: usize,
}

pub(crate) fn run(options: &Options) -> Result<(), Failure> {
    let scenarios = match options.scenarios.as_slice() {
        [] => Scenario::value_variants(),
        selected => selected,
    };
    println!("{}; load averages {}", describe_machine(), load_averages());
    println!(
        "three brokers, {} partitions, {} groups",
        options.partitions, options.groups
    );
    let mut cluster = workload::start_cluster(options)?;
    for scenario in scenarios {
        match scenario {
            Scenario::Pages => pages::run(&cluster, options.rounds)?,
            Scenario::Latency => latency::run(&cluster, options.pairs)?,
            Scenario::Failover => failover::run(&mut cluster, options)?,
        }
    }
    Ok(())
}

/// Prints whether the median of `values` is at most `limit`.
fn print_goal(name: &str, values: &[f64], limit: f64, unit: &str) {
    let verdict = median(values).map_or(Verdict::Missing, |it| Verdict::from_bool(it <= limit));
    let measured = format!("{} {unit}", format_summary(values, 1));
    println!(
        "{}",
        Goal::new(name, format!("≤ {limit} {unit}"), measured, verdict)
    );
}

fn elapsed_ms(start: Instant) -> f64 {
    start.elapsed().as_secs_f64() * 1000.0
}

fn join<T>(viewer: ScopedJoinHandle<'_, Result<T, Failure>>) -> Result<T, Failure> {
    viewer.join().map_err(|_| "a viewer panicked")?
}
