//! Keeps a group from skipping the records that were written after a restore.
//!
//! A committed offset can be newer than its partition's backup, and new records then reuse the
//! offsets below it. All those records have at least the rollback's leader epoch. An offset that
//! was committed before the rollback is therefore limited to the start of that epoch when it is
//! fetched. The stored offset does not change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use environment::Lane;
use group_core::{FetchedOffset, FetchedTopic};
use metadata::{Image, Rollback, Topic};
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition,
    OffsetForLeaderTopic,
};
use replicas::locked;
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId};

use crate::api::access::topic_without_acl_check;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct RollbackLimits {
    shared: Arc<Shared>,
    pub(crate) calls: Calls<Arc<Self>>,
    /// A leaf lock.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// `None` until the leader has responded.
    limits: BTreeMap<Key, Option<Offset>>,
    /// The lookups that have not been sent yet.
    queued: Vec<Key>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    rollback: LeaderEpoch,
    topic: TopicId,
    partition: PartitionIndex,
}

impl RollbackLimits {
    pub(crate) fn new(shared: &Arc<Shared>, calls: &CallIds) -> Arc<Self> {
        Arc::new(Self {
            shared: Arc::clone(shared),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            state: Mutex::default(),
        })
    }

    /// Limits the offsets in `fetched`. Fails with a retriable error if a leader must be asked
    /// first, which [`Self::send_lookups`] does.
    pub(super) fn apply(
        &self,
        image: &Image,
        mut fetched: Vec<FetchedTopic>,
    ) -> Result<Vec<FetchedTopic>, ErrorCode> {
        let rollbacks = image.recent_rollbacks();
        if rollbacks.is_empty() {
            return Ok(fetched);
        }
        let mut is_complete = true;
        let mut state = locked(&self.state);
        for FetchedTopic { topic, partitions } in &mut fetched {
            if let Some(topic) = topic_without_acl_check(image, topic.as_str()) {
                for offset in partitions {
                    is_complete &= state.limit_offset(&rollbacks, topic, offset);
                }
            }
        }
        match is_complete {
            true => Ok(fetched),
            false => Err(ErrorCode::CoordinatorLoadInProgress),
        }
    }

    /// Asks the leaders for the limits that [`Self::apply`] has lacked.
    pub(super) fn send_lookups(&self, cx: &mut Context<'_>) {
        let mut queued = std::mem::take(&mut locked(&self.state).queued);
        queued.sort_unstable();
        let image = self.shared.image.load();
        // A request can name each partition only once.
        let mut batches: BTreeMap<(BrokerId, LeaderEpoch), Vec<Key>> = BTreeMap::new();
        for key in queued {
            let partition = image.partition(key.topic, key.partition);
            let leader = partition.map_or(BrokerId::NONE, |it| it.leader);
            batches.entry((leader, key.rollback)).or_default().push(key);
        }
        for ((leader, _), keys) in batches {
            let (shared, lane) = (&self.shared, Lane::ConsumerLag);
            let Some(target) = shared.broker_target(&image, leader, lane, REQUEST_TIMEOUT) else {
                self.finish_lookups(&keys, &OffsetForLeaderEpochResponse::default());
                continue;
            };
            let request = build_request(&image, shared.id, &keys);
            self.calls
                .send(cx, target, request, move |this, _, result| {
                    this.finish_lookups(&keys, &result.unwrap_or_default());
                });
        }
    }

    /// Stores the limits in `response`. The client's next attempt repeats the other lookups.
    fn finish_lookups(&self, keys: &[Key], response: &OffsetForLeaderEpochResponse) {
        let image = self.shared.image.load();
        let mut ends = BTreeMap::new();
        for topic in &response.topics {
            let id = image.topics().id_of(&topic.topic).unwrap_or_default();
            for result in topic.partitions.iter().filter(|it| it.error_code == 0) {
                // The end is undefined if the partition had no epochs left for the rollback.
                let end = Some(Offset(result.end_offset)).filter(|it| *it >= Offset::ZERO);
                let partition = PartitionIndex(result.partition);
                ends.insert((id, partition), end.unwrap_or(Offset::MAX));
            }
        }
        let limits = &mut locked(&self.state).limits;
        for key in keys {
            match ends.get(&(key.topic, key.partition)) {
                Some(end) => limits.insert(*key, Some(*end)),
                None => limits.remove(key),
            };
        }
    }
}

impl State {
    /// Returns `false` if the limit must be looked up first.
    fn limit_offset(
        &mut self,
        rollbacks: &[Rollback],
        topic: &Topic,
        fetched: &mut FetchedOffset,
    ) -> bool {
        let (Some(committed), Some(partition)) =
            (&mut fetched.value, topic.partition(fetched.partition))
        else {
            return true;
        };
        let Some(rollback) = (rollbacks.iter()).find(|it| it.time > committed.commit_timestamp)
        else {
            return true;
        };
        let key = Key {
            rollback: rollback.number,
            topic: topic.id,
            partition: fetched.partition,
        };
        match self.limits.get(&key) {
            Some(Some(limit)) if committed.offset > *limit => {
                (committed.offset, committed.leader_epoch) = (*limit, LeaderEpoch::NONE);
            }
            Some(Some(_)) => {}
            // Consumers wait for such an offset, and tools still list the group's other ones.
            _ if !partition.has_leader() => fetched.is_unstable = true,
            Some(None) => return false,
            None => {
                self.limits.insert(key, None);
                self.queued.push(key);
                return false;
            }
        }
        true
    }
}

fn build_request(image: &Image, sender: BrokerId, keys: &[Key]) -> OffsetForLeaderEpochRequest {
    let by_topic = keys.chunk_by(|first, second| first.topic == second.topic);
    let topics = by_topic.filter_map(|keys| {
        let topic = image.topics().by_id(keys[0].topic)?;
        let partitions = keys.iter().filter_map(|key| {
            Some(OffsetForLeaderPartition {
                partition: key.partition.0,
                // A leader that has not applied the rollback yet rejects this epoch.
                current_leader_epoch: topic.partition(key.partition)?.leader_epoch.0,
                leader_epoch: key.rollback.0 - 1,
            })
        });
        Some(OffsetForLeaderTopic {
            topic: Text::from(topic.name.as_str()),
            partitions: partitions.collect(),
        })
    });
    OffsetForLeaderEpochRequest {
        replica_id: sender.0,
        topics: topics.collect(),
    }
}
