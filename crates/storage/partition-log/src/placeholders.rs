//! Replaces a corrupt range that no replica can repair with [placeholders](Batch::placeholder).
//!
//! Readers then pass the range as they pass compacted records. Each leader epoch in the range gets
//! a placeholder at its first and last offset, so that segments stay contiguous and a new replica
//! learns the epochs. Compaction keeps them, so that every later copy of the log shows the loss.

mod former_aborts;
mod list;
mod markers;
mod rewrite;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use environment::{File, OpenMode};
use records::Batch;
use types::{Now, Offset};

pub use self::markers::skipped_offsets;
pub use self::rewrite::SegmentRewrite;
use crate::corruption::CorruptRange;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::{FileKind, TEMPORARY_SUFFIX, file_name};
use crate::repair::Repair;
use crate::scan::BatchScan;
use crate::tail_copy::{Piece, SetAsideOptions};

fn temporary_name(base: Offset) -> String {
    file_name(base, FileKind::Log) + TEMPORARY_SUFFIX
}

impl PartitionLog {
    /// Prepares to replace the corrupt range with these offsets (blocking), unless there is no such
    /// range any more. The caller runs the result, and passes it to [`Self::finish_skipping`].
    pub fn begin_skipping(
        &mut self,
        offsets: &Range<Offset>,
        stray_percent_max: u32,
        now: Now,
    ) -> Result<Option<SegmentRewrite>, LogError> {
        if self.files.is_closed() {
            return Err(LogError::Closed);
        }
        let range = self.corrupt_ranges.iter().find(|it| it.offsets == *offsets);
        let Some(range) = range.cloned() else {
            return Ok(None);
        };
        let Some((index, _)) = self.segment_at(range.segment) else {
            return Ok(None);
        };
        self.protect_segments(index..index + 1)?;
        self.roll_if_active(index, now)?;
        self.flush_blocking()?;
        self.check_segment_is_unchanged(index, &range)?;
        let needed = self.segments[index].size;
        if needed > self.files.environment.spare_bytes() {
            let operation = format!("copying a segment of {needed} bytes");
            return Err(LogError::DiskFull { operation });
        }
        let set_aside = self.set_corrupt_bytes_aside(&range, stray_percent_max, now)?;
        let batches = self.build_replacement(&range)?;
        let source = self.files.open(range.segment, FileKind::Log)?;
        let target_path = self.files.path(&temporary_name(range.segment));
        let target = self.files.disk().open(&target_path, OpenMode::Truncate);
        Ok(Some(SegmentRewrite {
            rest: range.bytes.end..self.segments[index].size.max(range.bytes.end),
            range,
            batches,
            source,
            target: target.context(|| format!("creating {}", target_path.display()))?,
            target_path,
            counts: (self.truncation_count, self.replacement_count),
            set_aside,
        }))
    }

    /// Replaces the segment if `result` shows that its copy was written, and otherwise removes that
    /// (blocking). Returns `false` if the log has changed meanwhile.
    pub fn finish_skipping(
        &mut self,
        rewrite: &SegmentRewrite,
        result: Result<(), LogError>,
    ) -> Result<bool, LogError> {
        if self.files.is_closed() {
            return Err(LogError::Closed);
        }
        let range = &rewrite.range;
        let is_current = rewrite.counts == (self.truncation_count, self.replacement_count)
            && self.corrupt_ranges.contains(range);
        let index = self.segment_at(range.segment).map(|(index, _)| index);
        let index = index.filter(|_| is_current);
        let result = result
            .and_then(|()| index.map_or(Ok(()), |it| self.check_segment_is_unchanged(it, range)));
        let Some(index) = index.filter(|_| result.is_ok()) else {
            self.files.remove(&temporary_name(range.segment))?;
            return result.map(|()| false);
        };
        self.mark_compacted()?;
        let offsets = Vec::from_iter(rewrite.batches.iter().map(|it| it.header().base_offset));
        self.save_placeholders(&offsets)?;
        let repair = self.swap_rewritten_segment(index, rewrite)?;
        if !self.finish_repair(&repair)? {
            let reason = "the placeholders that were just written cannot be read";
            return Err(LogError::InvalidBatch(reason.to_owned()));
        }
        self.add_placeholders(offsets)?;
        Ok(true)
    }

    /// Fails if an operator has replaced the segment of `range`, perhaps with an intact one.
    fn check_segment_is_unchanged(
        &self,
        index: usize,
        range: &CorruptRange,
    ) -> Result<(), LogError> {
        let (base, size) = (range.segment, self.segments[index].size);
        self.files.release(base, FileKind::Log);
        let file = self.files.open(base, FileKind::Log)?;
        let len = (file.len()).context(|| format!("reading {}", self.segment_name(index)))?;
        // A file that was shortened while it was open lacks the end of the range.
        let len_min = if range.bytes.end < size {
            size
        } else {
            range.bytes.start
        };
        if (len_min..=size).contains(&len) && !self.is_readable_again(range, file, len)? {
            return Ok(());
        }
        Err(LogError::Inconsistent(format!(
            "{} has changed since it was found to be corrupt: restart this broker",
            self.segment_name(index)
        )))
    }

    fn is_readable_again(
        &self,
        range: &CorruptRange,
        file: Arc<dyn File>,
        len: u64,
    ) -> Result<bool, LogError> {
        if range.bytes.is_empty() || len < range.bytes.end || !self.has_new_content(range)? {
            return Ok(false);
        }
        let mut scan = BatchScan::new(file, range.bytes.start, range.bytes.end);
        let mut end = range.offsets.start;
        while let Some(next) = scan.next(range.segment, end)? {
            let Ok(batch) = next else {
                return Ok(false);
            };
            end = batch.header().next_offset();
        }
        Ok(end <= range.offsets.end)
    }

    fn set_corrupt_bytes_aside(
        &mut self,
        range: &CorruptRange,
        percent_max: u32,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        let piece = (!range.bytes.is_empty()).then(|| Piece {
            segment: range.segment,
            base: range.offsets.start,
            bytes: range.bytes.clone(),
            copied: 0,
        });
        let (pieces, end) = (piece.into_iter().collect(), range.offsets.end);
        let options = SetAsideOptions::expiring_precaution(percent_max);
        Ok(allow_shortage(self.set_aside_blocking(pieces, end, options, now))?.flatten())
    }

    /// Returns the placeholders and the [markers], in offset order.
    fn build_replacement(&mut self, range: &CorruptRange) -> Result<Vec<Batch>, LogError> {
        let markers = match self.build_lost_markers(range) {
            // The outcomes are unknown, so each transaction ends with its producer's next marker.
            Err(LogError::Corrupt { .. }) => Vec::new(),
            markers => markers?,
        };
        let batches = self
            .build_placeholders(&range.offsets)?
            .into_iter()
            .chain(markers);
        let by_offset = BTreeMap::from_iter(batches.map(|it| (it.header().base_offset, it)));
        Ok(by_offset.into_values().collect())
    }

    fn build_placeholders(&mut self, lost: &Range<Offset>) -> Result<Vec<Batch>, LogError> {
        let epochs = self.epochs()?;
        let starts = epochs.entries().iter().map(|it| it.start_offset);
        let boundaries = starts.chain([lost.start, lost.end]);
        let offsets = boundaries.flat_map(|it| [Offset(it.0 - 1), it]);
        let build = |offset: Offset| {
            // The range may begin below the log start offset, where no epoch is known.
            let epoch = (epochs.epoch_for_offset(offset)).or(epochs.earliest().map(|it| it.epoch));
            Batch::placeholder(lost.start..offset.next(), epoch.unwrap_or_default())
                .map_err(|error| LogError::InvalidBatch(error.to_string()))
        };
        offsets.filter(|it| lost.contains(it)).map(build).collect()
    }

    /// Durably replaces the segment at `index`. The range stays corrupt until the returned repair
    /// is finished.
    fn swap_rewritten_segment(
        &mut self,
        index: usize,
        rewrite: &SegmentRewrite,
    ) -> Result<Repair, LogError> {
        let SegmentRewrite {
            range,
            batches,
            rest,
            ..
        } = rewrite;
        let (base, position, written) = (range.segment, range.bytes.start, rewrite.batch_bytes());
        if let Some(first) = batches.first() {
            self.prepare_rewrite(base, position, first.header().crc)?;
        }
        // After a crash, the list would show the segment as foreign, shortened or outdated.
        self.remove_segment_list()?;
        self.move_slot.note_rewrite(base, position);
        self.segments[index].needs_index_rebuild = true;
        for kind in [FileKind::OffsetIndex, FileKind::TimeIndex] {
            self.files.release(base, kind);
            self.files.remove(&file_name(base, kind))?;
        }
        self.files.sync_directory()?;
        self.files.release(base, FileKind::Log);
        self.files
            .rename(&temporary_name(base), &file_name(base, FileKind::Log))?;
        self.segments[index].size = written.end + (rest.end - rest.start);
        for other in (self.corrupt_ranges.iter_mut()).filter(|it| it.segment == base) {
            let shift = |position: u64| position - rest.start + written.end;
            if other == range {
                other.bytes = written.clone();
            } else if other.offsets.start > range.offsets.start {
                other.bytes = shift(other.bytes.start)..shift(other.bytes.end);
            }
        }
        self.position_cache.clear();
        self.truncation_count += 1;
        self.replacement_count += 1;
        self.files.sync_directory()?;
        Ok(Repair {
            file: self.files.open(base, FileKind::Log)?,
            offsets: range.offsets.clone(),
            segment: base,
            bytes: written,
        })
    }
}
