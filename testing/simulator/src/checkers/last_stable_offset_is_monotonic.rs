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
    /// The highest value that the high watermark has had.
    high_watermark_max: i64,
    last_stable: i64,
    log_end: i64,
}

impl ReplicaOffsets {
    /// Returns whether the last stable offset has decreased, except for these reasons:
    ///
    /// - The high watermark is below an earlier value, because the replica was rebuilt or follows a
    ///   restarted leader. The markers above it count as uncommitted once the state is reloaded.
    /// - The log was truncated. Truncating a marker reopens its transaction, which may have looked
    ///   complete because producer snapshots do not record which markers are committed.
    fn has_regressed_from(&self, before: &Self) -> bool {
        self.last_stable < before.last_stable
            && self.high_watermark >= before.high_watermark_max
            && self.log_end >= before.log_end
    }

    /// Returns the offsets for the next comparison. The last stable offset has to recover together
    /// with a lowered high watermark.
    fn into_baseline(mut self, before: Option<&Self>) -> Self {
        if let Some(before) = before
            && self.high_watermark < before.high_watermark_max
            && self.log_end >= before.log_end
        {
            self.last_stable = self.last_stable.max(before.last_stable);
        }
        self
    }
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
        // Closing a log unloads its producers, and only this view would load them again.
        for node in view.nodes.iter().filter(|it| !it.has_stopped) {
            for replica in &node.replicas {
                let partition = replica.name.partition;
                let key = (node.id, replica.topic_id, partition);
                let before = self
                    .replicas
                    .get(&key)
                    .filter(|it| it.incarnation == node.incarnation);
                let high_watermark = replica.high_watermark.0;
                let earlier_max = before.map_or(0, |it| it.high_watermark_max);
                let current = ReplicaOffsets {
                    incarnation: node.incarnation,
                    high_watermark,
                    high_watermark_max: high_watermark.max(earlier_max),
                    last_stable: replica.last_stable_offset.0,
                    log_end: replica.log_end.0,
                };
                let regressed_from = before.filter(|it| current.has_regressed_from(it));
                if let Some(before) = regressed_from
                    && !committed.has_accepted_loss(replica.topic_id, partition)
                {
                    violations.push(format!(
                        "the last stable offset never goes back: {} on broker {} had {}, and has \
                         {}",
                        replica.name, node.id.0, before.last_stable, current.last_stable
                    ));
                }
                self.replicas.insert(key, current.into_baseline(before));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decrease_is_allowed_only_until_high_watermark_has_recovered() {
        let offsets = |high_watermark, last_stable| ReplicaOffsets {
            incarnation: None,
            high_watermark,
            high_watermark_max: 57,
            last_stable,
            log_end: 57,
        };
        assert!(!offsets(52, 51).has_regressed_from(&offsets(52, 52)));
        let lowered = offsets(52, 51).into_baseline(Some(&offsets(57, 57)));
        assert!(offsets(57, 51).has_regressed_from(&lowered));
        assert!(!offsets(57, 57).has_regressed_from(&lowered));
    }
}
