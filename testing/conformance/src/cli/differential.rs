//! `cargo xtask conformance differential`: sends random requests to Highwater and Kafka and
//! compares the responses.

use std::time::Duration;

use crate::harness::brokers::{BrokerKind, highwater};
use crate::suites::differential::{self, RunOptions, Summary, Topology};
use crate::tools;

#[derive(Debug, clap::Args)]
pub(super) struct Options {
    /// Run consecutive seeds for this long [default: one seed]
    #[arg(long)]
    minutes: Option<u64>,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Run only these steps of the seed
    #[arg(long, value_delimiter = ',')]
    steps: Option<Vec<usize>>,
    /// Run only the seeds that exercise consumer groups (KIP-848)
    #[arg(long)]
    consumer_groups: bool,
    /// Run only the scripts for share groups and streams groups
    #[arg(long, conflicts_with_all = ["minutes", "steps", "consumer_groups"])]
    scripts: bool,
    /// Cluster layouts, which share the time
    #[arg(long, default_values = Topology::ALL.map(Topology::name))]
    brokers: Vec<Topology>,
}

pub(super) fn run(options: &Options) -> Result<(), String> {
    let topologies: &[Topology] = match options.scripts {
        true => &[],
        false => &options.brokers,
    };
    let java = tools::java().map_err(|missing| missing.to_string())?;
    let (kafka, ours) = (BrokerKind::Kafka(java.clone()), highwater()?);
    let mut failed = 0;
    if options.steps.is_none() && !options.consumer_groups {
        let summary = differential::run_scripts(&java, &ours)?;
        print_summary("scripts", &summary);
        failed += summary.findings.len();
    }
    for topology in topologies {
        let time = options.minutes.map(|minutes| {
            time_for_topology(
                Duration::from_secs(minutes * 60),
                *topology,
                topologies.len(),
            )
        });
        let run_options = RunOptions {
            topology: *topology,
            time,
            seed: options.seed,
            steps: options.steps.clone(),
            only_consumer_groups: options.consumer_groups,
        };
        let summary = differential::run(&kafka, &ours, &run_options)?;
        let title = format!("brokers {}, from seed {}", topology.name(), options.seed);
        print_summary(&title, &summary);
        failed += summary.findings.len();
    }
    match failed {
        0 => Ok(()),
        failed => Err(format!("{failed} unintended differences")),
    }
}

/// Returns the share of `time` for one topology. A single broker gets only a quarter, because it
/// runs sequences faster than a three-broker cluster.
fn time_for_topology(time: Duration, topology: Topology, topologies: usize) -> Duration {
    match (topologies, topology) {
        (1, _) => time,
        (_, Topology::One) => time / 4,
        _ => time * 3 / 8,
    }
}

fn print_summary(title: &str, summary: &Summary) {
    println!(
        "{title}: {} sequences, {} requests, {} kinds of unintended differences",
        summary.sequences,
        summary.requests,
        summary.findings.len()
    );
    for (reason, times) in &summary.intended {
        println!("  intended, {times} times: {reason}");
    }
}
