//! `highwater cluster move-replicas`: moves replicas between the log directories of one broker.

mod plan;
mod source;

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::path::Path;
use std::thread;
use std::time::Duration;

use client::{ClientError, Cluster, DirectoryUsage, PartitionName};
use protocol::ErrorCode;
use serde_json::json;

use super::kept_records::warn_about_kept_records;
use crate::cli::arguments::MoveReplicasCommand;
use crate::cli::failure::{FAILED, PARTIAL, REJECTED};
use crate::cli::output::Output;
use crate::cli::progress::{WaitProgress, WaitReason};
use crate::cli::{Failure, humanize, partition_names};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const SEE_BROKER_LOG: &str = "The broker's log has the reason, such as a full or failed disk.";

/// The log directory for each of some replicas on one broker.
pub(crate) type Destinations = BTreeMap<PartitionName, String>;

pub(super) fn run(
    command: &MoveReplicasCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let broker = command.broker;
    let rejected = |reason: String| {
        let remedy = format!("`highwater cluster sizes --broker {broker}` shows its replicas.");
        Failure::new(
            REJECTED,
            format!("cannot move replicas on broker {broker}: {reason}"),
            remedy,
        )
    };
    let selected =
        partition_names::partitions(&command.partitions, &cluster.describe_topics(None)?)?;
    let directories = match command.from {
        Some(_) => source::complete_listing(cluster, broker)?,
        None => log_directories(cluster, broker)?,
    };
    let find = |path: &Option<String>| {
        let found = path
            .as_deref()
            .map(|path| plan::find_directory(&directories, path));
        found.transpose().map_err(rejected)
    };
    let (from, to) = (find(&command.from)?, find(&command.to)?);
    let mut replicas = directories.iter().flat_map(|it| &it.replicas);
    if from.is_none() && !replicas.any(|it| selected.contains(&it.partition)) {
        return Err(rejected("it has no replica of these partitions".to_owned()));
    }
    let is_selected = |name: &PartitionName, path: &str| {
        from.map_or_else(|| selected.contains(name), |from| from.path == path)
    };
    let moves = plan::plan_moves(&directories, is_selected, to).map_err(rejected)?;
    if let Some(from) = from {
        source::check_no_incoming_move(from, broker)?;
        source::warn_about_metadata_log(cluster, from, broker);
        warn_about_kept_records(cluster, broker);
    }
    if moves.is_empty() {
        from.map_or(Ok(()), |from| source::check_empty(from, broker))?;
        return output.print_result("nothing to move", &json!([]));
    }
    let destinations = moves
        .iter()
        .map(|it| (it.partition.clone(), it.to.to_owned()));
    let destinations: Destinations = destinations.collect();
    if !command.dry_run {
        start_moves(cluster, broker, &destinations)?;
    }
    print_moves(&moves, output)?;
    if !command.wait {
        return Ok(());
    }
    wait_for_moves(cluster, broker, &destinations)?;
    if let Some(from) = from {
        // Replicas may have been created in the directory or moved into it since the plan.
        let directories = source::complete_listing(cluster, broker)?;
        let from = plan::find_directory(&directories, &from.path).map_err(rejected)?;
        source::check_empty(from, broker)?;
    }
    Ok(())
}

fn print_moves(moves: &[plan::PlannedMove<'_>], output: &Output) -> Result<(), Failure> {
    let rows = moves.iter().map(|it| {
        let PartitionName { topic, index } = it.partition;
        vec![
            json!(topic),
            json!(index),
            json!(it.bytes),
            json!(it.from),
            json!(it.to),
        ]
    });
    output.print_rows(
        &["topic", "partition", "bytes", "from", "to"],
        rows.collect(),
    )
}

fn log_directories(cluster: &mut Cluster, broker: i32) -> Result<Vec<DirectoryUsage>, ClientError> {
    cluster
        .disk_usage(&[broker])
        .remove(&broker)
        .expect("a result for each broker")
}

/// Requests the moves. A replica that does not exist yet is created in its directory later.
pub(crate) fn start_moves(
    cluster: &mut Cluster,
    broker: i32,
    destinations: &Destinations,
) -> Result<(), Failure> {
    let results = cluster.move_replicas(broker, destinations)?;
    let errors = results.values().filter_map(|result| result.as_ref().err());
    let errors: Vec<_> = errors
        .filter(|it| it.code() != Some(ErrorCode::ReplicaNotAvailable))
        .collect();
    let Some(first) = errors.first() else {
        return Ok(());
    };
    let remedy = match first.code() {
        Some(ErrorCode::KafkaStorageError) => SEE_BROKER_LOG,
        Some(ErrorCode::InvalidReplicaAssignment) => "The directory is in cordoned.log.dirs.",
        Some(ErrorCode::LogDirNotFound) => "`highwater cluster sizes` shows the log directories.",
        Some(ErrorCode::UnsupportedVersion) => {
            "Upgrade the broker: its release cannot move replicas."
        }
        _ => first.remedy().unwrap_or_default(),
    };
    let code = if errors.len() < results.len() {
        PARTIAL
    } else {
        REJECTED
    };
    let message = format!(
        "{first} ({} of {} moves rejected)",
        errors.len(),
        results.len()
    );
    Err(Failure::new(code, message, remedy))
}

/// Waits until the replicas are in their directories. Fails if a move has ended without success.
pub(crate) fn wait_for_moves(
    cluster: &mut Cluster,
    broker: i32,
    destinations: &Destinations,
) -> Result<(), Failure> {
    let mut progress = WaitProgress::new();
    loop {
        let (directories, reasons) = match log_directories(cluster, broker) {
            // The broker repeats its moves after a restart.
            Err(error) if error.is_retriable() => {
                let text = format!("broker {broker} is unreachable: {error}");
                (Vec::new(), vec![WaitReason::new("unreachable", text)])
            }
            described => (described?, Vec::new()),
        };
        progress.explain(reasons);
        let assigned = LazyCell::new(|| source::assigned_replicas(cluster, broker).ok());
        let may_be_replica =
            |name: &PartitionName| assigned.as_ref().is_none_or(|it| it.contains(name));
        let (mut current, mut copied) = (BTreeMap::new(), BTreeMap::new());
        for directory in &directories {
            for replica in &directory.replicas {
                match replica.is_future {
                    true => drop(copied.insert(&replica.partition, replica.bytes)),
                    false => drop(current.insert(&replica.partition, (directory, replica.bytes))),
                }
            }
        }
        let (mut pending, mut done_bytes, mut total_bytes) = (0, 0, 0);
        for (name, to) in destinations {
            let (location, copied) = (current.get(name), copied.get(name));
            let bytes = location.map_or(0, |(_, bytes)| *bytes);
            total_bytes += bytes;
            done_bytes += copied.map_or(bytes, |copied| bytes.min(*copied));
            let failed = |reason: String| {
                let message = format!("{name} was not moved to {to} on broker {broker}: {reason}");
                Err(Failure::new(FAILED, message, SEE_BROKER_LOG))
            };
            match (location, copied) {
                (_, Some(_)) => pending += 1,
                (Some((it, _)), None) if Path::new(&it.path) == Path::new(to) => {}
                (Some((it, _)), None) => return failed(format!("it stays in {}", it.path)),
                (None, None) if directories.iter().any(|it| it.is_offline) => {
                    return failed("a log directory is offline".to_owned());
                }
                // A broker that is starting does not list its replicas yet.
                (None, None) => pending += usize::from(may_be_replica(name)),
            }
        }
        if pending == 0 {
            return Ok(());
        }
        let left = humanize::bytes(total_bytes - done_bytes);
        let text = format!("{} and {left} left", humanize::count(pending, "replica"));
        progress.show(done_bytes, total_bytes, text);
        thread::sleep(POLL_INTERVAL);
    }
}
