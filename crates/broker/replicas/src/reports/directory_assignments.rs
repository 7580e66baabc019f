//! Reports each replica's log directory to the controller with AssignReplicasToDirs (KIP-858).
//!
//! The controller needs the assignments to know which replicas a disk failure affects. A replica is
//! reported whenever its directory differs from the metadata.
//!
//! The same request is used to block a replica from leading. While it has any `LeadershipBlock`,
//! the replica is reported in a directory that the broker does not have, so the controller treats
//! it as offline. Before `metadata.version` 3.7-IV2, such a report only removes it from the ISR.

use std::collections::{BTreeMap, BTreeSet};

use environment::CallError;
use metadata::{
    Delta, INCOMPLETE_DIRECTORY, Image, LOST_DIRECTORY, PartitionChange, PartitionRegistration,
    blocks_leadership,
};
use protocol::ErrorCode;
use protocol::messages::assign_replicas_to_dirs::request::{
    DirectoryData, PartitionData, TopicData,
};
use protocol::messages::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
};
use types::{BrokerId, DirectoryId, Now, PartitionIndex, TopicId};

use crate::monitoring::events::Explanations;
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

/// Maximum number of replicas per request, as in Kafka.
const REPLICAS_PER_REQUEST_MAX: usize = 2250;

/// A reason why a replica temporarily must not lead.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum LeadershipBlock {
    /// A listener of its broker rejects all connections.
    ClosedListener,
    /// The log has corrupt records.
    Corrupt,
    FullDisk,
    /// The log is being copied from the leader again.
    Incomplete,
    /// An operator has put files into the open log.
    Frozen,
    /// The broker cannot open the files that an append needs.
    NoFileDescriptors,
    /// The log could not be opened.
    NotOpen,
    /// The disk cannot keep up with the writes.
    SlowDisk,
}

/// The assignments that the controller has not confirmed yet. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct DirectoryAssignments {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    queued: BTreeMap<PartitionKey, DirectoryId>,
    in_flight: BTreeMap<PartitionKey, DirectoryId>,
    /// Replicas that must not lead, with the reasons. They are reported in a placeholder directory.
    blocked: BTreeMap<PartitionKey, BTreeSet<LeadershipBlock>>,
    /// The destinations of moves that the controller has not confirmed. They are reported even if
    /// they are offline, because the controller would otherwise consider the replica available.
    moved: BTreeMap<PartitionKey, DirectoryId>,
    /// Blocked replicas whose latest report has no explanation in the timeline yet.
    unexplained: BTreeSet<PartitionKey>,
}

impl State {
    /// Returns the placeholder directory to report instead of the real one, or `None` if the
    /// replica is allowed to lead.
    fn blocked_directory(&self, key: PartitionKey) -> Option<DirectoryId> {
        let reasons = self.blocked.get(&key)?;
        if reasons.contains(&LeadershipBlock::Incomplete) {
            return Some(INCOMPLETE_DIRECTORY);
        }
        (!reasons.is_empty()).then_some(LOST_DIRECTORY)
    }

    /// Queues a report of the placeholder directory, if the replica must not lead.
    fn report_blocked(&mut self, key: PartitionKey) {
        if let Some(directory) = self.blocked_directory(key) {
            self.queued.insert(key, directory);
            self.unexplained.insert(key);
        }
    }

    /// Adds a reason for blocking a replica, and returns whether it is new.
    fn block(&mut self, key: PartitionKey, reason: LeadershipBlock) -> bool {
        let is_new = self.blocked.entry(key).or_default().insert(reason);
        if is_new {
            self.report_blocked(key);
        }
        is_new
    }

    /// Removes a reason. Once none is left, the replica is reported in its real directory.
    fn unblock_leadership(
        &mut self,
        key: PartitionKey,
        reason: LeadershipBlock,
        real: Option<DirectoryId>,
    ) {
        let reasons = self.blocked.get_mut(&key);
        if reasons.is_some_and(|reasons| reasons.remove(&reason))
            && let Some(directory) = self.blocked_directory(key).or(real)
        {
            self.queued.insert(key, directory);
        }
    }
}

impl DirectoryAssignments {
    /// Clears the leadership blocks of a replica that is no longer hosted, in case it is assigned
    /// to this broker again.
    pub(crate) fn remove_replica(&self, key: PartitionKey) {
        locked(&self.state).blocked.remove(&key);
    }
}

impl Replicas {
    /// Queues a report if the replica's directory differs from the metadata.
    pub(crate) fn check_directory(
        &self,
        hosted: &HostedPartition,
        image: &Image,
        registration: &PartitionRegistration,
    ) {
        let key = (hosted.topic_id, hosted.name.partition);
        let Some(real) = self.directory_id(hosted.directory()) else {
            return;
        };
        let (is_incomplete, needs_copy) = {
            let state = hosted.lock();
            (state.is_incomplete(), state.needs_copy())
        };
        let mut state = locked(&self.directory_assignments.state);
        if is_incomplete {
            state.block(key, LeadershipBlock::Incomplete);
        }
        let (id, reported) = (self.shared.id, state.blocked_directory(key).unwrap_or(real));
        let is_recorded = match reported {
            _ if image.level().has_directories() => registration.directory(id) == Some(reported),
            INCOMPLETE_DIRECTORY => !needs_copy || !registration.counts_as_complete(id),
            LOST_DIRECTORY => {
                state.queued.get(&key) != Some(&reported)
                    && !may_repeat_withdrawal(image, registration, id)
            }
            _ => true,
        };
        if is_recorded {
            state.queued.remove(&key);
        } else if state.in_flight.get(&key) != Some(&reported) {
            state.queued.insert(key, reported);
        }
    }

    /// Repeats the report that has made a replica of a leaderless partition available. Kafka's
    /// controller holds its election with the directories from before a report.
    pub(crate) fn request_election(
        &self,
        key: PartitionKey,
        image: &Image,
        change: &PartitionChange,
    ) {
        let (id, after) = (self.shared.id, &change.after);
        if !after.has_leader()
            && !image.is_in_recorded_term()
            && let Some(before) = change.before.as_ref().and_then(|it| it.directory(id))
            && blocks_leadership(before)
            && let Some(real) = after.directory(id).filter(|it| !blocks_leadership(*it))
        {
            let mut state = locked(&self.directory_assignments.state);
            if state.blocked_directory(key).is_none() && !state.moved.contains_key(&key) {
                state.queued.entry(key).or_insert(real);
            }
        }
    }

    /// Reports all replicas when the broker's registration first has log directories.
    pub(crate) fn check_directories_after_upgrade(&self, image: &Image, delta: &Delta) {
        let before = delta
            .brokers
            .get(&self.shared.id)
            .and_then(|it| it.before.as_ref());
        if before.is_some_and(|it| it.log_dirs.is_empty()) && image.level().has_directories() {
            for hosted in self.partitions.all() {
                if let Some(partition) = image.partition(hosted.topic_id, hosted.name.partition) {
                    self.check_directory(&hosted, image, partition);
                }
            }
            for key in self.offline_directories.replicas() {
                self.report_offline_replica(image, key);
            }
        }
    }

    /// Queues a report for a replica in an offline directory, unless the metadata names its
    /// directory, whose failure the heartbeats report.
    pub(crate) fn report_offline_replica(&self, image: &Image, key: PartitionKey) {
        let id = self.shared.id;
        let is_needed =
            image
                .partition(key.0, key.1)
                .is_some_and(|it| match image.level().has_directories() {
                    true => it.directory(id).is_some_and(|it| it.is_reserved()),
                    // The controller would elect the last member again.
                    false => it.counts_as_complete(id) && it.in_sync.len() > 1,
                });
        if is_needed {
            locked(&self.directory_assignments.state)
                .queued
                .insert(key, INCOMPLETE_DIRECTORY);
        }
    }

    /// Queues a report of the directory to which a replica has moved.
    pub(crate) fn report_moved_replica(&self, key: PartitionKey, destination: DirectoryId) {
        let mut state = locked(&self.directory_assignments.state);
        let directory = state.blocked_directory(key).unwrap_or(destination);
        state.moved.insert(key, destination);
        state.queued.insert(key, directory);
    }

    /// Lets a replica lead again after it has moved away from an impaired directory.
    pub(crate) fn end_disk_withdrawals(&self, hosted: &HostedPartition) {
        use LeadershipBlock::{FullDisk, NoFileDescriptors, SlowDisk};
        for reason in [FullDisk, NoFileDescriptors, SlowDisk] {
            self.unblock_leadership(hosted, reason);
        }
        hosted.disk_flags.set_defers_truncation(false);
    }

    /// Queues a report that makes the controller remove this replica from the ISR and, if it leads,
    /// elect another leader. Returns whether the reason is new.
    pub(crate) fn block_leadership(
        &self,
        hosted: &HostedPartition,
        reason: LeadershipBlock,
    ) -> bool {
        let key = (hosted.topic_id, hosted.name.partition);
        locked(&self.directory_assignments.state).block(key, reason)
    }

    /// Like [`Self::block_leadership`], for a replica whose log could not be opened.
    pub(crate) fn withdraw_unopened_replica(&self, key: PartitionKey) {
        locked(&self.directory_assignments.state).block(key, LeadershipBlock::NotOpen);
    }

    /// Reports the placeholder directory of a replica once more, which removes the replica from the
    /// ISR and the ELR.
    pub(crate) fn report_blocked_again(&self, hosted: &HostedPartition) {
        let key = (hosted.topic_id, hosted.name.partition);
        locked(&self.directory_assignments.state).report_blocked(key);
    }

    /// Returns whether the controller has confirmed every report of this replica's directory.
    pub(crate) fn is_directory_reported(&self, hosted: &HostedPartition) -> bool {
        let key = (hosted.topic_id, hosted.name.partition);
        let state = locked(&self.directory_assignments.state);
        !state.queued.contains_key(&key) && !state.in_flight.contains_key(&key)
    }

    /// Returns whether the controller knows that a replica must not lead for now. If the metadata
    /// has no directories, only the response to its report shows that.
    pub(crate) fn has_withdrawn(
        &self,
        hosted: &HostedPartition,
        partition: &PartitionRegistration,
    ) -> bool {
        if self.shared.image.load().level().has_directories() {
            return partition.directory(self.shared.id) == Some(LOST_DIRECTORY);
        }
        let key = (hosted.topic_id, hosted.name.partition);
        let blocked = locked(&self.directory_assignments.state).blocked_directory(key);
        blocked == Some(LOST_DIRECTORY) && self.is_directory_reported(hosted)
    }

    /// Removes a reason that was added by [`Self::block_leadership`].
    pub(crate) fn unblock_leadership(&self, hosted: &HostedPartition, reason: LeadershipBlock) {
        let key = (hosted.topic_id, hosted.name.partition);
        let real = self.directory_id(hosted.directory());
        locked(&self.directory_assignments.state).unblock_leadership(key, reason, real);
    }

    /// Sends the queued assignments, unless a request is in flight or the broker is not registered.
    pub fn send_directory_assignments(&self, cx: &mut Context<'_>) {
        let Some(epoch) = self.shared.controllers.broker_epoch() else {
            return;
        };
        let directories = {
            let mut state = locked(&self.directory_assignments.state);
            if !state.in_flight.is_empty() || state.queued.is_empty() {
                return;
            }
            // Skip replicas that are no longer hosted, or whose directory has failed in the
            // meantime.
            let offline = self.offline_directories.ids();
            let State {
                queued,
                moved,
                blocked,
                ..
            } = &mut *state;
            moved.retain(|key, _| queued.contains_key(key));
            queued.retain(|key, directory| match self.partitions.get(key.0, key.1) {
                Some(_) => !offline.contains(directory) || moved.contains_key(key),
                None if self.offline_directories.contains_replica(key.0, key.1) => {
                    moved.contains_key(key) || *directory == INCOMPLETE_DIRECTORY
                }
                None => (blocked.get(key)).is_some_and(|it| it.contains(&LeadershipBlock::NotOpen)),
            });
            let later = state.queued.keys().nth(REPLICAS_PER_REQUEST_MAX).copied();
            let rest = later.map(|key| state.queued.split_off(&key));
            state.in_flight = std::mem::replace(&mut state.queued, rest.unwrap_or_default());
            if state.in_flight.is_empty() {
                return;
            }
            group_by_directory(&state.in_flight)
        };
        self.explain_withdrawals(cx.now);
        let request = AssignReplicasToDirsRequest {
            broker_id: self.shared.id.0,
            broker_epoch: epoch.0,
            directories,
        };
        let to = self.shared.controllers.update_request_target();
        let controller = to.node;
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                replicas.on_directories_assigned(cx, controller, response);
            });
    }

    fn explain_withdrawals(&self, now: Now) {
        let mut explanations = Explanations::default();
        let mut state = locked(&self.directory_assignments.state);
        for key in std::mem::take(&mut state.unexplained) {
            let reason = state.blocked.get(&key).and_then(BTreeSet::first);
            if let (Some(reason), Some(hosted)) = (reason, self.partitions.get(key.0, key.1)) {
                explanations.add_withdrawal(&hosted.name, self.shared.id, *reason);
            }
        }
        drop(state);
        self.record_explanations(now, explanations);
    }

    fn on_directories_assigned(
        &self,
        cx: &mut Context<'_>,
        controller: BrokerId,
        result: Result<AssignReplicasToDirsResponse, CallError>,
    ) {
        let completed = match result {
            Ok(response) if response.error_code == ErrorCode::None.code() => {
                completed_assignments(response)
            }
            // Kafka's controller rejects the request if the metadata has no directories.
            Ok(response) if response.error_code == ErrorCode::UnsupportedVersion.code() => {
                locked(&self.directory_assignments.state)
                    .in_flight
                    .keys()
                    .copied()
                    .collect()
            }
            _ => {
                // The outcome is unknown, but resending an assignment is harmless.
                self.shared.controllers.note_not_active(controller, None);
                BTreeSet::new()
            }
        };
        let needs_retry = {
            let mut state = locked(&self.directory_assignments.state);
            let sent = std::mem::take(&mut state.in_flight);
            let incomplete: Vec<_> = sent
                .into_iter()
                .filter(|(key, _)| !completed.contains(key))
                .collect();
            let needs_retry = !incomplete.is_empty();
            for (key, directory) in incomplete {
                state.queued.entry(key).or_insert(directory);
            }
            needs_retry
        };
        if needs_retry {
            let event = TimerEvent::Task(Task::DirectoryAssignments);
            self.shared.deadlines.schedule(
                cx.now.instant + self.shared.controllers.retry_delay(),
                event,
                cx.out,
            );
        } else {
            self.send_directory_assignments(cx);
        }
    }
}

/// Returns whether a withdrawn replica that is back in the ISR may leave it again. If the metadata
/// has no directories, it does not show who else has withdrawn, so leadership would circle.
pub(super) fn may_repeat_withdrawal(
    image: &Image,
    partition: &PartitionRegistration,
    id: BrokerId,
) -> bool {
    image.level().has_directories()
        || partition.leader == id
            && partition.preferred_leader() == id
            && partition.in_sync.len() > 1
}

fn group_by_directory(assignments: &BTreeMap<PartitionKey, DirectoryId>) -> Vec<DirectoryData> {
    let mut directories: BTreeMap<DirectoryId, BTreeMap<TopicId, Vec<PartitionData>>> =
        BTreeMap::new();
    for ((topic, index), directory) in assignments {
        let topics = directories.entry(*directory).or_default();
        topics.entry(*topic).or_default().push(PartitionData {
            partition_index: index.0,
        });
    }
    let directories = directories.into_iter().map(|(id, topics)| {
        let topics = topics.into_iter().map(|(topic_id, partitions)| TopicData {
            topic_id,
            partitions,
        });
        DirectoryData {
            id,
            topics: topics.collect(),
        }
    });
    directories.collect()
}

/// Returns the replicas that need no retry, because they were recorded or are no longer assigned to
/// this broker.
fn completed_assignments(response: AssignReplicasToDirsResponse) -> BTreeSet<PartitionKey> {
    let mut completed = BTreeSet::new();
    for topic in response
        .directories
        .into_iter()
        .flat_map(|directory| directory.topics)
    {
        for partition in topic.partitions {
            let is_settled = matches!(
                ErrorCode::from_code(partition.error_code),
                Some(
                    ErrorCode::None
                        | ErrorCode::UnknownTopicId
                        | ErrorCode::UnknownTopicOrPartition
                        | ErrorCode::NotLeaderOrFollower
                )
            );
            if is_settled {
                completed.insert((topic.topic_id, PartitionIndex(partition.partition_index)));
            }
        }
    }
    completed
}

#[cfg(test)]
mod tests {
    use types::Uuid;

    use super::*;

    const KEY: PartitionKey = (Uuid::from_u128(7), PartitionIndex(3));
    const REAL_DIRECTORY: DirectoryId = Uuid::from_u128(0x1_0000);

    #[test]
    fn replica_is_unblocked_when_last_reason_is_removed() {
        let mut state = State::default();
        assert!(state.block(KEY, LeadershipBlock::Corrupt));
        assert!(state.block(KEY, LeadershipBlock::SlowDisk));
        assert!(!state.block(KEY, LeadershipBlock::SlowDisk));
        state.unblock_leadership(KEY, LeadershipBlock::Corrupt, Some(REAL_DIRECTORY));
        assert_eq!(state.queued.get(&KEY), Some(&LOST_DIRECTORY));
        state.unblock_leadership(KEY, LeadershipBlock::SlowDisk, Some(REAL_DIRECTORY));
        assert_eq!(state.queued.get(&KEY), Some(&REAL_DIRECTORY));
    }

    #[test]
    fn removing_replica_clears_its_leadership_blocks() {
        let assignments = DirectoryAssignments::default();
        locked(&assignments.state).block(KEY, LeadershipBlock::Corrupt);
        assignments.remove_replica(KEY);
        assert_eq!(locked(&assignments.state).blocked_directory(KEY), None);
    }
}
