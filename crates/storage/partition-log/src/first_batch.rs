//! Recognizes a sealed segment that was replaced by one with other records.
//!
//! Segments do not name their partition, and every partition has one at offset 0. The segment list
//! therefore has the checksum of each first batch, which only compaction changes.
//! A compacted segment that differs may be an older version, and is treated as one.

use std::path::PathBuf;
use std::sync::Arc;

use types::{Now, Offset};

use crate::directory::Restart;
use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::{FileKind, SEGMENT_LIST_FILE, file_name};
use crate::scan::{BatchScan, HeaderScan};
use crate::segment::Segment;
use crate::segment_list::SegmentList;

const LINE_PREFIX: &str = "first ";

/// Parses a line of the segment list into a base offset and a checksum.
fn parse_line(line: &str) -> Option<(Offset, u32)> {
    let (base, crc) = line.strip_prefix(LINE_PREFIX)?.split_once(' ')?;
    Some((Offset(base.parse().ok()?), crc.parse().ok()?))
}

impl PartitionLog {
    /// Returns the base offsets and checksums for the segment list.
    pub(crate) fn first_batch_crcs(&self) -> impl Iterator<Item = (Offset, u32)> {
        let sealed = self.segments.iter().rev().skip(1).rev();
        let present = sealed.filter_map(|it| Some((it.base, it.first_crc?)));
        let missing = self.missing_first_crcs.iter().copied();
        present.chain(missing.filter(|(base, _)| self.is_missing(*base)))
    }

    pub(crate) fn first_batch_lines(&self) -> impl Iterator<Item = String> {
        self.first_batch_crcs()
            .map(|(base, crc)| format!("{LINE_PREFIX}{base} {crc}\n"))
    }

    /// Loads the checksums in `list`, and returns the segments that contradict them.
    pub(crate) fn load_first_batches(
        &mut self,
        list: &SegmentList,
        restart: Restart,
        was_frozen: bool,
    ) -> Result<Vec<Offset>, LogError> {
        let (trusted_end, mut replaced) = (self.trusted_list_end(restart), Vec::new());
        let listed = list.lines().filter_map(parse_line);
        for (base, crc) in listed.filter(|(base, _)| *base < trusted_end) {
            match self.segment_at(base).filter(|(_, it)| it.size > 0) {
                None => self.missing_first_crcs.push((base, crc)),
                Some((_, segment))
                    if (was_frozen || self.may_have_changed(segment, list))
                        && self.has_other_first_batch(base, segment.size, crc)? =>
                {
                    self.missing_first_crcs.push((base, crc));
                    replaced.push(base);
                }
                Some((index, _)) => self.segments[index].first_crc = Some(crc),
            }
        }
        Ok(replaced)
    }

    /// Sets segments aside, so that they count as lost. Returns the directory that has them.
    pub(crate) fn discard_foreign_segments(
        &mut self,
        mut foreign: Vec<Offset>,
        list: &SegmentList,
        percent_max: u32,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        if foreign.is_empty() {
            return Ok(None);
        }
        // The operator has probably copied these along with them.
        let bases = self.segments.iter().map(|it| it.base);
        foreign.extend(bases.filter(|it| list.lacks_sealed_segment(*it)));
        foreign.sort_unstable();
        let kept = self.set_segments_aside(&foreign, percent_max, now)?;
        if kept.is_none() && percent_max > 0 {
            return Err(LogError::Inconsistent(format!(
                "{} has other records than this replica wrote there, and there is no space to set \
                 it aside within highwater.stray.max.percent ({}). Move the file away, and restart \
                 the broker",
                self.files
                    .path(&file_name(foreign[0], FileKind::Log))
                    .display(),
                percent_max
            )));
        }
        self.remove_segments(&foreign)?;
        Ok(kept)
    }

    /// Notes the checksum of an intact first batch, which the list of an imported log lacks.
    /// Freezes the log if it contradicts the known one.
    pub(crate) fn check_first_batch(&mut self, base: Offset, crc: u32) -> Result<(), LogError> {
        let Some((index, _)) = self.segment_at(base) else {
            return Ok(());
        };
        let known = *self.segments[index].first_crc.get_or_insert(crc);
        match known == crc || base < self.cleaned_end() {
            true => Ok(()),
            false => Err(self.freeze()),
        }
    }

    /// Returns `false` if the file is known to be unchanged since the list and the last checkpoint,
    /// so that a start need not read it. The time of the list is not enough: `chown` changes it.
    fn may_have_changed(&self, segment: &Segment, list: &SegmentList) -> bool {
        let changed_at = |name: &str| {
            let id = self.files.disk().file_id(&self.files.path(name));
            id.ok()?.changed_at
        };
        let listed_at = *list
            .changed_at
            .get_or_init(|| changed_at(SEGMENT_LIST_FILE));
        let checkpointed_at = self.files.environment.checkpointed_at;
        list.size_of(segment.base) != Some(segment.size)
            || changed_at(&file_name(segment.base, FileKind::Log))
                .zip(listed_at)
                .is_none_or(|(it, listed_at)| {
                    it >= listed_at.min(checkpointed_at.unwrap_or(listed_at))
                })
    }

    /// Returns whether a segment's file of `len` bytes starts with an intact batch that has another
    /// checksum than `crc` (blocking). A corrupt one is left to the repair of its range.
    pub(crate) fn has_other_first_batch(
        &self,
        base: Offset,
        len: u64,
        crc: u32,
    ) -> Result<bool, LogError> {
        // A cached handle may refer to a replaced file.
        self.files.release(base, FileKind::Log);
        let file = self.files.open(base, FileKind::Log)?;
        self.files.release(base, FileKind::Log);
        let header = HeaderScan::new(Arc::clone(&file), len).read_at(0, base, base)?;
        Ok(header.is_ok_and(|it| it.crc != crc)
            && matches!(BatchScan::new(file, 0, len).next(base, base)?, Some(Ok(_))))
    }
}
