//! `cargo xtask conformance differential`: sends random requests to Highwater and Kafka and
//! compares the responses.

use std::time::Duration;

use crate::harness::brokers::{Kind, highwater};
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
    /// Cluster layouts, which share the time
    #[arg(long, default_values = Topology::ALL.map(Topology::name))]
    brokers: Vec<Topology>,
}

pub(super) fn run(options: &Options) -> Result<(), String> {
    let shapes = &options.brokers;
    let kafka = Kind::Kafka(tools::java().map_err(|missing| missing.to_string())?);
    let ours = highwater()?;
    let mut failed = 0;
    for shape in shapes {
        let time = options
            .minutes
            .map(|minutes| share(Duration::from_secs(minutes * 60), *shape, shapes.len()));
        let choice = RunOptions {
            shape: *shape,
            time,
            seed: options.seed,
            steps: options.steps.clone(),
        };
        let summary = differential::run(&kafka, &ours, &choice)?;
        print(*shape, choice.seed, &summary);
        failed += summary.findings.len();
    }
    match failed {
        0 => Ok(()),
        failed => Err(format!("{failed} unintended differences")),
    }
}

/// Returns a layout's share of the time. The single broker gets only a quarter because it is faster
/// than a three-broker cluster.
// RENAME share time_for_topology
fn share(time: Duration, shape: Topology, shapes: usize) -> Duration {
    match (shapes, shape) {
        (1, _) => time,
        (_, Topology::One) => time / 4,
        _ => time * 3 / 8,
    }
}

// RENAME print print_summary
fn print(shape: Topology, seed: u64, summary: &Summary) {
    println!(
        "brokers {}, from seed {seed}: {} sequences, {} requests, {} kinds of unintended \
         differences",
        shape.name(),
        summary.sequences,
        summary.requests,
        summary.findings.len()
    );
    for (reason, times) in &summary.intended {
        println!("  intended, {times} times: {reason}");
    }
}
// RENAME all shape topology
// RENAME all shapes topologies
// RENAME all choice run_options
