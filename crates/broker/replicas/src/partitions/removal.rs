//! Deletes the log of a removed replica once the leader is known to have its records.
//!
//! A reassignment completes when the remaining replicas are in sync, but their logs may be corrupt,
//! or may descend from an empty one. The removed log therefore waits as a stray until the leader
//! has confirmed, in an OffsetForLeaderEpoch response, that its own is intact, reaches as far, and
//! is not smaller because of gaps. Meanwhile heartbeats list it, so that the controller can recall
//! it for an election.

mod requests;

use std::collections::btree_map::{Entry, OccupiedEntry};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use log_state::{EpochEnd, LeaderEpochs};
use metadata::Image;
use partition_log::{Disposal, LogError, PartitionLog, PendingRemoval, SizeDifference, Stray};
use protocol::ErrorCode;
use protocol::messages::broker_heartbeat::RemovedLogsTopic;
use protocol::messages::offset_for_leader_epoch::EpochEndOffset;
use types::{BrokerId, Instant, LeaderEpoch, Now, Offset, Timestamp, TopicId};

use super::size_comparison::leader_sizes;
use crate::disks::checkpoints::on_checkpoint_error;
use crate::monitoring::losses::Elections;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::offload::SerialQueue;
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(10);
const OVERDUE_AFTER: Duration = Duration::from_secs(120);
const CHECK_EVENT: TimerEvent = TimerEvent::Task(Task::RemovedLogs);

/// What a leader has said of each partition.
type Results = BTreeMap<PartitionKey, EpochEndOffset>;

/// The logs that await a confirmation.
#[derive(Debug, Default)]
pub struct RemovedLogs {
    /// A leaf lock.
    by_path: Mutex<BTreeMap<PathBuf, RemovedLog>>,
    /// Whether all log directories have been searched.
    is_complete: AtomicBool,
    /// The checks of this broker's own logs that other brokers have requested.
    pub leader_checks: SerialQueue,
}

#[derive(Clone, Debug)]
struct RemovedLog {
    path: PathBuf,
    /// Index of the log directory.
    directory: usize,
    key: PartitionKey,
    removal: PendingRemoval,
    /// Zero if the log was found at startup, and may have been removed at any time.
    removed_at: Timestamp,
    /// What becomes of the log after the confirmation.
    disposal: Disposal,
    /// [`Instant::NEVER`] while a request is in flight.
    next_attempt: Instant,
    first_attempt: Instant,
    /// The time from the first attempt to the end of the latest one.
    waited: Duration,
    /// Whether the leader has reported corruption, or has fewer records.
    is_needed: bool,
}

impl RemovedLogs {
    /// Adds a stray if it awaits a confirmation.
    pub(super) fn add(&self, directory: usize, stray: Stray, disposal: Disposal) {
        let (Some(topic), Some(removal)) = (stray.topic_id, stray.removal) else {
            return;
        };
        let log = RemovedLog {
            path: stray.path.clone(),
            directory,
            key: (topic, stray.name.partition),
            removal,
            removed_at: (stray.since.filter(|_| disposal != Disposal::Expire)).unwrap_or_default(),
            disposal,
            next_attempt: Instant(0),
            first_attempt: Instant::NEVER,
            waited: Duration::ZERO,
            is_needed: false,
        };
        locked(&self.by_path).insert(stray.path, log);
    }

    /// Changes the entry of `log`, unless its replica has since been added and removed again.
    fn if_current<T>(
        &self,
        log: &RemovedLog,
        change: impl FnOnce(OccupiedEntry<'_, PathBuf, RemovedLog>) -> T,
    ) {
        if let Entry::Occupied(entry) = locked(&self.by_path).entry(log.path.clone())
            && entry.get().removal == log.removal
        {
            change(entry);
        }
    }

    pub(super) fn mark_complete(&self) {
        self.is_complete.store(true, Ordering::SeqCst);
    }

    /// Returns the partitions for a heartbeat, and whether the list is complete.
    pub fn report(&self) -> (Vec<RemovedLogsTopic>, bool) {
        let is_complete = self.is_complete.load(Ordering::SeqCst);
        let keys = Vec::from_iter(locked(&self.by_path).values().map(|it| it.key));
        let topics = keys
            .chunk_by(|a, b| a.0 == b.0)
            .map(|keys| RemovedLogsTopic {
                topic_id: keys[0].0,
                partitions: keys.iter().map(|(_, index)| index.0).collect(),
            });
        (topics.collect(), is_complete)
    }

    /// Returns whether the log at `path` has waited for unusually long.
    pub(crate) fn is_overdue(&self, path: &Path) -> bool {
        locked(&self.by_path)
            .get(path)
            .is_some_and(|it| it.waited >= OVERDUE_AFTER)
    }

    /// Returns whether the partition's leader may need a removed log to repair its own.
    pub(crate) fn is_needed(&self, key: PartitionKey) -> bool {
        locked(&self.by_path)
            .values()
            .any(|it| it.key == key && it.is_needed)
    }
}

impl Replicas {
    /// Closes the log of a removed replica. The caller must then call
    /// [`Self::schedule_removal_checks`].
    pub(super) fn remove_log(
        &self,
        now: Now,
        (directory, log): (usize, &mut PartitionLog),
        high_watermark: Offset,
        disposal: Disposal,
    ) -> Result<(), LogError> {
        let topic = log.topic_id().unwrap_or_default();
        let elections = self.losses.elections(topic, log.partition().partition);
        // Sizes cannot show that a smaller log has no records that the leader lacks.
        let is_smaller = log
            .differences()
            .any(|(_, it)| it == SizeDifference::Smaller);
        let is_pinned = disposal == Disposal::Keep || is_smaller;
        log.record_removal();
        // No leader can confirm records that this log has never read.
        if log.may_have_unknown_records() {
            return log.mark_stray(now);
        }
        // Even without records, a pinned log may be the only one that knows the next offset.
        let start = if is_pinned {
            Offset::ZERO
        } else {
            log.log_start_offset()
        };
        if start == log.log_end_offset() {
            return log.delete_empty();
        }
        let offsets = log.log_start_offset()..log.log_end_offset();
        let mut removal =
            plan_removal(log.epochs()?, offsets, high_watermark, elections, is_pinned);
        removal.was_compacted = log.topic_was_compacted();
        removal.required_start = (log.config().only_compacted).then(|| log.missing_prefix_end());
        if removal.end.epoch < self.shared.image.load().last_rollback() {
            removal.last_batch_crc = log.batch_crc_before(removal.end.end_offset)?;
        }
        let stray = log.mark_removed(removal, now)?;
        self.removed_logs.add(directory, stray, disposal);
        Ok(())
    }

    /// Schedules a check if one is due for any log.
    pub(super) fn schedule_removal_checks(&self, cx: &mut Context<'_>) {
        let now = cx.now.instant;
        if locked(&self.removed_logs.by_path)
            .values()
            .any(|it| it.next_attempt <= now)
        {
            self.shared.deadlines.schedule(now, CHECK_EVENT, cx.out);
        }
    }

    fn on_removals_checked(
        &self,
        cx: &mut Context<'_>,
        leader: BrokerId,
        logs: Vec<RemovedLog>,
        results: &Results,
    ) {
        let image = self.shared.image.load();
        let mut retries = BTreeSet::new();
        for mut log in logs {
            let result = results.get(&log.key);
            if let Some(result) = result.filter(|it| it.error_code == ErrorCode::None.code()) {
                if self.is_larger(&log, leader, result) {
                    log.is_needed = true;
                } else if !self.is_inconclusive(&log, result)
                    && self.dispose_of(&log, self.choose_disposal(&image, &log, result))
                {
                    continue;
                }
            }
            log.is_needed |=
                result.is_some_and(|it| it.error_code == ErrorCode::CorruptMessage.code());
            log.waited = cx.now.instant.since(log.first_attempt);
            log.next_attempt = cx.now.instant + log.waited.clamp(BACKOFF_MIN, BACKOFF_MAX);
            retries.insert(log.next_attempt);
            self.removed_logs
                .if_current(&log, |mut entry| entry.insert(log.clone()));
        }
        for at in retries {
            self.shared.deadlines.schedule(at, CHECK_EVENT, cx.out);
        }
    }

    /// Writes the lists of removed replicas that have changed, without waiting for the disks.
    pub(super) fn save_removals(&self, cx: &mut Context<'_>) {
        for (index, directory) in self.online_directories() {
            if directory.needs_removal_write() {
                self.offload(cx, move |_, cx| {
                    if let Err(error) = directory.write_removed_replicas() {
                        on_checkpoint_error(&mut cx.effects, index, &error);
                    }
                });
            }
        }
    }

    fn choose_disposal(
        &self,
        image: &Image,
        log: &RemovedLog,
        leader: &EpochEndOffset,
    ) -> Disposal {
        let PendingRemoval {
            end,
            committed,
            is_pinned,
            was_compacted,
            ..
        } = log.removal;
        // The leader's log may be intact only because it now skips records of this one.
        let may_be_skipped = was_compacted && image.loss_accepted_at() >= Some(log.removed_at);
        let reaches = |it: EpochEnd| {
            let is_same_history = [it.epoch.0, end.epoch.0].contains(&leader.leader_epoch);
            // Without an epoch, no record is required, or the records predate leader epochs.
            it.epoch == LeaderEpoch::NONE || is_same_history && leader.end_offset >= it.end_offset.0
        };
        // A leader that lacks even the first record has probably started with an empty log.
        let has_any_record =
            committed.epoch != LeaderEpoch::NONE || leader.end_offset > committed.end_offset.0;
        if is_pinned || may_be_skipped {
            return Disposal::Keep;
        } else if reaches(end) {
            return log.disposal;
        } else if reaches(committed)
            && has_any_record
            && self.losses.elections(log.key.0, log.key.1).last_unclean <= end.epoch
        {
            // A follower would set this tail aside as a precaution.
            return Disposal::Expire;
        }
        tracing::warn!(name: "a leader lacks the records of a removed replica",
            "the leader lacks records of a removed replica that may have been committed: read \
             them with `highwater storage strays read {}`", log.path.display());
        let topic = image.topics().by_id(log.key.0);
        let settings = topic.map(|it| self.shared.partition_settings(image, it.name.as_str()));
        match settings.is_some_and(|it| it.topic.unclean_leader_election_enable) {
            true => Disposal::Expire,
            false if leader.leader_epoch == end.epoch.0 => {
                Disposal::KeepFrom(Offset(leader.end_offset))
            }
            false => Disposal::Keep,
        }
    }

    /// Returns whether `log` may have records before the leader's, or in their gaps (blocking).
    fn is_larger(&self, log: &RemovedLog, leader_id: BrokerId, leader: &EpochEndOffset) -> bool {
        let PendingRemoval {
            end,
            was_compacted,
            required_start,
            ..
        } = log.removal;
        if required_start.is_some_and(|it| it.0 < leader.log_start_offset)
            && !leader.starts_after_purge
        {
            return true;
        }
        let sizes = match !was_compacted && leader.leader_epoch == end.epoch.0 {
            true => leader_sizes(leader),
            false => Vec::new(),
        };
        let compared_start = sizes.first().map_or(end.end_offset, |it| it.0.start);
        let is_complete = compared_start <= Offset(leader.log_start_offset.max(0));
        (self.online_directory(log.directory)).is_some_and(|it| {
            it.may_exceed_leader(&log.path, leader_id, &sizes, is_complete)
                .unwrap_or(true)
        })
    }

    /// Returns whether the result lacks the log start offset or the sizes that are needed to
    /// release `log` (blocking). Kafka and earlier releases return no sizes.
    fn is_inconclusive(&self, log: &RemovedLog, leader: &EpochEndOffset) -> bool {
        let removal = log.removal;
        let lacks_sizes = !removal.was_compacted
            && leader.sizes.is_empty()
            && leader.leader_epoch == removal.end.epoch.0
            && Offset(leader.log_start_offset) < removal.end.end_offset;
        let directory = self.online_directory(log.directory);
        removal.required_start.is_some() && lacks_log_start(leader)
            || lacks_sizes && directory.is_some_and(|it| it.awaits_comparison(&log.path))
    }

    /// Ends the wait for the logs of a deleted topic.
    pub(super) fn release_removed_logs(&self, topic: TopicId) {
        let logs = Vec::from_iter(
            locked(&self.removed_logs.by_path).extract_if(.., |_, it| it.key.0 == topic),
        );
        for (_, log) in logs {
            self.dispose_of(&log, log.disposal);
        }
    }

    /// Returns `false` if this must be repeated.
    fn dispose_of(&self, log: &RemovedLog, disposal: Disposal) -> bool {
        let directory = self.online_directory(log.directory);
        if let Some(Err(error)) =
            directory.map(|it| it.dispose_of(&log.path, log.removal, disposal))
        {
            tracing::warn!(%error, "cannot dispose of the log of a removed replica");
            return false;
        }
        self.removed_logs.if_current(log, |entry| entry.remove());
        true
    }
}

fn lacks_log_start(result: &EpochEndOffset) -> bool {
    result.error_code == ErrorCode::None.code() && result.log_start_offset < 0
}

/// Classifies the records of a removed log as [`super::divergence`] does those of a follower.
fn plan_removal(
    epochs: &LeaderEpochs,
    Range { start, end }: Range<Offset>,
    high_watermark: Offset,
    elections: Elections,
    is_pinned: bool,
) -> PendingRemoval {
    let high_watermark = high_watermark.clamp(start, end);
    let up_to = |end_offset: Offset| EpochEnd {
        epoch: epochs
            .epoch_for_offset(Offset(end_offset.0 - 1))
            .unwrap_or(LeaderEpoch::NONE),
        end_offset,
    };
    let is_tail_safe = epochs.epoch_for_offset(high_watermark) >= Some(elections.last_unverified);
    let (committed, end) = if is_pinned || up_to(end).epoch < elections.last_unclean {
        (end, end)
    } else if is_tail_safe {
        (high_watermark, high_watermark)
    } else {
        (high_watermark, end)
    };
    PendingRemoval {
        end: up_to(end),
        committed: up_to(committed),
        last_batch_crc: None,
        is_pinned,
        was_compacted: false,
        required_start: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_record_is_committed_only_below_high_watermark() {
        let mut epochs = LeaderEpochs::default();
        epochs.assign(LeaderEpoch(3), Offset::ZERO);
        let elections = Elections {
            last_unclean: LeaderEpoch::NONE,
            last_unverified: LeaderEpoch(4),
        };
        let plan = plan_removal(&epochs, Offset(0)..Offset(9), Offset(0), elections, false);
        assert_eq!(plan.committed.end_offset, Offset(0));
    }

    #[test]
    fn tail_is_required_after_unverified_election() {
        let mut epochs = LeaderEpochs::default();
        epochs.assign(LeaderEpoch(3), Offset::ZERO);
        for (unclean, unverified, expected) in [(-1, 3, [5, 5]), (-1, 4, [5, 9]), (4, 4, [9, 9])] {
            let elections = Elections {
                last_unclean: LeaderEpoch(unclean),
                last_unverified: LeaderEpoch(unverified),
            };
            let plan = plan_removal(&epochs, Offset(0)..Offset(9), Offset(5), elections, false);
            assert_eq!(
                [plan.committed, plan.end].map(|it| it.end_offset.0),
                expected
            );
        }
    }
}
