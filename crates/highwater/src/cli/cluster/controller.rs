//! `highwater cluster controller`: adds and removes voters of the controller quorum.

use std::thread;
use std::time::{Duration, Instant};

use client::{ClientError, Cluster, Quorum, QuorumReplica};
use environment::Endpoint;
use serde_json::json;

use crate::cli::arguments::{Confirmation, ControllerCommand};
use crate::cli::confirm::{self, Prompt};
use crate::cli::output::Output;
use crate::cli::{Failure, failure, humanize};

/// How long `add` waits for a controller that has just started to fetch and register.
const STARTUP_WAIT: Duration = Duration::from_secs(5);
/// A controller that has not fetched for this long counts as stopped.
const FETCH_AGE_MS_MAX: i64 = 3_000;
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) fn run(
    command: &ControllerCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let quorum = cluster.quorum()?;
    if quorum.voters.iter().any(|it| it.directory.is_zero()) {
        return Err(rejected(
            "the cluster has no dynamic quorum",
            "Run `highwater cluster features upgrade kraft.version=1` first. With ZooKeeper, every \
             broker is a controller.",
        ));
    }
    match command {
        ControllerCommand::Add { id, address } => add(*id, address.as_ref(), cluster, output),
        ControllerCommand::Remove { id, confirmation } => {
            remove(*id, *confirmation, &quorum, cluster, output)
        }
    }
}

fn rejected(reason: impl Into<String>, remedy: &str) -> Failure {
    Failure::new(failure::REJECTED, reason.into(), remedy)
}

fn add(
    id: i32,
    address: Option<&Endpoint>,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let deadline = Instant::now() + STARTUP_WAIT.min(cluster.timeout());
    let (quorum, observer, endpoint) = loop {
        let quorum = cluster.quorum()?;
        check_is_not_voter(id, &quorum)?;
        match find_observer(id, address, &quorum) {
            Ok((observer, endpoint)) => break (quorum, observer, endpoint),
            Err(failure) if Instant::now() >= deadline => return Err(failure),
            Err(_) => thread::sleep(POLL_INTERVAL),
        }
    };
    let name = quorum.listener_name.unwrap_or_default();
    let result = cluster.add_voter(&observer, (&name, &endpoint.host, endpoint.port));
    let voters = voters_after(cluster, result, |voters| voters.contains(&id))?;
    let text = format!(
        "added controller {id}; the voters are {}",
        humanize::list(&voters)
    );
    output.print_result(&text, &json!({"added": id, "voters": voters}))
}

fn check_is_not_voter(id: i32, quorum: &Quorum) -> Result<(), Failure> {
    if !quorum.voters.iter().any(|it| it.id == id) {
        return Ok(());
    }
    let remedy = format!(
        "If its disk was replaced, run `highwater cluster controller remove {id}` and add it again."
    );
    Err(rejected(
        format!("controller {id} is already a voter"),
        &remedy,
    ))
}

/// Returns the replica with this ID that fetched last, and its address.
fn find_observer(
    id: i32,
    address: Option<&Endpoint>,
    quorum: &Quorum,
) -> Result<(QuorumReplica, Endpoint), Failure> {
    let observers = quorum.observers.iter().filter(|it| it.id == id);
    let Some(observer) = observers.max_by_key(|it| it.last_fetch) else {
        return Err(rejected(
            format!("controller {id} is not fetching the metadata log"),
            "Start it with controller in process.roles, and with \
             controller.quorum.bootstrap.servers set to this cluster's controllers.",
        ));
    };
    let registered = quorum.addresses.get(&id).and_then(|address| {
        let (host, port) = address.rsplit_once(':')?;
        let (host, port) = (host.to_owned(), port.parse().ok()?);
        Some(Endpoint { host, port })
    });
    let endpoint = address.cloned().or(registered).ok_or_else(|| {
        rejected(
            format!("the address of node {id}'s controller listener is not known"),
            "If the node is a controller, specify it with --address.",
        )
    })?;
    Ok((observer.clone(), endpoint))
}

fn remove(
    id: i32,
    confirmation: Confirmation,
    quorum: &Quorum,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let others = Vec::from_iter(quorum.voters.iter().map(|it| it.id).filter(|it| *it != id));
    let Some(voter) = quorum.voters.iter().find(|it| it.id == id) else {
        let remedy = format!("The voters are {}.", humanize::list(&others));
        return Err(rejected(format!("controller {id} is not a voter"), &remedy));
    };
    if others.is_empty() {
        let reason = format!("controller {id} is the last voter");
        return Err(rejected(reason, "Add another one first."));
    }
    let outcome = format!(
        "the voters would be {}, and {} of them could fail",
        humanize::list(&others),
        (others.len() - 1) / 2
    );
    if confirmation.dry_run {
        let is_lost = |it: &&QuorumReplica| it.id != id && !is_fetching(it, quorum);
        let lost = Vec::from_iter(quorum.voters.iter().filter(is_lost).map(|it| it.id));
        if others.len() - lost.len() <= others.len() / 2 {
            let reason = format!("the running voters would not be a majority without {id}");
            return Err(rejected(
                reason,
                &format!("Start or remove {} first.", humanize::list(&lost)),
            ));
        }
        let value = json!({"removed": id, "voters": others, "dry_run": true});
        return output.print_result(&format!("would remove controller {id}: {outcome}"), &value);
    }
    let prompt = Prompt::new(format!("Remove controller {id}?")).detail(outcome);
    confirm::ask(cluster, confirmation.yes, |_| Ok(Some(prompt)))?;
    let result = cluster.remove_voter(voter);
    let voters = voters_after(cluster, result, |voters| !voters.contains(&id))?;
    // A running node keeps its registration, which has the address for adding it again.
    if !is_running(id, quorum) {
        // This fails at older metadata versions, where a registration stays for good.
        let _ = cluster.unregister_controller(id);
    }
    let text = format!(
        "removed controller {id}; the voters are {}",
        humanize::list(&voters)
    );
    output.print_result(&text, &json!({"removed": id, "voters": voters}))
}

fn is_running(id: i32, quorum: &Quorum) -> bool {
    let mut replicas = quorum.voters.iter().chain(&quorum.observers);
    replicas.any(|it| it.id == id && is_fetching(it, quorum))
}

fn is_fetching(replica: &QuorumReplica, quorum: &Quorum) -> bool {
    let now = quorum
        .voters
        .iter()
        .map(|it| it.last_fetch)
        .max()
        .unwrap_or_default();
    now - replica.last_fetch <= FETCH_AGE_MS_MAX
}

/// Returns the voters after a change. A request that a broker repeats after an election fails
/// although the change was made, so an error counts only if the voters are not as intended.
fn voters_after(
    cluster: &mut Cluster,
    result: Result<(), ClientError>,
    is_intended: impl Fn(&[i32]) -> bool,
) -> Result<Vec<i32>, Failure> {
    let voters = cluster.quorum();
    let voters = voters.map(|quorum| Vec::from_iter(quorum.voters.iter().map(|it| it.id)));
    match (result, voters) {
        (Err(_), Ok(voters)) if is_intended(&voters) => Ok(voters),
        (result, voters) => Ok(result.and(voters)?),
    }
}
