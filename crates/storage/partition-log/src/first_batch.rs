//! Recognizes a segment that was replaced by one with other records.
//!
//! Segments do not name their partition, and every partition has one at offset 0. The segment list
//! therefore has the checksum of each sealed segment's first batch, which only compaction changes.
//! A segment that has this batch at a later position is an older version. A file is read only if
//! its status has changed since it was last checked, which the list also records.
//!
//! The checksums hold even after a machine crash, because a log that removes a first batch also
//! [retracts its checksum](PartitionLog::retract_first_batches).

use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use environment::{File, OpenMode};
use fail_stop::Mutex;
use types::{Now, Offset};

use crate::error::{IoContext as _, LogError, allow_shortage};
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
}

/// The batch with which a segment must start.
#[derive(Clone, Debug)]
pub(crate) struct FirstBatch {
    segment: Offset,
    crc: u32,
    checked_change: CheckedChange,
}

impl FirstBatch {
    pub(crate) fn of(segment: &Segment, crc: u32) -> Self {
        Self {
            segment: segment.base,
            crc,
            checked_change: segment.checked_change.clone(),
        }
    }

    /// Returns whether the file starts with another batch (blocking). Does not read a file that has
    /// not changed since it last passed this check.
    pub(crate) fn is_replaced(&self, files: &LogFiles) -> Result<bool, LogError> {
        let changed_at = files.changed_at(self.segment);
        if changed_at.is_some() && changed_at == self.checked_change.get() {
            return Ok(false);
        }
        let is_replaced = files.has_other_first_batch(self.segment, self.crc)?;
        *self.checked_change.0.lock() = changed_at.filter(|_| !is_replaced);
        Ok(is_replaced)
    }

    /// Like [`Self::is_replaced`], but leaves a file that cannot be read to the other checks.
    pub(crate) fn is_certainly_replaced(&self, files: &LogFiles) -> bool {
        self.is_replaced(files).unwrap_or(false)
    }

    /// Returns whether a replaced file has this batch anywhere (blocking). Nothing else tells a
    /// version from before a compaction from another log's segment, whose keys would make the
    /// cleaner delete this log's records.
    fn is_in_file(&self, files: &LogFiles) -> Result<bool, LogError> {
        let (file, len) = files.open_uncached(self.segment)?;
        let (mut headers, mut position) = (HeaderScan::new(file, len), 0);
        while let Ok(header) = headers.read_at(position, self.segment, self.segment)? {
            if header.crc == self.crc {
                return Ok(true);
            }
            position += header.size_in_bytes() as u64;
        }
        Ok(false)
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

    /// Returns whether a segment starts with an intact batch that has another checksum than `crc`
    /// (blocking). Corruption, which includes a misdirected write, is left to the repair.
    fn has_other_first_batch(&self, base: Offset, crc: u32) -> Result<bool, LogError> {
        let (file, len) = self.open_uncached(base)?;
        let mut headers = HeaderScan::new(Arc::clone(&file), len);
        let first = headers.read_at(0, base, Offset::ZERO)?;
        let Some(first) = first.ok().filter(|it| it.crc != crc) else {
            return Ok(false);
        };
        let batch = BatchScan::new(file, 0, len).next(base, Offset::ZERO)?;
        if !matches!(batch, Some(Ok(_))) {
            return Ok(false);
        }
        // A compacted or renamed segment also has another offset here, but all its batches are in
        // order. After a misdirected write, the offsets jump back to the segment's own.
        let (mut position, mut end) = (0, first.base_offset);
        while first.base_offset != base && position < len {
            match headers.read_at(position, base, end)? {
                Ok(header) if !(end..header.base_offset).contains(&base) => {
                    position += header.size_in_bytes() as u64;
                    end = header.next_offset();
                }
                _ => return Ok(false),
            }
        }
        Ok(true)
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

    /// Returns the first batch of a segment, unless that is unknown or corrupt.
    pub(crate) fn first_batch_to_check(&self, segment: &Segment) -> Option<FirstBatch> {
        let is_intact = self.corrupt_range_at(segment.base).is_none();
        Some(FirstBatch::of(
            segment,
            segment.first_crc.filter(|_| is_intact)?,
        ))
    }

    /// Returns whether a segment's file starts with another batch than the log knows (blocking).
    pub(crate) fn is_replaced(&self, segment: &Segment) -> bool {
        (self.first_batch_to_check(segment)).is_some_and(|it| it.is_certainly_replaced(&self.files))
    }

    /// Returns whether a segment's file is replaced, and not by another version (blocking).
    pub(crate) fn is_foreign(&self, segment: &Segment) -> bool {
        self.first_batch_to_check(segment).is_some_and(|it| {
            it.is_certainly_replaced(&self.files) && !self.is_other_version(&it).unwrap_or(true)
        })
    }

    /// Returns whether a replaced file differs only by compaction (blocking). If the log has an
    /// older segment already, the known batch may be that one's.
    fn is_other_version(&self, first: &FirstBatch) -> Result<bool, LogError> {
        Ok(first.segment < self.cleaned_end()
            && (self.has_older_segment || first.is_in_file(&self.files)?))
    }

    /// Flushes the removal of the list and the marker that name a first batch, before another batch
    /// takes its place (blocking). Then marks the active segment again.
    pub(crate) fn retract_first_batches(&mut self) -> Result<(), LogError> {
        if !self.files.is_metadata_log() {
            allow_shortage(self.files.sync_directory())?;
            self.load_active_first_crc();
            self.mark_active_segment();
        }
        Ok(())
    }

    /// Notes the batch that a repair is about to write to the start of a segment (blocking). It
    /// differs from the known one if the other replica has compacted it.
    pub(crate) fn replace_first_batch(&mut self, base: Offset, crc: u32) -> Result<(), LogError> {
        let Some((index, _)) = self.segment_at(base) else {
            return Ok(());
        };
        let known = [
            self.segments[index].first_crc.replace(crc),
            self.missing_first_crcs.remove(&base),
            (self.active_marker.filter(|it| it.base == base)).map(|it| it.crc),
        ];
        if known.into_iter().flatten().any(|it| it != crc) {
            self.remove_segment_list()?;
            self.remove_active_marker_if(|it| it == base)?;
            self.retract_first_batches()?;
        }
        Ok(())
    }

    pub(crate) fn first_batch_lines(&self) -> impl Iterator<Item = String> {
        self.first_batch_crcs()
            .map(|(base, crc)| format!("{LINE_PREFIX}{base} {crc}\n"))
    }

    /// Loads the checksums in `list`, marks the older versions there, and returns the foreign
    /// segments.
    pub(crate) fn load_first_batches(
        &mut self,
        list: &mut SegmentList,
    ) -> Result<Vec<Offset>, LogError> {
        for (base, nanos) in parse_lines(list, CHECKED_PREFIX) {
            if let Some((_, segment)) = self.segment_at(base)
                && list.size_of(base) == Some(segment.size)
            {
                *segment.checked_change.0.lock() = Some(UNIX_EPOCH + Duration::from_nanos(nanos));
            }
        }
        let (mut older, mut foreign) = (Vec::new(), Vec::new());
        for (base, crc) in parse_lines(list, LINE_PREFIX) {
            let Some((index, segment)) = self.segment_at(base).filter(|(_, it)| it.size > 0) else {
                self.missing_first_crcs.insert(base, crc);
                continue;
            };
            let (checked, first) = (segment.checked_change.get(), FirstBatch::of(segment, crc));
            if first.is_replaced(&self.files)? {
                self.missing_first_crcs.insert(base, crc);
                match self.is_other_version(&first)? {
                    true => older.push(base),
                    false => foreign.push(base),
                }
            } else {
                list.predates_changes |= segment.checked_change.get() != checked;
                self.segments[index].first_crc = Some(crc);
            }
        }
        list.mark_as_older(older);
        Ok(foreign)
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
        let first = FirstBatch::of(&self.segments[index], known);
        match known == crc || self.is_other_version(&first)? {
            true => Ok(()),
            false => Err(self.freeze()),
        }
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
                    FirstBatch::of(it, crc).is_replaced(&self.files).ok()?;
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
