//! Ends a copy of the leader's log without that leader, by appending the
//! [previous segments](crate::previous_segments) from where the copy has stopped.
//!
//! The result has the records that the replica had before the copy. Offsets that are known to be
//! corrupt or missing in both parts become a missing range, so that reads do not skip them.

use std::ops::ControlFlow;
use std::path::PathBuf;

use records::Batch;
use types::{LeaderEpoch, Now, Offset};

use crate::corruption::CorruptRange;
use crate::error::LogError;
use crate::log::PartitionLog;
use crate::scan::{BatchScan, HeaderScan};

/// The least that a batch counts against the byte limit of a step, because each takes one write.
const BATCH_COST_MIN: u64 = 4 << 10;

/// The position of the next batch in the previous segments.
#[derive(Clone, Copy, Debug)]
pub struct PreviousCursor {
    segment: Offset,
    position: u64,
    /// Whether corrupt or missing bytes precede the batch.
    follows_loss: bool,
}

impl PreviousCursor {
    fn move_to_segment(&mut self, base: Offset) {
        (self.segment, self.position) = (base, 0);
    }
}

impl PartitionLog {
    /// Returns the epoch of the last record and the end offset of the previous segments (blocking),
    /// or `None` if they do not continue the log.
    pub fn read_previous_end(&mut self) -> Result<Option<(LeaderEpoch, Offset)>, LogError> {
        let latest = self.latest_epoch()?;
        for &[base, end] in self.previous_segments.array_windows().rev() {
            if let Some(epoch) = self.read_last_previous_epoch(base)? {
                return Ok((end > self.log_end && epoch >= latest).then_some((epoch, end)));
            }
        }
        Ok(None)
    }

    fn read_last_previous_epoch(&self, base: Offset) -> Result<Option<LeaderEpoch>, LogError> {
        let Some((file, len)) = self.open_previous(base)? else {
            return Ok(None);
        };
        let mut headers = HeaderScan::new(file, len);
        let (mut position, mut epoch) = (0, None);
        while position < len
            && let Ok(header) = headers.read_at(position, base, base)?
        {
            position += header.size_in_bytes() as u64;
            epoch = Some(header.leader_epoch);
        }
        Ok(epoch)
    }

    fn latest_epoch(&mut self) -> Result<LeaderEpoch, LogError> {
        let latest = self.epochs()?.latest();
        Ok(latest.map_or(LeaderEpoch::NONE, |it| it.epoch))
    }

    /// Returns the cursor for [`Self::append_previous`]. An empty log first moves its start to that
    /// of the previous segments.
    pub fn begin_appending_previous(&mut self, now: Now) -> Result<PreviousCursor, LogError> {
        let start = self.previous_start().unwrap_or_default();
        if self.log_start == self.log_end && self.log_end < start {
            self.truncate_fully_and_start_at(start, now)?;
        }
        Ok(PreviousCursor {
            segment: start,
            position: 0,
            follows_loss: self.log_end < start,
        })
    }

    /// Appends the batches in about `bytes_max` of the previous segments (blocking), and deletes
    /// the segments whose records the log has flushed. Returns whether no batch remains to be
    /// appended, which is also the case at the first one that cannot continue the log. Only epochs
    /// below `leader_epoch` can do so.
    ///
    /// After an error, the call can be repeated with the same cursor.
    pub fn append_previous(
        &mut self,
        cursor: &mut PreviousCursor,
        leader_epoch: LeaderEpoch,
        mut bytes_max: u64,
        now: Now,
    ) -> Result<bool, LogError> {
        self.drop_previous_below(self.recovery_point.min(cursor.segment), now)?;
        while bytes_max > 0 {
            let index = (self.previous_segments).partition_point(|it| *it < cursor.segment);
            let [base, end, ..] = self.previous_segments[index..] else {
                return Ok(true);
            };
            if end <= self.log_end {
                cursor.move_to_segment(end);
                continue;
            }
            let Some((file, len)) = self.open_previous(base)? else {
                cursor.follows_loss = true;
                cursor.move_to_segment(end);
                continue;
            };
            let mut scan = BatchScan::new(file, cursor.position, len);
            while bytes_max > 0 && cursor.position < len {
                let before = cursor.position;
                if let Some(Ok(batch)) = scan.next(base, base)? {
                    let limits = (leader_epoch, end);
                    if (self.append_old_batch(&batch, cursor, limits, now)?).is_break() {
                        return Ok(true);
                    }
                } else {
                    cursor.position = scan.find_next_valid(base, base)?.unwrap_or(len);
                    cursor.follows_loss = true;
                    scan.seek(cursor.position);
                }
                let cost = (cursor.position - before).max(BATCH_COST_MIN);
                bytes_max = bytes_max.saturating_sub(cost);
            }
            if cursor.position >= len {
                cursor.move_to_segment(end);
            }
        }
        Ok(false)
    }

    /// Appends the batch at `cursor` unless the log has its offsets, and advances the cursor. No
    /// checksum covers the epoch and the offsets, so they must be within the given limits.
    fn append_old_batch(
        &mut self,
        batch: &Batch,
        cursor: &mut PreviousCursor,
        (leader_epoch, segment_end): (LeaderEpoch, Offset),
        now: Now,
    ) -> Result<ControlFlow<()>, LogError> {
        let header = batch.header();
        if header.next_offset() > self.log_end {
            let has_valid_epoch = batch.is_old_format()
                || (self.latest_epoch()?..leader_epoch).contains(&header.leader_epoch);
            let has_valid_offsets =
                self.log_end <= header.base_offset && header.next_offset() <= segment_end;
            if !has_valid_epoch || !has_valid_offsets {
                return Ok(ControlFlow::Break(()));
            }
            if self.log_end < header.base_offset && (cursor.follows_loss || !self.may_have_gaps()) {
                self.append_missing_range(header.base_offset, now)?;
            }
            self.append_by_segment(std::slice::from_ref(batch), Offset::MAX, now)?;
        }
        cursor.position += batch.bytes().len() as u64;
        cursor.follows_loss = false;
        Ok(ControlFlow::Continue(()))
    }

    /// Extends the log to `end` with offsets whose records are missing.
    fn append_missing_range(&mut self, end: Offset, now: Now) -> Result<(), LogError> {
        if self.segments.is_empty() {
            self.roll(self.log_end, now)?;
        }
        self.ensure_writer()?;
        self.producers()?;
        let size = self.segments.last().map_or(0, |it| it.size);
        self.corrupt_ranges.push(CorruptRange {
            offsets: self.log_end..end,
            segment: self.active_segment_base(),
            bytes: size..size,
        });
        if let Err(error) = self.save_corrupt_ranges() {
            self.corrupt_ranges.pop();
            return Err(error);
        }
        (self.log_end, self.must_roll) = (end, true);
        self.roll(end, now)
    }

    /// Flushes the log and ends its copy (blocking). The previous segments from `cursor` on were
    /// not appended, so they are set aside. Returns their new directory, if there are any.
    pub fn abandon_copy(
        &mut self,
        cursor: PreviousCursor,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        self.flush_blocking()?;
        self.drop_previous_below(cursor.segment, now)?;
        let set_aside = self.set_aside_previous_segments(now)?;
        self.finish_copy()?;
        Ok(set_aside)
    }
}
