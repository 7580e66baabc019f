//! Scrubbing: verifies flushed data in the background, to find corruption while other replicas can
//! still repair it.
//!
//! A slice of the log is chosen under the partition lock and verified by a job outside it. The
//! result is checked again under the lock, because the log may have been truncated in the meantime.

mod markers;

use std::io;
use std::ops::Range;
use std::sync::Arc;

use environment::{File, Job};
use fail_stop::{Mutex, MutexGuard};
use log_state::LeaderEpochs;
use records::BatchHeader;
use types::Offset;

use crate::corruption::CorruptRange;
use crate::error::{IoContext, LogError};
use crate::log::PartitionLog;
use crate::names::FileKind;
use crate::scan::BatchScan;
use markers::SliceTransactions;

/// After more repairs than this between two slices, a scrub restarts its segment.
const REPAIR_STARTS_MAX: usize = 64;

/// The position at which a scrub pass continues.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ScrubPosition {
    segment: Offset,
    position: u64,
    next_offset: Offset,
    /// The recovery point when the pass began. Later records are left for the next pass.
    up_to: Offset,
    /// The log's count of segment replacements. If it has changed, `position` may be invalid.
    replacement_count: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScrubOutcome {
    /// The position of the next slice, or `None` if the pass is complete.
    pub next: Option<ScrubPosition>,
    pub bytes: u64,
    pub new_corrupt_offsets: Option<Range<Offset>>,
}

/// A disk job that verifies one slice of a log.
#[derive(Debug)]
pub struct ScrubJob {
    file: Arc<dyn File>,
    from: ScrubPosition,
    segment_bytes: u64,
    end_offset: Offset,
    bytes_max: u64,
    /// Known corrupt byte ranges, each with the offset at which the log resumes.
    corrupt_ranges: Vec<(Range<u64>, Offset)>,
    epochs: LeaderEpochs,
    outcome: Mutex<Option<SliceResult>>,
    markers: Mutex<SliceTransactions>,
}

#[derive(Clone, Copy, Debug)]
struct SliceResult {
    stopped_at: ScrubPosition,
    bytes: u64,
    is_corrupt: bool,
    /// The checksum of the segment's first batch, if an intact slice has it.
    first_crc: Option<u32>,
}

impl ScrubJob {
    fn outcome(&self) -> MutexGuard<'_, Option<SliceResult>> {
        self.outcome.lock()
    }

    fn markers(&self) -> MutexGuard<'_, SliceTransactions> {
        self.markers.lock()
    }

    fn verify_slice(&self) -> Result<SliceResult, LogError> {
        // A file that is too short counts as corruption, not as a disk failure.
        let file_len = self.file.len().context(|| "reading a segment".into())?;
        let end = self.segment_bytes.min(file_len);
        let base = self.from.segment;
        let mut at = self.from;
        let mut scan = BatchScan::new(Arc::clone(&self.file), at.position, end);
        let (mut bytes, mut first_crc) = (0, None);
        let mut markers = self.markers();
        *markers = SliceTransactions::default();
        while bytes < self.bytes_max
            && at.position < self.segment_bytes
            && at.next_offset < self.from.up_to
        {
            let known_ranges = self.corrupt_ranges.iter();
            let known_ranges = known_ranges.filter(|(bytes, _)| bytes.contains(&at.position));
            if let Some((corrupt_bytes, offset)) = known_ranges.max_by_key(|(bytes, _)| bytes.end) {
                (at.position, at.next_offset) = (corrupt_bytes.end, *offset);
                scan.seek(at.position);
                continue;
            }
            let next = match scan.next(base, at.next_offset)? {
                Some(Ok(batch)) => {
                    markers.add(&batch);
                    Some(*batch.header())
                }
                Some(Err(_)) | None => None,
            };
            let is_valid = match &next {
                Some(header) => self.has_valid_header(header, at.next_offset, &scan)?,
                None => false,
            };
            let Some(header) = next.filter(|_| is_valid) else {
                return Ok(SliceResult {
                    stopped_at: at,
                    bytes,
                    is_corrupt: true,
                    first_crc: None,
                });
            };
            if at.position == 0 {
                first_crc = Some(header.crc);
            }
            let size = header.size_in_bytes() as u64;
            bytes += size;
            at.position += size;
            at.next_offset = header.next_offset();
        }
        Ok(SliceResult {
            stopped_at: at,
            bytes,
            is_corrupt: false,
            first_crc,
        })
    }

    /// Checks the header fields that the CRC does not cover. The leader epoch must match the epoch
    /// cache, and a base offset that leaves a gap must be consistent with the next batch.
    fn has_valid_header(
        &self,
        header: &BatchHeader,
        expected: Offset,
        scan: &BatchScan,
    ) -> Result<bool, LogError> {
        let cached_epoch = self.epochs.epoch_for_offset(header.base_offset);
        let has_wrong_epoch =
            cached_epoch.is_some_and(|cached_epoch| cached_epoch != header.leader_epoch);
        if has_wrong_epoch || header.next_offset() > self.end_offset {
            return Ok(false);
        }
        if header.base_offset == expected {
            return Ok(true);
        }
        let after = scan.peek(self.from.segment, expected)?;
        Ok(after.is_none_or(|after| after.base_offset >= header.next_offset()))
    }
}

impl Job for ScrubJob {
    fn file(&self) -> Option<&Arc<dyn File>> {
        Some(&self.file)
    }

    fn run(&self) -> io::Result<()> {
        match self.verify_slice() {
            Ok(checked) => {
                *self.outcome() = Some(checked);
                Ok(())
            }
            // The segment was truncated during the read.
            Err(error) if error.is_missing_file() => Ok(()),
            Err(LogError::Storage { source, .. }) => Err(source),
            // Reading should cause no other error. If it does, the next fetch reports it.
            Err(_) => Ok(()),
        }
    }
}

impl PartitionLog {
    /// Returns a job for the next slice of about `bytes_max` bytes, but at least one batch. It
    /// starts at `from`, or at the start of the log. Returns `None` when the pass is complete.
    /// Unflushed data is skipped, because it may be torn.
    pub fn begin_scrub(
        &mut self,
        from: Option<ScrubPosition>,
        bytes_max: u64,
    ) -> Result<Option<ScrubJob>, LogError> {
        // Skip segments that are entirely below the log start offset.
        let first_live = self.segment_index_for(self.log_start);
        let first_live = first_live.and_then(|index| self.segments.get(index));
        let first_live = first_live.map_or(Offset::ZERO, |segment| segment.base);
        if self.log_start >= self.log_end {
            return Ok(None);
        }
        let first = from.map_or(first_live, |cursor| cursor.segment.max(first_live));
        let Some(index) = self.first_non_empty_segment(first) else {
            return Ok(None);
        };
        let candidate = self.segments.get(index);
        let (base, end) = candidate.map_or((first, 0), |segment| (segment.base, segment.size));
        let up_to = from
            .map_or(Offset::MAX, |cursor| cursor.up_to)
            .min(self.recovery_point);
        if base >= up_to {
            return Ok(None);
        }
        let start = ScrubPosition {
            segment: base,
            position: 0,
            next_offset: base,
            up_to,
            replacement_count: self.replacement_count,
        };
        let from = from.filter(|cursor| cursor.segment == base);
        let from = from.and_then(|it| self.revalidate(it)).unwrap_or(start);
        if from.position >= end || from.next_offset >= up_to {
            let after = ScrubPosition {
                segment: base.next(),
                position: 0,
                next_offset: base.next(),
                up_to,
                replacement_count: self.replacement_count,
            };
            return self.begin_scrub(Some(after), bytes_max);
        }
        let epochs = self.epochs()?.clone();
        let segment_ranges = self
            .corrupt_ranges
            .iter()
            .filter(|range| range.segment == base);
        Ok(Some(ScrubJob {
            file: self.files.open(base, FileKind::Log)?,
            from,
            segment_bytes: end,
            end_offset: self.segment_end(index),
            bytes_max: bytes_max.max(1),
            corrupt_ranges: segment_ranges
                .map(|range| (range.bytes.clone(), range.offsets.end))
                .collect(),
            epochs,
            outcome: Mutex::default(),
            markers: Mutex::default(),
        }))
    }

    /// Invalidates the file positions after the start of a repaired range.
    pub(crate) fn record_repair(&mut self, segment: Offset, position: u64, offset: Offset) {
        if self.repair_starts.len() == REPAIR_STARTS_MAX {
            self.repair_starts.remove(0);
        }
        self.repair_starts.push(ScrubPosition {
            segment,
            position,
            next_offset: offset,
            up_to: Offset::MAX,
            replacement_count: self.replacement_count,
        });
        self.replacement_count += 1;
    }

    /// Moves a position back to the first byte that was repaired since it was taken. Returns `None`
    /// if the log was rewritten in any other way.
    fn revalidate(&self, mut cursor: ScrubPosition) -> Option<ScrubPosition> {
        while cursor.replacement_count != self.replacement_count {
            let mut repairs = self.repair_starts.iter();
            let repair = repairs.find(|it| it.replacement_count == cursor.replacement_count)?;
            if repair.segment == cursor.segment && repair.position < cursor.position {
                (cursor.position, cursor.next_offset) = (repair.position, repair.next_offset);
            }
            cursor.replacement_count += 1;
        }
        Some(cursor)
    }

    /// Returns the index of the first non-empty segment whose base offset is at least `base`.
    fn first_non_empty_segment(&self, base: Offset) -> Option<usize> {
        let start = self.segments.partition_point(|segment| segment.base < base);
        (start..self.segments.len()).find(|&index| {
            self.segments
                .get(index)
                .is_some_and(|segment| segment.size > 0)
        })
    }

    /// Applies the result of a scrub job. Corruption is recorded, so that reads stop before it, and
    /// is not truncated. A transaction index that contradicts the markers in the slice is rebuilt
    /// (blocking).
    pub fn finish_scrub(&mut self, scrub: &ScrubJob) -> Result<ScrubOutcome, LogError> {
        let outcome = self.record_scrub(scrub)?;
        let checked = scrub.outcome().filter(|checked| !checked.is_corrupt);
        if let Some(checked) = checked
            && scrub.from.replacement_count == self.replacement_count
        {
            if let Some(crc) = checked.first_crc {
                self.check_first_batch(scrub.from.segment, crc)?;
            }
            let offsets = scrub.from.next_offset..checked.stopped_at.next_offset;
            match self.verify_transaction_index(scrub.from.segment, &offsets, &scrub.markers()) {
                // The next pass tries again.
                Err(
                    LogError::DiskFull { .. }
                    | LogError::TooManyOpenFiles { .. }
                    | LogError::Corrupt { .. },
                ) => {}
                other => other?,
            }
        }
        Ok(outcome)
    }

    /// Records the corrupt range that a slice has found, if any.
    fn record_scrub(&mut self, scrub: &ScrubJob) -> Result<ScrubOutcome, LogError> {
        let checked = *scrub.outcome();
        if let Some(checked) = checked.filter(|it| it.is_corrupt) {
            self.raise_epochs_at(checked.stopped_at.next_offset)?;
        }
        if scrub.from.replacement_count != self.replacement_count {
            return Ok(ScrubOutcome {
                next: Some(scrub.from),
                bytes: checked.map_or(0, |checked| checked.bytes),
                new_corrupt_offsets: None,
            });
        }
        let Some(checked) = checked else {
            // The slice could not be verified, so skip to the next segment.
            let mut next = scrub.from;
            next.position = scrub.segment_bytes;
            return Ok(ScrubOutcome {
                next: Some(next),
                bytes: 0,
                new_corrupt_offsets: None,
            });
        };
        let mut outcome = ScrubOutcome {
            next: Some(checked.stopped_at),
            bytes: checked.bytes,
            new_corrupt_offsets: None,
        };
        if checked.is_corrupt {
            outcome.new_corrupt_offsets = self.record_corrupt_range(checked.stopped_at)?;
            if outcome.new_corrupt_offsets.is_none() {
                // The range is already known or no longer exists. Skip the rest of the segment
                // until the next pass.
                outcome.next = Some(ScrubPosition {
                    position: scrub.segment_bytes,
                    ..checked.stopped_at
                });
            }
        }
        Ok(outcome)
    }

    /// Runs `read`. If it hits unknown corruption, scrubs that segment immediately and retries, so
    /// that the corrupt range is skipped.
    ///
    /// Fails with [`LogError::Corrupt`] if the corruption is above the recovery point.
    pub(crate) fn retry_skipping_corruption<T>(
        &mut self,
        mut read: impl FnMut(&mut Self) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        loop {
            let error = match read(self) {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            let LogError::Corrupt { offsets, .. } = &error else {
                return Err(error);
            };
            let corrupt_segment = self.segment_index_for(offsets.start);
            let corrupt_segment = corrupt_segment.and_then(|index| self.segments.get(index));
            let Some(base) = corrupt_segment.map(|segment| segment.base) else {
                return Err(error);
            };
            if !self.scrub_segment(base)? {
                return Err(error);
            }
        }
    }

    /// Scrubs the flushed part of a segment (blocking), and returns whether new corruption was
    /// found.
    pub(crate) fn scrub_segment(&mut self, base: Offset) -> Result<bool, LogError> {
        let mut cursor = ScrubPosition {
            segment: base,
            position: 0,
            next_offset: base,
            up_to: Offset::MAX,
            replacement_count: self.replacement_count,
        };
        let mut found_corruption = false;
        while let Some(slice) = self.begin_scrub(Some(cursor), u64::MAX)?
            && slice.from.segment == base
        {
            let checked = slice.run();
            checked.context(|| format!("reading {}", self.path().display()))?;
            let outcome = self.record_scrub(&slice)?;
            found_corruption |= outcome.new_corrupt_offsets.is_some();
            let Some(next) = outcome.next else { break };
            cursor = next;
        }
        Ok(found_corruption)
    }

    /// Makes the next append roll a new segment.
    pub fn roll_before_next_append(&mut self) {
        self.must_roll = true;
    }

    /// Determines the extent of the corruption that a scrub job reported, and records it.
    fn record_corrupt_range(
        &mut self,
        at: ScrubPosition,
    ) -> Result<Option<Range<Offset>>, LogError> {
        let Some((index, segment)) = self.segment_at(at.segment) else {
            return Ok(None);
        };
        let (base, size) = (segment.base, segment.size);
        if at.position >= size || self.recovery_point <= at.next_offset {
            return Ok(None);
        }
        let file = self.files.open(base, FileKind::Log)?;
        let file_len = file.len().context(|| "reading a segment".into())?;
        // A corrupt range would hide an older version from the file checks.
        if self.record_if_older(index, file_len)? {
            self.mark_dirty_from(base)?;
        }
        let file_len = file_len.min(size);
        let mut scan = BatchScan::new(file, at.position, file_len);
        // After a compaction gap, either of two overlapping batches may have the wrong offset.
        let mut second = scan.fork();
        if self.may_have_gaps()
            && let Some(Ok(first)) = second.next(base, at.next_offset)?
            && first.header().next_offset() <= self.segment_end(index)
            && second
                .peek(base, at.next_offset)?
                .is_some_and(|it| it.base_offset < first.header().next_offset())
        {
            scan = second;
        }
        let next = if at.position < file_len {
            scan.find_next_valid(base, at.next_offset)?
        } else {
            None
        };
        let segment_end = self.segment_end(index);
        let (bytes, end) = match next {
            Some(position) => {
                scan.seek(position);
                let offset = match scan.next(base, at.next_offset)? {
                    Some(Ok(batch)) => batch.header().base_offset,
                    _ => at.next_offset.next(),
                };
                (at.position..position, offset.min(segment_end))
            }
            None => (at.position..size, segment_end),
        };
        let offsets = at.next_offset..end;
        if offsets.is_empty() || self.corrupt_range_at(offsets.start).is_some() {
            return Ok(None);
        }
        self.corrupt_ranges.push(CorruptRange {
            offsets: offsets.clone(),
            segment: base,
            bytes,
        });
        self.corrupt_ranges.sort_by_key(|range| range.offsets.start);
        self.position_cache.clear();
        // Do not append directly after a corrupt tail.
        self.must_roll |= end == self.log_end;
        match self.save_corrupt_ranges() {
            // The range can be repaired even if it is not saved. If the broker restarts first, a
            // later pass finds it again.
            Err(LogError::DiskFull { .. } | LogError::TooManyOpenFiles { .. }) => {}
            other => other?,
        }
        Ok(Some(offsets))
    }
}
