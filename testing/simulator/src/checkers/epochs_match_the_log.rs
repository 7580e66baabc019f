//! A replica's leader epoch cache matches its batches, including those removed by compaction. A
//! leader's cache ends with its current epoch.

use std::collections::BTreeMap;

use types::{BrokerId, LeaderEpoch, Offset, TopicPartition};

use super::committed_never_changes::CommittedNeverChanges;
use super::{BatchSummary, ClusterView};

/// Remembers each replica's leader epochs, so that its batches are compared only after the epochs
/// change.
#[derive(Debug, Default)]
pub(super) struct EpochsMatchTheLog {
    last_checked: BTreeMap<(BrokerId, TopicPartition), EpochState>,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct EpochState {
    leader_epoch: LeaderEpoch,
    epochs: Vec<(LeaderEpoch, Offset)>,
}

/// Returns the cached leader epoch of an offset.
fn epoch_at(epochs: &[(LeaderEpoch, Offset)], offset: i64) -> Option<LeaderEpoch> {
    let above = epochs.partition_point(|(_, start)| start.0 <= offset);
    let cached = above.checked_sub(1).and_then(|index| epochs.get(index));
    cached.map(|(epoch, _)| *epoch)
}

fn find_mismatch<'a>(
    epochs: &[(LeaderEpoch, Offset)],
    mut batches: impl Iterator<Item = &'a BatchSummary>,
) -> Option<String> {
    batches.find_map(|batch| {
        let cached = epoch_at(epochs, batch.base);
        (cached.map(|epoch| epoch.0) != Some(batch.epoch))
            .then(|| format!("the epoch of {batch:?} is cached as {cached:?}"))
    })
}

impl EpochsMatchTheLog {
    pub(super) fn check(
        &mut self,
        view: &ClusterView<'_>,
        committed: &CommittedNeverChanges,
        violations: &mut Vec<String>,
    ) {
        for node in &view.nodes {
            for replica in &node.replicas {
                // KAFKA-7415: a new leader must cache its epoch before the first append, because
                // followers query it.
                let Some(epochs) = &replica.epochs else {
                    continue;
                };
                let latest = epochs.last().map(|(epoch, _)| *epoch);
                if replica.isr_if_leader.is_some() && latest != Some(replica.leader_epoch) {
                    violations.push(format!(
                        "epochs match the log: {} on broker {}: it is the leader in epoch {}, but \
                         its latest cached epoch is {latest:?}",
                        replica.name, node.id.0, replica.leader_epoch.0
                    ));
                }
                let compared = self.last_checked.entry((node.id, replica.name.clone()));
                let compared = compared.or_default();
                let current = EpochState {
                    leader_epoch: replica.leader_epoch,
                    epochs: epochs.clone(),
                };
                if *compared == current {
                    continue;
                }
                let batches = node.batches(&replica.name);
                let kept = replica.log_start.0..replica.log_end.0;
                let kept = batches.iter().filter(|batch| kept.contains(&batch.base));
                let first = epochs.first().map_or(replica.log_end, |(_, start)| *start);
                let log = committed.log(replica.topic_id, replica.name.partition);
                let committed_batches = log
                    .into_iter()
                    .flat_map(|log| log.committed_batches(replica, first.max(replica.log_start).0));
                if let Some(difference) = find_mismatch(epochs, kept.chain(committed_batches)) {
                    violations.push(format!(
                        "epochs match the log: {} on broker {}: {difference}",
                        replica.name, node.id.0
                    ));
                }
                *compared = current;
            }
        }
    }
}
