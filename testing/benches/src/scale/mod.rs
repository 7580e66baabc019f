//! Ten times the usual size: partitions, connections, groups and bytes. Each step checks its result and prints its time.

mod clients;
mod large_log;
mod partitions;

use std::time::{Duration, Instant};

use conformance::Failure;
use conformance::cluster::{Cluster, Node};

use crate::USAGE;
use crate::measure::resident_megabytes;

/// Longest time of a step.
const LIMIT: Duration = Duration::from_secs(300);

pub(crate) fn run(words: &[&str]) -> Result<(), Failure> {
    let count = |word: &str| word.parse().map_err(|_| USAGE.to_owned());
    match words {
        ["one", word] => partitions::on_one_broker(count(word)?),
        ["three", word] => partitions::on_three_brokers(count(word)?),
        ["clients"] => clients::run(),
        ["terabyte"] => large_log::run(),
        [] => {
            [10_000, 50_000, 100_000]
                .into_iter()
                .try_for_each(partitions::on_one_broker)?;
            [30_000, 100_000]
                .into_iter()
                .try_for_each(partitions::on_three_brokers)?;
            clients::run()?;
            large_log::run()
        }
        _ => Err(USAGE.to_owned()),
    }
}

fn step<T>(name: &str, run: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
    let begun = Instant::now();
    let result = run().map_err(|why| format!("{name}: {why}"))?;
    println!("  {name}: {:.2} s", begun.elapsed().as_secs_f64());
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

/// Kills a broker that is alone, and then stops it cleanly. After each start `check` waits until it has everything.
fn restart(
    cluster: &mut Cluster,
    check: impl Fn(&Cluster) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let start = |name: &str, cluster: &mut Cluster| {
        step(name, || {
            cluster.node(0)?.up()?;
            check(cluster)
        })
    };
    cluster.node(0)?.kill();
    start("start after kill -9", cluster)?;
    step("clean stop", || cluster.node(0).and_then(Node::stop))?;
    start("start after a clean stop", cluster)
}
