//! Ties a committed offset to the log that its partition had at the time.
//!
//! If the partition later loses records, new ones reuse their offsets. The group must then resume
//! where the leader epoch of its commit ends. If it has read a log that has since been replaced by
//! the original, it must return to its last offset in the original.

use types::{LeaderEpoch, Offset};

use crate::CommittedOffset;

const EARLIER_OFFSETS_MAX: usize = 4;

/// Identifies a partition's log at some time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogVersion {
    pub leader_epoch: LeaderEpoch,
    /// The epoch in which the log has replaced another one, or 0.
    pub rewind_epoch: LeaderEpoch,
}

impl LogVersion {
    /// Returns a version of which it is only known that it precedes `epoch`.
    #[must_use]
    pub fn before(epoch: LeaderEpoch) -> Self {
        Self {
            leader_epoch: LeaderEpoch(epoch.0 - 1),
            rewind_epoch: LeaderEpoch(0),
        }
    }
}

/// What a coordinator stores with a committed offset. Kafka and releases before 0.4.0 omit it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OffsetHistory {
    pub log: Option<LogVersion>,
    /// The group's last offsets before the latest rewinds, newest first.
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
            .unwrap_or(LogVersion::before(log.rewind_epoch));
        // The client may know a leader before the coordinator does.
        log.leader_epoch = log.leader_epoch.max(client_epoch);
        if log.leader_epoch < log.rewind_epoch {
            // The new log has no leader yet, so the offset is one of the replaced log.
            log.rewind_epoch = previous_log.rewind_epoch;
        }
        let replaced = previous.filter(|_| previous_log.rewind_epoch != log.rewind_epoch);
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
    /// Returns where the group resumes in a partition whose last rewind has `rewind_epoch`.
    ///
    /// `epoch_end` returns the last epoch in the log that does not exceed its argument, and the end
    /// offset of that epoch. If that is unknown, so is the result.
    pub fn resume_offset(
        &self,
        log: LogVersion,
        rewind_epoch: LeaderEpoch,
        mut epoch_end: impl FnMut(LeaderEpoch) -> Option<(LeaderEpoch, Offset)>,
    ) -> Option<Offset> {
        for &(offset, log) in [(self.offset, log)].iter().chain(&self.history.earlier) {
            let (epoch, end) = epoch_end(log.leader_epoch)?;
            if log.rewind_epoch == rewind_epoch || epoch >= log.rewind_epoch {
                return Some(offset.min(end));
            }
        }
        // The group has never read this log.
        Some(self.offset.min(Offset::ZERO))
    }
}
