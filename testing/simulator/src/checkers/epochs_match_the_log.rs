//! A replica's leader epoch cache matches its batches, including those removed by compaction. A
//! leader's cache ends with its current epoch.

use std::collections::BTreeMap;

use types::{BrokerId, LeaderEpoch, Offset, TopicPartition};

use super::committed_never_changes::CommittedNeverChanges;
use super::{BatchMark, Sight};

/// Remembers each replica's epochs, to compare its batches only when the epochs have changed.
#[derive(Debug, Default)]
pub(super) struct EpochsMatchTheLog {
    compared: BTreeMap<(BrokerId, TopicPartition), Compared>,
}

#[derive(Debug, Default, PartialEq, Eq)]
// RENAME Compared EpochState
struct Compared {
    leader_epoch: LeaderEpoch,
    epochs: Vec<(LeaderEpoch, Offset)>,
}

/// Returns the cached leader epoch of an offset.
fn epoch_at(epochs: &[(LeaderEpoch, Offset)], offset: i64) -> Option<LeaderEpoch> {
    let above = epochs.partition_point(|(_, start)| start.0 <= offset);
    let known = above.checked_sub(1).and_then(|place| epochs.get(place));
    known.map(|(epoch, _)| *epoch)
}

// RENAME differs find_mismatch
fn differs<'a>(
    epochs: &[(LeaderEpoch, Offset)],
    mut batches: impl Iterator<Item = &'a BatchMark>,
) -> Option<String> {
    batches.find_map(|batch| {
        let known = epoch_at(epochs, batch.base);
        (known.map(|epoch| epoch.0) != Some(batch.epoch))
            .then(|| format!("the epoch of {batch:?} is cached as {known:?}"))
    })
}

impl EpochsMatchTheLog {
    // RENAME look check
    pub(super) fn look(
        &mut self,
        // RENAME sight view
        sight: &Sight<'_>,
        committed: &CommittedNeverChanges,
        // RENAME found violations
        found: &mut Vec<String>,
    ) {
        for node in &sight.nodes {
            for replica in &node.replicas {
                // KAFKA-7415: a new leader must cache its epoch before the first append, because
                // followers query it.
                let Some(epochs) = &replica.epochs else {
                    continue;
                };
                let latest = epochs.last().map(|(epoch, _)| *epoch);
                if replica.leads.is_some() && latest != Some(replica.leader_epoch) {
                    found.push(format!(
                        "epochs match the log: {} on broker {}: it is the leader in epoch {}, but its latest cached epoch is {latest:?}",
                        replica.name, node.id.0, replica.leader_epoch.0
                    ));
                }
                let compared = self.compared.entry((node.id, replica.name.clone()));
                let compared = compared.or_default();
                let now = Compared {
                    leader_epoch: replica.leader_epoch,
                    epochs: epochs.clone(),
                };
                if *compared == now {
                    continue;
                }
                let batches = node.batches(&replica.name);
                let kept = replica.log_start.0..replica.log_end.0;
                let kept = batches.iter().filter(|batch| kept.contains(&batch.base));
                let first = epochs.first().map_or(replica.log_end, |(_, start)| *start);
                let log = committed.log(replica.topic_id, replica.name.partition);
                let ever = log
                    .into_iter()
                    .flat_map(|log| log.known_to(replica, first.max(replica.log_start).0));
                if let Some(difference) = differs(epochs, kept.chain(ever)) {
                    found.push(format!(
                        "epochs match the log: {} on broker {}: {difference}",
                        replica.name, node.id.0
                    ));
                }
                *compared = now;
            }
        }
    }
}
