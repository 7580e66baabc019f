//! Rolling upgrade from an earlier release and rolling downgrade back to it, while clients produce
//! and consume.

mod build;
mod open_transactions;
pub mod small_logs;
pub mod transactions;

use std::time::Duration;

use history::{Entry, Guarantees};

use crate::Failure;
use crate::clients::Clients;
use crate::clients::load::{Load, PARTITIONS, TOPIC, Workload, is_acknowledged, monotonic_nanos};
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, NewTopic};
use crate::report::{Outcome, Tally};

pub use build::binary_of;

/// Timeout for all replicas to rejoin the ISR.
const IN_SYNC_TIMEOUT: Duration = Duration::from_secs(90);
/// How long the clients run before the first restart and after the last one.
const SETTLE_TIME: Duration = Duration::from_secs(5);
/// Total records per second across all clients.
const RECORDS_PER_SECOND: u64 = 600;
/// Slack added to the allowed acknowledgement gap, for noisy machines.
const GAP_TOLERANCE_MS: u64 = 500;

/// One rolling restart of all nodes.
struct Round {
    description: &'static str,
    /// Start and end of the round in nanoseconds, on the monotonic clock that client histories use.
    start_nanos: u64,
    end_nanos: u64,
}

/// Upgrades a cluster from the binary `from` to `to`, downgrades it, and upgrades it again.
pub fn run(
    from: &BrokerKind,
    to: &BrokerKind,
    layout: &Layout,
    clients: &Clients,
) -> Result<Vec<Outcome>, Failure> {
    let mut cluster = Cluster::start(from, layout)?;
    let brokers = cluster.brokers();
    let replicas = vec![brokers.as_slice(); PARTITIONS];
    let topic = NewTopic::with_assignment(TOPIC, &replicas).with_config("min.insync.replicas", "2");
    cluster.admin().create_topic(&topic)?;
    let mut load = Load::start(&cluster, clients, &Workload::mixed(RECORDS_PER_SECOND))?;
    std::thread::sleep(SETTLE_TIME);
    let mut outcomes = Vec::new();
    let mut rounds = Vec::new();
    for (description, kind) in [
        ("restarted node by node without a change", from),
        ("upgraded node by node", to),
        ("downgraded node by node", from),
        ("upgraded again", to),
    ] {
        let start = monotonic_nanos();
        let result = restart_all(&mut cluster, kind, TOPIC);
        let has_failed = result.is_err();
        outcomes.push(Outcome::of(description, result));
        if has_failed {
            break;
        }
        rounds.push(Round {
            description,
            start_nanos: start,
            end_nanos: monotonic_nanos(),
        });
    }
    std::thread::sleep(SETTLE_TIME);
    outcomes.push(Outcome::of(
        "every client exits successfully",
        load.finish(),
    ));
    let read = wait_until_in_sync(&cluster, TOPIC).and_then(|()| load.read_to_end());
    outcomes.push(Outcome::of("the final read succeeds", read));
    let entries = load.history()?;
    outcomes.push(Outcome::of(
        "nothing acknowledged is lost",
        check_history(&entries),
    ));
    outcomes.push(Outcome::of(
        "no gap is longer than that of a restart",
        check_gaps(&entries, &rounds),
    ));
    if Tally::of(&outcomes).failed > 0 && std::env::var_os("KEEP_BROKERS").is_some() {
        cluster.keep();
        println!("kept in {}", cluster.dir().display());
    }
    Ok(outcomes)
}

/// Restarts every node as `kind`, the active controller last. Waits for `topic` to be in sync after
/// each restart.
fn restart_all(cluster: &mut Cluster, kind: &BrokerKind, topic: &str) -> Result<(), Failure> {
    let mut ids = cluster.controllers();
    ids.extend(cluster.brokers());
    ids.sort_unstable();
    ids.dedup();
    let active = cluster.active_controller()?;
    ids.sort_by_key(|id| *id == active);
    for id in ids {
        let node = cluster.node(id)?;
        node.stop()?;
        node.set_kind(kind.clone());
        node.start()?;
        cluster.wait_until_formed()?;
        wait_until_in_sync(cluster, topic)
            .map_err(|reason| format!("after node {id}: {reason}"))?;
    }
    Ok(())
}

fn wait_until_in_sync(cluster: &Cluster, topic: &str) -> Result<(), Failure> {
    cluster.admin().wait_until_in_sync(topic, IN_SYNC_TIMEOUT)
}

fn check_history(entries: &[Entry]) -> Result<(), Failure> {
    let report = history::check(entries, &Guarantees::default());
    println!(
        "{} records acknowledged, {} read",
        report.acknowledged, report.read
    );
    match report.anomalies.first() {
        _ if report.acknowledged == 0 => Err("nothing was acknowledged".to_owned()),
        None => Ok(()),
        Some(first) => Err(format!(
            "{} anomalies, first {first}",
            report.anomalies.len()
        )),
    }
}

/// Compares each round's longest gap between acknowledgements with that of the first round, which
/// does not change the release.
fn check_gaps(entries: &[Entry], rounds: &[Round]) -> Result<(), Failure> {
    let longest = |round: &Round| {
        let times = entries.iter().filter(|entry| is_acknowledged(entry));
        let mut times: Vec<u64> = times
            .map(|entry| entry.at)
            .filter(|at| (round.start_nanos..=round.end_nanos).contains(at))
            .collect();
        times.sort_unstable();
        let gaps = times.windows(2).map(|pair| match pair {
            [one, next] => (next - one) / 1_000_000,
            _ => 0,
        });
        gaps.max().unwrap_or(u64::MAX)
    };
    let gaps: Vec<(&str, u64)> = rounds
        .iter()
        .map(|it| (it.description, longest(it)))
        .collect();
    for (description, gap) in &gaps {
        println!("{description}: longest gap {gap} ms");
    }
    let Some((_, allowed)) = gaps.first() else {
        return Err("no round completed".to_owned());
    };
    let allowed = allowed * 2 + GAP_TOLERANCE_MS;
    match gaps.iter().find(|(_, gap)| *gap > allowed) {
        None => Ok(()),
        Some((description, gap)) => Err(format!(
            "{description}: {gap} ms, where {allowed} ms are allowed"
        )),
    }
}
