//! Scale tests with very many partitions, connections, groups and bytes. Each step verifies its
//! result and prints its duration.

mod clients;
mod large_log;
mod partitions;

use std::time::{Duration, Instant};

use conformance::Failure;
use conformance::harness::cluster::{Cluster, Node};

use crate::procfs::resident_megabytes;

const STEP_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(clap::Subcommand)]
pub(crate) enum Scenario {
    /// Many partitions on one broker
    One { partitions: i32 },
    /// Many partitions on three brokers
    Three { partitions: i32 },
    /// Many connections and groups
    Clients,
    /// A large log
    Terabyte,
}

/// Runs one scenario, or all of them.
pub(crate) fn run(scenario: Option<Scenario>) -> Result<(), Failure> {
    match scenario {
        Some(Scenario::One { partitions }) => partitions::run_on_one_broker(partitions),
        Some(Scenario::Three { partitions }) => partitions::run_on_three_brokers(partitions),
        Some(Scenario::Clients) => clients::run(),
        Some(Scenario::Terabyte) => large_log::run(),
        None => {
            [10_000, 50_000, 100_000]
                .into_iter()
                .try_for_each(partitions::run_on_one_broker)?;
            [30_000, 100_000]
                .into_iter()
                .try_for_each(partitions::run_on_three_brokers)?;
            clients::run()?;
            large_log::run()
        }
    }
}

fn run_step<T>(name: &str, run: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
    let start = Instant::now();
    let result = run().map_err(|error| format!("{name}: {error}"))?;
    println!("  {name}: {:.2} s", start.elapsed().as_secs_f64());
    Ok(result)
}

fn print_memory(cluster: &Cluster) -> Result<(), Failure> {
    let mut largest = 0.0_f64;
    for process in cluster.process_ids() {
        largest = largest.max(resident_megabytes(process)?);
    }
    println!("  memory of a broker: {largest:.0} MB");
    Ok(())
}

/// Restarts a single broker after a kill and after a clean shutdown. After each start,
/// `first_request` waits until some data is available, and `check` until all of it is.
fn measure_restarts(
    cluster: &mut Cluster,
    first_request: impl Fn(&Cluster) -> Result<(), Failure>,
    check: impl Fn(&Cluster) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let start = |name: &str, cluster: &mut Cluster| {
        run_step(name, || {
            run_step("  until the first request is served", || {
                cluster.node(0)?.start()?;
                first_request(cluster)
            })?;
            check(cluster)
        })
    };
    cluster.node(0)?.kill();
    start("start after kill -9", cluster)?;
    run_step("clean stop", || cluster.node(0).and_then(Node::stop))?;
    start("start after a clean stop", cluster)
}
