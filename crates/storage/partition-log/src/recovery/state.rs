//! The state that recovery rebuilds while it scans a log.

use std::ops::Range;

use log_state::{LeaderEpochs, Producers};
use types::{LeaderEpoch, Offset};

use crate::corruption::CorruptRange;
use crate::log::Recovery;

pub(super) struct RecoveryState {
    pub(super) epochs: LeaderEpochs,
    /// The content of the leader epoch checkpoint, the only source of epochs within corrupt ranges.
    pub(super) checkpointed_epochs: LeaderEpochs,
    pub(super) producers: Producers,
    /// The first offset gap in the current segment that has no invalid bytes.
    pub(super) gap: Option<CorruptRange>,
    pub(super) recovery: Recovery,
}

impl RecoveryState {
    /// Replaces the epochs read from misplaced batches in a range with the checkpointed ones.
    pub(super) fn reset_epochs_within(&mut self, damaged: &Range<Offset>, behind: LeaderEpoch) {
        self.epochs.truncate_from_end(damaged.start);
        self.restore_epochs_within(damaged, behind);
    }

    /// Adds the checkpointed epochs that start within a range, up to the epoch of the batch after
    /// it.
    pub(super) fn restore_epochs_within(&mut self, damaged: &Range<Offset>, behind: LeaderEpoch) {
        for entry in self.checkpointed_epochs.entries() {
            let latest = self.epochs.latest().map(|latest| latest.epoch);
            if damaged.contains(&entry.start_offset)
                && latest.is_none_or(|latest| latest < entry.epoch)
                && entry.epoch <= behind
            {
                self.epochs.assign(entry.epoch, entry.start_offset);
            }
        }
    }
}
