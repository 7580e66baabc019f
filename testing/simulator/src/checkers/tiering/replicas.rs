//! Each replica's retained records are on its disk or in a finished remote segment, and its
//! producer state includes the remote records.

use std::collections::BTreeMap;
use std::ops::Range;

use broker::{Broker, ReplicaView};
use types::{IncarnationId, LeaderEpoch, Offset};

use super::catalogue::RemoteLog;
use super::{PRODUCERS_CHECKED, TieringChecker};
use crate::Cluster;
use crate::checkers::committed_never_changes::{CommittedLog, CommittedNeverChanges};
use crate::checkers::{BatchSummary, ClusterView, NodeView};

/// The state in which a replica was last checked. It is checked again after any change.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct CheckedState {
    incarnation: Option<IncarnationId>,
    remote_offsets: Range<i64>,
    leader_epoch: LeaderEpoch,
    deletion_count: u64,
}

/// The producer epoch, the last sequence number and the first offset of the open transaction.
type ProducerState = (i16, i32, Option<i64>);

impl RemoteLog {
    /// Returns the first offset from `offset` on that has no verified copy with the leader epoch
    /// that `epochs` has for it. Any epoch is accepted where the replica has none.
    pub(super) fn first_uncopied(&self, mut offset: i64, epochs: &[(LeaderEpoch, Offset)]) -> i64 {
        let mut segments: Vec<_> = self.finished().collect();
        segments.sort_by_key(|it| it.metadata.start_offset);
        for (_, batches) in segments.iter().filter_map(|it| it.content.as_ref()) {
            let first = batches.partition_point(|it| it.end <= offset);
            for batch in &batches[first..] {
                let epoch = epochs.iter().rev().find(|(_, start)| start.0 <= offset);
                if batch.base > offset || epoch.is_some_and(|it| it.0.0 != batch.epoch) {
                    break;
                }
                offset = batch.end;
            }
        }
        offset
    }
}

impl TieringChecker {
    pub(super) fn check_replicas(
        &mut self,
        view: &ClusterView<'_>,
        cluster: &Cluster,
        committed: &CommittedNeverChanges,
    ) -> Result<(), String> {
        for (member, node) in view.nodes.iter().enumerate() {
            let Some(broker) = cluster.broker(member) else {
                continue;
            };
            for replica in &node.replicas {
                let checked = self.check_replica(view, (node, broker), replica, committed);
                checked.map_err(|it| format!("{it} ({} on broker {})", replica.name, node.id))?;
            }
        }
        Ok(())
    }

    fn check_replica(
        &mut self,
        view: &ClusterView<'_>,
        (node, broker): (&NodeView<'_>, &Broker),
        replica: &ReplicaView,
        committed: &CommittedNeverChanges,
    ) -> Result<(), String> {
        let id @ (topic, index) = (replica.topic_id, replica.name.partition);
        let Some(log) = self.logs.get(&id).filter(|it| it.marked_at.is_none()) else {
            return Ok(());
        };
        let remote_offsets = log.deleted_below..node.local_start(&replica.name);
        let state = CheckedState {
            incarnation: node.incarnation,
            remote_offsets: remote_offsets.clone(),
            leader_epoch: replica.leader_epoch,
            deletion_count: log.deletion_count,
        };
        if remote_offsets.is_empty() || self.replicas.get(&(node.id, id)) == Some(&state) {
            return Ok(());
        }
        self.replicas.insert((node.id, id), state);
        let has_accepted_loss = committed.has_accepted_loss(topic, index);
        let epochs = replica.epochs.as_deref().unwrap_or_default();
        let missing = log.first_uncopied(remote_offsets.start, epochs);
        // The segments of another lineage expire without raising the log start offset.
        let may_expire = has_accepted_loss && view.has_retention(replica.name.topic.as_str());
        if missing < remote_offsets.end && !may_expire {
            return Err(format!(
                "retained records are local or remote: offset {missing} has no copy, and the \
                 local log starts at {} with the epochs {epochs:?}",
                remote_offsets.end
            ));
        }
        let reference = committed.log(topic, index).filter(|_| !has_accepted_loss);
        let reference = reference.filter(|_| node.disk.corrupted_files().is_empty());
        let expected = reference.and_then(|it| replay(it, node, replica, remote_offsets));
        let (Some(expected), Some(actual)) = (expected, broker.producer_views(topic, index)) else {
            return Ok(());
        };
        self.count(PRODUCERS_CHECKED);
        for (producer, expected) in expected {
            let actual = actual.iter().find(|it| it.producer_id.0 == producer);
            let actual = actual.map(|it| {
                let first_offset = it.transaction_first_offset.map(|offset| offset.0);
                (it.producer_epoch.0, it.last_sequence, first_offset)
            });
            if actual != Some(expected) {
                return Err(format!(
                    "producer state matches the history: producer {producer} has the epoch, \
                     sequence and transaction {actual:?} instead of {expected:?}"
                ));
            }
        }
        Ok(())
    }
}

/// Returns the producer state that results from the committed batches in `remote_offsets` and the
/// replica's local batches. Returns `None` if some batches were never observed.
fn replay(
    reference: &CommittedLog,
    node: &NodeView<'_>,
    replica: &ReplicaView,
    remote_offsets: Range<i64>,
) -> Option<BTreeMap<i64, ProducerState>> {
    let mut next = remote_offsets.start;
    let local = node.batches(&replica.name);
    let mut producers = BTreeMap::new();
    for batch in reference.batches_in(remote_offsets).iter().chain(&*local) {
        if batch.base > next {
            return None;
        }
        next = batch.end;
        apply_batch(&mut producers, batch);
    }
    (next == replica.log_end.0).then_some(producers)
}

fn apply_batch(producers: &mut BTreeMap<i64, ProducerState>, batch: &BatchSummary) {
    let Some(producer) = batch.producer else {
        return;
    };
    let (epoch, sequence, transaction) = producers.entry(producer.id).or_insert((-1, -1, None));
    if producer.epoch > *epoch {
        (*epoch, *sequence) = (producer.epoch, -1);
    }
    if producer.is_marker {
        *transaction = None;
        return;
    }
    *sequence = producer.last_sequence;
    *transaction = transaction.or(producer.is_transactional.then_some(batch.base));
}
