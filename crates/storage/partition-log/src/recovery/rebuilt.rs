//! What a scan of a log builds up: epochs, producers and what is damaged.

use std::ops::Range;

use log_state::{LeaderEpochs, Producers};
use types::{LeaderEpoch, Offset};

use crate::damage::Damage;
use crate::log::Recovery;

/// What a scan builds up.
pub(super) struct Rebuilt {
    pub(super) epochs: LeaderEpochs,
    /// The epochs as they were written down last: where batches are damaged, they are all that is known.
    pub(super) written: LeaderEpochs,
    pub(super) producers: Producers,
    /// Where offsets are missing first in the segment that is scanned, without bad bytes.
    pub(super) gap: Option<Damage>,
    pub(super) recovery: Recovery,
}

impl Rebuilt {
    /// Forgets which epochs began in a range whose batches are not in their place, and notes them as they were written down.
    pub(super) fn note_again(&mut self, damaged: &Range<Offset>, behind: LeaderEpoch) {
        self.epochs.truncate_from_end(damaged.start);
        self.note_epochs_within(damaged, behind);
    }

    /// Notes epochs that began where batches are damaged now, none above that of the batch behind.
    pub(super) fn note_epochs_within(&mut self, damaged: &Range<Offset>, behind: LeaderEpoch) {
        for entry in self.written.entries() {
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
