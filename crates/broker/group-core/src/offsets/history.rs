//! Ties a committed offset to the log that its partition had at the time.
//!
//! If the partition later loses records, new ones reuse their offsets. The group must then resume
//! where the leader epoch of its commit ends. If it has read a log that has since been replaced by
//! the original, it must return to its last offset in the original.

use types::{LeaderEpoch, LogBranches, LogVersion, Offset, Timestamp, TopicId};

use super::CommitKind;
use crate::{ClusterView, CommittedOffset, OffsetToCommit};

/// The number of branches that an offset remembers, including its own.
const BRANCHES_MAX: usize = 5;
/// The same for all offsets of a commit together, which must fit into one batch.
const BRANCHES_PER_COMMIT_MAX: usize = 4096;
/// How long after a loss a consumer may still be processing lost records: twice the default of
/// `max.poll.interval.ms`. Some clients never update the leader epoch that they commit.
const LATE_COMMITS_MS: i64 = 600_000;
/// An epoch that no loss can follow, for offsets that are not positions in the log.
const UNLIMITED_EPOCH: LeaderEpoch = LeaderEpoch(i32::MAX);

/// What a leader's log has of a leader epoch.
#[derive(Clone, Copy, Debug)]
pub struct EpochEnd {
    /// The last epoch in the log that does not exceed the requested one.
    pub epoch: LeaderEpoch,
    pub end: Offset,
    pub log_start: Offset,
}

/// What a coordinator stores with a committed offset. Kafka and releases before 0.4.0 omit it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OffsetHistory {
    pub log: Option<LogVersion>,
    /// The group's last offsets in earlier branches, newest first.
    pub earlier: Box<[(Offset, LogVersion)]>,
}

impl OffsetHistory {
    /// Creates the history of the offset that follows `previous`.
    /// Returns `None` if the partition is unknown, or the commit is too large.
    pub(super) fn new(
        cluster: &dyn ClusterView,
        previous: Option<&CommittedOffset>,
        commit: &OffsetToCommit,
        CommitContext {
            kind,
            offset_count,
            now,
        }: CommitContext,
    ) -> Option<Self> {
        let mut log = cluster.log_version(&commit.topic, commit.partition)?;

        let earlier_max = BRANCHES_MAX
            .min(BRANCHES_PER_COMMIT_MAX / offset_count)
            .checked_sub(1)?;
        let previous = previous.filter(|it| !it.is_of_other_topic(commit.topic_id));
        // An epoch that the coordinator does not know may be that of another cluster.
        let current_epoch = log.leader_epoch;
        let with_epoch = |mut log: LogVersion, epoch: LeaderEpoch| {
            if epoch <= current_epoch || epoch == UNLIMITED_EPOCH {
                log.leader_epoch = log.leader_epoch.max(epoch);
            }
            log
        };
        let previous_log = previous
            .and_then(|it| Some(with_epoch(it.history.log?, it.leader_epoch)))
            .unwrap_or(LogVersion::before(log.branch.epoch));
        let older = previous
            .into_iter()
            .flat_map(|it| it.history.earlier.iter().copied());
        // In a transaction, Sarama sends 0 instead of no epoch, and records must not be repeated.
        let epoch_min = LeaderEpoch(i32::from(kind == CommitKind::Transactional));
        if (epoch_min..log.leader_epoch).contains(&commit.leader_epoch)
            && let Some(loss) = cluster
                .losses_since(&commit.topic, commit.partition, commit.leader_epoch)
                .into_iter()
                .find(|it| it.affects(commit.offset, previous, now))
        {
            let mut known = previous
                .and_then(|it| it.history.log)
                .into_iter()
                .chain(older.clone().map(|(_, it)| it));
            log = known
                .find(|it| it.leader_epoch < loss.epoch)
                .unwrap_or(LogVersion::before(loss.epoch));
        }
        log = with_epoch(log, commit.leader_epoch);
        let replaced = previous.filter(|_| previous_log.branch.epoch != log.branch.epoch);
        let earlier = replaced
            .map(|it| (it.offset, previous_log))
            .into_iter()
            .chain(older);
        Some(Self {
            log: Some(log),
            earlier: earlier.take(earlier_max).collect(),
        })
    }
}

/// A possible loss of a partition's records, as seen from an earlier leader epoch.
#[derive(Clone, Copy, Debug)]
pub struct Loss {
    /// The first leader epoch after the loss.
    pub epoch: LeaderEpoch,
    /// The offset from which the earlier log may differ.
    pub fork: Offset,
    /// When the controller recorded the new branch, or `None` if it is about to.
    pub time: Option<Timestamp>,
}

impl Loss {
    /// Returns whether `offset` may be the position of a consumer that has not noticed the loss.
    fn affects(self, offset: Offset, previous: Option<&CommittedOffset>, now: Timestamp) -> bool {
        let is_recent = self
            .time
            .is_none_or(|it| now.0.saturating_sub(it.0) < LATE_COMMITS_MS);
        let is_repeated = previous.is_some_and(|it| {
            it.offset == offset
                && match it.log_version() {
                    Some(log) => log.leader_epoch < self.epoch,
                    None => self.time > Some(it.commit_timestamp),
                }
        });
        offset > self.fork && (is_recent || is_repeated)
    }
}

/// What all offsets of a commit have in common.
#[derive(Clone, Copy)]
pub(super) struct CommitContext {
    pub(super) kind: CommitKind,
    pub(super) offset_count: usize,
    pub(super) now: Timestamp,
}

impl CommittedOffset {
    /// Returns the version of the log that this offset refers to. Returns `None` if that was not
    /// stored, or if the coordinator did not know the leader epoch of the commit.
    #[must_use]
    pub fn log_version(&self) -> Option<LogVersion> {
        self.history
            .log
            .filter(|it| it.leader_epoch >= self.leader_epoch)
    }

    /// Returns whether both topic IDs are known and differ.
    #[must_use]
    pub fn is_of_other_topic(&self, id: TopicId) -> bool {
        !id.is_zero() && !self.topic_id.is_zero() && id != self.topic_id
    }

    /// Returns where the group resumes in the partition's current log, or `None` if the end of an
    /// epoch is unknown.
    pub fn resume_offset(
        &self,
        log: LogVersion,
        branches: &LogBranches,
        mut epoch_end: impl FnMut(LeaderEpoch) -> Option<EpochEnd>,
    ) -> Option<Offset> {
        let mut read_up_to = self.offset.min(Offset::ZERO);
        let all = [(self.offset, log)]
            .into_iter()
            .chain(self.history.earlier.iter().copied());
        for (offset, log) in all {
            let found = epoch_end(log.leader_epoch)?;
            let common_end =
                branches.common_end(log, |epoch| epoch_end(epoch).map(|it| (it.epoch, it.end)))?;
            read_up_to = read_up_to.max(offset.min(common_end));
            if common_end < found.end {
                read_up_to = read_up_to.max(found.log_start);
            }
            // An offset among the common records stays, because it may result from a reset.
            if read_up_to >= found.end || offset.max(found.log_start) < common_end {
                break;
            }
        }
        Some(read_up_to)
    }
}
