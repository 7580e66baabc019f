//! Where a log continues after it may have lost records.

use crate::{LeaderEpoch, Offset};

/// The part of a partition's log that follows a possible loss of committed records. Other copies of
/// the log may have different records at its offsets. The default is a log without any loss.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LogBranch {
    /// The first leader epoch.
    pub epoch: LeaderEpoch,
    /// The epoch of the record before `start_offset`.
    pub parent_epoch: LeaderEpoch,
    /// `NONE` if it is unknown.
    pub start_offset: Offset,
    /// The first epoch of the branch that has `parent_epoch`, as far as that is known.
    pub parent_branch_epoch: LeaderEpoch,
}

impl LogBranch {
    #[must_use]
    pub fn from_raw(
        epoch: i32,
        parent_epoch: i32,
        start_offset: i64,
        parent_branch_epoch: i32,
    ) -> Self {
        Self {
            epoch: LeaderEpoch(epoch),
            parent_epoch: LeaderEpoch(parent_epoch),
            start_offset: Offset(start_offset),
            parent_branch_epoch: LeaderEpoch(parent_branch_epoch),
        }
    }

    /// Compares this branch with a log that has `epoch` up to `end`, and no later epoch of the
    /// branch. If that log may have other records, returns an offset below which both are the same.
    #[must_use]
    pub fn divergence(&self, epoch: LeaderEpoch, end: Offset) -> Option<Offset> {
        let is_prefix = (self.parent_branch_epoch..=self.parent_epoch).contains(&epoch)
            && end <= self.start_offset;
        if epoch >= self.epoch || is_prefix {
            return None;
        }
        Some(if epoch == self.parent_epoch {
            self.start_offset.max(Offset::ZERO)
        } else {
            Offset::ZERO
        })
    }
}
