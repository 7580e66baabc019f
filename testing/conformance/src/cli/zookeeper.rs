//! `cargo xtask conformance zookeeper` compares Highwater's znodes with those of Kafka 3.9.
//! `takeover` replaces the brokers of a Kafka 3.9 cluster.

use crate::harness::brokers::{BrokerKind, highwater};
use crate::harness::goal::{Goal, Verdict};
use crate::report::{CheckStatus, Outcome};
use crate::suites::takeover;
use crate::suites::znodes::{self, Part};
use crate::tools::{kafka_3, kcat};

#[derive(Debug, clap::Args)]
pub(super) struct Options {
    /// Compare Kafka with itself, to validate the comparison
    #[arg(long, conflicts_with = "parts")]
    kafka_alone: bool,
    /// Parts to run
    #[arg(default_values = ["trees", "corrupt", "acls", "tls"])]
    parts: Vec<Part>,
}

pub(super) fn run(options: &Options) -> Result<(), String> {
    let kafka = kafka_3().map_err(|missing| missing.to_string())?;
    if options.kafka_alone {
        // Two runs of Kafka must match, or the comparison is meaningless.
        let theirs = BrokerKind::Kafka(kafka.clone());
        return print_verdicts("zookeeper", &znodes::run(Part::Trees, &theirs, &kafka)?);
    }
    let ours = highwater()?;
    let mut outcomes = Vec::new();
    for &part in &options.parts {
        outcomes.extend(znodes::run(part, &ours, &kafka)?);
    }
    print_verdicts("zookeeper", &outcomes)
}

/// Converts a stopped Kafka 3.9 cluster to Highwater.
pub(super) fn takeover(only: Option<&str>) -> Result<(), String> {
    let kafka = kafka_3().map_err(|missing| missing.to_string())?;
    let (ours, mut outcomes) = (highwater()?, Vec::new());
    if only.is_none() {
        let kcat = kcat().map_err(|missing| missing.to_string())?;
        outcomes.extend(takeover::run(&ours, &kafka, &kcat)?);
    }
    outcomes.extend(takeover::run_with_clients(&ours, &kafka)?);
    print_verdicts("takeover", &outcomes)
}

fn print_verdicts(suite: &str, outcomes: &[Outcome]) -> Result<(), String> {
    let mut missed = 0;
    for outcome in outcomes {
        let passed = outcome.status == CheckStatus::Passed;
        missed += usize::from(!passed);
        let figure = format!("{suite}: {}", outcome.name);
        let (status, verdict) = (outcome.status.to_string(), Verdict::from_bool(passed));
        println!("{}", Goal::new(figure, "it holds", status, verdict));
    }
    match missed {
        0 => Ok(()),
        _ => Err(format!("{missed} of {} checks failed", outcomes.len())),
    }
}
