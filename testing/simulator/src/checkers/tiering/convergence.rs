//! After the faults, all closed segments are uploaded, local retention catches up, and only the
//! objects of retained segments remain.

use std::ops::Range;

use environment_sim::SimStore;
use metadata::internal_topics::REMOTE_LOG_METADATA;
use remote_format::SegmentState;
use remote_format::catalogue::partition_for;
use types::Timestamp;

use super::TieringChecker;
use super::catalogue::RemoteLog;
use super::objects::segment_objects;
use crate::checkers::ClusterView;

/// A deletion whose record is further in the future was started by a node with a wrong clock. Its
/// delay does not end within the history.
const FUTURE_MS: i64 = 60_000;

impl TieringChecker {
    /// Describes the uploads and deletions that remain. Call this after the producers have stopped.
    pub(crate) fn pending_work(
        &self,
        view: &ClusterView<'_>,
        store: &SimStore,
        had_clock_steps: bool,
        had_unclean_election: bool,
    ) -> Vec<String> {
        let mut problems = self.pending_uploads(view, had_clock_steps);
        let is_postponed =
            |at: Option<Timestamp>| at.is_some_and(|it| it.0 > view.wall.0 + FUTURE_MS);
        for (key, _) in segment_objects(store) {
            let Ok((log, segment)) = self.owner(key) else {
                problems.push(format!("{key} is not in the catalogue"));
                continue;
            };
            let (end, leader) = (segment.offsets().end, leader_offsets(view, log));
            let is_retained = self.topics.1.contains(&log.partition.topic_id)
                && match segment.state {
                    SegmentState::CopyFinished => end > leader.start,
                    // An unclean election has lost its offsets, so no copy can replace it yet.
                    SegmentState::CopyStarted => had_unclean_election && end > leader.end,
                    SegmentState::DeleteStarted | SegmentState::DeleteFinished => false,
                };
            if !is_retained
                && !self.is_unknown_topic(view, log)
                && !is_postponed(segment.deleted_at)
                && !is_postponed(log.marked_at)
            {
                problems.push(format!("{key} remains in state {:?}", segment.state));
            }
        }
        problems
    }

    /// Returns whether the topic was deleted before the leader of its catalogue partition started,
    /// and the deletion was never recorded. Brokers keep the objects of such a topic on purpose.
    fn is_unknown_topic(&self, view: &ClusterView<'_>, log: &RemoteLog) -> bool {
        let (topic, index) = (log.partition.topic_id, log.partition.partition);
        let leader_knew_topic = || {
            let catalogue = view.newest_image()?.topic(REMOTE_LOG_METADATA)?;
            let index = partition_for(topic, index, catalogue.partition_count());
            let leader = catalogue.partition(index)?.leader;
            let incarnation = view.nodes.iter().find(|it| it.id == leader)?.incarnation?;
            Some(self.known_topics.contains(&(incarnation, topic)))
        };
        !self.topics.1.contains(&topic)
            && log.marked_at.is_none()
            && leader_knew_topic() == Some(false)
    }

    /// Every record eventually exceeds the local retention, so each replica must end up empty. A
    /// node's retention clock follows a step only slowly, and then only closed segments count.
    fn pending_uploads(&self, view: &ClusterView<'_>, had_clock_steps: bool) -> Vec<String> {
        let mut problems = Vec::new();
        for node in &view.nodes {
            for replica in &node.replicas {
                let (name, id) = (&replica.name, node.id);
                let Some(log) = self.logs.get(&(replica.topic_id, name.partition)) else {
                    continue;
                };
                let epochs = replica.epochs.as_deref().unwrap_or_default();
                let start = log.deleted_below.max(node.local_start(name));
                let uncopied = log.first_uncopied(start, epochs);
                if replica.isr_if_leader.is_some() && uncopied < node.active_segment_base(name) {
                    problems.push(format!("{name} is not uploaded from offset {uncopied} on"));
                }
                if !had_clock_steps && node.local_start(name) < replica.log_end.0 {
                    problems.push(format!("broker {id} keeps {name} from offset {start} on"));
                }
            }
        }
        problems
    }
}

/// Returns the offsets that the partition's leader has.
fn leader_offsets(view: &ClusterView<'_>, log: &RemoteLog) -> Range<i64> {
    let id = (log.partition.topic_id, log.partition.partition);
    let replicas = view.nodes.iter().flat_map(|node| &node.replicas);
    let mut leaders = replicas.filter(|it| it.isr_if_leader.is_some());
    let leader = leaders.find(|it| (it.topic_id, it.name.partition) == id);
    leader.map_or(0..i64::MAX, |it| it.log_start.0..it.log_end.0)
}
