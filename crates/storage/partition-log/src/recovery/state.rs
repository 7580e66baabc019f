//! The state that recovery rebuilds while it scans a log.

use std::ops::Range;

use log_state::{LeaderEpochs, Producers};
use types::{LeaderEpoch, Now, Offset};

use crate::corruption::CorruptRange;
use crate::recovery::Recovery;
use crate::tail_copy::SetAsideOptions;

pub(super) struct RecoveryState {
    pub(super) epochs: LeaderEpochs,
    /// The content of the leader epoch checkpoint, the only source of epochs within corrupt ranges.
    pub(super) checkpointed_epochs: LeaderEpochs,
    pub(super) producers: Producers,
    /// The first offset gap in the current segment that lies between two valid, adjacent batches.
    pub(super) gap: Option<CorruptRange>,
    /// Whether Kafka may have copied a compacted log into this one, which it does not record.
    pub(super) is_imported: bool,
    /// The log end offset in the segment list, if the active segment is unchanged.
    pub(super) listed_end: Option<Offset>,
    pub(super) set_aside: SetAsideOptions,
    pub(super) now: Now,
    pub(super) recovery: Recovery,
}

impl RecoveryState {
    /// Replaces the epochs in `range` with those from the checkpoint. Used when the batches in that
    /// range turn out to have been written to the wrong position.
    pub(super) fn reset_epochs_within(&mut self, range: &Range<Offset>, next_epoch: LeaderEpoch) {
        self.epochs.truncate_from_end(range.start);
        self.restore_epochs_within(range, next_epoch);
    }

    /// Adds the checkpointed epochs that start within `range` and do not exceed `next_epoch`, the
    /// epoch of the batch after the range.
    pub(super) fn restore_epochs_within(&mut self, range: &Range<Offset>, next_epoch: LeaderEpoch) {
        for entry in self.checkpointed_epochs.entries() {
            let latest = self.epochs.latest().map(|latest| latest.epoch);
            if range.contains(&entry.start_offset)
                && latest.is_none_or(|latest| latest < entry.epoch)
                && entry.epoch <= next_epoch
            {
                self.epochs.assign(entry.epoch, entry.start_offset);
            }
        }
    }
}
