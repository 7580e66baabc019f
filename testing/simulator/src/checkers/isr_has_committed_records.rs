//! Every member of the ISR and the ELR has all committed records.

use metadata::{Image, PartitionRegistration, Position};
use types::{BrokerId, TopicId, TopicPartition};

use super::committed_never_changes::{CommittedLog, CommittedNeverChanges};
use super::{BatchSummary, ClusterView, NodeView, is_being_copied};

/// Checks the disks of the ISR and ELR members in the newest metadata image.
#[derive(Debug, Default)]
pub(super) struct IsrHasCommittedRecords {
    /// The newest metadata position observed. A restarted controller's image may be older.
    newest_position: Option<Position>,
}

/// Describes the committed records at or after `start` that are missing from a node's disk.
fn find_missing_records(
    node: &NodeView<'_>,
    name: &TopicPartition,
    log: &CommittedLog,
    start: i64,
) -> Option<String> {
    let batches = node.batches(name);
    // The log end offset is expensive to determine, and the last batch usually settles it.
    if batches.last().is_none_or(|last| last.end < log.end)
        && let end = node.log_end_offset(name, &batches)
        && end < log.end
    {
        return Some(format!(
            "ends at {end}, but the committed records end at {}",
            log.end
        ));
    }
    // Ignore batches below the log start offset. They are unreadable and may legitimately diverge,
    // because a leader cannot detect divergence in records that it has deleted.
    let live = |batch: &&BatchSummary| batch.end > start && batch.base < log.end;
    let differs = log.find_difference(batches.iter().filter(live));
    // A compacted log has gaps.
    let topic = name.topic.as_str();
    let is_dense = !topic.starts_with("__") && !super::is_compacted(topic);
    differs.or_else(|| is_dense.then(|| log.find_gap(&batches, start)).flatten())
}

/// Returns whether a replica is being rebuilt from scratch and is therefore unelectable. Such a
/// replica can still be listed in the ISR: it was caught up before the rebuild, so the leader keeps
/// adding it back until the broker next reports its state to the controller.
fn is_unelectable_while_copying(
    node: &NodeView<'_>,
    name: &TopicPartition,
    image: &Image,
    partition: &PartitionRegistration,
) -> bool {
    let directory = image.broker(node.id).zip(partition.directory(node.id));
    directory.is_some_and(|(broker, directory)| !broker.has_online_directory(directory))
        && is_being_copied(node.disk, &name.to_string())
}

/// Returns the offset from which a replica must have every committed record, normally its log start
/// offset. If the broker is down, this is the first offset on disk for a topic with retention, and
/// the highest `DeleteRecords` offset for other topics. A tiered log may lack its oldest records.
fn required_start_offset(
    node: &NodeView<'_>,
    topic: TopicId,
    name: &TopicPartition,
    view: &ClusterView<'_>,
) -> i64 {
    let start_if_down = || match view.has_retention(name.topic.as_str()) {
        // A crash can bring back some of the segments below the checkpointed start offset.
        true => (node.local_start(name)).max(node.checkpointed_start(name).unwrap_or(0)),
        false => view
            .deletions
            .highest_requested(name.topic.as_str(), name.partition.0),
    };
    let replica = node.replica(topic, name);
    let start = replica.map_or_else(start_if_down, |view| view.log_start.0);
    match view.is_tiered(name.topic.as_str()) {
        true => start.max(node.local_start(name)),
        false => start,
    }
}

impl IsrHasCommittedRecords {
    pub(super) fn check(
        &mut self,
        view: &ClusterView<'_>,
        committed: &CommittedNeverChanges,
        violations: &mut Vec<String>,
    ) {
        let Some(image) = view.active_image() else {
            return;
        };
        if self.newest_position > Some(image.position()) {
            return;
        }
        self.newest_position = Some(image.position());
        let node = |id: BrokerId| view.nodes.iter().find(|node| node.id == id);
        for topic in image.topics().iter() {
            for (partition, registration) in topic.partitions.iter() {
                let Some(log) = committed.log(topic.id, *partition) else {
                    continue;
                };
                let name = TopicPartition {
                    topic: topic.name.clone(),
                    partition: *partition,
                };
                let members = registration
                    .in_sync
                    .iter()
                    .chain(&registration.eligible_leaders);
                for member in members
                    .filter_map(|id| node(*id))
                    // The controller learns of a data loss only when the broker registers again.
                    .filter(|node| !node.has_lost_data)
                    .filter(|node| !is_unelectable_while_copying(node, &name, image, registration))
                {
                    let start = required_start_offset(member, topic.id, &name, view);
                    if let Some(problem) = find_missing_records(member, &name, log, start) {
                        violations.push(format!(
                            "ISR and ELR have all committed records: {name} on broker {}: \
                             {problem} (ISR {:?}, ELR {:?})",
                            member.id.0, registration.in_sync, registration.eligible_leaders
                        ));
                    }
                }
            }
        }
    }
}
