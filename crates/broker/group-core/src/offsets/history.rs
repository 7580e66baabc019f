//! Ties a committed offset to the log that its partition had at the time.
//!
//! If the partition later loses records, new ones reuse their offsets. The group must then resume
//! where the leader epoch of its commit ends. If it has read a log that has since been replaced by
//! the original, it must return to its last offset in the original.

use types::{LeaderEpoch, LogBranch, Offset};

use crate::CommittedOffset;

const EARLIER_OFFSETS_MAX: usize = 4;

/// Identifies a partition's log at some time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogVersion {
    pub leader_epoch: LeaderEpoch,
    pub branch: LogBranch,
}

impl LogVersion {
    /// Returns a version of which it is only known that it precedes `epoch`.
    #[must_use]
    pub fn before(epoch: LeaderEpoch) -> Self {
        Self {
            leader_epoch: LeaderEpoch((epoch.0 - 1).max(0)),
            branch: LogBranch::default(),
        }
    }
}

/// What a coordinator stores with a committed offset. Kafka and releases before 0.4.0 omit it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OffsetHistory {
    pub log: Option<LogVersion>,
    /// The group's last offsets in earlier branches, newest first.
    pub earlier: Box<[(Offset, LogVersion)]>,
}

impl OffsetHistory {
    /// Creates the history of the commit that follows `previous`.
    pub(super) fn new(
        previous: Option<&CommittedOffset>,
        mut log: LogVersion,
        client_epoch: LeaderEpoch,
    ) -> Self {
        let previous_log = previous
            .and_then(|it| it.history.log)
            .unwrap_or(LogVersion::before(log.branch.epoch));
        // The client may know a leader before the coordinator does.
        log.leader_epoch = log.leader_epoch.max(client_epoch);
        let replaced = previous.filter(|_| previous_log.branch.epoch != log.branch.epoch);
        let older = previous
            .into_iter()
            .flat_map(|it| it.history.earlier.iter().copied());
        let earlier = replaced
            .map(|it| (it.offset, previous_log))
            .into_iter()
            .chain(older);
        Self {
            log: Some(log),
            earlier: earlier.take(EARLIER_OFFSETS_MAX).collect(),
        }
    }
}

impl CommittedOffset {
    /// Returns where the group resumes in the partition's current log.
    ///
    /// `epoch_end` returns the last epoch in that log that does not exceed its argument, and the
    /// end offset of that epoch. If that is unknown, so is the result.
    pub fn resume_offset(
        &self,
        log: LogVersion,
        mut epoch_end: impl FnMut(LeaderEpoch) -> Option<(LeaderEpoch, Offset)>,
    ) -> Option<Offset> {
        let mut read_up_to = self.offset.min(Offset::ZERO);
        for &(
            offset,
            LogVersion {
                leader_epoch,
                branch,
            },
        ) in [(self.offset, log)].iter().chain(&self.history.earlier)
        {
            let (epoch, end) = epoch_end(leader_epoch)?;
            let has_parent = epoch == branch.parent_epoch;
            let is_same_log = epoch >= branch.epoch || has_parent && end <= branch.start_offset;
            if is_same_log || branch.start_offset == Offset::NONE {
                return Some(read_up_to.max(offset.min(end)));
            }
            if has_parent {
                read_up_to = read_up_to.max(offset.min(branch.start_offset));
            }
        }
        Some(read_up_to)
    }
}
