//! Recognizes an older version of a compacted segment.
//!
//! It is usually larger. A cleaning that removes records keeps the size only if it adds those of
//! later segments, so such versions end with different batches. The segment list therefore names
//! the last batch.

use environment::{File, OpenMode};
use types::Offset;

use crate::error::LogError;
use crate::files::LogFiles;
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
use crate::segment::Segment;
use crate::segment_list::SegmentList;

const LINE_PREFIX: &str = "last ";

#[derive(Clone, Copy, Debug)]
pub(crate) struct LastBatch {
    pub(crate) position: u64,
    pub(crate) base_offset: Offset,
}

impl LastBatch {
    /// Returns whether `file` has other bytes in the place of this batch (blocking). A file that
    /// cannot be read is left to the other checks.
    pub(crate) fn is_gone_from(self, file: &dyn File) -> bool {
        let mut found = [0; 8];
        let read = file.read_exact_at(&mut found, self.position);
        read.is_ok() && found != self.base_offset.0.to_be_bytes()
    }

    /// Like [`Self::is_gone_from`], for the file of `segment`.
    pub(crate) fn is_gone(self, files: &LogFiles, segment: Offset) -> bool {
        // A cached handle may refer to the replaced file.
        let path = files.path(&file_name(segment, FileKind::Log));
        files
            .disk()
            .open(&path, OpenMode::Read)
            .is_ok_and(|it| self.is_gone_from(&*it))
    }
}

/// Parses a line of the segment list. Also returns the segment's base offset.
fn parse_line(line: &str) -> Option<(Offset, LastBatch)> {
    let mut fields = line.strip_prefix(LINE_PREFIX)?.split(' ');
    let segment = Offset(fields.next()?.parse().ok()?);
    let (position, base_offset) = (
        fields.next()?.parse().ok()?,
        Offset(fields.next()?.parse().ok()?),
    );
    Some((
        segment,
        LastBatch {
            position,
            base_offset,
        },
    ))
}

impl PartitionLog {
    /// Returns the offset below which all segments are compacted and no longer grow.
    pub(crate) fn compacted_segments_end(&self) -> Offset {
        self.cleaned_end().min(self.active_segment_base())
    }

    /// Returns the last batch of a compacted segment, unless the log is known to be corrupt.
    pub(crate) fn last_batch_to_check(&self, segment: &Segment) -> Option<LastBatch> {
        segment.last_batch.filter(|_| {
            self.corrupt_ranges.is_empty() && segment.base < self.compacted_segments_end()
        })
    }

    /// Returns the size above which a segment's file is an older version.
    pub(crate) fn file_len_max(&self, segment: &Segment) -> u64 {
        // A repair extends a file before it records the new size.
        match segment.base < self.compacted_segments_end()
            && self.next_corrupt_range(segment.base, 0).is_none()
        {
            true => segment.size,
            false => u64::MAX,
        }
    }

    /// Returns whether a segment's file of `len` bytes is an older version, and records that
    /// (blocking).
    pub(crate) fn record_if_older(&mut self, index: usize, len: u64) -> Result<bool, LogError> {
        let segment = &self.segments[index];
        let is_older = len > self.file_len_max(segment)
            || segment.base < self.compacted_segments_end() && self.is_replaced(segment)
            || self
                .last_batch_to_check(segment)
                .is_some_and(|it| self.detect_older_version(index, it));
        if is_older {
            self.record_older_segment()?;
        }
        Ok(is_older)
    }

    /// Returns whether a segment's file is intact, but ends before its `last` batch (blocking). If
    /// the file is corrupt instead, the batch is forgotten, which leaves the file to the scrub.
    fn detect_older_version(&mut self, index: usize, last: LastBatch) -> bool {
        if !last.is_gone(&self.files, self.segment_base(index)) {
            return false;
        }
        // The next check tries again.
        let Ok(found) = self.readable_batches(index) else {
            return false;
        };
        let segment = &mut self.segments[index];
        segment.last_batch = None;
        found.bytes == segment.size && found.end <= last.base_offset
    }

    /// Returns the lines of the segment list that name the last batches.
    pub(crate) fn last_batch_lines(&self) -> impl Iterator<Item = String> {
        let end = self.compacted_segments_end();
        self.segments
            .iter()
            .take_while(move |it| it.base < end)
            .filter_map(|it| {
                let LastBatch {
                    position,
                    base_offset,
                } = it.last_batch?;
                Some(format!(
                    "{LINE_PREFIX}{} {position} {base_offset}\n",
                    it.base
                ))
            })
    }

    /// Compares the segments that have their listed size with `list`, and returns those that are
    /// older versions.
    pub(crate) fn load_last_batches(&mut self, list: &SegmentList) -> Vec<Offset> {
        let mut replaced = Vec::new();
        for (base, batch) in list.lines().filter_map(parse_line) {
            let Some((index, _)) = self
                .segment_at(base)
                .filter(|(_, it)| list.size_of(base) == Some(it.size))
            else {
                continue;
            };
            self.segments[index].last_batch = Some(batch);
            replaced.extend(self.detect_older_version(index, batch).then_some(base));
        }
        replaced
    }
}
