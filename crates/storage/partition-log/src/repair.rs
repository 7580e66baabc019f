//! Repairs corrupt ranges in place with batches from another replica.
//!
//! The replacement must have the same offsets, leader epochs and size, and valid CRCs; otherwise
//! nothing is written. A size mismatch suggests that a misdirected write has also affected the
//! neighboring batches, so the corrupt range is widened for the next attempt.

mod derived;

use std::ops::Range;
use std::sync::Arc;

use environment::File;
use records::Batch;
use types::{LeaderEpoch, Offset};

use crate::corruption::CorruptRange;
use crate::error::{IoContext, LogError};
use crate::imported_gaps::ImportedGap;
use crate::log::PartitionLog;
use crate::names::FileKind;
use crate::scan::{BatchScan, HeaderScan};
use crate::segment_list::flush_list;

/// A repair that has been written and takes effect once its file is flushed.
#[derive(Clone, Debug)]
pub struct Repair {
    pub(crate) file: Arc<dyn File>,
    pub(crate) offsets: Range<Offset>,
    pub(crate) segment: Offset,
    pub(crate) bytes: Range<u64>,
}

impl Repair {
    #[must_use]
    pub fn file(&self) -> Arc<dyn File> {
        Arc::clone(&self.file)
    }

    #[must_use]
    pub fn offsets(&self) -> Range<Offset> {
        self.offsets.clone()
    }
}

impl PartitionLog {
    /// Overwrites the corrupt range that starts at `from` with batches from another replica. They
    /// may cover only a prefix of the range, which stays corrupt until
    /// [`PartitionLog::finish_repair`].
    ///
    /// Fails with [`LogError::InvalidBatch`] and writes nothing if the batches have the wrong
    /// leader epoch or size, an offset gap or an invalid CRC.
    pub fn repair(&mut self, from: Offset, batches: &[Batch]) -> Result<Repair, LogError> {
        let Some(corrupt) = self
            .corrupt_ranges
            .iter()
            .find(|corrupt| corrupt.offsets.start == from)
            .cloned()
        else {
            return Err(invalid_replacement(format!(
                "no damaged range begins at offset {from}"
            )));
        };
        let in_range = batches
            .iter()
            .filter(|batch| corrupt.offsets.contains(&batch.header().base_offset));
        let batches: Vec<&Batch> = in_range.collect();
        let gap = self.imported_gaps().find(|it| it.offsets.start == from);
        self.adopt_epochs(&batches, gap.as_ref())?;
        let end = self.check_replacement(&corrupt.offsets, &batches)?;
        let len: u64 = batches.iter().map(|batch| batch.bytes().len() as u64).sum();
        let corrupt = self.make_room_for_repair(corrupt, &batches, len)?;
        let written = corrupt.bytes.start..corrupt.bytes.start + len;
        let fits = match end == corrupt.offsets.end {
            true => written.end == corrupt.bytes.end,
            false => written.end < corrupt.bytes.end,
        };
        // Check for compaction before widening the range, because it would explain the size
        // mismatch without any further corruption.
        let is_exact = fits && end == corrupt.offsets.end;
        if gap.map_or_else(
            || !is_exact && self.may_be_compacted_differently(from..end, &batches),
            |it| it.is_compacted,
        ) {
            return Err(invalid_replacement(format!(
                "offsets {from} to {end} are compacted differently on the other replica"
            )));
        }
        let is_tail = self.is_segment_tail(&corrupt);
        // If the file is merely too short, the preceding batch is intact, so do not widen.
        let is_missing_tail = is_tail && corrupt.bytes.is_empty();
        if !fits && !is_missing_tail && self.widen_corrupt_range(&corrupt)? {
            return Err(invalid_replacement(format!(
                "offsets {from} to {end} take {len} bytes on the other replica: the records next \
                 to them are damaged too"
            )));
        }
        if !fits && !is_tail {
            return Err(invalid_replacement(format!(
                "offsets {} to {} take {len} bytes on the other replica, but {} bytes are damaged \
                 here: move the directory {} away and restart this broker, which then copies the \
                 whole replica",
                from,
                end,
                corrupt.bytes.end - corrupt.bytes.start,
                self.path().display()
            )));
        }
        if let Some(first) = batches.first() {
            self.prepare_rewrite(corrupt.segment, written.start, first.header().crc)?;
        }
        self.move_slot.note_rewrite(corrupt.segment, written.start);
        let file = self.files.open(corrupt.segment, FileKind::Log)?;
        let parts: Vec<&[u8]> = batches.iter().map(|batch| batch.bytes().as_ref()).collect();
        file.write_all_at(&parts, written.start)
            .context(|| format!("repairing {}", self.path().display()))?;
        if is_tail && end == corrupt.offsets.end {
            self.end_segment_at(&corrupt, &*file, written.end)?;
        }
        Ok(Repair {
            file,
            offsets: from..end,
            segment: corrupt.segment,
            bytes: written,
        })
    }

    /// Adds the leader epochs that the log lacks for `batches`. The copy of a compacted log has
    /// none for its gaps.
    fn adopt_epochs(
        &mut self,
        batches: &[&Batch],
        gap: Option<&ImportedGap>,
    ) -> Result<(), LogError> {
        if let Some(first) = batches.first() {
            self.confirm_epoch(first.header().base_offset, first.header().leader_epoch)?;
        }
        if gap.is_none_or(|it| it.is_compacted) {
            return Ok(());
        }
        for header in batches.iter().map(|it| it.header()) {
            let is_new = (self.epochs_mut()?).insert(header.leader_epoch, header.base_offset);
            self.epochs_unsaved |= is_new;
        }
        self.save_epochs()
    }

    /// Returns whether either replica has compacted the range. The replacement could then lack a
    /// tombstone for a value that this log still has, or restore a value whose tombstone has
    /// expired here.
    fn may_be_compacted_differently(&self, range: Range<Offset>, batches: &[&Batch]) -> bool {
        let records = batches.iter().map(|it| i64::from(it.header().record_count));
        let lacks_records = records.sum::<i64>() < range.end - range.start;
        self.may_have_gaps() && (lacks_records || range.start < self.cleaned_end())
    }

    /// Returns whether a corrupt range extends to the end of its segment. Its size then need not
    /// match the replacement, because the file may have lost its tail or may end with unflushed
    /// garbage.
    fn is_segment_tail(&self, corrupt: &CorruptRange) -> bool {
        let indexed_segment = self.segment_at(corrupt.segment);
        indexed_segment.is_some_and(|(index, segment)| {
            corrupt.bytes.end == segment.size
                && (corrupt.bytes.is_empty() || corrupt.offsets.end == self.segment_end(index))
        })
    }

    /// Truncates a segment after its repaired last batch.
    fn end_segment_at(
        &mut self,
        corrupt: &CorruptRange,
        file: &dyn File,
        end: u64,
    ) -> Result<(), LogError> {
        if end >= corrupt.bytes.end {
            return Ok(());
        }
        file.set_len(end)
            .context(|| format!("repairing {}", self.path().display()))?;
        for segment in &mut self.segments {
            if segment.base == corrupt.segment {
                segment.size = end;
            }
        }
        for existing in &mut self.corrupt_ranges {
            if existing == corrupt {
                existing.bytes.end = end;
            }
        }
        Ok(())
    }

    /// Widens a corrupt range, because adjacent batches may be valid but at the wrong position.
    /// Returns whether the range grew.
    ///
    /// The range is extended forward to the next corrupt range or offset gap in the segment. If
    /// there is none, it is extended backward to the previous gap, or by one batch.
    fn widen_corrupt_range(&mut self, corrupt: &CorruptRange) -> Result<bool, LogError> {
        let Some(mut wider) = self.widen_forward(corrupt)? else {
            return Ok(false);
        };
        if wider == *corrupt {
            let Some(start) = self.widen_backward(corrupt)? else {
                return Ok(false);
            };
            (wider.bytes.start, wider.offsets.start) = start;
        }
        let is_covered = |it: &CorruptRange| {
            it.segment == wider.segment && wider.offsets.contains(&it.offsets.start)
        };
        self.corrupt_ranges
            .retain(|it| !is_covered(it) && it != corrupt);
        self.corrupt_ranges.push(wider);
        self.corrupt_ranges
            .sort_by_key(|corrupt| corrupt.offsets.start);
        self.position_cache.clear();
        self.save_corrupt_ranges()?;
        Ok(true)
    }

    /// Returns the range extended to the next corrupt range or offset gap. Returns it unchanged if
    /// the rest of the segment is in order, and `None` if unknown corruption prevents a decision.
    fn widen_forward(&self, corrupt: &CorruptRange) -> Result<Option<CorruptRange>, LogError> {
        let Some((index, segment)) = self.segment_at(corrupt.segment) else {
            return Ok(None);
        };
        let mut scan = HeaderScan::new(self.files.open(segment.base, FileKind::Log)?, segment.size);
        let (mut position, mut expected) = (corrupt.bytes.end, corrupt.offsets.end);
        let (end_position, end) = loop {
            if let Some(next) = self.next_corrupt_range(segment.base, position)
                && next.bytes.contains(&position)
            {
                break (next.bytes.end, next.offsets.end);
            }
            if position >= segment.size {
                break (segment.size, self.segment_end(index));
            }
            if expected >= self.segment_end(index) {
                // The segment's last batch is misplaced. The bytes after it have no offsets, so no
                // scrub can record them.
                return Ok(Some(CorruptRange {
                    offsets: corrupt.offsets.start..self.segment_end(index),
                    segment: segment.base,
                    bytes: corrupt.bytes.start..segment.size,
                }));
            }
            let Ok(header) = scan.read_at(position, segment.base, expected)? else {
                // Match the next corrupt range by offset, not position: it may have been recorded
                // before the preceding batches were overwritten. Leave unknown corruption to the
                // next scrub.
                let next = self.next_corrupt_range(segment.base, position);
                match next.filter(|next| next.offsets.start == expected) {
                    Some(next) => break (next.bytes.end, next.offsets.end),
                    None => return Ok(None),
                }
            };
            if header.base_offset > expected {
                break (position, header.base_offset);
            }
            position += header.size_in_bytes() as u64;
            expected = header.next_offset();
        };
        let mut wider = corrupt.clone();
        if end > expected {
            (wider.bytes.end, wider.offsets.end) = (end_position, end);
        }
        Ok(Some(wider))
    }

    /// Returns the position and offset to which a corrupt range can be extended backward: the last
    /// offset gap since the previous corrupt range, or else the start of the preceding batch.
    ///
    /// The preceding batch may be corrupt despite a valid CRC: a misdirected write can keep its
    /// base offset, which the CRC does not cover, and replace the rest with another batch. A range
    /// that starts with a valid batch has already been extended this way, and is not extended
    /// again.
    fn widen_backward(&self, corrupt: &CorruptRange) -> Result<Option<(u64, Offset)>, LogError> {
        let base = corrupt.segment;
        let file = self.files.open(base, FileKind::Log)?;
        let mut scan = HeaderScan::new(file, corrupt.bytes.start);
        let (mut position, mut expected) = (0, base);
        let (mut missing, mut last) = (None, None);
        while position < corrupt.bytes.start {
            if let Some(before) = self.next_corrupt_range(base, position)
                && before.bytes.contains(&position)
            {
                (position, expected) = (before.bytes.end, before.offsets.end);
                (missing, last) = (None, None);
                continue;
            }
            let Ok(header) = scan.read_at(position, base, expected)? else {
                return Ok(None);
            };
            if header.base_offset > expected {
                missing = Some((position, expected));
            }
            last = Some((position, header.base_offset));
            position += header.size_in_bytes() as u64;
            expected = header.next_offset();
        }
        Ok(match missing {
            None if !self.starts_with_valid_batch(corrupt)? => last,
            missing => missing,
        })
    }

    /// Returns whether a corrupt range starts with a valid batch that has the expected base offset.
    fn starts_with_valid_batch(&self, corrupt: &CorruptRange) -> Result<bool, LogError> {
        let Range { start, end } = corrupt.bytes;
        let file = self.files.open(corrupt.segment, FileKind::Log)?;
        let len = file.len().context(|| "reading a segment".into())?;
        let scan = BatchScan::new(file, start, end.min(len).max(start));
        let first = scan.peek(corrupt.segment, corrupt.offsets.start)?;
        Ok(first.is_some_and(|first| first.base_offset == corrupt.offsets.start))
    }

    /// Checks that `batches` are a plausible replacement for `range`, and returns their end offset.
    fn check_replacement(
        &mut self,
        range: &Range<Offset>,
        batches: &[&Batch],
    ) -> Result<Offset, LogError> {
        let compacted = self.may_have_gaps();
        let epochs = self.epochs()?;
        // If an epoch started within the corrupt range, recovery may have recorded the end of the
        // range as its start offset. Accept batches of that epoch too.
        let following = epochs.epoch_for_offset(range.end);
        let mut expected = range.start;
        for batch in batches {
            let header = batch.header();
            batch
                .verify_crc()
                .map_err(|error| invalid_replacement(error.to_string()))?;
            let is_in_order =
                header.base_offset == expected || (compacted && header.base_offset > expected);
            if !is_in_order || header.last_offset() >= range.end || header.last_offset_delta < 0 {
                return Err(invalid_replacement(format!(
                    "the other replica has a batch of offsets {} to {}, but offset {expected} is \
                     next",
                    header.base_offset,
                    header.last_offset()
                )));
            }
            if let Some(epoch) = epochs.epoch_for_offset(header.base_offset)
                && epoch != header.leader_epoch
                && following != Some(header.leader_epoch)
            {
                return Err(invalid_replacement(format!(
                    "offset {} has leader epoch {} on the other replica, but {epoch} on this one",
                    header.base_offset, header.leader_epoch
                )));
            }
            expected = header.next_offset();
        }
        if batches.is_empty() {
            return Err(invalid_replacement(
                "the other replica does not have these records".into(),
            ));
        }
        Ok(expected)
    }

    /// Completes a repair after its file was flushed, and rebuilds the transaction indexes and the
    /// producer state (blocking). Returns `false` if the log was truncated in the meantime.
    ///
    /// If the rebuild fails, the range remains corrupt.
    pub fn finish_repair(&mut self, repair: &Repair) -> Result<bool, LogError> {
        let Repair {
            file,
            offsets,
            segment,
            bytes,
        } = repair;
        let mut scan = BatchScan::new(Arc::clone(file), bytes.start, bytes.end);
        let (mut end, mut has_marker) = (offsets.start, false);
        let mut last_epoch: Option<(LeaderEpoch, Offset)> = None;
        while let Some(Ok(batch)) = scan.next(*segment, end)? {
            has_marker |= batch.header().is_control();
            end = batch.header().next_offset();
            let start = (batch.header().leader_epoch, batch.header().base_offset);
            last_epoch = last_epoch
                .filter(|(epoch, _)| *epoch == start.0)
                .or(Some(start));
        }
        let is_same = |corrupt: &CorruptRange| {
            corrupt.segment == *segment
                && corrupt.offsets.start == offsets.start
                && corrupt.bytes.start == bytes.start
        };
        let Some(index) = self
            .corrupt_ranges
            .iter()
            .position(is_same)
            .filter(|_| end == offsets.end)
        else {
            return Ok(false);
        };
        if let Some((epoch, start)) = last_epoch {
            let start = start.max(self.log_start);
            self.epochs_unsaved |= self.epochs_mut()?.lower_start(epoch, start);
        }
        let original = self.corrupt_ranges.remove(index);
        let mut rest = original.clone();
        rest.offsets.start = end;
        rest.bytes = bytes.end..rest.bytes.end.max(bytes.end);
        let is_complete = rest.offsets.is_empty();
        if !is_complete {
            self.corrupt_ranges.insert(index, rest.clone());
        }
        self.record_repair(*segment, bytes.start, offsets.start);
        self.invalidate_after_repair(*segment, bytes);
        // If the repaired batches contain no transaction marker, the rebuild can wait until the
        // whole range is repaired.
        if (is_complete || has_marker)
            && let Err(error) =
                self.retry_skipping_corruption(|log| log.rebuild_derived_state(offsets))
        {
            self.corrupt_ranges.retain(|corrupt| *corrupt != rest);
            self.corrupt_ranges.push(CorruptRange {
                bytes: original.bytes.start..rest.bytes.end,
                ..original
            });
            self.corrupt_ranges
                .sort_by_key(|corrupt| corrupt.offsets.start);
            return Err(error);
        }
        self.save_corrupt_ranges()?;
        // The former list would confirm the gap if a repaired segment were lost again.
        flush_list(self.save_segment_list()?.filter(|_| is_complete))?;
        Ok(true)
    }

    fn invalidate_after_repair(&mut self, base: Offset, bytes: &Range<u64>) {
        self.position_cache.clear();
        self.open_transaction_cache.clear();
        let last = self.segments.last().map(|segment| segment.base);
        if let Some(segment) = self
            .segments
            .iter_mut()
            .find(|segment| segment.base == base)
        {
            segment.size = segment.size.max(bytes.end);
            segment.last_batch = None;
            // The indexes lack entries for the repaired range, so rebuild them on next use. The
            // active segment keeps its indexes, which are merely sparser there.
            segment.needs_index_rebuild |= last != Some(base);
        }
    }
}

fn invalid_replacement(reason: String) -> LogError {
    LogError::InvalidBatch(reason)
}
