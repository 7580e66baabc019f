//! Checks the two header fields that the checksum of a batch does not cover: the base offset and
//! the leader epoch.

use records::{Batch, BatchHeader};
use types::LeaderEpoch;

use super::state::RecoveryState;
use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::FileKind;
use crate::scan::{BatchScan, InvalidBytes};

/// Number of subsequent batches that are checked to confirm a new leader epoch. If only one were
/// checked and its epoch were corrupt, the intact batch before it would be rejected.
const CONFIRMING_BATCHES: usize = 2;

impl PartitionLog {
    /// Returns `batch`, or `InvalidBytes` if its base offset or leader epoch contradicts the
    /// neighboring batches. `scan` must be positioned after the batch.
    pub(super) fn check_header(
        &self,
        index: usize,
        batch: Batch,
        scan: &BatchScan,
        warm: bool,
        state: &RecoveryState,
    ) -> Result<Result<Batch, InvalidBytes>, LogError> {
        let header = batch.header();
        let reason = if self.leaves_unconfirmed_gap(index, header, scan, state)? {
            "the base offset of a batch contradicts the one after it"
        } else if self.overlaps_intact_segment(index + 1, header, warm) {
            "the offsets of a batch overlap with the next segment"
        } else if self.has_corrupt_epoch(index, header, scan, warm, state)? {
            "the leader epoch of a batch is higher than those after it"
        } else {
            return Ok(Ok(batch));
        };
        Ok(Err(InvalidBytes {
            position: self.segments.get(index).map_or(0, |segment| segment.size),
            reason: reason.into(),
        }))
    }

    /// Returns whether the batch leaves an offset gap that suggests a corrupt base offset. A gap is
    /// accepted if the next batch is consistent with it. If there is no next batch, the log must be
    /// compacted or imported, or the batch must start at the recovery point or end at a known
    /// offset.
    fn leaves_unconfirmed_gap(
        &self,
        index: usize,
        header: &BatchHeader,
        scan: &BatchScan,
        state: &RecoveryState,
    ) -> Result<bool, LogError> {
        if header.base_offset <= self.log_end {
            return Ok(false);
        }
        let next_base = self.segments.get(index + 1).map(|it| it.base);
        let known_ends = [next_base, state.listed_end, Some(self.recovery_point)];
        let is_confirmed = match scan.peek(self.segment_base(index), self.log_end)? {
            Some(next) => next.base_offset >= header.next_offset(),
            None if self.may_have_gaps() || state.is_imported => true,
            None => {
                header.base_offset == self.recovery_point
                    || known_ends.contains(&Some(header.next_offset()))
            }
        };
        Ok(!is_confirmed)
    }

    /// Returns whether the batch overlaps the segment at `index`, unless an interrupted truncation
    /// could explain the overlap.
    fn overlaps_intact_segment(&self, index: usize, header: &BatchHeader, warm: bool) -> bool {
        self.segments.get(index).is_some_and(|segment| {
            header.last_offset() >= segment.base && (warm || segment.base < self.recovery_point)
        })
    }

    /// Returns whether the batch starts a leader epoch that neither the checkpoint nor a later
    /// batch confirms.
    ///
    /// Such an epoch would make this log look newer than all others, and its followers would
    /// truncate every record from this batch on.
    fn has_corrupt_epoch(
        &self,
        index: usize,
        header: &BatchHeader,
        scan: &BatchScan,
        warm: bool,
        state: &RecoveryState,
    ) -> Result<bool, LogError> {
        let epoch = header.leader_epoch;
        let previous = state.epochs.latest();
        let previous = previous.map_or(LeaderEpoch::NONE, |entry| entry.epoch);
        let checkpointed = state.checkpointed_epochs.entries();
        if epoch <= previous || checkpointed.iter().any(|entry| entry.epoch == epoch) {
            return Ok(false);
        }
        // The leader epoch checkpoint is flushed together with the batches, unless it is from a
        // backup.
        let contradicts_file = header.base_offset < self.recovery_point
            && checkpointed
                .last()
                .is_some_and(|entry| (previous..epoch).contains(&entry.epoch))
            && !self.may_postdate_checkpoint(epoch);
        // After a machine crash, truncated batches of an older epoch can reappear above the
        // recovery point.
        if !warm && header.next_offset() >= self.recovery_point {
            return Ok(contradicts_file);
        }
        let mut following = self.following_epochs(index, header, scan)?;
        following.retain(|following| *following >= previous);
        let highest = following.into_iter().max();
        Ok(highest.map_or(contradicts_file, |highest| highest < epoch))
    }

    /// Returns the leader epochs of up to [`CONFIRMING_BATCHES`] valid batches that directly follow
    /// `header`.
    fn following_epochs(
        &self,
        mut index: usize,
        header: &BatchHeader,
        scan: &BatchScan,
    ) -> Result<Vec<LeaderEpoch>, LogError> {
        let (mut scan, mut epochs) = (scan.fork(), Vec::new());
        while epochs.len() < CONFIRMING_BATCHES {
            match scan.next(self.segment_base(index), header.next_offset())? {
                Some(Ok(batch)) if !batch.is_old_format() => {
                    epochs.push(batch.header().leader_epoch);
                }
                Some(_) => break,
                None => {
                    index += 1;
                    let Some(segment) = self.segments.get(index) else {
                        break;
                    };
                    let file = self.files.open(segment.base, FileKind::Log)?;
                    scan = BatchScan::new(file, 0, segment.size);
                }
            }
        }
        Ok(epochs)
    }
}
