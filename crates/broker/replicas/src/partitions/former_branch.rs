//! Sends a consumer back that has read another branch of the log. A client detects a truncation
//! only if its position is beyond the end of its epoch (KIP-320), so it would skip records.

use log_state::EpochEnd;
use metadata::PartitionRegistration;
use types::{LeaderEpoch, LogBranch, Offset};

use super::PartitionState;

/// The branch before the current one, if this process has seen it end.
#[derive(Debug)]
pub(super) struct FormerBranch {
    branch: LogBranch,
    end_epoch: LeaderEpoch,
}

impl PartitionState {
    pub(super) fn note_branch(&mut self, partition: &PartitionRegistration) {
        if partition.awaits_branch() {
            self.former_branch = Some(Box::new(FormerBranch {
                branch: partition.branch,
                end_epoch: partition.branch_epoch(),
            }));
        }
    }

    /// Returns where `epoch` ends for a consumer. `found` is its end in this log.
    #[must_use]
    pub fn epoch_end_for_consumer(&mut self, epoch: LeaderEpoch, found: EpochEnd) -> Offset {
        let former = self
            .former_branch
            .as_ref()
            .filter(|it| (it.branch.epoch..it.end_epoch).contains(&epoch));
        let Some(branch) = former
            .map(|it| it.branch)
            .filter(|it| found.epoch < it.epoch)
        else {
            return found.end_offset;
        };
        let parent = self
            .log
            .end_of_epoch(branch.parent_epoch)
            .ok()
            .flatten()
            .unwrap_or(found);
        parent
            .end_offset
            .min(branch.start_offset)
            .max(self.log.log_start_offset())
    }
}
