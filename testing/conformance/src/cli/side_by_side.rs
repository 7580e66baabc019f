//! The default command: runs the same client suites against Highwater and Kafka, and compares them.

use std::path::PathBuf;

use clap::builder::PossibleValuesParser;

use super::compare::{self, Suite, SuiteResults};
use super::{Brokers, Product};
use crate::clients::Clients;
use crate::harness::brokers::{Broker, BrokerKind};
use crate::harness::goal::{Goal, Verdict};
use crate::report::{Outcome, Tally};
use crate::suites::{checks, third_party};
use crate::{Failure, write_report};

/// Prefix of the names of third-party suites. On its own it selects all of them.
const THIRD_PARTY_PREFIX: &str = "third-party";

#[derive(Debug, clap::Args)]
pub(super) struct Options {
    /// Run against only one product
    #[arg(long)]
    only: Option<Product>,
    /// Number of brokers
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=9))]
    nodes: u8,
    /// Restore Highwater before each built-in suite, which makes its epochs jump
    #[arg(long, conflicts_with = "nodes")]
    restored: bool,
    /// Directory with the scripts that run other projects' test suites, which are skipped without
    /// it
    #[arg(long, value_name = "DIR")]
    third_party: Option<PathBuf>,
    /// Suites to run [default: all, with a report]
    #[arg(value_parser = suite_parser())]
    suites: Vec<String>,
}

/// Returns the names of all suites, in the order in which they run.
fn suite_names() -> Vec<String> {
    let built_in = checks::SUITES.iter().map(|(name, _)| (*name).to_owned());
    let third_party = third_party::SUITES.iter();
    built_in
        .chain(third_party.map(|suite| format!("{THIRD_PARTY_PREFIX}/{}", suite.name)))
        .collect()
}

fn suite_parser() -> PossibleValuesParser {
    let names = suite_names().into_iter().map(|name| &*name.leak());
    PossibleValuesParser::new(names.chain([THIRD_PARTY_PREFIX]))
}

impl Options {
    fn is_suite_selected(&self, name: &str) -> bool {
        // These suites open the log directory of a single broker.
        if self.nodes > 1 && matches!(name, "compaction" | "disk") {
            return false;
        }
        if self.suites.is_empty() {
            return self.third_party.is_some() || !name.starts_with(THIRD_PARTY_PREFIX);
        }
        let group = name.split('/').next().unwrap_or(name);
        self.suites
            .iter()
            .any(|suite| suite == name || suite == group)
    }
}

/// Runs each suite against both products before the next, so that both see the same machine load.
pub(super) fn run(options: &Options) -> Result<(), Failure> {
    let needs_scripts = options
        .suites
        .iter()
        .any(|name| name.starts_with(THIRD_PARTY_PREFIX));
    match &options.third_party {
        Some(dir) if !dir.is_dir() => return Err(format!("{} is not a directory", dir.display())),
        None if needs_scripts => {
            return Err(
                "the scripts of the third-party suites are not in this repository: name their \
                 directory with --third-party DIR"
                    .to_owned(),
            );
        }
        _ => {}
    }
    let clients = Clients::find();
    println!("{}", clients.versions().join("\n"));
    let brokers = Brokers::find(options.only, &clients)?;
    let mut suites = Vec::new();
    for name in suite_names()
        .iter()
        .filter(|name| options.is_suite_selected(name))
    {
        let run = |kind: &BrokerKind| run_suite(name, kind, &clients, options);
        let suite = Suite {
            name: name.clone(),
            nodes: options.nodes.into(),
            kafka: brokers.kafka.as_ref().map(run),
            ours: brokers.ours.as_ref().map(run),
        };
        println!("{}", suite.goal());
        suites.push(suite);
    }
    if !options.suites.is_empty() {
        println!("{}", compare::render_checks_table(&suites));
    } else if options.only.is_none() {
        let report = compare::render_report(&clients.versions(), &suites);
        match options.nodes {
            1 => write_report("conformance.md", &report)?,
            nodes => write_report(
                "conformance-cluster.md",
                &report.replace("one broker each", &format!("{nodes} brokers each")),
            )?,
        }
    }
    println!(
        "Kafka: {}",
        compare::total_tally(&suites, |suite| suite.kafka.as_ref())
    );
    println!(
        "Highwater: {}",
        compare::total_tally(&suites, |suite| suite.ours.as_ref())
    );
    let describe = |goal: Goal| format!("\n  {} is {}: {}", goal.figure, goal.verdict, goal.reason);
    let failed = suites
        .iter()
        .map(Suite::goal)
        .filter(|goal| goal.verdict != Verdict::Met);
    let failed: String = failed.map(describe).collect();
    if failed.is_empty() {
        Ok(())
    } else {
        Err(format!(
            "Highwater fails checks that Kafka passes, or was not compared:{failed}"
        ))
    }
}

/// Runs one suite against a new broker or cluster.
fn run_suite(name: &str, kind: &BrokerKind, clients: &Clients, options: &Options) -> SuiteResults {
    println!("{name} against {}", kind.name());
    let nodes = options.nodes.into();
    let script = name.split_once('/').map(|(_, script)| script);
    let suite = third_party::SUITES
        .iter()
        .find(|suite| Some(suite.name) == script);
    let results = match (suite, &options.third_party) {
        (Some(suite), Some(scripts)) => {
            let (outcomes, tally) = third_party::run(kind, suite, scripts, nodes);
            SuiteResults { outcomes, tally }
        }
        _ => {
            let outcomes = run_checks(name, kind, clients, options);
            SuiteResults::from_outcomes(
                outcomes.unwrap_or_else(|error| vec![Outcome::of::<()>(name, Err(error))]),
            )
        }
    };
    for outcome in &results.outcomes {
        println!("  {}: {}", outcome.name, outcome.status);
    }
    results
}

fn run_checks(
    name: &str,
    kind: &BrokerKind,
    clients: &Clients,
    options: &Options,
) -> Result<Vec<Outcome>, Failure> {
    let suite = checks::SUITES.iter().find(|(suite, _)| *suite == name);
    let (_, run) = suite.ok_or("unknown suite")?;
    let mut broker = match options.nodes.into() {
        1 => Broker::start(kind.clone(), &[])?,
        nodes => Broker::start_in_cluster(kind.clone(), &[], nodes)?,
    };
    if options.restored {
        broker.restore()?;
    }
    let outcomes = run(clients, &mut broker);
    if Tally::of(&outcomes).failed > 0 && std::env::var_os("KEEP_BROKERS").is_some() {
        println!("  kept in {}", broker.keep().display());
    }
    Ok(outcomes)
}
