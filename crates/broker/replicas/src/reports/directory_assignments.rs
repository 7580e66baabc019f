//! Telling the controller in which log directory a replica is, where its record says otherwise (KIP-858): only so does it know
//! which replicas the loss of a disk takes away.

use std::collections::{BTreeMap, BTreeSet};

use environment::CallError;
use metadata::{LOST_DIRECTORY, PartitionRegistration};
use protocol::ErrorCode;
use protocol::messages::assign_replicas_to_dirs::request::{
    DirectoryData, PartitionData, TopicData,
};
use protocol::messages::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
};
use types::{BrokerId, DirectoryId, PartitionIndex, TopicId};

use crate::Replicas;
use crate::locked;
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Due, Task};
use crate::runtime::sync::Mutex;

/// Replicas in one request, as in Kafka.
const BATCH_MAX: usize = 2250;

/// Reported for a replica that is copied again. No broker has this directory, so the controller
/// removes the replica from the ISR and the ELR, and never elects it.
pub(crate) const INCOMPLETE_DIRECTORY: DirectoryId =
    DirectoryId::from_u128(u128::from_be_bytes(*b"incomplete-copy."));

type Key = (TopicId, PartitionIndex);

/// Why a replica shall not lead for now.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum LeadershipBlock {
    /// A listener of its broker rejects all connections.
    ClosedListener,
    /// Some of its records are damaged.
    Damaged,
    /// Its volume is full.
    FullDisk,
    /// Its log is being copied from the leader again.
    Incomplete,
    /// Its broker cannot open the files that an append needs.
    NoFileDescriptors,
    /// Its disk does not keep pace with what it is given.
    SlowDisk,
}

/// What the controller has still to learn. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct DirectoryAssignments {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    queued: BTreeMap<Key, DirectoryId>,
    sent: BTreeMap<Key, DirectoryId>,
    /// Replicas that shall not lead for now: reported in a directory that is lost, whatever theirs is.
    blocked: BTreeMap<Key, BTreeSet<LeadershipBlock>>,
}

impl State {
    /// The directory to report instead of the real one, if the replica is blocked.
    fn blocked_directory(&self, key: Key) -> Option<DirectoryId> {
        let reasons = self.blocked.get(&key)?;
        if reasons.contains(&LeadershipBlock::Incomplete) {
            return Some(INCOMPLETE_DIRECTORY);
        }
        (!reasons.is_empty()).then_some(LOST_DIRECTORY)
    }

    /// Queues a report of a blocked replica.
    fn report_blocked(&mut self, key: Key) {
        if let Some(directory) = self.blocked_directory(key) {
            self.queued.insert(key, directory);
        }
    }

    /// Whether that is a new reason.
    fn block(&mut self, key: Key, why: LeadershipBlock) -> bool {
        let is_new = self.blocked.entry(key).or_default().insert(why);
        if is_new {
            self.report_blocked(key);
        }
        is_new
    }

    /// Drops a reason. With the last one the replica is reported where it is.
    fn unblock_leadership(&mut self, key: Key, why: LeadershipBlock, real: Option<DirectoryId>) {
        let reasons = self.blocked.get_mut(&key);
        if reasons.is_some_and(|reasons| reasons.remove(&why))
            && let Some(directory) = self.blocked_directory(key).or(real)
        {
            self.queued.insert(key, directory);
        }
    }
}

impl DirectoryAssignments {
    /// Forgets a replica that is hosted no longer: one that comes again begins without reasons against it.
    pub(crate) fn forget(&self, key: Key) {
        locked(&self.state).blocked.remove(&key);
    }
}

impl Replicas {
    /// Compares where a replica is with what is recorded, and queues what differs.
    pub(crate) fn check_directory(
        &self,
        hosted: &HostedPartition,
        registration: &PartitionRegistration,
    ) {
        let key = (hosted.topic_id, hosted.name.partition);
        let Some(real) = self.directory_id(hosted.directory) else {
            return;
        };
        let is_incomplete = hosted.lock().is_incomplete();
        let mut state = locked(&self.directory_assignments.state);
        if is_incomplete {
            state.block(key, LeadershipBlock::Incomplete);
        }
        let real = state.blocked_directory(key).unwrap_or(real);
        if registration.directory(self.shared.id) == Some(real) {
            state.queued.remove(&key);
        } else if state.sent.get(&key) != Some(&real) {
            state.queued.insert(key, real);
        }
    }

    /// Has the controller let another replica lead, and remove this one from the ISR. Returns whether the reason is new.
    pub(crate) fn block_leadership(&self, hosted: &HostedPartition, why: LeadershipBlock) -> bool {
        let key = (hosted.topic_id, hosted.name.partition);
        locked(&self.directory_assignments.state).block(key, why)
    }

    /// Reports a blocked replica once more, which removes it from the ISR and the ELR.
    pub(crate) fn report_blocked_again(&self, hosted: &HostedPartition) {
        let key = (hosted.topic_id, hosted.name.partition);
        locked(&self.directory_assignments.state).report_blocked(key);
    }

    /// Whether the controller has confirmed every report of this replica's directory.
    pub(crate) fn is_directory_reported(&self, hosted: &HostedPartition) -> bool {
        let key = (hosted.topic_id, hosted.name.partition);
        let state = locked(&self.directory_assignments.state);
        !state.queued.contains_key(&key) && !state.sent.contains_key(&key)
    }

    /// Takes a replica back that was withdrawn.
    pub(crate) fn unblock_leadership(&self, hosted: &HostedPartition, why: LeadershipBlock) {
        let key = (hosted.topic_id, hosted.name.partition);
        let real = self.directory_id(hosted.directory);
        locked(&self.directory_assignments.state).unblock_leadership(key, why, real);
    }

    /// Sends what is queued, unless a request is under way or the broker has no epoch yet.
    pub fn send_directory_assignments(&self, cx: &mut Context<'_>) {
        let Some(epoch) = self.shared.controllers.broker_epoch() else {
            return;
        };
        let directories = {
            let mut state = locked(&self.directory_assignments.state);
            if !state.sent.is_empty() || state.queued.is_empty() {
                return;
            }
            // What is hosted no longer, or was in a directory that failed meanwhile, is nobody's business.
            let offline = self.offline.ids();
            state.queued.retain(|(topic, index), directory| {
                self.partitions.get(*topic, *index).is_some() && !offline.contains(directory)
            });
            let later = state.queued.keys().nth(BATCH_MAX).copied();
            let rest = later.map(|key| state.queued.split_off(&key));
            state.sent = std::mem::replace(&mut state.queued, rest.unwrap_or_default());
            if state.sent.is_empty() {
                return;
            }
            by_directory(&state.sent)
        };
        let request = AssignReplicasToDirsRequest {
            broker_id: self.shared.id.0,
            broker_epoch: epoch.0,
            directories,
        };
        let to = self.shared.controllers.update_request();
        let controller = to.node;
        self.calls
            .ask(cx, to, request, move |replicas, cx, answer| {
                replicas.on_directories_assigned(cx, controller, answer);
            });
    }

    fn on_directories_assigned(
        &self,
        cx: &mut Context<'_>,
        controller: BrokerId,
        answer: Result<AssignReplicasToDirsResponse, CallError>,
    ) {
        let settled = match answer {
            Ok(response) if response.error_code == ErrorCode::None.code() => settled(response),
            _ => {
                // Whether it was recorded is not known; to say it twice does no harm.
                self.shared.controllers.not_active(controller, None);
                BTreeSet::new()
            }
        };
        let again = {
            let mut state = locked(&self.directory_assignments.state);
            let sent = std::mem::take(&mut state.sent);
            let unsettled: Vec<_> = sent
                .into_iter()
                .filter(|(key, _)| !settled.contains(key))
                .collect();
            let again = !unsettled.is_empty();
            for (key, directory) in unsettled {
                state.queued.entry(key).or_insert(directory);
            }
            again
        };
        if again {
            let due = Due::Task(Task::DirectoryAssignments);
            self.shared.deadlines.enter(
                cx.now.instant + self.shared.controllers.pause(),
                due,
                cx.out,
            );
        } else {
            self.send_directory_assignments(cx);
        }
    }
}

fn by_directory(assignments: &BTreeMap<Key, DirectoryId>) -> Vec<DirectoryData> {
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

/// Those that need not be reported again: recorded, or not this broker's any more, which the metadata will say.
fn settled(response: AssignReplicasToDirsResponse) -> BTreeSet<Key> {
    let mut settled = BTreeSet::new();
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
                settled.insert((topic.topic_id, PartitionIndex(partition.partition_index)));
            }
        }
    }
    settled
}

#[cfg(test)]
mod tests {
    use types::Uuid;

    use super::*;

    const KEY: Key = (Uuid::from_u128(7), PartitionIndex(3));
    const REAL: DirectoryId = Uuid::from_u128(0x1_0000);

    #[test]
    fn a_replica_is_back_when_no_reason_against_it_is_left() {
        let mut state = State::default();
        assert!(state.block(KEY, LeadershipBlock::Damaged));
        assert!(state.block(KEY, LeadershipBlock::SlowDisk));
        assert!(!state.block(KEY, LeadershipBlock::SlowDisk));
        state.unblock_leadership(KEY, LeadershipBlock::Damaged, Some(REAL));
        assert_eq!(state.queued.get(&KEY), Some(&LOST_DIRECTORY));
        state.unblock_leadership(KEY, LeadershipBlock::SlowDisk, Some(REAL));
        assert_eq!(state.queued.get(&KEY), Some(&REAL));
    }

    #[test]
    fn a_replica_that_goes_and_comes_again_is_not_withdrawn() {
        let assignments = DirectoryAssignments::default();
        locked(&assignments.state).block(KEY, LeadershipBlock::Damaged);
        assignments.forget(KEY);
        assert_eq!(locked(&assignments.state).blocked_directory(KEY), None);
    }
}
