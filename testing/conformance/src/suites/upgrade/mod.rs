//! A running cluster of an earlier release that is upgraded node by node, and goes back, while clients write and read.

mod build;
mod open_transactions;
pub mod transactions;

use std::time::Duration;

use history::{Entry, Promises};

use crate::Failure;
use crate::clients::Clients;
use crate::clients::load::{Load, PARTITIONS, TOPIC, Workload, is_acknowledged, monotonic_nanos};
use crate::harness::brokers::Kind;
use crate::harness::cluster::{Cluster, Layout, NewTopic};
use crate::report::{Outcome, Tally};

pub use build::binary_of;

/// Longest wait until all replicas are in sync again.
const WHOLE_LIMIT: Duration = Duration::from_secs(90);
/// From the start of the clients to the first restart, and from the last one to their end.
const QUIET: Duration = Duration::from_secs(5);
/// Records per second of all clients together.
const RATE: u64 = 600;
/// A gap may be so much longer than that of a restart without a change of release: machines are noisy.
const NOISE_MS: u64 = 500;

/// Every node of the cluster, one after the other, becomes one of a kind.
struct Round {
    says: &'static str,
    /// From the first stop to the last start, by the clock of the histories.
    from: u64,
    to: u64,
}

/// Upgrades a cluster from one binary to the other and back. Its nodes are as in the layout.
///
/// # Errors
/// The cluster of the earlier release does not come up, or a client is missing.
pub fn run(
    from: &Kind,
    to: &Kind,
    layout: &Layout,
    clients: &Clients,
) -> Result<Vec<Outcome>, Failure> {
    let mut cluster = Cluster::start(from, layout)?;
    let brokers = cluster.brokers();
    let replicas = vec![brokers.as_slice(); PARTITIONS];
    let topic = NewTopic::placed(TOPIC, &replicas).with("min.insync.replicas", "2");
    cluster.admin().create(&topic)?;
    let mut load = Load::start(&cluster, clients, &Workload::mixed(RATE))?;
    std::thread::sleep(QUIET);
    let mut outcomes = Vec::new();
    let mut rounds = Vec::new();
    for (says, kind) in [
        ("restarted node by node without a change", from),
        ("upgraded node by node", to),
        ("downgraded node by node", from),
        ("upgraded again", to),
    ] {
        let begun = monotonic_nanos();
        let made = restart_all(&mut cluster, kind, TOPIC);
        let has_failed = made.is_err();
        outcomes.push(Outcome::of(says, made));
        if has_failed {
            break;
        }
        rounds.push(Round {
            says,
            from: begun,
            to: monotonic_nanos(),
        });
    }
    std::thread::sleep(QUIET);
    outcomes.push(Outcome::of("every client ends well", load.finish()));
    let read = whole(&cluster, TOPIC).and_then(|()| load.read_to_end());
    outcomes.push(Outcome::of("all of it is read at the end", read));
    let entries = load.history()?;
    outcomes.push(Outcome::of("nothing acknowledged is lost", kept(&entries)));
    outcomes.push(Outcome::of(
        "no gap is longer than that of a restart",
        no_longer_gaps(&entries, &rounds),
    ));
    if Tally::of(&outcomes).failed > 0 && std::env::var_os("KEEP_BROKERS").is_some() {
        cluster.keep();
        println!("kept in {}", cluster.folder().display());
    }
    Ok(outcomes)
}

/// Has every node start again as one of this kind, the active controller last, while the replicas of a topic stay in sync.
fn restart_all(cluster: &mut Cluster, kind: &Kind, topic: &str) -> Result<(), Failure> {
    let mut ids = cluster.controllers();
    ids.extend(cluster.brokers());
    ids.sort_unstable();
    ids.dedup();
    let active = cluster.active_controller()?;
    ids.sort_by_key(|id| *id == active);
    for id in ids {
        let node = cluster.node(id)?;
        node.stop()?;
        node.become_kind(kind.clone());
        node.up()?;
        cluster.wait_until_formed()?;
        whole(cluster, topic).map_err(|why| format!("after node {id}: {why}"))?;
    }
    Ok(())
}

fn whole(cluster: &Cluster, topic: &str) -> Result<(), Failure> {
    cluster.admin().until_in_sync(topic, WHOLE_LIMIT)
}

fn kept(entries: &[Entry]) -> Result<(), Failure> {
    let report = history::check(entries, &Promises::default());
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

/// Compares the longest time without any acknowledgement in each round with that of the first, in which no release changed.
fn no_longer_gaps(entries: &[Entry], rounds: &[Round]) -> Result<(), Failure> {
    let longest = |round: &Round| {
        let times = entries.iter().filter(|entry| is_acknowledged(entry));
        let mut times: Vec<u64> = times
            .map(|entry| entry.at)
            .filter(|at| (round.from..=round.to).contains(at))
            .collect();
        times.sort_unstable();
        let gaps = times.windows(2).map(|pair| match pair {
            [one, next] => (next - one) / 1_000_000,
            _ => 0,
        });
        gaps.max().unwrap_or(u64::MAX)
    };
    let gaps: Vec<(&str, u64)> = rounds.iter().map(|it| (it.says, longest(it))).collect();
    for (says, gap) in &gaps {
        println!("{says}: longest gap {gap} ms");
    }
    let Some((_, allowed)) = gaps.first() else {
        return Err("no round was made".to_owned());
    };
    let allowed = allowed * 2 + NOISE_MS;
    match gaps.iter().find(|(_, gap)| *gap > allowed) {
        None => Ok(()),
        Some((says, gap)) => Err(format!("{says}: {gap} ms, where {allowed} ms are allowed")),
    }
}
