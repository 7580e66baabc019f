//! Recognizes a segment that was replaced by one with other records.
//!
//! Segments do not name their partition, and every partition has one at offset 0. The segment list
//! therefore has the checksum of each sealed segment's first batch, which only compaction changes.
//! A compacted segment that differs may be an older version, and is treated as one. A file is read
//! only if its status has changed since it was last checked, which the list also records.

use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use environment::{File, OpenMode};
use fail_stop::Mutex;
use types::{Now, Offset};

use crate::directory::Restart;
use crate::error::{IoContext as _, LogError};
use crate::files::LogFiles;
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
use crate::scan::{BatchScan, HeaderScan};
use crate::segment::Segment;
use crate::segment_list::SegmentList;
use crate::tail_copy::SetAsideOptions;

const LINE_PREFIX: &str = "first ";
const CHECKED_PREFIX: &str = "checked ";

/// The last status change after which a check has found a segment's own first batch. Jobs share it
/// with the log. This is a leaf lock.
#[derive(Clone, Debug, Default)]
pub(crate) struct CheckedChange(Arc<Mutex<Option<SystemTime>>>);

impl CheckedChange {
    fn get(&self) -> Option<SystemTime> {
        *self.0.lock()
    }

    /// Returns the result of `is_other`, unless the file has not changed since that was `false`.
    fn check(
        &self,
        files: &LogFiles,
        base: Offset,
        is_other: impl FnOnce() -> Result<bool, LogError>,
    ) -> Result<bool, LogError> {
        let changed_at = files.changed_at(base);
        if changed_at.is_some() && changed_at == self.get() {
            return Ok(false);
        }
        let is_other = is_other()?;
        *self.0.lock() = changed_at.filter(|_| !is_other);
        Ok(is_other)
    }
}

/// The batch with which a segment of an open log must start.
#[derive(Debug)]
pub(crate) struct FirstBatch {
    segment: Offset,
    crc: u32,
    checked_change: CheckedChange,
}

impl FirstBatch {
    /// Returns whether the file starts with another batch (blocking). A file that cannot be read is
    /// left to the other checks.
    pub(crate) fn is_replaced(&self, files: &LogFiles) -> bool {
        let base = self.segment;
        let is_other = || Ok(files.find_other_first_batch(base, self.crc)? == Some(base));
        (self.checked_change.check(files, base, is_other)).unwrap_or(false)
    }
}

impl LogFiles {
    fn changed_at(&self, base: Offset) -> Option<SystemTime> {
        let path = self.path(&file_name(base, FileKind::Log));
        self.disk().file_id(&path).ok()?.changed_at
    }

    /// Returns the checksum of a segment's first batch, if that is intact (blocking).
    pub(crate) fn read_first_crc(&self, base: Offset) -> Option<u32> {
        let (file, len) = self.open_uncached(base).ok()?;
        let batch = BatchScan::new(file, 0, len).next(base, base).ok()??;
        Some(batch.ok()?.header().crc)
    }

    /// Returns a segment's file and its length. A cached handle may refer to a replaced file.
    fn open_uncached(&self, base: Offset) -> Result<(Arc<dyn File>, u64), LogError> {
        let path = self.path(&file_name(base, FileKind::Log));
        let reading = || format!("reading {}", path.display());
        let file = self.disk().open(&path, OpenMode::Read).context(reading)?;
        let len = file.len().context(reading)?;
        Ok((file, len))
    }

    /// Returns the offset of a segment's first batch, if that is intact and has another checksum
    /// than `crc` (blocking). A corrupt one is left to the repair of its range.
    fn find_other_first_batch(&self, base: Offset, crc: u32) -> Result<Option<Offset>, LogError> {
        let (file, len) = self.open_uncached(base)?;
        let header = HeaderScan::new(Arc::clone(&file), len).read_at(0, base, base)?;
        let other = header.ok().filter(|it| it.crc != crc);
        let is_intact = other.is_some()
            && matches!(BatchScan::new(file, 0, len).next(base, base)?, Some(Ok(_)));
        Ok(other.filter(|_| is_intact).map(|it| it.base_offset))
    }
}

/// Returns the base offsets and values of the lines with `prefix`.
fn parse_lines<T: FromStr>(list: &SegmentList, prefix: &str) -> Vec<(Offset, T)> {
    let parsed = list.lines().filter_map(|line| {
        let (base, value) = line.strip_prefix(prefix)?.split_once(' ')?;
        Some((Offset(base.parse().ok()?), value.parse().ok()?))
    });
    parsed.collect()
}

impl PartitionLog {
    /// Returns the base offsets and checksums for the segment list.
    pub(crate) fn first_batch_crcs(&self) -> impl Iterator<Item = (Offset, u32)> {
        let sealed = self.segments.iter().rev().skip(1).rev();
        let present = sealed.filter_map(|it| Some((it.base, it.first_crc?)));
        let missing = self.missing_first_crcs.iter();
        present.chain(missing.map(|(base, crc)| (*base, *crc)))
    }

    /// Forgets the checksums of the lost segments that were repaired or deleted.
    pub(crate) fn prune_missing_first_crcs(&mut self) {
        let mut missing = std::mem::take(&mut self.missing_first_crcs);
        missing.retain(|base, _| self.is_missing(*base));
        self.missing_first_crcs = missing;
    }

    /// Returns the first batch of a segment, unless that is unknown, compacted or corrupt.
    pub(crate) fn first_batch_to_check(&self, segment: &Segment) -> Option<FirstBatch> {
        let base = segment.base;
        let may_change = base < self.cleaned_end() || self.corrupt_range_at(base).is_some();
        let crc = segment.first_crc.filter(|_| !may_change)?;
        Some(FirstBatch {
            segment: base,
            crc,
            checked_change: segment.checked_change.clone(),
        })
    }

    /// Returns whether a segment's file starts with another batch than the log knows (blocking).
    pub(crate) fn is_replaced(&self, segment: &Segment) -> bool {
        (self.first_batch_to_check(segment)).is_some_and(|it| it.is_replaced(&self.files))
    }

    pub(crate) fn first_batch_lines(&self) -> impl Iterator<Item = String> {
        self.first_batch_crcs()
            .map(|(base, crc)| format!("{LINE_PREFIX}{base} {crc}\n"))
    }

    /// Loads the checksums in `list`, and returns the segments that contradict them.
    pub(crate) fn load_first_batches(
        &mut self,
        list: &mut SegmentList,
        restart: Restart,
    ) -> Result<Vec<Offset>, LogError> {
        for (base, nanos) in parse_lines(list, CHECKED_PREFIX) {
            if let Some((_, segment)) = self.segment_at(base)
                && list.size_of(base) == Some(segment.size)
            {
                *segment.checked_change.0.lock() = Some(UNIX_EPOCH + Duration::from_nanos(nanos));
            }
        }
        let (trusted_end, mut replaced) = (self.trusted_list_end(restart), Vec::new());
        let listed = parse_lines(list, LINE_PREFIX).into_iter();
        for (base, crc) in listed.filter(|(base, _)| *base < trusted_end) {
            let Some((index, segment)) = self.segment_at(base).filter(|(_, it)| it.size > 0) else {
                self.missing_first_crcs.insert(base, crc);
                continue;
            };
            let checked = segment.checked_change.get();
            if self.was_replaced(segment, crc)? {
                self.missing_first_crcs.insert(base, crc);
                replaced.push(base);
            } else {
                list.predates_changes |= segment.checked_change.get() != checked;
                self.segments[index].first_crc = Some(crc);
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
        foreign.dedup();
        let options = SetAsideOptions::precaution(percent_max);
        let kept = self.set_segments_aside(&foreign, options, now)?;
        if kept.is_none() {
            let names = Vec::from_iter(foreign.iter().map(|it| file_name(*it, FileKind::Log)));
            return Err(LogError::Inconsistent(format!(
                "{} has other records than this replica wrote there, and there is no space to set \
                 them aside within highwater.stray.max.percent ({percent_max}). Move {} away, and \
                 restart the broker",
                self.path().display(),
                names.join(", ")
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

    /// Returns whether a segment's file starts with another batch than the one with `crc`
    /// (blocking). Without compaction, one with a later offset is a misdirected write.
    pub(crate) fn has_other_first_batch(&self, base: Offset, crc: u32) -> Result<bool, LogError> {
        let other = self.files.find_other_first_batch(base, crc)?;
        Ok(other.is_some_and(|it| it == base || base < self.cleaned_end()))
    }

    /// Like [`Self::has_other_first_batch`], but does not read a file that was checked after its
    /// last change.
    pub(crate) fn was_replaced(&self, segment: &Segment, crc: u32) -> Result<bool, LogError> {
        let is_other = || self.has_other_first_batch(segment.base, crc);
        (segment.checked_change).check(&self.files, segment.base, is_other)
    }

    /// Checks the segments that the log has written lately, and returns the lines of the segment
    /// list that spare the next start from reading them (blocking).
    pub(crate) fn checked_lines(&self) -> impl Iterator<Item = String> {
        let recent = self.segments.len().saturating_sub(2);
        self.segments
            .iter()
            .enumerate()
            .filter_map(move |(index, it)| {
                let crc = it.first_crc?;
                if index >= recent || it.checked_change.get().is_none() {
                    // A file system without these times has nothing to list.
                    self.files.changed_at(it.base)?;
                    self.was_replaced(it, crc).ok()?;
                }
                let nanos = it.checked_change.get()?.duration_since(UNIX_EPOCH).ok()?;
                Some(format!(
                    "{CHECKED_PREFIX}{} {}\n",
                    it.base,
                    nanos.as_nanos()
                ))
            })
    }
}
