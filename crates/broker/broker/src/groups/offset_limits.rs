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
struct Limit {
    offset: Offset,
    leader_epoch: LeaderEpoch,
    /// Whether the leader may still give a better answer in time.
    is_awaited: bool,
}

impl Limit {
    fn at(committed: &CommittedOffset, offset: Offset) -> Self {
        Self {
            offset,
            leader_epoch: if offset == committed.offset {
                committed.leader_epoch
            } else {
                LeaderEpoch::NONE
            },
            is_awaited: false,
        }
    }

    /// Compares an offset with the start of the latest branch, and returns it with the epoch by
    /// which a client can validate it further.
    fn without_leader(
        committed: &CommittedOffset,
        log: LogVersion,
        partition: &PartitionRegistration,
    ) -> Self {
        let latest = partition.branch;
        let (mut offset, mut epoch, end) =
            (committed.offset, log.leader_epoch, latest.start_offset);
        // After a rewind, the leader may be down to get the log of this offset back.
        let may_return = latest.epoch == partition.last_rewind.epoch
            && log.branch.divergence(latest.parent_epoch, end).is_none();
        if epoch < latest.epoch && !may_return {
            let estimate = committed.resume_offset(log, |requested| {
                epoch = requested.min(latest.parent_epoch);
                Some(EpochEnd {
                    epoch,
                    end,
                    log_start: Offset::ZERO,
                })
            });
            offset = estimate.unwrap_or(offset);
        }
        let mut limit = Self::at(committed, offset);
        if limit.leader_epoch < LeaderEpoch(0) {
            limit.leader_epoch = epoch;
        }
        limit
    }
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
    pending_since: Option<Instant>,
    end: Option<EpochEnd>,
    /// When `end` was requested.
    as_of: Instant,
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
    fn try_apply(&self, fetched: &mut [FetchedTopic], requested_at: Instant, now: Instant) -> bool {
        let (image, mut changes) = (self.shared.image.load(), Vec::new());
        for FetchedTopic { topic, partitions } in fetched {
            let topic = topic_without_acl_check(&image, topic.as_str());
            changes.extend(partitions.iter_mut().filter_map(|it| {
                let committed = it.value.as_mut()?;
                Some((
                    self.limit(&image, (topic?, it.partition), committed, requested_at, now)?,
                    committed,
                ))
            }));
        }
        if now < requested_at + LOOKUP_TIMEOUT && changes.iter().any(|(it, _)| it.is_awaited) {
            return false;
        }
        for (limit, committed) in changes {
            (committed.offset, committed.leader_epoch) = (limit.offset, limit.leader_epoch);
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
                && let Some(Limit { offset, .. }) = self.limit(
                    &image,
                    (topic, progress.partition),
                    committed,
                    now.instant,
                    now.instant,
                )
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
                && let Some(since) = lookup.pending_since.take()
                && let Some(end) = ends.get(&(key.topic, key.partition))
            {
                (lookup.end, lookup.as_of) = (Some(*end), since);
            }
        }
        !ends.is_empty()
    }

    /// Returns `None` if the partition has lost nothing since the commit.
    fn limit(
        &self,
        image: &Image,
        (topic, index): (&Topic, PartitionIndex),
        committed: &CommittedOffset,
        requested_at: Instant,
        now: Instant,
    ) -> Option<Limit> {
        let partition = topic.partition(index)?;
        let log = committed
            .history
            .log
            .or_else(|| estimate_log_version(image, partition, committed.commit_timestamp))?;
        if !partition.has_leader() {
            return Some(Limit::without_leader(committed, log, partition));
        }
        if log.leader_epoch >= image.last_loss(partition) {
            return None;
        }
        let mut is_awaited = false;
        let mut resume_as_of = |time| {
            committed.resume_offset(log, |epoch| {
                let key = Key {
                    topic: topic.id,
                    partition: index,
                    epoch,
                };
                let lookup = locked(&self.state).look_up(key, partition.leader_epoch, time, now);
                is_awaited |= lookup
                    .end
                    .map_or(now < lookup.deadline, |_| lookup.as_of < time);
                lookup.end
            })
        };
        let mut offset = resume_as_of(Instant(0));
        if offset.is_some_and(|it| it != committed.offset) {
            // The log start offset may have passed it since an earlier lookup.
            offset = resume_as_of(requested_at);
        }
        let limit = match offset {
            Some(offset) => Limit::at(committed, offset),
            None => Limit::without_leader(committed, log, partition),
        };
        Some(Limit {
            is_awaited,
            ..limit
        })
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
    /// Queues a lookup, unless it is pending or has a result that is no older than `as_of`.
    fn look_up(
        &mut self,
        key: Key,
        leader_epoch: LeaderEpoch,
        as_of: Instant,
        now: Instant,
    ) -> Lookup {
        let new = Lookup {
            leader_epoch,
            deadline: now + LOOKUP_TIMEOUT,
            pending_since: None,
            as_of: now,
            end: None,
        };
        let lookup = self.lookups.entry(key).or_insert(new);
        // A failure long ago does not show that the leader is still unavailable.
        let has_expired = lookup.end.is_none() && lookup.deadline + LOOKUP_TIMEOUT <= now;
        if lookup.leader_epoch < leader_epoch || has_expired {
            *lookup = new;
        }
        if (lookup.end.is_none() || lookup.as_of < as_of) && lookup.pending_since.is_none() {
            lookup.pending_since = Some(now);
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
