//! Keeps a group from skipping the records that reuse the offsets of lost ones.
//!
//! An offset that was committed before a [possible loss](Image::last_loss) is compared with the
//! leader's log when it is fetched. The stored offset does not change.
//!
//! An unavailable partition must not keep the group from its other ones. Its offset is returned
//! with an epoch from before the loss instead, from which a client finds the limit (KIP-320).

mod waiting;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use environment::Lane;
use group_core::{CommittedOffset, EpochEnd, FetchedTopic, GroupId, Groups, LogVersion};
use lag_core::PartitionProgress;
use metadata::{Image, PartitionRegistration, Topic};
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition,
    OffsetForLeaderTopic,
};
use replicas::locked;
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use types::{BrokerId, Instant, LeaderEpoch, Now, Offset, PartitionIndex, Timestamp, TopicId};

use self::waiting::WaitingFetches;
use crate::api::access::topic_without_acl_check;

/// How long a group waits for a leader's response, including retries.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct OffsetLimits {
    shared: Arc<Shared>,
    pub(crate) calls: Calls<Arc<Self>>,
    /// A leaf lock.
    state: Mutex<State>,
    /// A leaf lock.
    waiting: Mutex<WaitingFetches>,
}

/// Where a group resumes after a possible loss.
enum Limit {
    Known(Offset),
    Unknown {
        /// The partition's leader epoch at the commit.
        epoch: LeaderEpoch,
        /// Whether a leader may still respond in time.
        is_awaited: bool,
    },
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
    end: Option<EpochEnd>,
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
            waiting: Mutex::default(),
        })
    }

    /// Limits the offsets in `fetched`, unless the group must wait for a lookup. Returns whether it
    /// has done so.
    fn try_apply(&self, fetched: &mut [FetchedTopic], now: Instant, deadline: Instant) -> bool {
        let (image, mut changes) = (self.shared.image.load(), Vec::new());
        for FetchedTopic { topic, partitions } in fetched {
            let topic = topic_without_acl_check(&image, topic.as_str());
            changes.extend(partitions.iter_mut().filter_map(|it| {
                let committed = it.value.as_mut()?;
                Some((
                    self.limit(&image, topic?, it.partition, committed, now)?,
                    committed,
                ))
            }));
        }
        if now < deadline
            && changes.iter().any(|(it, _)| {
                matches!(
                    it,
                    Limit::Unknown {
                        is_awaited: true,
                        ..
                    }
                )
            })
        {
            return false;
        }
        for (limit, committed) in changes {
            match limit {
                Limit::Known(offset) if offset != committed.offset => {
                    (committed.offset, committed.leader_epoch) = (offset, LeaderEpoch::NONE)
                }
                Limit::Unknown { epoch, .. } if committed.leader_epoch < LeaderEpoch(0) => {
                    committed.leader_epoch = epoch
                }
                _ => {}
            }
        }
        true
    }

    /// Like [`Groups::progress`], with the limits that are known already.
    pub(crate) fn progress(
        &self,
        groups: &Groups,
        group: &GroupId,
        now: Now,
    ) -> Vec<PartitionProgress> {
        let (image, mut all) = (
            self.shared.image.load(),
            Vec::from_iter(groups.progress(group, now.wall)),
        );
        for progress in &mut all {
            if let Some(topic) = topic_without_acl_check(&image, progress.topic.as_str())
                && let Some(committed) =
                    groups.committed_offset(group, &progress.topic, progress.partition)
                && let Some(Limit::Known(offset)) =
                    self.limit(&image, topic, progress.partition, committed, now.instant)
            {
                progress.offset = offset;
            }
        }
        all
    }

    /// Sends the queued lookups to the partitions' leaders. Call this after reading offsets.
    pub(crate) fn send_lookups(&self, cx: &mut Context<'_>) {
        self.schedule_retry(cx);
        let mut queued = std::mem::take(&mut locked(&self.state).queued);
        if queued.is_empty() {
            return;
        }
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
                .send(cx, target, request, move |this, cx, result| {
                    if this.finish_lookups(&keys, &result.unwrap_or_default()) {
                        this.retry_fetches(cx);
                    }
                });
        }
    }

    /// Stores the results in `response`, and returns whether there are any.
    fn finish_lookups(
        &self,
        keys: &[(Key, LeaderEpoch)],
        response: &OffsetForLeaderEpochResponse,
    ) -> bool {
        let image = self.shared.image.load();
        let mut ends = BTreeMap::new();
        for topic in &response.topics {
            let id = image.topics().id_of(&topic.topic).unwrap_or_default();
            for result in topic.partitions.iter().filter(|it| it.error_code == 0) {
                // The end is undefined if the partition had no epochs left for a rollback.
                let (epoch, end) = match result.end_offset {
                    0.. => (LeaderEpoch(result.leader_epoch), Offset(result.end_offset)),
                    _ => (LeaderEpoch(i32::MAX), Offset::MAX),
                };
                let partition = PartitionIndex(result.partition);
                let log_start = Offset(result.log_start_offset);
                ends.insert(
                    (id, partition),
                    EpochEnd {
                        epoch,
                        end,
                        log_start,
                    },
                );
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
        !ends.is_empty()
    }

    /// Returns `None` if the partition has lost nothing since the commit.
    fn limit(
        &self,
        image: &Image,
        topic: &Topic,
        index: PartitionIndex,
        committed: &CommittedOffset,
        now: Instant,
    ) -> Option<Limit> {
        let partition = topic.partition(index)?;
        let log = committed
            .history
            .log
            .or_else(|| estimate_log_version(image, partition, committed.commit_timestamp));
        let log = log
            .filter(|it| it.leader_epoch < image.last_loss(partition) || !partition.has_leader())?;
        let mut is_awaited = false;
        let offset = committed.resume_offset(log, |epoch| {
            let key = Key {
                topic: topic.id,
                partition: index,
                epoch,
            };
            let lookup = partition
                .has_leader()
                .then(|| locked(&self.state).look_up(key, partition.leader_epoch, now))?;
            is_awaited = now < lookup.deadline;
            lookup.end
        });
        let epoch = log.leader_epoch;
        Some(offset.map_or(Limit::Unknown { epoch, is_awaited }, Limit::Known))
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
