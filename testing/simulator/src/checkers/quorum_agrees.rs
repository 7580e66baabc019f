//! The controller quorum elects at most one leader per epoch, no voter changes its vote within an
//! epoch, and committed metadata never changes.

use std::collections::BTreeMap;
use std::path::Path;

use metadata::internal_topics::CLUSTER_METADATA;
use types::{BrokerId, ControllerEpoch, PartitionIndex, TopicName, TopicPartition};

use super::committed_never_changes::CommittedLog;
use super::{ClusterView, NodeView};

const QUORUM_STATE: &str = "/data/__cluster_metadata-0/quorum-state";

/// The observed leaders, votes and committed metadata batches.
#[derive(Debug, Default)]
pub(super) struct QuorumAgrees {
    leaders: BTreeMap<ControllerEpoch, BrokerId>,
    votes: BTreeMap<(BrokerId, i64), i64>,
    committed: CommittedLog,
}

/// Extracts a numeric field from the JSON of a quorum state file.
fn json_number(text: &str, field: &str) -> Option<i64> {
    let (_, rest) = text.split_once(&format!("\"{field}\":"))?;
    let end = rest.find([',', '}'])?;
    rest.get(..end)?.trim().parse().ok()
}

/// Returns the epoch and candidate of a voter's latest vote.
fn read_vote(node: &NodeView<'_>) -> Option<(i64, i64)> {
    let read = |bytes: &[u8]| {
        let text = std::str::from_utf8(bytes).ok()?;
        Some((
            json_number(text, "leaderEpoch")?,
            json_number(text, "votedId")?,
        ))
    };
    let vote = node.disk.inspect(Path::new(QUORUM_STATE), read)??;
    (vote.1 >= 0).then_some(vote)
}

impl QuorumAgrees {
    pub(super) fn check(&mut self, view: &ClusterView<'_>, violations: &mut Vec<String>) {
        for node in &view.nodes {
            // A voter with a lost or stale disk has forgotten its votes. It does not vote until it
            // has caught up.
            if node.has_lost_data {
                self.votes.retain(|(voter, _), _| *voter != node.id);
                continue;
            }
            let Some((epoch, voted)) = read_vote(node) else {
                continue;
            };
            let previous = *self.votes.entry((node.id, epoch)).or_insert(voted);
            if previous != voted {
                violations.push(format!(
                    "one vote per epoch: controller {} voted for {previous} in epoch {epoch}, and \
                     then for {voted}",
                    node.id.0
                ));
            }
        }
        for node in &view.nodes {
            let Some((epoch, Some(leader))) = node.quorum_leader else {
                continue;
            };
            let previous = *self.leaders.entry(epoch).or_insert(leader);
            if previous != leader {
                violations.push(format!(
                    "one controller per epoch: {} and {} in epoch {}",
                    previous.0, leader.0, epoch.0
                ));
            }
        }
        self.check_logs(view, violations);
    }

    fn check_logs(&mut self, view: &ClusterView<'_>, violations: &mut Vec<String>) {
        let Ok(topic) = TopicName::new(CLUSTER_METADATA) else {
            return;
        };
        let name = TopicPartition {
            topic,
            partition: PartitionIndex(0),
        };
        for node in &view.nodes {
            let Some(image) = &node.image else { continue };
            let batches = node.batches(&name);
            let end = image.position().offset.0 + 1;
            if let Some(difference) = self.committed.compare_and_extend(&*batches, end) {
                violations.push(format!(
                    "committed metadata never changes: controller {}: {difference}",
                    node.id.0
                ));
            }
        }
    }
}
