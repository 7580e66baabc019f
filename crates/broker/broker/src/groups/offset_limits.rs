//! Keeps a group from skipping the records that reuse the offsets of lost ones.
//!
//! An offset that was committed before a [possible loss](Image::last_loss) is compared with the
//! leader's log when it is fetched. The stored offset does not change. An offset of another topic
//! with the same name is not returned: the coordinator may have missed that topic's deletion.
//!
//! An unavailable partition must not keep the group from its other ones. Its offset is returned
//! with an epoch from before the loss instead, from which a client finds the limit (KIP-320).

mod lookups;
mod waiting;

use std::sync::Arc;
use std::time::Duration;

use group_core::{CommittedOffset, EpochEnd, FetchedTopic, GroupId, Groups};
use lag_core::PartitionProgress;
use metadata::{Image, PartitionRegistration, Topic};
use replicas::locked;
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use types::{Instant, LeaderEpoch, LogVersion, Now, Offset, PartitionIndex, Timestamp};

use self::lookups::{Key, Lookups};
use self::waiting::WaitingFetches;
use crate::api::access::topic_without_acl_check;

/// How long a group waits for a leader's response, including retries.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct OffsetLimits {
    shared: Arc<Shared>,
    pub(crate) calls: Calls<Arc<Self>>,
    /// A leaf lock.
    lookups: Mutex<Lookups>,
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

    /// Compares an offset with the branches in the metadata, and returns it with the epoch by
    /// which a client can validate it further.
    fn without_leader(
        committed: &CommittedOffset,
        log: LogVersion,
        partition: &PartitionRegistration,
    ) -> Self {
        let branches = &partition.branches;
        let estimate = |epoch| {
            let (epoch, end) = branches.estimate_epoch_end(epoch);
            EpochEnd {
                epoch,
                end,
                log_start: Offset::ZERO,
            }
        };
        let found = estimate(log.leader_epoch);
        // After a rewind, the leader may be down to get the log of this offset back.
        let may_return = branches.latest().epoch == partition.last_rewind.epoch
            && branches.fork(log) == branches.latest().start_offset;
        let (offset, epoch) = match committed.resume_offset(log, branches, |it| Some(estimate(it)))
        {
            Some(offset) if !may_return => (offset, found.epoch),
            _ => (committed.offset, log.leader_epoch),
        };
        let mut limit = Self::at(committed, offset);
        if limit.leader_epoch < LeaderEpoch(0) {
            limit.leader_epoch = epoch;
        }
        limit
    }
}

impl OffsetLimits {
    pub(crate) fn new(shared: &Arc<Shared>, calls: &CallIds) -> Arc<Self> {
        Arc::new(Self {
            shared: Arc::clone(shared),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            lookups: Mutex::default(),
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
                it.value
                    .take_if(|it| topic.is_some_and(|topic| it.is_of_other_topic(topic.id)));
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
            Vec::from_iter(groups.progress(group, self.shared.clock.read(now).latest)),
        );
        all.retain_mut(|progress| {
            let topic = topic_without_acl_check(&image, progress.topic.as_str());
            let committed = groups.committed_offset(group, &progress.topic, progress.partition);
            let Some((topic, committed)) = topic.zip(committed) else {
                return true;
            };
            if let Some(limit) = self.limit(
                &image,
                (topic, progress.partition),
                committed,
                now.instant,
                now.instant,
            ) {
                progress.offset = limit.offset;
            }
            !committed.is_of_other_topic(topic.id)
        });
        all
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
            .log_version()
            .or_else(|| estimate_log_version(image, partition, committed.commit_timestamp))?;
        if !partition.has_leader() {
            return Some(Limit::without_leader(committed, log, partition));
        }
        if log.leader_epoch >= image.last_loss(partition) {
            return None;
        }
        let mut is_awaited = false;
        let mut resume_as_of = |time| {
            committed.resume_offset(log, &partition.branches, |epoch| {
                let key = Key {
                    topic: topic.id,
                    partition: index,
                    epoch,
                };
                let (end, is_pending) =
                    locked(&self.lookups).look_up(key, partition.leader_epoch, time, now);
                is_awaited |= is_pending;
                end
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

/// Dates an offset that was stored without its log's version. Returns `None` if no possible loss
/// has followed it.
fn estimate_log_version(
    image: &Image,
    partition: &PartitionRegistration,
    committed_at: Timestamp,
) -> Option<LogVersion> {
    let rewind = partition.last_rewind;
    let rollbacks = image.rollbacks_of(partition).map(|it| (it.number, it.time));
    let later = rollbacks
        .chain([(rewind.epoch, rewind.time)])
        .chain(partition.branches.iter().map(|(it, time)| (it.epoch, time)))
        .filter(|(_, time)| *time > committed_at);
    later.min().map(|(epoch, _)| LogVersion::before(epoch))
}
