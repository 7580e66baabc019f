//! Keeps a group from skipping the records that reuse the offsets of lost ones.
//!
//! An offset that was committed before a [possible loss](Image::last_loss) is compared with the
//! leader's log when it is fetched. The stored offset does not change.
//!
//! An unavailable partition must not keep the group from its other ones. Its offset is returned
//! with an epoch from before the loss instead, from which a client finds the limit (KIP-320).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use environment::Lane;
use group_core::{FetchedOffset, FetchedTopic, LogVersion};
use metadata::{Image, PartitionRegistration, Topic};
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
use types::{BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId};

use crate::api::access::topic_without_acl_check;

/// How long a group waits for a leader's response, including retries.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct OffsetLimits {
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
    len_after_sweep: usize,
}

#[derive(Clone, Copy)]
struct Lookup {
    /// The leader epoch for which `end` is valid. A later leader's log may be shorter.
    leader_epoch: LeaderEpoch,
    deadline: Instant,
    is_pending: bool,
    end: Option<(LeaderEpoch, Offset)>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    topic: TopicId,
    partition: PartitionIndex,
    /// The epoch whose end is looked up.
    epoch: LeaderEpoch,
}

impl OffsetLimits {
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
        let mut is_complete = true;
        for FetchedTopic { topic, partitions } in &mut fetched {
            if let Some(topic) = topic_without_acl_check(image, topic.as_str()) {
                for offset in partitions {
                    is_complete &= self.limit_offset(image, topic, offset, now);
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
        let mut batches: BTreeMap<(BrokerId, usize), Vec<_>> = BTreeMap::new();
        for keys in
            queued.chunk_by(|(a, _), (b, _)| (a.topic, a.partition) == (b.topic, b.partition))
        {
            let partition = image.partition(keys[0].0.topic, keys[0].0.partition);
            let leader = partition.map_or(BrokerId::NONE, |it| it.leader);
            for (index, key) in keys.iter().enumerate() {
                batches.entry((leader, index)).or_default().push(*key);
            }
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

    /// Stores the results in `response`. The client's next attempt repeats the other lookups.
    fn finish_lookups(&self, keys: &[(Key, LeaderEpoch)], response: &OffsetForLeaderEpochResponse) {
        let image = self.shared.image.load();
        let mut ends = BTreeMap::new();
        for topic in &response.topics {
            let id = image.topics().id_of(&topic.topic).unwrap_or_default();
            for result in topic.partitions.iter().filter(|it| it.error_code == 0) {
                // The end is undefined if the partition had no epochs left for a rollback.
                let end = match result.end_offset {
                    0.. => (LeaderEpoch(result.leader_epoch), Offset(result.end_offset)),
                    _ => (LeaderEpoch(i32::MAX), Offset::MAX),
                };
                let partition = PartitionIndex(result.partition);
                ends.insert((id, partition), end);
            }
        }
        let mut state = locked(&self.state);
        state.sweep(&image);
        for (key, epoch) in keys {
            if let Some(lookup) = state
                .lookups
                .get_mut(key)
                .filter(|it| it.leader_epoch == *epoch)
            {
                lookup.is_pending = false;
                lookup.end = ends.get(&(key.topic, key.partition)).copied();
            }
        }
    }

    /// Returns `false` if the group must wait for a lookup.
    fn limit_offset(
        &self,
        image: &Image,
        topic: &Topic,
        fetched: &mut FetchedOffset,
        now: Instant,
    ) -> bool {
        let (Some(committed), Some(partition)) =
            (&mut fetched.value, topic.partition(fetched.partition))
        else {
            return true;
        };
        let log = committed
            .history
            .log
            .or_else(|| estimate_log_version(image, partition, committed.commit_timestamp));
        let Some(log) = log
            .filter(|it| it.leader_epoch < image.last_loss(partition) || !partition.has_leader())
        else {
            return true;
        };
        let mut must_wait = false;
        let offset = committed.resume_offset(log, |epoch| {
            let key = Key {
                topic: topic.id,
                partition: fetched.partition,
                epoch,
            };
            let lookup = partition
                .has_leader()
                .then(|| locked(&self.state).look_up(key, partition.leader_epoch, now))?;
            must_wait = lookup.end.is_none() && now < lookup.deadline;
            lookup.end
        });
        match offset {
            Some(offset) if offset != committed.offset => {
                (committed.offset, committed.leader_epoch) = (offset, LeaderEpoch::NONE)
            }
            None if committed.leader_epoch < LeaderEpoch(0) => {
                committed.leader_epoch = log.leader_epoch
            }
            _ => {}
        }
        !must_wait
    }
}

/// Dates an offset that was stored without its log's version. Returns `None` if no rollback or
/// rewind has followed it.
fn estimate_log_version(
    image: &Image,
    partition: &PartitionRegistration,
    committed_at: Timestamp,
) -> Option<LogVersion> {
    let rewind = partition.last_rewind;
    let rollbacks = image
        .recent_rollbacks()
        .into_iter()
        .map(|it| (it.number, it.time));
    let later = rollbacks
        .chain([(rewind.epoch, rewind.time)])
        .filter(|(_, time)| *time > committed_at);
    later.min().map(|(epoch, _)| LogVersion::before(epoch))
}

impl State {
    /// Queues a lookup, unless it has a result or is pending.
    fn look_up(&mut self, key: Key, leader_epoch: LeaderEpoch, now: Instant) -> Lookup {
        let new = Lookup {
            leader_epoch,
            deadline: now + LOOKUP_TIMEOUT,
            is_pending: false,
            end: None,
        };
        let lookup = self.lookups.entry(key).or_insert(new);
        // A failure long ago does not show that the leader is still unavailable.
        let has_expired = lookup.end.is_none() && lookup.deadline + LOOKUP_TIMEOUT <= now;
        if lookup.leader_epoch < leader_epoch || has_expired {
            *lookup = new;
        }
        if lookup.end.is_none() && !std::mem::replace(&mut lookup.is_pending, true) {
            self.queued.push((key, lookup.leader_epoch));
        }
        *lookup
    }

    /// Removes the results of former leaders, whenever the number of lookups has doubled.
    fn sweep(&mut self, image: &Image) {
        if self.lookups.len() > 2 * self.len_after_sweep {
            self.lookups.retain(|key, lookup| {
                image
                    .partition(key.topic, key.partition)
                    .is_some_and(|it| it.leader_epoch <= lookup.leader_epoch)
            });
            self.len_after_sweep = self.lookups.len();
        }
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
            // A leader that does not know of the loss yet rejects this epoch.
            current_leader_epoch: epoch.0,
            leader_epoch: key.epoch.0,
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
