//! A recreated topic does not inherit the deleted topic's cleaner checkpoint. If it did, compaction
//! would skip the keys below that offset, and deleted keys would reappear.

use environment::Disk as _;

use super::ClusterView;
use super::committed_never_changes::CommittedNeverChanges;

/// The compacted topic that is deleted and recreated while it is being compacted.
pub const RECREATED_COMPACTED_TOPIC: &str = "recreated";
const CHECKPOINT: &str = "cleaner-offset-checkpoint";

/// Checks that no replica's cleaner checkpoint is beyond the highest offset that the topic has
/// reached.
pub(super) fn cleaner_checkpoint_is_in_the_log(
    view: &ClusterView<'_>,
    committed: &CommittedNeverChanges,
    violations: &mut Vec<String>,
) {
    for node in &view.nodes {
        let replicas = node.replicas.iter();
        for replica in replicas.filter(|it| it.name.topic.as_str() == RECREATED_COMPACTED_TOPIC) {
            // The deleted topic's checkpoint entry remains until the new directory is created.
            let directory = node.partition_path(&replica.name);
            if !node.disk.exists(&directory) {
                continue;
            }
            let (topic, partition) = (replica.topic_id, replica.name.partition);
            let prefix = format!("{RECREATED_COMPACTED_TOPIC} {} ", partition.0);
            let entry = node
                .disk
                .inspect(&directory.with_file_name(CHECKPOINT), |bytes| {
                    let mut lines = std::str::from_utf8(bytes).ok()?.lines();
                    lines.find_map(|line| line.strip_prefix(&prefix)?.parse::<i64>().ok())
                });
            let committed_end = committed.log(topic, partition).map_or(0, |log| log.end);
            let end = committed_end.max(replica.log_end.0);
            if let Some(cleaned) = entry.flatten().filter(|cleaned| *cleaned > end)
                && !committed.has_accepted_loss(topic, partition)
            {
                violations.push(format!(
                    "the cleaner checkpoint is in the log: {} on broker {} ends at {end}, but is \
                     marked as clean up to {cleaned}",
                    replica.name, node.id.0
                ));
            }
        }
    }
}
