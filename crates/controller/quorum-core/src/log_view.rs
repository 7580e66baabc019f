//! The quorum's read-only view of a member's log.

use types::{LeaderEpoch, Offset};

use crate::VoterSet;

/// An offset and the epoch of the preceding record. Ordered by epoch first, as elections compare
/// logs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct LogPosition {
    /// Epoch of the record before `offset`, or zero for an empty log.
    pub epoch: LeaderEpoch,
    /// Exclusive end offset.
    pub offset: Offset,
}

impl LogPosition {
    /// Returns whether a log that ends here can contain one that ends at `other`.
    pub(crate) fn may_contain(self, other: Self) -> bool {
        self.epoch >= other.epoch && self.offset >= other.offset
    }
}

/// The current state of a member's log.
pub trait LogView {
    /// Returns the log start offset. If it is not zero, a snapshot ends there.
    fn start(&self) -> Offset;

    /// Returns the log end offset and the epoch of the last record, or of the snapshot if the log
    /// is empty.
    fn end(&self) -> LogPosition;

    /// Returns the offset below which all records are flushed. Never exceeds the log end offset.
    fn flushed_end(&self) -> Offset;

    /// Returns `false` while flushed records exist only in memory, because their files were
    /// removed.
    fn is_durable(&self) -> bool {
        true
    }

    /// Returns the end of the records that are known to be committed, also from earlier runs.
    fn committed(&self) -> LogPosition;

    /// Returns the largest epoch that is at most `epoch` and its end offset, or `None` if all
    /// epochs are larger.
    fn epoch_end(&self, epoch: LeaderEpoch) -> Option<LogPosition>;

    /// Returns the end offset and last epoch of the newest snapshot.
    fn latest_snapshot(&self) -> Option<LogPosition>;

    /// Returns the voter sets of the snapshot and the log with their offsets, oldest first. The
    /// snapshot's set has a negative offset. A static quorum has none.
    fn voter_sets(&self) -> &[(Offset, VoterSet)];
}

/// How a fetch position relates to the leader's log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PositionValidity {
    Valid,
    Diverging(LogPosition),
    Snapshot(LogPosition),
}

/// Checks whether a replica's log that ends at `position` is a prefix of `log`. If not, returns the
/// point of divergence or the snapshot to fetch.
pub(crate) fn validate_position(log: &dyn LogView, position: LogPosition) -> PositionValidity {
    if position.offset == Offset::ZERO && log.start() == Offset::ZERO {
        return PositionValidity::Valid;
    }
    let snapshot = log.latest_snapshot();
    if snapshot == Some(position) {
        return PositionValidity::Valid;
    }
    let or_snapshot = |otherwise| match snapshot {
        Some(snapshot) if snapshot.offset >= log.start() => PositionValidity::Snapshot(snapshot),
        _ => otherwise,
    };
    let log_start = LogPosition {
        epoch: LeaderEpoch(0),
        offset: log.start(),
    };
    if position.offset < log.start() {
        return or_snapshot(PositionValidity::Diverging(log_start));
    }
    match log.epoch_end(position.epoch) {
        Some(end) if end.epoch == position.epoch && end.offset >= position.offset => {
            PositionValidity::Valid
        }
        Some(end) if end.offset >= log.start() => PositionValidity::Diverging(end),
        _ => or_snapshot(PositionValidity::Diverging(log_start)),
    }
}
