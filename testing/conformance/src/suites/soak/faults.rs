//! Kills, stops and pauses nodes at random, changes the voters, deletes replicas, and detects
//! nodes that exit on their own.

use std::time::{Duration, Instant};

use super::{Context, NODES, Random, TIMEOUT, mistakes};
use crate::Failure;
use crate::harness::cluster::{Cluster, check_repeatedly, until};

#[derive(Clone, Copy, Debug)]
enum Fault {
    Kill,
    Pause,
    Stop,
    /// Kills all nodes at once. The page cache survives, so no acknowledged record may be lost.
    KillAll,
    /// Kills a node and deletes its replicas.
    RemoveReplicas,
}

const FAULTS: [Fault; 10] = [
    Fault::Kill,
    Fault::Kill,
    Fault::Kill,
    Fault::Pause,
    Fault::Pause,
    Fault::Pause,
    Fault::Stop,
    Fault::KillAll,
    Fault::RemoveReplicas,
    Fault::RemoveReplicas,
];

/// Injects one fault at a time for `duration`. All nodes are running when it returns successfully.
pub(super) fn inject(
    cluster: &mut Cluster,
    context: &Context,
    duration: Duration,
    mut random: Random,
) -> Result<(), Failure> {
    let started = Instant::now();
    loop {
        let quiet_period = Duration::from_millis(4_000 + random.next() % 6_000);
        monitor_nodes(
            cluster,
            context,
            quiet_period.min(duration.saturating_sub(started.elapsed())),
        )?;
        if started.elapsed() >= duration {
            return Ok(());
        }
        let fault = random.choose(&FAULTS);
        let nodes = match fault {
            Fault::KillAll => NODES.to_vec(),
            _ => vec![random.choose(&NODES)],
        };
        // Some outages end before the broker's session expires, and some after.
        let outage = Duration::from_millis(random.next() % 7_000);
        println!(
            "  {:>4} s: {fault:?} {nodes:?} for {} ms",
            started.elapsed().as_secs(),
            outage.as_millis()
        );
        // A stopped controller also leaves the quorum, and joins it again afterwards.
        let leaves_quorum = matches!(fault, Fault::Kill | Fault::Stop)
            && cluster.zookeeper().is_err()
            && cluster.kind().is_highwater()
            && random.next().is_multiple_of(2);
        if leaves_quorum {
            set_voter(cluster, nodes[0], false)?;
        }
        if matches!(fault, Fault::RemoveReplicas) {
            mistakes::wait_for_redundancy(cluster)?;
        }
        for id in &nodes {
            let node = cluster.node(*id)?;
            match fault {
                Fault::Pause => node.pause()?,
                Fault::Stop => node.stop()?,
                _ => node.kill(),
            }
        }
        if matches!(fault, Fault::RemoveReplicas) {
            mistakes::remove_replicas(context, nodes[0])?;
        }
        monitor_nodes(cluster, context, outage)?;
        for id in &nodes {
            match fault {
                Fault::Pause => cluster.node(*id)?.resume()?,
                _ => cluster.node(*id)?.spawn()?,
            }
        }
        for id in &nodes {
            cluster.node(*id)?.wait_until_up()?;
        }
        if leaves_quorum {
            set_voter(cluster, nodes[0], true)?;
            context.increment_counter("voter replacements");
        }
        context.increment_counter("faults");
    }
}

/// Adds or removes a voter, after making the quorum dynamic if necessary.
fn set_voter(cluster: &Cluster, id: i32, is_voter: bool) -> Result<(), Failure> {
    let (verb, node) = (if is_voter { "add" } else { "remove" }, id.to_string());
    until(TIMEOUT, &format!("controller {verb} {id} succeeds"), || {
        if cluster.admin().quorum()?.voters.iter().any(|it| it.0 == id) != is_voter {
            let upgrade = ["cluster", "features", "upgrade", "kraft.version=1"];
            cluster.run_command(&upgrade)?.require_success()?;
            cluster
                .run_command(&["cluster", "controller", verb, &node])?
                .require_success()?;
        }
        Ok(Some(()))
    })
}

pub(super) fn monitor_nodes(
    cluster: &mut Cluster,
    context: &Context,
    duration: Duration,
) -> Result<(), Failure> {
    check_repeatedly(duration, || match context.has_failed() {
        true => Err("the run stopped early".to_owned()),
        false => check_alive(cluster),
    })
}

/// Fails if a node has exited on its own.
pub(super) fn check_alive(cluster: &mut Cluster) -> Result<(), Failure> {
    NODES
        .into_iter()
        .try_for_each(|id| cluster.node(id)?.check_not_exited())
}

/// Returns the first lines of each node's log that report a panic, corruption or a failed log
/// directory.
///
/// The test corrupts no files, so a repair would only hide a bug from the other checks.
pub(super) fn logged_failures(cluster: &mut Cluster) -> Result<Vec<String>, Failure> {
    let is_failure = |line: &&str| {
        [
            "panicked",
            "corrupt",
            "cannot compact",
            "log directory failed",
        ]
        .iter()
        .any(|text| line.contains(text))
    };
    let mut failures = Vec::new();
    for id in NODES {
        let log = cluster.node(id)?.log_text();
        let lines = log.lines().filter(is_failure).take(3);
        failures.extend(lines.map(|line| format!("node {id} logged: {line}")));
    }
    Ok(failures)
}
