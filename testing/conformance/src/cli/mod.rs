//! The command line of all suites.

mod balancer;
mod compare;
mod differential;
mod interop;
mod lag;
mod migration;
mod package;
mod programs;
mod side_by_side;
mod tiering;
mod upgrade;
mod voters;
mod zookeeper;

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::{Parser, Subcommand, ValueEnum};

use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::{BrokerKind, highwater};
use crate::harness::cluster::Store;
use crate::report::Outcome;
use crate::steps::Steps;
use crate::suites::kubernetes::{self, chart};
use crate::suites::programs::PROGRAMS;
use crate::suites::smoke::{self, manual};
use crate::suites::{
    budgets, cluster_input, faults, permissions, procedures, quotas, released, rolling, soak,
};
use crate::tools::{self, KAFKA_4_VERSIONS};

/// Runs real clients against Highwater and Kafka side by side, or one of the commands below
#[derive(Debug, Parser)]
#[command(
    bin_name = "cargo xtask conformance",
    args_conflicts_with_subcommands = true
)]
pub struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    side_by_side: side_by_side::Options,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Add, drain and lose a broker under load, and measure what the balancer moves
    Balancer(balancer::Options),
    /// Check system calls, allocations and requests per batch against their budgets
    Budgets,
    /// Lint and render the Helm chart
    Chart,
    /// Send invalid inter-broker requests to a cluster
    ClusterInput,
    /// Send random requests to Highwater and Kafka, and compare the responses
    Differential(differential::Options),
    /// Inject faults into real clusters, and measure failover times
    Faults(faults::Options),
    /// Run clusters that mix Highwater and Kafka nodes
    Interop {
        /// Kafka releases [default: all]
        #[arg(value_parser = KAFKA_4_VERSIONS)]
        versions: Vec<String>,
        /// Run only the experiments whose names contain this text, such as "live groups"
        #[arg(long, value_name = "TEXT")]
        only: Option<String>,
    },
    /// Fetch MinIO, or fail if it is unavailable
    Minio,
    /// Fetch Kafka's jars and print their directory
    Jars,
    /// Run the pods of the Helm chart and the compose file in namespaces; needs root
    Kubernetes {
        /// Scenarios to run [default: all]
        #[arg(value_parser = kubernetes::scenario_names())]
        names: Vec<String>,
    },
    /// Reproduce each cause of consumer lag, and check that `group explain` names it
    Lag(lag::Options),
    /// Run the examples in the manual
    Manual,
    /// Install, start, upgrade and remove the packages in isolated systems; needs root
    Package {
        /// Only build the packages
        #[arg(long, conflicts_with = "checks")]
        build: bool,
        /// Run only the checks whose names contain one of these words
        checks: Vec<String>,
    },
    /// Compare authorization decisions with Kafka's
    Permissions,
    /// Run the procedures of docs/secure-a-cluster.md under load
    Procedures,
    /// Run ecosystem programs while a worker and a broker are killed
    Programs {
        /// Run against only one product
        #[arg(long)]
        only: Option<Product>,
        /// Programs to run [default: all, with a report]
        #[arg(value_parser = PROGRAMS.iter().map(|program| program.name).collect::<Vec<_>>())]
        names: Vec<String>,
    },
    /// Measure the rates that quotas allow, on Highwater and Kafka
    Quotas,
    /// Send 220 MB with kcat while a broker is killed, and read it back with two other clients
    RealData,
    /// Check compatibility with the data and interfaces of earlier releases
    Released {
        /// Record the current binary as the release with this commit instead
        #[arg(long, value_name = "COMMIT")]
        record: Option<String>,
    },
    /// Run a few minutes of real clients against Highwater
    Smoke,
    /// Run all features at once on three nodes that are killed and paused
    Soak {
        #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..))]
        minutes: u32,
        #[arg(long, default_value = "quorum")]
        store: Store,
        /// [default: the current time]
        #[arg(long)]
        seed: Option<u64>,
    },
    /// Replace the brokers of a Kafka 3.9 cluster on ZooKeeper
    Takeover {
        /// Run only the part with live clients
        #[arg(value_parser = ["clients"])]
        only: Option<String>,
    },
    /// Test tiered storage against an S3 server, and against Kafka with Aiven's plugin
    Tiering(tiering::Options),
    /// Restart all nodes under load, waiting only for can-stop and /readyz
    Rolling,
    /// Upgrade and downgrade a cluster of an earlier release under load
    Upgrade(upgrade::Options),
    /// Compare Highwater's znodes with those of Kafka 3.9
    Zookeeper(zookeeper::Options),
    /// Move a Kafka 3.9 cluster to Highwater and back, and through the quorum to Kafka 4.4
    Migration,
    /// Add, replace and remove controllers under load, and recover a lost quorum
    Voters {
        /// Run the checks with Kafka's tool and with a mixed quorum instead
        #[arg(long)]
        with_kafka: bool,
    },
}

impl Cli {
    pub fn run(self) -> Result<(), Failure> {
        let Some(command) = self.command else {
            return side_by_side::run(&self.side_by_side);
        };
        match command {
            Command::Balancer(options) => balancer::run(&options),
            Command::Migration => migration::run(),
            Command::Voters { with_kafka } => voters::run(with_kafka),
            Command::Budgets => print_outcomes(budgets::check(&highwater()?)),
            Command::Chart => print_outcomes(chart::check()),
            Command::ClusterInput => print_outcomes(cluster_input::run(&highwater()?)?),
            Command::Differential(options) => differential::run(&options),
            Command::Faults(options) => faults::run(&options),
            Command::Interop { versions, only } => {
                interop::run(&versions, &only.unwrap_or_default())
            }
            Command::Minio => tools::minio().map(drop).map_err(|it| it.to_string()),
            Command::Jars => {
                let java = tools::java().map_err(|missing| missing.to_string())?;
                println!("{}", java.jar_directory().display());
                Ok(())
            }
            Command::Kubernetes { names } => kubernetes::run(&highwater()?, &names),
            Command::Lag(options) => lag::run(&options),
            Command::Manual => print_outcomes(manual::check(
                &highwater()?,
                &manual::Options::from_environment(),
            )?),
            Command::Package { build: true, .. } => package::build(),
            Command::Package { checks, .. } => package::run(&checks),
            Command::Permissions => compare_permissions(),
            Command::Procedures => print_outcomes(procedures::check(&highwater()?)),
            Command::Programs { only, names } => programs::run(only, &names),
            Command::Quotas => compare_quotas(),
            Command::RealData => faults::run(&faults::Options::for_group("bulk")),
            Command::Released {
                record: Some(commit),
            } => released::record(&highwater()?, &commit),
            Command::Released { record: None } => print_outcomes(released::check(&highwater()?)),
            Command::Rolling => print_outcomes(rolling::run(&highwater()?)),
            Command::Smoke => print_outcomes(smoke::run()?),
            Command::Soak {
                minutes,
                store,
                seed,
            } => {
                let now = SystemTime::now()
                    .duration_since(UNIX_EPOCH)
                    .unwrap_or_default();
                let options = soak::Options {
                    duration: Duration::from_secs(60) * minutes,
                    store,
                    seed: seed.unwrap_or(now.as_secs()),
                };
                soak::run(&highwater()?, options)
            }
            Command::Takeover { only } => zookeeper::takeover(only.as_deref()),
            Command::Tiering(options) => tiering::run(&options),
            Command::Upgrade(options) => upgrade::run(&options),
            Command::Zookeeper(options) => zookeeper::run(&options),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Product {
    Highwater,
    Kafka,
}

/// The two products that a comparison runs against. A field is `None` if `--only` excludes that
/// product.
struct Brokers {
    ours: Option<BrokerKind>,
    kafka: Option<BrokerKind>,
}

impl Brokers {
    fn find(only: Option<Product>, clients: &Clients) -> Result<Self, Failure> {
        let kafka = || {
            clients
                .java
                .clone()
                .map(BrokerKind::Kafka)
                .map_err(|missing| missing.to_string())
        };
        Ok(Self {
            kafka: (only != Some(Product::Highwater)).then(kafka).transpose()?,
            ours: (only != Some(Product::Kafka)).then(highwater).transpose()?,
        })
    }
}

/// Returns whether `selection` contains `name`. An empty selection contains everything.
fn is_selected(selection: &[String], name: &str) -> bool {
    selection.is_empty() || selection.iter().any(|selected| selected == name)
}

/// Prints every outcome and the totals. Fails if any outcome is a failure.
fn print_outcomes(outcomes: Vec<Outcome>) -> Result<(), Failure> {
    let mut steps = Steps::default();
    steps.extend(outcomes);
    steps.result()
}

fn fail_if_any(problems: &[String]) -> Result<(), Failure> {
    if problems.is_empty() {
        Ok(())
    } else {
        Err(problems.join("\n"))
    }
}

fn compare_permissions() -> Result<(), Failure> {
    let java = tools::java().map_err(|missing| missing.to_string())?;
    let kafka = permissions::run_cases(&BrokerKind::Kafka(java.clone()), &java)?;
    let ours = permissions::run_cases(&highwater()?, &java)?;
    let differences = permissions::differences(&kafka, &ours);
    println!(
        "{} cases, {} differ from Kafka",
        kafka.len(),
        differences.len()
    );
    fail_if_any(&differences)
}

fn compare_quotas() -> Result<(), Failure> {
    let java = tools::java().map_err(|missing| missing.to_string())?;
    let measure = |kind: &BrokerKind| {
        let mut rates = quotas::measure_clients(kind, &java)?;
        rates.extend(quotas::measure_replication(kind, &java)?);
        for (name, rate) in &rates {
            println!("{}: {name} {rate}", kind.name());
        }
        Ok::<_, Failure>(rates)
    };
    measure(&BrokerKind::Kafka(java.clone()))?;
    fail_if_any(&quotas::find_problems(&measure(&highwater()?)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documented_command_lines_parse() {
        for line in [
            "--only highwater --nodes 3 kcat third-party/franz-go --third-party scripts",
            "differential --brokers one --seed 7 --steps 1,2",
            "faults partial --store quorum,zookeeper --with-kafka",
            "package --build",
            "real-data",
            "released --record abc",
            "soak --minutes 30 --store zookeeper",
            "tiering load --megabytes 5000 --store quorum,zookeeper",
            "upgrade --from abc combined transactions",
            "zookeeper --kafka-alone",
            "zookeeper corrupt",
        ] {
            let args = ["conformance"].into_iter().chain(line.split(' '));
            Cli::try_parse_from(args).unwrap_or_else(|error| panic!("{line}: {error}"));
        }
    }
}
