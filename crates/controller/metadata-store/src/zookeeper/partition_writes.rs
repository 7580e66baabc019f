//! Notices on the active controller that another program has changed the znodes of a topic, or
//! has deleted one that every commit needs.

use std::collections::BTreeMap;
use std::time::Duration;

use environment::{Change, OperationResponse, Write, ZookeeperError};
use types::{Instant, Now, PartitionIndex, TopicId};

use super::operations::OperationPurpose;
use super::znodes::log_end::ReplacedPartitions;
use super::znodes::paths;
use super::{Role, Zookeeper};
use crate::Effects;

/// How long a reload waits for further writes, so that it does not interrupt a restore.
const RELOAD_DELAY: Duration = Duration::from_secs(5);
/// Maximum number of concurrent reads of `state` znodes, behind which a commit has to wait.
const STATE_READS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(super) struct PartitionWrites {
    /// The sequence number of this controller's last write of each path.
    own: BTreeMap<String, u64>,
    pub(super) replaced: ReplacedPartitions,
    reload_at: Option<Instant>,
    /// The partitions whose state has yet to be read after a reconnect.
    unread: Vec<(TopicId, PartitionIndex)>,
}

impl PartitionWrites {
    pub(super) fn on_sent(&mut self, sequence: u64, writes: &[Write], is_pipelined: bool) {
        if !is_pipelined {
            self.own.clear();
        }
        (self.own).extend(writes.iter().map(|it| (it.path().to_owned(), sequence)));
    }

    /// Returns whether a watch event is that of an own write. Such an event precedes the response,
    /// so the write is not older than `oldest_in_flight`.
    fn is_own(&self, path: &str, oldest_in_flight: Option<u64>) -> bool {
        let own = self.own.get(path).zip(oldest_in_flight);
        own.is_some_and(|(sequence, oldest)| *sequence >= oldest)
    }

    /// `name` is `None` if the change leaves evidence of its own, as a deletion does.
    fn on_replaced(&mut self, now: Instant, name: Option<String>) {
        if let Some(name) = name {
            self.replaced.insert(name);
        }
        self.reload_at = Some(now + RELOAD_DELAY);
    }

    pub(super) fn next_deadline(&self) -> Instant {
        self.reload_at.unwrap_or(Instant::NEVER)
    }
}

impl Zookeeper {
    /// Handles the active controller's watch event of a znode that is not shared.
    pub(super) fn on_unshared_znode_changed(&mut self, now: Now, path: &str, change: Change) {
        let Role::Active(active) = &mut self.role else {
            return;
        };
        let oldest_in_flight = active.in_flight.front().map(|it| it.sequence);
        if active.partition_writes.is_own(path, oldest_in_flight) {
            return;
        }
        let below = paths::below(path, paths::TOPICS).unwrap_or_default();
        let topic = active
            .image
            .topic(below.split('/').next().unwrap_or_default());
        let own_znode = topic
            .filter(|it| it.name.as_str() == below)
            .map(|_| below.to_owned());
        let written = paths::parse_partition_path(path).or(own_znode);
        let written = written.filter(|_| change != Change::Deleted);
        // An idle controller would otherwise seem healthy until it has to commit.
        let ends_commits = change == Change::Deleted && paths::CHECKED_BY_COMMITS.contains(&path);
        if written.is_some() || topic.is_some() || ends_commits {
            active.partition_writes.on_replaced(now.instant, written);
        }
    }

    /// Reloads the metadata once another program has finished changing the znodes of topics.
    /// This node keeps `/controller`, so it wins the election and can undo those writes.
    pub(super) fn reload_if_due(&mut self, now: Now, effects: &mut Effects) {
        if let Role::Active(active) = &mut self.role
            && active.partition_writes.next_deadline() <= now.instant
        {
            tracing::warn!("another program has changed or deleted znodes: reloading the metadata");
            active.partition_writes.reload_at = None;
            active.step_down_after_write();
            self.send_queued_writes(now, effects);
        }
    }

    /// Starts to read all `state` znodes, to find writes made while the node was disconnected.
    pub(super) fn check_all_states(&mut self, effects: &mut Effects) {
        if let Role::Active(active) = &mut self.role {
            let topics = active.served.image.topics().iter();
            let keys = topics.flat_map(|it| it.partitions.keys().map(|index| (it.id, *index)));
            active.partition_writes.unread = keys.collect();
            (0..STATE_READS_MAX).for_each(|_| self.read_next_state(effects));
        }
    }

    fn read_next_state(&mut self, effects: &mut Effects) {
        let Role::Active(active) = &mut self.role else {
            return;
        };
        let topics = active.served.image.topics();
        let mut unread = std::iter::from_fn(|| active.partition_writes.unread.pop());
        let next = unread.find_map(|(id, index)| Some((topics.by_id(id)?, index)));
        if let Some((topic, index)) = next {
            let (id, path) = (topic.id, paths::state(topic.name.as_str(), index));
            self.read_znode(OperationPurpose::State(id, index), &path, effects);
        }
    }

    /// Responses arrive in order, so the znode's version is the partition epoch last served.
    pub(super) fn on_state(
        &mut self,
        now: Now,
        (id, index): (TopicId, PartitionIndex),
        result: Result<OperationResponse, ZookeeperError>,
        effects: &mut Effects,
    ) {
        if let Role::Active(active) = &mut self.role
            && let Some(topic) = active.served.image.topics().by_id(id)
            && let Some(partition) = topic.partition(index)
            && match result {
                Ok(OperationResponse::Node(_, stat)) => stat.version != partition.partition_epoch.0,
                other => other == Err(ZookeeperError::NoNode),
            }
        {
            let name = format!("{}/{index}", topic.name);
            active.partition_writes.on_replaced(now.instant, Some(name));
        }
        self.read_next_state(effects);
    }
}
