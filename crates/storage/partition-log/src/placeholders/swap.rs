//! Puts the new version of a segment in place of the corrupt one.

use std::sync::Arc;

use environment::File;

use super::{SegmentRewrite, temporary_name};
use crate::corruption::CorruptRange;
use crate::error::{IoContext as _, LogError};
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
use crate::repair::Repair;
use crate::scan::BatchScan;

impl PartitionLog {
    /// Fails if an operator has replaced the segment of `range`, perhaps with an intact one.
    pub(super) fn check_segment_is_unchanged(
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

    /// Returns whether all bytes of `range` in `file` are valid batches that fit into the log.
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

    /// Durably replaces the segment at `index`. The range stays corrupt until the returned repair
    /// is finished.
    pub(super) fn swap_rewritten_segment(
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
