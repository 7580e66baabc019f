//! Keeps a group from skipping the records that were written after a restore or a rewind.
//!
//! A committed offset can be newer than its partition's backup, and new records then reuse the
//! offsets below it. All those records have at least the rollback's leader epoch. An offset that
//! was committed before the rollback is therefore limited to the start of that epoch when it is
//! fetched. The stored offset does not change.
//!
//! An unavailable partition must not keep the group from its other ones. Its offset is returned
//! with an epoch from before the rollback instead, from which a client finds the limit (KIP-320).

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
use types::{BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, TopicId};

use crate::api::access::topic_without_acl_check;

/// How long a group waits for a leader's response, including retries.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct RollbackLimits {
    shared: Arc<Shared>,
    pub(crate) calls: Calls<Arc<Self>>,
    /// A leaf lock.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    lookups: BTreeMap<Key, Lookup>,
    /// The lookups that have not been sent yet.
    queued: Vec<(Key, LeaderEpoch)>,
}

struct Lookup {
    /// The leader epoch for which `limit` is valid. A later leader's log may be shorter.
    leader_epoch: LeaderEpoch,
    deadline: Instant,
    is_pending: bool,
    limit: Option<Offset>,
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
        now: Instant,
    ) -> Result<Vec<FetchedTopic>, ErrorCode> {
        let rollbacks = Vec::from_iter(image.rollbacks_and_rewinds());
        if rollbacks.is_empty() {
            return Ok(fetched);
        }
        let mut is_complete = true;
        let mut state = locked(&self.state);
        for FetchedTopic { topic, partitions } in &mut fetched {
            if let Some(topic) = topic_without_acl_check(image, topic.as_str()) {
                for offset in partitions {
                    is_complete &= state.limit_offset(&rollbacks, topic, offset, now);
                }
            }
        }
        match is_complete {
            true => Ok(fetched),
            false => Err(ErrorCode::CoordinatorLoadInProgress),
        }
    }

    /// Sends the lookups that [`Self::apply`] has queued to the partitions' leaders.
    pub(super) fn send_lookups(&self, cx: &mut Context<'_>) {
        let mut queued = std::mem::take(&mut locked(&self.state).queued);
        queued.sort_unstable();
        let image = self.shared.image.load();
        // A request can name each partition only once.
        let mut batches: BTreeMap<(BrokerId, LeaderEpoch), Vec<_>> = BTreeMap::new();
        for (key, epoch) in queued {
            let partition = image.partition(key.topic, key.partition);
            let leader = partition.map_or(BrokerId::NONE, |it| it.leader);
            batches
                .entry((leader, key.rollback))
                .or_default()
                .push((key, epoch));
        }
        for ((leader, _), keys) in batches {
            let (shared, lane) = (&self.shared, Lane::ConsumerLag);
            let Some(target) = shared.broker_target(&image, leader, lane, LOOKUP_TIMEOUT) else {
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
    fn finish_lookups(&self, keys: &[(Key, LeaderEpoch)], response: &OffsetForLeaderEpochResponse) {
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
        let lookups = &mut locked(&self.state).lookups;
        for (key, epoch) in keys {
            if let Some(lookup) = lookups.get_mut(key).filter(|it| it.leader_epoch == *epoch) {
                lookup.is_pending = false;
                lookup.limit = ends.get(&(key.topic, key.partition)).copied();
            }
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
        now: Instant,
    ) -> bool {
        let (Some(committed), Some(partition)) =
            (&mut fetched.value, topic.partition(fetched.partition))
        else {
            return true;
        };
        let later = rollbacks.iter().filter(|it| {
            it.time > committed.commit_timestamp && it.number <= partition.leader_epoch
        });
        let Some(rollback) = later.min_by_key(|it| it.number) else {
            return true;
        };
        let key = Key {
            rollback: rollback.number,
            topic: topic.id,
            partition: fetched.partition,
        };
        let new = || Lookup {
            leader_epoch: partition.leader_epoch,
            deadline: now + LOOKUP_TIMEOUT,
            is_pending: false,
            limit: None,
        };
        let lookup = self.lookups.entry(key).or_insert_with(new);
        // A failure long ago does not show that the leader is still unavailable.
        let has_expired = lookup.limit.is_none() && lookup.deadline + LOOKUP_TIMEOUT <= now;
        if lookup.leader_epoch < partition.leader_epoch || has_expired {
            *lookup = new();
        }
        if let Some(limit) = lookup.limit {
            if committed.offset > limit {
                (committed.offset, committed.leader_epoch) = (limit, LeaderEpoch::NONE);
            }
            return true;
        }
        if partition.has_leader() && !std::mem::replace(&mut lookup.is_pending, true) {
            self.queued.push((key, lookup.leader_epoch));
        }
        if committed.leader_epoch < LeaderEpoch(0) {
            committed.leader_epoch = LeaderEpoch(rollback.number.0 - 1);
        }
        !partition.has_leader() || lookup.deadline <= now
    }
}

fn build_request(
    image: &Image,
    sender: BrokerId,
    keys: &[(Key, LeaderEpoch)],
) -> OffsetForLeaderEpochRequest {
    let by_topic = keys.chunk_by(|(first, _), (second, _)| first.topic == second.topic);
    let topics = by_topic.filter_map(|keys| {
        let topic = image.topics().by_id(keys[0].0.topic)?;
        let partitions = keys.iter().map(|(key, epoch)| OffsetForLeaderPartition {
            partition: key.partition.0,
            // A leader that has not applied the rollback yet rejects this epoch.
            current_leader_epoch: epoch.0,
            leader_epoch: key.rollback.0 - 1,
            ..OffsetForLeaderPartition::default()
        });
        Some(OffsetForLeaderTopic {
            topic: Text::from(topic.name.as_str()),
            partitions: partitions.collect(),
        })
    });
    OffsetForLeaderEpochRequest {
        replica_id: sender.0,
        topics: topics.collect(),
        requires_intact_log: false,
    }
}
