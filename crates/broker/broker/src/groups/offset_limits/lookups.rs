//! Asks the leaders where epochs end, and caches their responses.

use std::collections::BTreeMap;

use environment::Lane;
use group_core::EpochEnd;
use metadata::Image;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition,
};
use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::offset_requests::epoch_request;
use types::{BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, TopicId};

use super::{LOOKUP_TIMEOUT, OffsetLimits};

#[derive(Default)]
pub(super) struct Lookups {
    entries: BTreeMap<Key, Lookup>,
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
pub(super) struct Key {
    pub(super) topic: TopicId,
    pub(super) partition: PartitionIndex,
    /// The epoch whose end is looked up.
    pub(super) epoch: LeaderEpoch,
}

impl OffsetLimits {
    /// Sends the queued lookups to the partitions' leaders. Call this after reading offsets.
    pub(crate) fn send_lookups(&self, cx: &mut Context<'_>) {
        self.schedule_retry(cx);
        let mut queued = std::mem::take(&mut locked(&self.lookups).queued);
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
        let mut state = locked(&self.lookups);
        state.sweep(&image);
        for (key, epoch) in keys {
            if let Some(lookup) = state
                .entries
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
}

impl Lookups {
    /// Queues a lookup, unless it is pending or has a result that is no older than `as_of`. Returns
    /// the latest result, and whether a better one is worth waiting for.
    pub(super) fn look_up(
        &mut self,
        key: Key,
        leader_epoch: LeaderEpoch,
        as_of: Instant,
        now: Instant,
    ) -> (Option<EpochEnd>, bool) {
        let new = Lookup {
            leader_epoch,
            deadline: now + LOOKUP_TIMEOUT,
            pending_since: None,
            as_of: now,
            end: None,
        };
        let lookup = self.entries.entry(key).or_insert(new);
        // A failure long ago does not show that the leader is still unavailable.
        let has_expired = lookup.end.is_none() && lookup.deadline + LOOKUP_TIMEOUT <= now;
        if lookup.leader_epoch < leader_epoch || has_expired {
            *lookup = new;
        }
        if (lookup.end.is_none() || lookup.as_of < as_of) && lookup.pending_since.is_none() {
            lookup.pending_since = Some(now);
            self.queued.push((key, lookup.leader_epoch));
        }
        let is_awaited = lookup
            .end
            .map_or(now < lookup.deadline, |_| lookup.as_of < as_of);
        (lookup.end, is_awaited)
    }

    /// Removes the results of former leaders, whenever the number of lookups has doubled.
    fn sweep(&mut self, image: &Image) {
        if self.entries.len() > 2 * self.len_after_sweep {
            self.entries.retain(|key, lookup| {
                image
                    .partition(key.topic, key.partition)
                    .is_some_and(|it| it.leader_epoch <= lookup.leader_epoch)
            });
            self.len_after_sweep = self.entries.len();
        }
    }
}

fn build_request(
    image: &Image,
    sender: BrokerId,
    keys: &[(Key, LeaderEpoch)],
) -> OffsetForLeaderEpochRequest {
    let partitions = keys.iter().map(|(key, epoch)| {
        let partition = OffsetForLeaderPartition {
            partition: key.partition.0,
            // A leader that does not know of the loss yet rejects this epoch.
            current_leader_epoch: epoch.0,
            leader_epoch: key.epoch.0,
            ..OffsetForLeaderPartition::default()
        };
        (key.topic, partition)
    });
    epoch_request(image, sender, partitions)
}
