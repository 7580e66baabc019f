//! Compares the broker's CPU time per record delivered to a share group with Kafka's.
//!
//! Both brokers stay up and take turns. The measurement starts after the consumers have joined and
//! the records have been produced, and ends with the last delivery.

use std::time::Instant;

use conformance::harness::brokers::{Broker, BrokerKind};
use conformance::harness::goal::{Goal, Verdict};
use conformance::harness::process::InteractiveProcess;
use conformance::{Failure, tools};

use crate::brokers::{highwater, start_broker};
use crate::procfs::{cpu_seconds, describe_machine, load_averages};
use crate::statistics::{format_summary, median, ratios};

/// Maximum ratio of Highwater's CPU time to Kafka's.
const MAX_CPU_RATIO: f64 = 0.5;

#[derive(clap::Args)]
pub(crate) struct Options {
    /// Number of measured pairs
    #[arg(long, default_value_t = 5)]
    pairs: usize,
    /// Number of pairs that are discarded while the JVMs warm up
    #[arg(long, default_value_t = 3)]
    warm_up: usize,
    /// Number of consumers in the group
    #[arg(long, default_value_t = 50)]
    consumers: u32,
    /// Number of partitions
    #[arg(long, default_value_t = 16)]
    partitions: u32,
    /// Number of records per measurement
    #[arg(long, default_value_t = 4_000_000)]
    records: u64,
    /// Size of each record, in bytes
    #[arg(long, default_value_t = 100)]
    record_bytes: u32,
}

/// Runs the benchmark. Fails if the goal is missed.
pub(crate) fn run(options: &Options) -> Result<(), Failure> {
    let java = tools::java().map_err(|missing| missing.to_string())?;
    let brokers = [
        start_broker(highwater())?,
        start_broker(BrokerKind::Kafka(java.clone()))?,
    ];
    let log = brokers[0].data_dir().with_file_name("clients.log");
    let client = java.broker_with_heap("1g", "ShareLoad");
    let mut client = client.start_interactive(&log)?;
    let mut costs = [Vec::new(), Vec::new()];
    for round in 0..options.warm_up + options.pairs {
        for (broker, costs) in brokers.iter().zip(&mut costs) {
            let cost = measure(broker, &mut client, options, round)?;
            costs.extend((round >= options.warm_up).then_some(cost));
        }
    }
    println!("{}; load {}", describe_machine(), load_averages());
    for (broker, costs) in brokers.iter().zip(&costs) {
        let (name, summary) = (broker.kind().name(), format_summary(costs, 0));
        println!("{name}: {summary} ns of CPU time per record");
    }
    let ratios = ratios(&costs[0], &costs[1]);
    let is_met = median(&ratios).is_some_and(|ratio| ratio <= MAX_CPU_RATIO);
    let goal = Goal::new(
        format!("CPU time of {} share consumers", options.consumers),
        format!("at most {MAX_CPU_RATIO} of Kafka's"),
        format_summary(&ratios, 2),
        Verdict::from_bool(is_met),
    );
    println!("{goal}");
    match is_met {
        true => Ok(()),
        false => Err("the goal was missed".to_owned()),
    }
}

/// Returns the broker's CPU time per delivered record, in nanoseconds.
fn measure(
    broker: &Broker,
    client: &mut InteractiveProcess,
    options: &Options,
    round: usize,
) -> Result<f64, Failure> {
    let process = broker.process_id().ok_or("the broker is not running")?;
    client.request(&format!(
        "prepare {} load-{round} {} {} {} {}",
        broker.bootstrap(),
        options.partitions,
        options.consumers,
        options.records,
        options.record_bytes
    ))?;
    let (before, start) = (cpu_seconds(process)?, Instant::now());
    let response = client.request("run")?;
    let (cpu, elapsed) = (cpu_seconds(process)? - before, start.elapsed());
    let deliveries: f64 = response.parse().map_err(|_| response)?;
    client.request("close")?;
    println!(
        "round {round}, {}: {deliveries} records in {elapsed:.1?}, {cpu:.2} s of CPU time",
        broker.kind().name()
    );
    Ok(cpu * 1e9 / deliveries)
}
