//! Corrects an outdated or corrupt leader epoch checkpoint from the batches.
//!
//! No checksum covers the checkpoint or the epochs in the batches. Where they differ, the batches
//! win if their epochs are in order and something confirms them: a second batch, the segment list,
//! another replica or the metadata. A second batch does not confirm a *lower* epoch, because that
//! is also what a lost write or an outdated segment leaves.

use std::ops::{ControlFlow, Range};

use log_state::{EpochStart, LeaderEpochs};
use types::{LeaderEpoch, Offset};

use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::FileKind;
use crate::scan::BatchScan;
use crate::state::update_epochs;

/// The leader epochs that result from trusting a sequence of batches.
struct Correction {
    epochs: LeaderEpochs,
    /// The number of batches that contradict the former epochs.
    batches: usize,
}

/// Returns `false` if a read has failed because a segment is corrupt or too short.
fn is_intact(read: Result<(), LogError>) -> Result<bool, LogError> {
    match read {
        Err(LogError::Corrupt { .. }) => Ok(false),
        Err(error) if error.is_missing_file() => Ok(false),
        read => read.map(|()| true),
    }
}

impl PartitionLog {
    /// Corrects `known` for the first sequence of batches in `offsets` that contradict it. Returns
    /// `None` if there is none, or if it is corrupt or out of order.
    fn derive_correction(
        &mut self,
        known: &LeaderEpochs,
        offsets: Range<Offset>,
    ) -> Result<Option<Correction>, LogError> {
        let (mut epochs, mut batches, mut end) = (known.clone(), 0, offsets.end);
        let read = self.for_each_header(
            offsets.start.max(self.log_start),
            offsets.end,
            |_, header| {
                let agrees = known
                    .epoch_for_offset(header.last_offset())
                    .unwrap_or(LeaderEpoch::NONE)
                    == header.leader_epoch;
                if batches == 0 {
                    if agrees {
                        return Ok(ControlFlow::Continue(()));
                    }
                    epochs.truncate_from_end(header.base_offset);
                }
                update_epochs(&mut epochs, header);
                let is_in_order = epochs
                    .latest()
                    .is_some_and(|it| it.epoch == header.leader_epoch);
                batches = if is_in_order {
                    batches + usize::from(!agrees)
                } else {
                    0
                };
                end = header.next_offset();
                Ok(match is_in_order && !agrees {
                    true => ControlFlow::Continue(()),
                    false => ControlFlow::Break(()),
                })
            },
        );
        if !is_intact(read)? {
            return Ok(None);
        }
        for entry in known.entries().iter().filter(|it| it.start_offset >= end) {
            if epochs.latest().is_some_and(|it| it.epoch > entry.epoch) {
                return Ok(None);
            }
            epochs.assign(entry.epoch, entry.start_offset);
        }
        Ok((batches > 0).then_some(Correction { epochs, batches }))
    }

    /// Applies the correction for `offsets` if it has at least `batches_min` batches.
    fn correct_epochs(
        &mut self,
        offsets: Range<Offset>,
        batches_min: usize,
    ) -> Result<(), LogError> {
        let known = self.epochs()?.clone();
        if let Some(correction) = self.derive_correction(&known, offsets)?
            && correction.batches >= batches_min
        {
            self.apply_correction(correction)?;
        }
        Ok(())
    }

    fn apply_correction(&mut self, correction: Correction) -> Result<(), LogError> {
        *self.epochs_mut()? = correction.epochs;
        self.epochs_unsaved = true;
        // A scrub in flight has the former epochs.
        self.replacement_count += 1;
        Ok(())
    }

    /// Returns the leader epoch of the first local batch in `offsets`, unless it is corrupt.
    fn read_epoch(&mut self, offsets: Range<Offset>) -> Result<Option<LeaderEpoch>, LogError> {
        let mut epoch = None;
        let read = self.for_each_header(
            offsets.start.max(self.log_start),
            offsets.end,
            |_, header| {
                epoch = Some(header.leader_epoch);
                Ok(ControlFlow::Break(()))
            },
        );
        Ok(if is_intact(read)? { epoch } else { None })
    }

    /// Corrects the epochs if the scrub has stopped at `offset` only because they are too low.
    pub(crate) fn raise_epochs_at(&mut self, offset: Offset) -> Result<(), LogError> {
        let known = self.epochs()?.epoch_for_offset(offset);
        if known.is_some() && self.read_epoch(offset..self.log_end)? > known {
            self.correct_epochs(offset..self.log_end, 2)?;
        }
        Ok(())
    }

    /// Corrects the epochs if they contradict both the batch at `offset` and another replica, which
    /// has `epoch` there.
    pub fn confirm_epoch(&mut self, offset: Offset, epoch: LeaderEpoch) -> Result<(), LogError> {
        let found = self.epochs()?.epoch_for_offset(offset);
        if found.is_none_or(|it| it == epoch) || !(self.log_start..self.log_end).contains(&offset) {
            return Ok(());
        }
        self.ignoring_corrupt_ranges(|log| {
            if log.read_epoch(offset..offset.next())? != Some(epoch) {
                return Ok(());
            }
            let known = log.epochs()?.clone();
            let entry = known.entries().iter().rfind(|it| it.start_offset <= offset);
            // The preceding entries may be too high as well.
            for start in [entry.map_or(offset, |it| it.start_offset), log.log_start] {
                if let Some(correction) = log.derive_correction(&known, start..log.log_end)?
                    && correction.epochs.epoch_for_offset(offset) == Some(epoch)
                {
                    return log.apply_correction(correction);
                }
            }
            Ok(())
        })
    }

    /// Lets `read` see the batches that the scrub has taken for corrupt because of their epochs.
    pub(crate) fn ignoring_corrupt_ranges<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> T {
        let corrupt_ranges = std::mem::take(&mut self.corrupt_ranges);
        let result = read(self);
        self.corrupt_ranges = corrupt_ranges;
        result
    }

    /// Returns whether a checkpoint has a higher epoch below `end` than the last batch has,
    /// according to both that batch and the segment list.
    pub(crate) fn exceeds_last_epoch(
        &mut self,
        checkpointed: &LeaderEpochs,
        end: Offset,
    ) -> Result<bool, LogError> {
        let (last, listed) = (Offset(end.0 - 1), self.unloaded_last_epoch);
        Ok(listed.is_some()
            && checkpointed.epoch_for_offset(last) > listed
            && self.read_epoch(last..end)? == listed)
    }

    /// Returns the leader epoch of the last batch, if it is known without reading a file.
    pub(crate) fn known_last_epoch(&self) -> Option<LeaderEpoch> {
        match &self.epochs {
            Some(epochs) => epochs.epoch_for_offset(Offset(self.log_end.0 - 1)),
            None => self.unloaded_last_epoch,
        }
    }

    /// Adds the epochs below `end` that began after the checkpoint was copied to a backup.
    pub(crate) fn append_missing_epochs(
        &mut self,
        epochs: LeaderEpochs,
        end: Offset,
    ) -> Result<LeaderEpochs, LogError> {
        let latest = epochs.latest().unwrap_or(EpochStart {
            epoch: LeaderEpoch::NONE,
            start_offset: self.log_start,
        });
        if latest.start_offset >= end
            || self
                .unloaded_last_epoch
                .is_some_and(|it| it <= latest.epoch)
        {
            return Ok(epochs);
        }
        let mut completed = None;
        let last = self.read_epoch(Offset(end.0 - 1)..end)?;
        if let Some(last) = last.filter(|it| *it > latest.epoch)
            && let Some(correction) = self.derive_correction(&epochs, latest.start_offset..end)?
            && (correction.batches > 1
                || latest.epoch == LeaderEpoch::NONE
                || self.may_postdate_checkpoint(last)
                || self.first_epoch_at(end)? >= Some(last))
        {
            completed = Some(correction.epochs);
            self.epochs_unsaved = true;
        }
        if self.writer.is_none() {
            self.release_files();
        }
        Ok(completed.unwrap_or(epochs))
    }

    /// Returns whether the segment list explains why the checkpoint lacks a flushed batch's
    /// `epoch`.
    pub(crate) fn may_postdate_checkpoint(&self, epoch: LeaderEpoch) -> bool {
        self.has_replaced_files || Some(epoch) <= self.unloaded_last_epoch
    }

    /// Returns the leader epoch of the first batch in the segment that starts at `base`, if it is
    /// valid.
    pub(crate) fn first_epoch_at(&self, base: Offset) -> Result<Option<LeaderEpoch>, LogError> {
        let Some((_, segment)) = self.segment_at(base) else {
            return Ok(None);
        };
        let file = self.files.open(base, FileKind::Log)?;
        let first = BatchScan::new(file, 0, segment.size).next(base, base)?;
        Ok(first
            .and_then(Result::ok)
            .map(|it| it.header().leader_epoch))
    }

    /// Adds the epochs of batches below the first checkpointed epoch. A crash may have restored
    /// deleted records whose epochs were already removed from the checkpoint.
    pub(crate) fn prepend_missing_epochs(
        &mut self,
        checkpointed: &LeaderEpochs,
        end: Offset,
    ) -> Result<LeaderEpochs, LogError> {
        let first = checkpointed
            .entries()
            .first()
            .map(|entry| entry.start_offset);
        let Some(first) = first.filter(|first| *first > self.log_start) else {
            return Ok(checkpointed.clone());
        };
        let mut epochs = self.read_epochs_from_batches(first.min(end))?;
        self.epochs_unsaved |= self.exists && !epochs.entries().is_empty();
        let latest = epochs.latest().map(|latest| latest.epoch);
        for entry in checkpointed.entries() {
            if Some(entry.epoch) > latest {
                epochs.assign(entry.epoch, entry.start_offset);
            }
        }
        Ok(epochs)
    }

    /// Derives epochs from the batches if an outdated checkpoint has omitted `epoch`, which another
    /// log has. That replica would otherwise truncate records that this log has too.
    pub(crate) fn restore_omitted_epochs(&mut self, epoch: LeaderEpoch) -> Result<(), LogError> {
        let entries = self.epochs()?.entries();
        let (below, above) = entries.split_at(entries.partition_point(|it| it.epoch <= epoch));
        let (Some(&floor), Some(&next)) =
            (below.last().filter(|it| it.epoch < epoch), above.first())
        else {
            return Ok(());
        };
        let end = next.start_offset;
        let last = self.read_epoch(Offset(end.0 - 1)..end)?;
        let is_omitted = last.is_some_and(|it| (epoch..next.epoch).contains(&it));
        if !is_omitted {
            return Ok(());
        }
        self.correct_epochs(floor.start_offset..end, 1)
    }

    /// Returns the latest leader epoch. If its first batch has a lower one, the checkpoint is
    /// corrupt, and the epochs from there on are derived from the batches.
    pub fn verified_latest_epoch(&mut self) -> Result<Option<LeaderEpoch>, LogError> {
        if let Some(latest) = self.epochs()?.latest()
            && let Some(first) = self.read_epoch(latest.start_offset..self.log_end)?
            && first < latest.epoch
        {
            self.correct_epochs(latest.start_offset..self.log_end, 1)?;
        }
        Ok(self.epochs()?.latest().map(|it| it.epoch))
    }
}
