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
}

impl LogBranch {
    #[must_use]
    pub fn from_raw(epoch: i32, parent_epoch: i32, start_offset: i64) -> Self {
        Self {
            epoch: LeaderEpoch(epoch),
            parent_epoch: LeaderEpoch(parent_epoch),
            start_offset: Offset(start_offset),
        }
    }
}
