//! What an operator does to stopped nodes. None of it erases the last copy of a record.

use std::fs;
use std::time::Duration;

use super::faults::monitor_nodes;
use super::topics::{INTERNAL_TOPICS, QUEUE, TRACKED_TOPICS};
use super::{Context, NODES, TIMEOUT};
use crate::Failure;
use crate::harness::cluster::{Cluster, until};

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
/// directories were restored backups.
pub(super) fn restore_cluster(cluster: &mut Cluster, context: &Context) -> Result<(), Failure> {
    monitor_nodes(cluster, context, Duration::from_secs(3))?;
    for id in NODES {
        let node = cluster.node(id)?;
        node.kill();
        let file = node.properties_path().display().to_string();
        let command = ["cluster", "declare-restore", &file];
        cluster.run_command(&command)?.require_success()?;
    }
    cluster.launch()?;
    for command in [&["accept-history"][..], &["take-store", "--yes"]] {
        until(TIMEOUT, &format!("{} succeeds", command[0]), || {
            let arguments = [&["cluster"], command].concat();
            cluster.run_command(&arguments)?.require_success()?;
            Ok(Some(()))
        })?;
    }
    Ok(())
}
