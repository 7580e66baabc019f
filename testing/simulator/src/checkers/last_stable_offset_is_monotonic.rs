//! A replica's last stable offset never decreases while its broker is running.

use std::collections::BTreeMap;

use types::{BrokerId, IncarnationId, PartitionIndex, TopicId};

use super::ClusterView;
use super::committed_never_changes::CommittedNeverChanges;

/// A replica's offsets at the previous check.
#[derive(Debug)]
struct ReplicaOffsets {
    incarnation: Option<IncarnationId>,
    high_watermark: i64,
    last_stable: i64,
    log_end: i64,
}

#[derive(Debug, Default)]
pub(super) struct LastStableOffsetIsMonotonic {
    replicas: BTreeMap<(BrokerId, TopicId, PartitionIndex), ReplicaOffsets>,
}

impl LastStableOffsetIsMonotonic {
    pub(super) fn check(
        &mut self,
        view: &ClusterView<'_>,
        committed: &CommittedNeverChanges,
        violations: &mut Vec<String>,
    ) {
        for node in &view.nodes {
            for replica in &node.replicas {
                let partition = replica.name.partition;
                let current = ReplicaOffsets {
                    incarnation: node.incarnation,
                    high_watermark: replica.high_watermark.0,
                    last_stable: replica.last_stable_offset.0,
                    log_end: replica.log_end.0,
                };
                let key = (node.id, replica.topic_id, partition);
                let before = self
                    .replicas
                    .get(&key)
                    .filter(|it| it.incarnation == current.incarnation);
                // A decrease is allowed if the high watermark also decreased (the replica was
                // rebuilt) or if the log was truncated. Truncating a marker reopens its
                // transaction, which may have looked complete after a clean restart because
                // producer snapshots do not record which markers are committed.
                let regressed_from = before.filter(|before| {
                    current.last_stable < before.last_stable
                        && current.high_watermark >= before.high_watermark
                        && current.log_end >= before.log_end
                });
                if let Some(before) = regressed_from
                    && !committed.has_accepted_loss(replica.topic_id, partition)
                {
                    violations.push(format!(
                        "the last stable offset never goes back: {} on broker {} had {}, and has \
                         {}",
                        replica.name, node.id.0, before.last_stable, current.last_stable
                    ));
                }
                self.replicas.insert(key, current);
            }
        }
    }
}

/// Describes each partition in which an open transaction blocks `read_committed` consumers.
#[must_use]
pub fn open_transactions(view: &ClusterView<'_>) -> Vec<String> {
    let leaders = view.nodes.iter().flat_map(|node| {
        let replicas = node.replicas.iter();
        replicas.filter(|replica| replica.isr_if_leader.is_some())
    });
    let blocked = leaders.filter(|replica| replica.last_stable_offset < replica.log_end);
    let line = |replica: &broker::ReplicaView| {
        format!(
            "{} has an open transaction from offset {} on, and ends at {}",
            replica.name, replica.last_stable_offset, replica.log_end
        )
    };
    blocked.map(line).collect()
}
