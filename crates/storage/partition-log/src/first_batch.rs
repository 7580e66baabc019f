//! Recognizes a segment that was replaced by one with other records.
//!
//! Segments do not name their partition, and every partition has one at offset 0. The segment list
//! therefore has the [`Fingerprint`] of each sealed segment, which only compaction changes. A file
//! is read only if its status has changed since it was last checked, which the list also records.
//!
//! The checksums hold even after a machine crash, because a log that removes a first batch also
//! [retracts its checksum](PartitionLog::retract_first_batches).

use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fail_stop::Mutex;
use types::{Now, Offset};

use crate::error::{LogError, allow_shortage};
use crate::files::LogFiles;
use crate::fingerprint::{Fingerprint, FirstData};
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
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

/// How a segment must start.
#[derive(Clone, Debug)]
pub(crate) struct FirstBatch {
    segment: Offset,
    fingerprint: Fingerprint,
    checked_change: CheckedChange,
}

impl FirstBatch {
    pub(crate) fn of(segment: &Segment, fingerprint: Fingerprint) -> Self {
        Self {
            segment: segment.base,
            fingerprint,
            checked_change: segment.checked_change.clone(),
        }
    }

    /// Returns whether the file starts with other batches (blocking). Does not read a file that has
    /// not changed since it last passed this check.
    pub(crate) fn is_replaced(&self, files: &LogFiles) -> Result<bool, LogError> {
        let changed_at = files.changed_at(self.segment);
        if changed_at.is_some() && changed_at == self.checked_change.get() {
            return Ok(false);
        }
        let is_replaced = self.fingerprint.contradicts(files, self.segment)?;
        *self.checked_change.0.lock() = changed_at.filter(|_| !is_replaced);
        Ok(is_replaced)
    }

    /// Like [`Self::is_replaced`], but leaves a file that cannot be read to the other checks.
    pub(crate) fn is_certainly_replaced(&self, files: &LogFiles) -> bool {
        self.is_replaced(files).unwrap_or(false)
    }
}

impl LogFiles {
    fn changed_at(&self, base: Offset) -> Option<SystemTime> {
        let path = self.path(&file_name(base, FileKind::Log));
        self.disk().file_id(&path).ok()?.changed_at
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
    /// Returns the base offsets and fingerprints for the segment list.
    pub(crate) fn fingerprints(&self) -> impl Iterator<Item = (Offset, Fingerprint)> {
        let sealed = self.segments.iter().rev().skip(1).rev();
        let present = sealed.filter_map(|it| Some((it.base, it.fingerprint()?)));
        let missing = self.missing_fingerprints.iter();
        present.chain(missing.map(|(base, it)| (*base, *it)))
    }

    /// Returns the number of checksums in the fingerprints.
    pub(crate) fn checksum_count(&self) -> usize {
        let counts = self
            .fingerprints()
            .map(|(_, it)| 1 + usize::from(it.first_data.is_known()));
        counts.sum()
    }

    /// Completes the fingerprints of the sealed segments (blocking).
    pub(crate) fn complete_fingerprints(&mut self) {
        (0..self.segments.len().saturating_sub(1)).for_each(|it| self.complete_fingerprint(it));
    }

    /// Completes the active segment's fingerprint, which appends then keep complete (blocking).
    pub(crate) fn complete_active_fingerprint(&mut self) {
        if let Some(index) = self.segments.len().checked_sub(1) {
            self.complete_fingerprint(index);
        }
    }

    /// Reads the first data of a segment that was loaded, truncated or repaired before that was
    /// known. The next call repeats a read that fails.
    fn complete_fingerprint(&mut self, index: usize) {
        let segment = &self.segments[index];
        if segment.first_data == FirstData::Unknown
            && segment.first_crc.is_some()
            && self.next_corrupt_range(segment.base, 0).is_none()
            && let Ok(found) = self.files.read_first_data(segment.base, segment.size)
            && !self.is_replaced(segment)
        {
            self.segments[index].first_data = found;
        }
    }

    /// Forgets the fingerprints of the lost segments that were repaired or deleted.
    pub(crate) fn prune_missing_fingerprints(&mut self) {
        let mut missing = std::mem::take(&mut self.missing_fingerprints);
        // A tiered log takes the offsets of a lost first segment to be remote.
        let remote = self.log_start_offset()..self.local_start_offset();
        missing.retain(|base, _| self.is_missing(*base) || remote.contains(base));
        self.missing_fingerprints = missing;
    }

    /// Returns the first batch of a segment, unless that is unknown or corrupt.
    pub(crate) fn first_batch_to_check(&self, segment: &Segment) -> Option<FirstBatch> {
        let is_intact = self.corrupt_range_at(segment.base).is_none();
        Some(FirstBatch::of(
            segment,
            segment.fingerprint().filter(|_| is_intact)?,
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

    /// Returns whether a replaced file differs only by compaction (blocking). Only the known batch
    /// tells it from another log's segment, whose keys would make the cleaner delete this log's
    /// records. If the log has an older segment already, the known batch may be that one's.
    fn is_other_version(&self, first: &FirstBatch) -> Result<bool, LogError> {
        Ok(first.segment < self.cleaned_end()
            && (self.has_older_segment
                || first.fingerprint.is_in_file(&self.files, first.segment)?))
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

    /// Notes that a repair is about to write to a segment from `position` on, and begins with the
    /// batch `crc` (blocking). The batches differ if the other replica has compacted them.
    pub(crate) fn prepare_rewrite(
        &mut self,
        base: Offset,
        position: u64,
        crc: u32,
    ) -> Result<(), LogError> {
        let Some((index, _)) = self.segment_at(base) else {
            return Ok(());
        };
        let segment = &mut self.segments[index];
        let mut has_changed = segment.first_data.forget_from(position);
        if let Some(missing) = self.missing_fingerprints.get_mut(&base) {
            has_changed |= missing.first_data.forget_from(position);
        }
        let marker = self.active_marker.filter(|it| it.base == base);
        has_changed |= marker.is_some_and(|it| it.fingerprint.first_data.starts_from(position));
        if position == 0 {
            let known = [
                segment.first_crc.replace(crc),
                (self.missing_fingerprints.remove(&base)).map(|it| it.first_crc),
                marker.map(|it| it.fingerprint.first_crc),
            ];
            has_changed |= known.into_iter().flatten().any(|it| it != crc);
        }
        if has_changed {
            self.remove_segment_list()?;
            self.remove_active_marker_if(|it| it.base == base)?;
            self.retract_first_batches()?;
        }
        Ok(())
    }

    pub(crate) fn first_batch_lines(&self) -> impl Iterator<Item = String> {
        self.fingerprints()
            .map(|(base, it)| format!("{LINE_PREFIX}{base} {it}\n"))
    }

    /// Loads the fingerprints in `list`, marks the older versions there, and returns the foreign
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
        for (base, known) in parse_lines(list, LINE_PREFIX) {
            let Some((index, segment)) = self.segment_at(base).filter(|(_, it)| it.size > 0) else {
                self.missing_fingerprints.insert(base, known);
                continue;
            };
            let (checked, first) = (segment.checked_change.get(), FirstBatch::of(segment, known));
            if first.is_replaced(&self.files)? {
                self.missing_fingerprints.insert(base, known);
                match self.is_other_version(&first)? {
                    true => older.push(base),
                    false => foreign.push(base),
                }
            } else {
                list.predates_changes |= segment.checked_change.get() != checked;
                self.segments[index].first_crc = Some(known.first_crc);
                self.segments[index].first_data = known.first_data;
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
        let segment = &mut self.segments[index];
        let known = Fingerprint {
            first_crc: *segment.first_crc.get_or_insert(crc),
            first_data: segment.first_data,
        };
        let first = FirstBatch::of(segment, known);
        match known.first_crc == crc || self.is_other_version(&first)? {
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
                let known = it.fingerprint()?;
                if index >= recent || it.checked_change.get().is_none() {
                    // A file system without these times has nothing to list.
                    self.files.changed_at(it.base)?;
                    FirstBatch::of(it, known).is_replaced(&self.files).ok()?;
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
