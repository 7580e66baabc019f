//! Replaces a corrupt range that no replica can repair with [placeholders](Batch::placeholder).
//!
//! Readers then pass the range as they pass compacted records. Each leader epoch in the range gets
//! a placeholder at its first and last offset, so that segments stay contiguous and a new replica
//! learns the epochs. Compaction keeps them, so that every later copy of the log shows the loss.

mod former_aborts;
mod list;
mod markers;
mod rewrite;
mod swap;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

use environment::OpenMode;
use records::Batch;
use types::{Now, Offset};

pub use self::markers::skipped_offsets;
pub use self::rewrite::SegmentRewrite;
use crate::corruption::CorruptRange;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::{FileKind, TEMPORARY_SUFFIX, file_name};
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
}
