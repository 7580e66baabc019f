//! Opens a log: loads the segments, and determines the start and end offsets.

use std::collections::BTreeMap;
use std::sync::Arc;

use environment::Entry;
use types::{Now, Offset, TopicPartition};

use crate::compaction::contiguity::CONTIGUITY_FILE;
use crate::config::LogConfig;
use crate::directory::Restart;
use crate::environment::{DirectoryState, LogState};
use crate::error::{LogError, allow_shortage};
use crate::expectation::{EndPolicy, ExpectedLog, RecordedEnd};
use crate::files::LogFiles;
use crate::listing::DirectoryListing;
use crate::log::{AppendState, PartitionLog};
use crate::names::{
    CHANGED_FILES_MARKER, CORRUPT_RANGES_FILE, EMPTYING_MARKER, FileKind, LOST_FILES_MARKER,
    NEEDS_RECOVERY_MARKER, PLACEHOLDERS_FILE, PREVIOUS_LOG_FILE, PREVIOUS_SUFFIX,
    RESTORING_LOG_FILE, SKIPPED_GAPS_FILE, file_name, parse_file_name,
};
use crate::recovery::Recovery;
use crate::scan::HeaderScan;
use crate::segment::Segment;
use crate::segment_list::{ListComparison, flush_list};
use crate::state::parse_snapshot_offsets;
use crate::tail_copy::SetAsideOptions;

/// Sizes of a segment's files, by kind.
type FileSizes = BTreeMap<FileKind, u64>;

struct LoadedOffsets {
    recovery: Recovery,
    recorded_end: RecordedEnd,
    has_lost_indexes: bool,
}

impl PartitionLog {
    pub(crate) fn open(
        environment: Arc<DirectoryState>,
        partition: &TopicPartition,
        mut expected: ExpectedLog<'_>,
        config: Arc<LogConfig>,
        restart: Restart,
        now: Now,
    ) -> Result<(Self, Recovery), LogError> {
        // Take the first clock reading, against which later jumps are detected.
        let _ = environment.clock().read(now);
        let files = LogFiles::new(environment, partition.clone());
        let mut log = Self::without_directory(files, config, expected.topic_id);
        let (listing, restart) = log.list_after_restore(restart)?;
        let entries = listing.as_ref().map_or(&[][..], |it| &it.entries);
        let foreign_owner = log.set_aside_if_foreign(entries, expected, now)?;
        // The creation of a directory may have been interrupted.
        let is_created = entries.iter().any(|it| it.name != LOST_FILES_MARKER);
        let had_lost_files = entries.iter().any(|it| it.name == LOST_FILES_MARKER);
        if !is_created && had_lost_files {
            log.record_lost_files()?;
        }
        let Some(mut listing) = listing.filter(|_| is_created && foreign_owner.is_none()) else {
            let mut recovery = Recovery {
                foreign_owner,
                had_lost_files,
                ..Recovery::default()
            };
            log.check_expectation(expected, RecordedEnd::default(), &mut recovery, now)?;
            log.reconcile_cleaned_end()?;
            return Ok((log, recovery));
        };
        let marker = listing
            .entries
            .iter()
            .find(|it| it.name == NEEDS_RECOVERY_MARKER);
        let restart = marker.map_or(restart, |it| restart.after_postponement(it));
        listing.apply_deletions(restart);
        let orphans = log.load_files(&listing, now)?;
        log.accept_unwritten_backup(&listing.entries, &orphans, &mut expected)?;
        let foreign_segments = log.load_segment_list(&mut listing, restart, expected, now)?;
        let is_former_branch = log.is_former_branch(expected.branches)?;
        if is_former_branch {
            expected.end_policy = expected.end_policy.max(EndPolicy::TruncateMissing);
        }
        let percent_max = expected.stray_percent_max;
        let adopted = log.adopt_returned_segments(&mut listing, percent_max, restart, now)?;
        let (start, ignored_start) = match adopted {
            Some(start) => (start, None),
            None => log.choose_start(&listing, restart, is_former_branch)?,
        };
        let LoadedOffsets {
            mut recovery,
            recorded_end,
            has_lost_indexes,
        } = log.load_offsets(&listing, start, restart, expected, now)?;
        recovery.ignored_start = ignored_start;
        recovery.had_lost_files = had_lost_files;
        recovery.foreign_segments = foreign_segments;
        let crash_gaps = std::mem::take(&mut recovery.crash_gaps);
        log.mark_gaps(&listing, &crash_gaps, expected.gap_sources)?;
        log.plan_comparison(&listing, expected.has_other_replicas)?;
        // Without the marker, an interrupted import is repeated.
        log.ensure_owner_marker(&listing.entries)?;
        if listing.has(CORRUPT_RANGES_FILE) {
            allow_shortage(log.save_corrupt_ranges())?;
        }
        let end = log.check_expectation(expected, recorded_end, &mut recovery, now)?;
        // A backup or a machine crash can also bring deleted records back.
        let is_edited = !log.is_other_copy(&listing.entries)
            && !log.has_lost_files()
            && restart != Restart::Unclean;
        if let Some(former_start) = ignored_start.filter(|_| is_edited) {
            log.copy_undeleted_records(former_start, percent_max, now)?;
        }
        log.trim_skipped_gaps()?;
        recovery.deleted_offsets = log.restored_offsets_below_start(restart);
        log.check_for_older_segment(&listing.listed)?;
        log.finish_open(&listing, &orphans, has_lost_indexes, end, restart, now)?;
        Ok((log, recovery))
    }

    /// Lists the directory, after completing a restore of the [previous log](crate::previous_log).
    /// Also returns the kind of restart that applies to the resulting log.
    fn list_after_restore(
        &self,
        restart: Restart,
    ) -> Result<(Option<DirectoryListing>, Restart), LogError> {
        match self.clean_up_and_list()? {
            Some(listing) if listing.has(RESTORING_LOG_FILE) => {
                self.restore_previous_log()?;
                Ok((self.clean_up_and_list()?, Restart::Unclean))
            }
            listing => Ok((listing, restart)),
        }
    }

    /// Returns whether a log that cannot be opened may have segments of another one. This needs no
    /// disk space.
    pub(crate) fn has_foreign_files(&mut self, now: Now) -> Result<bool, LogError> {
        let Some(listing) = self.clean_up_and_list()? else {
            return Ok(false);
        };
        self.load_markers(&listing.entries);
        self.load_segments(&listing.entries, now);
        self.load_cleaned_marker(&listing.entries)?;
        Ok(listing.has(CHANGED_FILES_MARKER) || self.has_foreign_segment(&listing)?)
    }

    /// Makes the files match the loaded log, which must end at `end`.
    fn finish_open(
        &mut self,
        listing: &DirectoryListing,
        orphans: &[(Offset, FileKind)],
        has_lost_indexes: bool,
        end: Offset,
        restart: Restart,
        now: Now,
    ) -> Result<(), LogError> {
        let has_missing_suffix = end < self.log_end;
        // Orphaned indexes and the segment list are the evidence of a lost segment, so change them
        // only after the loss is recorded.
        self.remove_orphans(orphans)?;
        self.ensure_active_marker(&listing.entries)?;
        let list = self.save_segment_list()?;
        // The former list may confirm a gap, or name a first batch that was lost.
        let is_urgent = !self.corrupt_ranges.is_empty() || restart.may_have_lost_writes();
        flush_list(list.filter(|_| is_urgent))?;
        for marker in [NEEDS_RECOVERY_MARKER, CHANGED_FILES_MARKER] {
            if listing.has(marker) {
                self.files.remove(marker)?;
            }
        }
        let has_previous_files =
            (listing.entries.iter()).any(|it| it.name.ends_with(PREVIOUS_SUFFIX));
        if has_previous_files && !(self.is_incomplete && listing.has(PREVIOUS_LOG_FILE)) {
            // Kafka or an earlier release has used the log since its copy began.
            self.remove_saved_log()?;
        }
        if has_lost_indexes {
            self.try_rebuild_indexes()?;
        }
        self.flush_state.startup_end_offset = self.log_end;
        self.reset_if_start_exceeds_end(now)?;
        self.assert_invariants();
        self.publish_state(LogState::Open);
        if has_missing_suffix {
            self.truncate_missing_suffix(end, now)?;
        }
        self.reconcile_cleaned_end()?;
        if listing.has(PLACEHOLDERS_FILE) {
            self.load_placeholders()?;
        }
        if listing.has(EMPTYING_MARKER) {
            self.finish_emptying(now)?;
        }
        Ok(())
    }

    /// Loads the segments and markers, and returns the files that have no matching `.log` file.
    fn load_files(
        &mut self,
        listing: &DirectoryListing,
        now: Now,
    ) -> Result<Vec<(Offset, FileKind)>, LogError> {
        let entries = &listing.entries;
        self.exists = true;
        self.identify_copy();
        self.load_markers(entries);
        self.load_cleaned_marker(entries)?;
        self.flush_state.topic_id_unflushed = self.is_in_new_logs_file();
        let orphans = self.load_segments(entries, now);
        self.startup_snapshots =
            Some(parse_snapshot_offsets(entries.iter().map(|it| &it.name)).into());
        if listing.has(CORRUPT_RANGES_FILE) {
            self.load_corrupt_ranges()?;
        }
        self.load_comparison(listing)?;
        if listing.has(SKIPPED_GAPS_FILE) {
            self.load_skipped_gaps()?;
        }
        if !self.files.is_metadata_log() {
            self.load_start_marker(entries)?;
        }
        Ok(orphans)
    }

    /// Determines the start and end offsets, and recovers the log unless it was closed cleanly.
    fn load_offsets(
        &mut self,
        listing: &DirectoryListing,
        start: Offset,
        restart: Restart,
        expected: ExpectedLog<'_>,
        now: Now,
    ) -> Result<LoadedOffsets, LogError> {
        let set_aside = SetAsideOptions {
            // Unless only a machine crash explains them, the records may have been flushed.
            expires: matches!(restart, Restart::Unclean | Restart::Copied)
                && !listing.has(CHANGED_FILES_MARKER),
            ..SetAsideOptions::precaution(expected.stray_percent_max)
        };
        let superseded = self.discard_superseded(&listing.listed, set_aside.percent_max, now)?;
        let checkpointed = self.files.environment.log_offsets(&self.files.partition);
        let lost_prefix = self.load_start_offset(start, listing, now)?;
        self.move_start_marker(self.log_start_offset())?;
        self.check_owner(listing, expected, restart)?;

        // A log that was closed cleanly earlier in this run needs no recovery either.
        let clean = restart.is_clean() && checkpointed.state == LogState::Unopened
            || checkpointed.state == LogState::Closed;
        let recovery_point = checkpointed.recovery_point.unwrap_or(Offset::ZERO);
        if self.segments.is_empty() && self.log_start < recovery_point {
            // The repair writes the lost records to this segment.
            self.files.create(self.log_start, FileKind::Log)?;
            self.segments.push(Segment::new(self.log_start, now));
        }
        let has_lost_end = listing.listed.missing.last() > self.segments.last().map(|it| &it.base);
        let skips_scan = clean
            && !has_lost_end
            && listing.listed.suspect.is_empty()
            && !self.lacks_derived_files(recovery_point);
        let scan_start = listing
            .listed
            .scan_start(recovery_point, self.cleaned_end());
        // Recovery itself rebuilds the indexes of the segments that it scans.
        let unscanned = match skips_scan {
            true => self.segments.len(),
            false => self.segment_index_for(scan_start).unwrap_or(0),
        };
        let has_lost_indexes = self.mark_lost_indexes(unscanned)?;
        let mut recovery =
            if skips_scan && self.open_clean(checkpointed.recovery_point, &listing.listed)? {
                Recovery::default()
            } else {
                Recovery {
                    flushed_end: (!restart.is_warm()).then_some(recovery_point),
                    ..self.recover(recovery_point, restart, listing, set_aside, now)?
                }
            };
        recovery.set_aside.extend(superseded);
        recovery.missing_offsets = lost_prefix.or(recovery.missing_offsets);
        let recorded_end = RecordedEnd {
            closed_at: checkpointed.recovery_point.filter(|_| clean),
            // A machine crash can lose the last segment, but the broker then reports that anyway.
            has_lost_segment: has_lost_end && !restart.may_have_lost_writes(),
        };
        Ok(LoadedOffsets {
            recovery,
            recorded_end,
            has_lost_indexes,
        })
    }

    /// Returns whether this is a small log that was closed without its indexes and snapshot.
    fn lacks_derived_files(&self, recovery_point: Offset) -> bool {
        recovery_point > self.log_start
            && self.segments.iter().all(|it| it.was_found_unindexed)
            && self.is_small_and_unindexed()
    }

    /// Rebuilds malformed indexes. A full disk or a corrupt segment is not an error here, because
    /// the first read that needs an index tries again.
    pub(crate) fn try_rebuild_indexes(&mut self) -> Result<(), LogError> {
        match self.rebuild_malformed_indexes() {
            Err(LogError::DiskFull { .. } | LogError::Corrupt { .. }) => Ok(()),
            other => other,
        }
    }

    /// Loads the segments, and returns the files that have no matching `.log` file.
    fn load_segments(&mut self, entries: &[Entry], now: Now) -> Vec<(Offset, FileKind)> {
        let mut orphans = Vec::new();
        let mut sizes_by_segment: BTreeMap<Offset, FileSizes> = BTreeMap::new();
        for entry in entries.iter().filter(|entry| !entry.is_dir) {
            if let Some((base, kind)) = parse_file_name(&entry.name) {
                sizes_by_segment
                    .entry(base)
                    .or_default()
                    .insert(kind, entry.len);
            }
        }
        let has_log = |sizes: &&FileSizes| sizes.contains_key(&FileKind::Log);
        let count = sizes_by_segment.values().filter(has_log).count();
        self.segments.reserve_exact(count);
        for (base, lengths) in sizes_by_segment {
            let Some(size) = lengths.get(&FileKind::Log).copied() else {
                orphans.extend(lengths.keys().map(|kind| (base, *kind)));
                continue;
            };
            let length = |kind| lengths.get(&kind).copied();
            let (index, times) = (length(FileKind::OffsetIndex), length(FileKind::TimeIndex));
            let mut segment = Segment::from_file_sizes(base, size, index, times, now);
            segment.was_found_unindexed = FileKind::INDEXES.map(length) == [None; 3];
            segment.transaction_index_bytes = length(FileKind::TransactionIndex).unwrap_or(0);
            self.segments.push(segment);
        }
        orphans
    }

    /// Removes indexes that have no segment. Snapshots are kept, because they are also taken at the
    /// log end offset.
    fn remove_orphans(&mut self, orphans: &[(Offset, FileKind)]) -> Result<(), LogError> {
        for &(base, kind) in orphans {
            if kind == FileKind::TransactionIndex && (base, kind) != CONTIGUITY_FILE {
                self.note_former_aborts(base)?;
            }
        }
        self.save_former_aborts()?;
        for &(base, kind) in orphans {
            if !matches!(kind, FileKind::Snapshot | FileKind::Window)
                && (base, kind) != CONTIGUITY_FILE
            {
                self.files.remove(&file_name(base, kind))?;
            }
        }
        Ok(())
    }

    /// Opens a cleanly closed log, which ends at its recovery point. Returns `false` if the last
    /// segment contradicts the checkpoint, as after restoring a backup: the log must be recovered.
    fn open_clean(
        &mut self,
        recovery_point: Option<Offset>,
        listed: &ListComparison,
    ) -> Result<bool, LogError> {
        let Some(base) = self.segments.last().map(|last| last.base) else {
            self.log_end = self.log_start;
            self.recovery_point = self.log_end;
            return Ok(recovery_point.is_none_or(|end| end <= self.log_start));
        };
        let corrupt_end = self
            .corrupt_ranges
            .last()
            .map_or(Offset::ZERO, |range| range.offsets.end);
        let checkpointed_end = recovery_point.filter(|end| *end >= base);
        let actual_end = match checkpointed_end {
            Some(checkpointed_end) if listed.end == Some(checkpointed_end) => Ok(checkpointed_end),
            _ => {
                let end = self.find_log_end();
                // An idle log keeps no file open.
                self.release_files();
                end.map(|end| end.max(corrupt_end))
            }
        };
        self.log_end = match (actual_end, checkpointed_end) {
            (Ok(end), Some(checkpointed_end)) if end != checkpointed_end => return Ok(false),
            (Err(LogError::Inconsistent(_)), Some(_)) => return Ok(false),
            (actual_end, _) => actual_end?,
        };
        self.must_roll = corrupt_end == self.log_end && !self.corrupt_ranges.is_empty();
        self.recovery_point = self.log_end;
        Ok(true)
    }

    /// Reads the end offset of the active segment.
    fn find_log_end(&mut self) -> Result<Offset, LogError> {
        self.find_segment_end(self.segments.len().saturating_sub(1))
    }

    pub(crate) fn find_segment_end(&mut self, index: usize) -> Result<Offset, LogError> {
        self.find_end_before(index, u64::MAX, Offset::MAX)
    }

    /// Returns the end offset of the last batch before byte position `limit`. The caller guarantees
    /// that the result is at most `offset`, which is used for the index lookup.
    pub(crate) fn find_end_before(
        &mut self,
        index: usize,
        limit: u64,
        offset: Offset,
    ) -> Result<Offset, LogError> {
        let mut position = self.floor_position(index, offset)?;
        let Some(segment) = self.segments.get(index) else {
            return Ok(self.log_end);
        };
        if segment.size == 0 {
            return Ok(segment.base);
        }
        let mut scan = HeaderScan::new(self.files.open(segment.base, FileKind::Log)?, segment.size);
        let mut end = segment.base;
        while position < segment.size.min(limit) {
            if let Some(range) = self.next_corrupt_range(segment.base, position)
                && range.bytes.contains(&position)
            {
                (position, end) = (range.bytes.end, range.offsets.end);
                continue;
            }
            let header = scan
                .read_at(position, segment.base, end)?
                .map_err(|invalid| {
                    LogError::Inconsistent(format!(
                        "{} at byte {} of {}, although the log was closed cleanly: to recover it, \
                         stop the broker and delete .kafka_cleanshutdown from the log directory",
                        invalid.reason,
                        invalid.position,
                        self.segment_name(index)
                    ))
                })?;
            position += header.size_in_bytes() as u64;
            end = header.next_offset();
        }
        Ok(end)
    }

    /// Prepares the active segment for appending, and verifies that it ends at the log end offset.
    pub(crate) fn ensure_writer(&mut self) -> Result<(), LogError> {
        if self.writer.is_some() {
            return Ok(());
        }
        // Mark the log as open before checking whether the directory is closed. In a race with a
        // close, at least one side then sees the other.
        self.publish_state(LogState::Open);
        let environment = &self.files.environment;
        if environment.is_closed_for(&self.files.partition) {
            return Err(LogError::Closed);
        }
        if !self.must_roll && !self.segments.is_empty() {
            let end = self.find_log_end()?;
            if end != self.log_end {
                return Err(LogError::Inconsistent(format!(
                    "{} ends at offset {end}, but its checkpoint says {}: older files were \
                     restored. To recover the log, stop the broker and delete .kafka_cleanshutdown \
                     from the log directory",
                    self.path().display(),
                    self.log_end
                )));
            }
        }
        self.load_active_max_timestamp()?;
        if let Some(segment) = self.segments.last_mut() {
            segment
                .time_index
                .last(|| self.files.open(segment.base, FileKind::TimeIndex))?;
            if segment.first_timestamp.is_none() && segment.size > 0 {
                let file = self.files.open(segment.base, FileKind::Log)?;
                let first =
                    HeaderScan::new(file, segment.size).read_at(0, segment.base, segment.base)?;
                if let Ok(header) = first {
                    segment.first_timestamp = Some(header.max_timestamp);
                }
            }
        }
        self.writer = Some(AppendState::default());
        Ok(())
    }

    /// Rebuilds the offset index and the time index of a segment if they are missing or invalid.
    pub(crate) fn ensure_index(&mut self, index: usize) -> Result<(), LogError> {
        let config = Arc::clone(&self.config);
        let Some(segment) = self
            .segments
            .get_mut(index)
            .filter(|segment| segment.needs_index_rebuild)
        else {
            return Ok(());
        };
        let (base, size) = (segment.base, segment.size);
        let mut rebuilt = Segment::new(base, segment.created_at);
        rebuilt.transaction_index_bytes = segment.transaction_index_bytes;
        rebuilt.has_unflushed_aborts = segment.has_unflushed_aborts;
        let mut scan = HeaderScan::new(self.files.open(base, FileKind::Log)?, size);
        let mut expected = base;
        while rebuilt.size < size {
            if let Some(range) = self.next_corrupt_range(base, rebuilt.size)
                && range.bytes.contains(&rebuilt.size)
            {
                (rebuilt.size, expected) = (range.bytes.end, range.offsets.end);
                continue;
            }
            match scan.read_at(rebuilt.size, base, expected)? {
                Ok(header) => {
                    rebuilt.index_batch(&header, &config);
                    expected = header.next_offset();
                }
                // Previously unknown corruption. The batches before it stay indexed, and reading it
                // reports the error.
                Err(_) => rebuilt.size = size,
            }
        }
        rebuilt.index_max_timestamp();
        self.move_slot.note_rewrite(base, size);
        for kind in [FileKind::OffsetIndex, FileKind::TimeIndex] {
            self.files.release(base, kind);
            self.files.remove(&file_name(base, kind))?;
        }
        rebuilt.save_indexes(&self.files)?;
        if let Some(segment) = self.segments.get_mut(index) {
            rebuilt.last_append = segment.last_append;
            // The scan has not verified the checksums that it has read.
            rebuilt.first_crc = segment.first_crc;
            rebuilt.first_data = segment.first_data;
            rebuilt.checked_change = segment.checked_change.clone();
            *segment = rebuilt;
        }
        Ok(())
    }

    /// Restarts the log at its log start offset if that is above the log end offset. This happens
    /// when a crash loses the tail of the log after records were deleted, or after a restore.
    fn reset_if_start_exceeds_end(&mut self, now: Now) -> Result<(), LogError> {
        if self.log_start > self.log_end {
            let start = self.log_start;
            self.truncate_fully_and_start_at(start, now)?;
        }
        let is_empty = self.log_start == self.log_end && self.log_end > Offset::ZERO;
        if is_empty && self.segments.is_empty() {
            // A crash lost the empty segment whose file name preserved the log end offset. Recreate
            // it.
            self.roll(self.log_end, now)?;
        }
        Ok(())
    }
}
