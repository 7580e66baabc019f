//! The leader epochs in which a partition may have lost committed records.

use types::{LeaderEpoch, LogBranch, Timestamp};

use crate::records::partition::RecordedBranch;
use crate::{Image, PartitionRegistration};

/// The replacement of a partition's last complete log with an empty or older one. Unlike after a
/// power failure, the replaced log may return, which is another rewind.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Rewind {
    /// The first leader epoch of the new log, or 0 if there was no rewind.
    pub epoch: LeaderEpoch,
    pub time: Timestamp,
}

impl RecordedBranch {
    pub(crate) fn from_entry((branch, time): (LogBranch, Timestamp)) -> Self {
        Self {
            epoch: branch.epoch.0,
            parent_epoch: branch.parent_epoch.0,
            start_offset: branch.start_offset.0,
            timestamp: time.0,
        }
    }

    pub(crate) fn to_entry(&self) -> (LogBranch, Timestamp) {
        (
            LogBranch::from_raw(self.epoch, self.parent_epoch, self.start_offset),
            Timestamp(self.timestamp),
        )
    }
}

impl PartitionRegistration {
    /// Returns the epoch of the last unclean election or rewind, or 0.
    #[must_use]
    pub fn branch_epoch(&self) -> LeaderEpoch {
        self.last_unclean_epoch
            .unwrap_or_default()
            .max(self.last_rewind.epoch)
    }

    /// Returns whether a branch has begun whose start no leader has reported yet.
    #[must_use]
    pub fn awaits_branch(&self) -> bool {
        self.branches.latest().epoch < self.branch_epoch()
            && self.branch_epoch() <= self.leader_epoch
    }

    /// Like [`Self::awaits_branch`], but only if there was a rewind since the last recorded branch.
    #[must_use]
    pub fn awaits_branch_of_rewind(&self) -> bool {
        self.awaits_branch() && self.branches.latest().epoch < self.last_rewind.epoch
    }

    /// Returns the branch of the current or last leader. An unclean election counts only once its
    /// branch is recorded, which the controllers of Kafka and earlier releases never do. Until
    /// then, a rewind is taken to have kept no records.
    #[must_use]
    pub fn current_branch(&self) -> LogBranch {
        match self.awaits_branch_of_rewind() {
            true => LogBranch {
                epoch: self.branch_epoch(),
                ..LogBranch::default()
            },
            false => self.branches.latest(),
        }
    }

    /// Returns whether a rewind that a broker has requested in `epoch` must still be recorded.
    #[must_use]
    pub fn awaits_rewind(&self, epoch: LeaderEpoch) -> bool {
        self.leader_epoch == epoch && self.last_rewind.epoch <= epoch
    }
}

impl Image {
    /// Returns the latest epoch that has begun with an unclean election, a rewind or a rollback, or
    /// 0. The partition may lack committed records of earlier epochs, and reuse their offsets.
    #[must_use]
    pub fn last_loss(&self, partition: &PartitionRegistration) -> LeaderEpoch {
        let rollbacks = self.rollbacks_of(partition).map(|it| it.number);
        rollbacks.fold(partition.branch_epoch(), Ord::max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unrecorded_branch_counts_only_after_rewind() {
        let epoch = LeaderEpoch(3);
        let mut partition = PartitionRegistration {
            leader_epoch: epoch,
            last_unclean_epoch: Some(epoch),
            ..PartitionRegistration::default()
        };
        assert_eq!(partition.current_branch(), LogBranch::default());
        partition.last_rewind.epoch = epoch;
        assert_eq!(partition.current_branch().epoch, epoch);
    }
}
