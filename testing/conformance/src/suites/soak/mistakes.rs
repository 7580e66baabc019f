//! What an operator does to the files of nodes. None of it erases the last copy of a record.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use super::faults::monitor_nodes;
use super::topics::{INTERNAL_TOPICS, QUEUE, TRACKED_TOPICS};
use super::{Context, NODES, TIMEOUT};
use crate::Failure;
use crate::clients::producer::now_ms;
use crate::harness::cluster::{Cluster, NewTopic, until};

/// The topic in which a deletion is undone.
const UNDONE: &str = "undone";
/// The topic whose directory is replaced while its leader runs.
const REPLACED: &str = "replaced";

/// Waits until each partition has two in-sync replicas. It then always has two complete ones.
pub(super) fn wait_for_redundancy(cluster: &Cluster) -> Result<(), Failure> {
    let topics = TRACKED_TOPICS.into_iter().chain(INTERNAL_TOPICS);
    for topic in topics.chain([QUEUE]) {
        until(TIMEOUT, &format!("{} is replicated", topic.name), || {
            let partitions = cluster.admin().topic(topic.name)?.partitions;
            Ok(partitions.iter().all(|it| it.isr.len() > 1).then_some(()))
        })?;
    }
    Ok(())
}

/// Deletes the directories of a stopped node's replicas of the checked topics.
pub(super) fn remove_replicas(context: &Context, node: i32) -> Result<(), Failure> {
    let topics = TRACKED_TOPICS.into_iter().chain(INTERNAL_TOPICS);
    let prefixes = Vec::from_iter(topics.chain([QUEUE]).map(|it| format!("{}-", it.name)));
    let index = usize::try_from(node).map_err(|error| error.to_string())?;
    for directory in &context.deployment.log_directories[index] {
        let failed = |error| format!("cannot remove the replicas in {directory}: {error}");
        for entry in fs::read_dir(directory).map_err(failed)? {
            let entry = entry.map_err(failed)?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if prefixes.iter().any(|prefix| name.starts_with(prefix)) {
                fs::remove_dir_all(entry.path()).map_err(failed)?;
            }
        }
    }
    Ok(())
}

/// Lets the clients write for a few seconds, kills all nodes, and follows the manual as if their
/// directories were restored backups. Also undoes a deletion of records, and first restores a
/// partition without stopping its leader.
pub(super) fn restore_cluster(cluster: &mut Cluster, context: &Context) -> Result<(), Failure> {
    replace_open_log(cluster, context)?;
    delete_first_record(cluster)?;
    monitor_nodes(cluster, context, Duration::from_secs(3))?;
    for id in NODES {
        let node = cluster.node(id)?;
        node.kill();
        undo_deletion(context, id)?;
        let file = node.properties_path().display().to_string();
        let command = ["cluster", "declare-restore", &file];
        cluster.run_command(&command)?.require_success()?;
    }
    context.restored_at_ms.get_or_init(now_ms);
    cluster.launch()?;
    for command in [&["accept-history"][..], &["take-store", "--yes"]] {
        until(TIMEOUT, &format!("{} succeeds", command[0]), || {
            let arguments = [&["cluster"], command].concat();
            cluster.run_command(&arguments)?.require_success()?;
            Ok(Some(()))
        })?;
    }
    for topic in [UNDONE, REPLACED] {
        until(TIMEOUT, &format!("{topic} has both records"), || {
            let read =
                cluster.run_command(&["consume", topic, "--from-beginning", "--exit-at-end"])?;
            Ok(read.text().lines().eq(["first", "second"]).then_some(()))
        })?;
        cluster.admin().delete_topic(topic)?;
    }
    Ok(())
}

fn produce(cluster: &Cluster, topic: &str, lines: &str) -> Result<(), Failure> {
    let output = cluster.command(&["produce", topic])?.stdin(lines).output();
    output?.require_success().map(drop)
}

/// Returns the paths at which a node may have the only partition of `topic`.
fn log_paths(context: &Context, node: i32, topic: &str) -> Result<Vec<PathBuf>, Failure> {
    let index = usize::try_from(node).map_err(|error| error.to_string())?;
    let directories = context.deployment.log_directories[index].iter();
    Ok(Vec::from_iter(
        directories.map(|it| Path::new(it).join(format!("{topic}-0"))),
    ))
}

/// Replaces the directory of a leader with a copy between two records.
fn replace_open_log(cluster: &mut Cluster, context: &Context) -> Result<(), Failure> {
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(REPLACED, &[&NODES]))?;
    produce(cluster, REPLACED, "first\n")?;
    cluster.node(NODES[0])?.pause()?;
    for log in log_paths(context, NODES[0], REPLACED)? {
        if log.exists() {
            replace_with_copy(&log)
                .map_err(|error| format!("cannot replace {}: {error}", log.display()))?;
        }
    }
    cluster.node(NODES[0])?.resume()?;
    produce(cluster, REPLACED, "second\n")
}

fn replace_with_copy(directory: &Path) -> io::Result<()> {
    let original = directory.with_extension("original");
    fs::rename(directory, &original)?;
    fs::create_dir(directory)?;
    for entry in fs::read_dir(&original)? {
        let name = entry?.file_name();
        fs::copy(original.join(&name), directory.join(&name))?;
    }
    fs::remove_dir_all(original)
}

fn delete_first_record(cluster: &Cluster) -> Result<(), Failure> {
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(UNDONE, &[&NODES]))?;
    produce(cluster, UNDONE, "first\nsecond\n")?;
    cluster
        .run_command(&["topic", "delete-records", UNDONE, "--before", "1", "--yes"])?
        .require_success()
        .map(drop)
}

fn undo_deletion(context: &Context, node: i32) -> Result<(), Failure> {
    let logs = log_paths(context, node, UNDONE)?;
    for log in logs.iter().filter(|it| it.exists()) {
        let failure = |error| format!("cannot list {}: {error}", log.display());
        for entry in fs::read_dir(log).map_err(failure)? {
            let path = entry.map_err(failure)?.path();
            if path.extension().is_some_and(|it| it == "start")
                || path.ends_with("leader-epoch-checkpoint")
            {
                fs::remove_file(&path)
                    .map_err(|error| format!("cannot remove {}: {error}", path.display()))?;
            }
        }
    }
    Ok(())
}
