//! Each replica has one current log, and a move between log directories leaves nothing behind.
//!
//! The other checkers read a log from whichever directory has it, so they verify the moved data.

use std::collections::BTreeMap;
use std::path::Path;

use broker::ReplicaView;
use environment::Disk as _;
use types::{BrokerId, DirectoryId, PartitionIndex, TopicId};

use super::{ClusterView, NodeView};
use crate::log_dirs;

/// The prefix of the file that marks a log as possibly obsolete until its move has been recorded.
const DEPARTURE_MARKER: &str = ".highwater-moved.";

/// Follows the directories of all hosted replicas.
#[derive(Debug, Default)]
pub(crate) struct DirectoryChecker {
    /// The broker whose second directory has always been cordoned, if any.
    cordoned_broker: Option<BrokerId>,
    locations: BTreeMap<(BrokerId, TopicId, PartitionIndex), &'static str>,
    move_count: u64,
}

fn has_directory_id(node: &NodeView<'_>, directory: &str, id: DirectoryId) -> bool {
    let path = Path::new(directory).join("meta.properties");
    let contains_id = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains(&id.to_string());
    node.disk.inspect(&path, contains_id).unwrap_or(false)
}

/// Returns the log directories that have a log with the name and topic ID of `replica`.
fn directories_with_log(node: &NodeView<'_>, replica: &ReplicaView) -> Vec<&'static str> {
    let name = replica.name.to_string();
    let has_log = |directory: &&str| {
        let path = Path::new(directory).join(&name);
        log_dirs::stored_topic_id(node.disk, &path) == Some(replica.topic_id)
    };
    log_dirs::BOTH.into_iter().filter(has_log).collect()
}

/// Returns the directory and name of each entry in a node's log directories.
fn entries(node: &NodeView<'_>) -> impl Iterator<Item = (&'static str, String)> {
    log_dirs::BOTH.into_iter().flat_map(|directory| {
        let listed = node.disk.list(Path::new(directory)).unwrap_or_default();
        listed.into_iter().map(move |it| (directory, it.name))
    })
}

impl DirectoryChecker {
    pub(crate) fn new(cordoned_broker: Option<BrokerId>) -> Self {
        Self {
            cordoned_broker,
            ..Self::default()
        }
    }

    /// Returns how many times a replica was seen in another directory than before.
    pub(crate) fn move_count(&self) -> u64 {
        self.move_count
    }

    pub(crate) fn check(&mut self, view: &ClusterView<'_>) -> Vec<String> {
        let mut violations = Vec::new();
        for node in &view.nodes {
            for replica in &node.replicas {
                violations.extend(self.check_replica(node, replica).map(|problem| {
                    let (name, id) = (&replica.name, node.id);
                    format!("log directories: {name} on broker {id} {problem}")
                }));
            }
        }
        violations
    }

    fn check_replica(
        &mut self,
        node: &NodeView<'_>,
        replica: &ReplicaView,
    ) -> Option<&'static str> {
        let (topic_id, partition) = (replica.topic_id, replica.name.partition);
        match directories_with_log(node, replica)[..] {
            [] => None,
            [log_dirs::SECOND] if self.cordoned_broker == Some(node.id) => {
                Some("is in a cordoned directory")
            }
            [directory] => {
                let key = (node.id, topic_id, partition);
                let previous = self.locations.insert(key, directory);
                self.move_count += u64::from(previous.is_some_and(|it| it != directory));
                None
            }
            _ => {
                let marker = format!("{DEPARTURE_MARKER}{topic_id}.{partition}.");
                let is_marked = entries(node).any(|(_, name)| name.starts_with(&marker));
                (!is_marked).then_some("has two logs, and neither is marked as obsolete")
            }
        }
    }
}

/// Describes the remains of moves, and the logs that are not where the metadata says.
pub(crate) fn unfinished_directory_moves(view: &ClusterView<'_>) -> Vec<String> {
    let mut problems = Vec::new();
    for node in &view.nodes {
        let id = node.id;
        for (directory, name) in entries(node) {
            if name.ends_with("-future") || name.starts_with(DEPARTURE_MARKER) {
                problems.push(format!("broker {id} still has {directory}/{name}"));
            }
        }
        for replica in &node.replicas {
            let (image, name) = (view.newest_image(), &replica.name);
            let partition = image.and_then(|it| it.partition(replica.topic_id, name.partition));
            // ZooKeeper does not store directories.
            let assigned = partition.and_then(|it| it.directory(id));
            let Some(assigned) = assigned.filter(|it| !it.is_reserved()) else {
                continue;
            };
            for directory in directories_with_log(node, replica) {
                if !has_directory_id(node, directory, assigned) {
                    problems.push(format!(
                        "{name} on broker {id} is in {directory}, but is assigned to {assigned}"
                    ));
                }
            }
        }
    }
    problems
}
