//! The append path: assigns offsets, rolls segments, writes the batches and updates derived state.

use std::io;
use std::sync::Arc;

use records::{Batch, BatchHeader, EndTransactionMarker, HEADER_LEN, TimestampType, Validated};
use types::{LeaderEpoch, Now, Offset, Timestamp};

use crate::environment::{LogState, RECOVERY_POINTS};
use crate::error::{IoContext, LogError};
use crate::log::{AppendState, PartitionLog};
use crate::names::FileKind;
use crate::segment::Segment;
use crate::state::{parse_marker, update_epochs, update_producers};

#[derive(Clone, Copy, Debug)]
pub struct LeaderBatch<'a> {
    /// The batch as received from the client.
    pub batch: &'a Batch,
    /// The timestamp and timestamp type that validation determined.
    pub validated: Validated,
}

impl<'a> LeaderBatch<'a> {
    /// Wraps a batch that the broker built itself and that needs no validation.
    #[must_use]
    pub fn trusted(batch: &'a Batch) -> Self {
        let header = batch.header();
        let validated = Validated {
            max_timestamp: header.max_timestamp,
            timestamp_type: header.timestamp_type(),
        };
        Self { batch, validated }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AppendInfo {
    pub first_offset: Offset,
    pub last_offset: Offset,
    pub max_timestamp: Timestamp,
    /// The append time, if the topic uses `LogAppendTime`.
    pub log_append_time: Option<Timestamp>,
    pub bytes: u64,
    /// Whether a new segment was rolled, so that the previous one needs a flush.
    pub rolled: bool,
}

/// A batch and the header that it will have in the log.
struct PreparedBatch<'a> {
    header: BatchHeader,
    /// The encoded header, if it replaces the received one.
    patched_header: Option<[u8; HEADER_LEN]>,
    batch: &'a Batch,
    marker: Option<EndTransactionMarker>,
    /// Whether the batch was committed before this replica received it.
    is_late_copy: bool,
}

impl<'a> PreparedBatch<'a> {
    fn new(batch: &'a Batch, patched: Option<BatchHeader>) -> Self {
        let header = patched.unwrap_or(*batch.header());
        Self {
            header,
            patched_header: patched.map(|it| it.to_bytes()),
            batch,
            marker: header.is_control().then(|| parse_marker(batch)).flatten(),
            is_late_copy: false,
        }
    }
}

impl PartitionLog {
    /// Atomically appends client batches, assigning their offsets and the leader epoch.
    ///
    /// Fails with [`LogError::InvalidBatch`] if `batches` is empty. After [`LogError::DiskFull`],
    /// nothing has been appended.
    pub fn append_as_leader(
        &mut self,
        batches: &[LeaderBatch<'_>],
        leader_epoch: LeaderEpoch,
        now: Now,
    ) -> Result<AppendInfo, LogError> {
        let mut next = self.log_end;
        let mut prepared = Vec::with_capacity(batches.len());
        for LeaderBatch { batch, validated } in batches {
            let Validated {
                max_timestamp,
                timestamp_type,
            } = *validated;
            let header =
                batch.header_with_timestamp(next, leader_epoch, timestamp_type, max_timestamp);
            next = header.next_offset();
            prepared.push(PreparedBatch::new(batch, Some(header)));
        }
        self.append(&prepared, now)
    }

    /// Atomically appends batches fetched from the leader, without modifying them. A batch may
    /// start above the log end offset, because compaction leaves gaps.
    ///
    /// Fails with [`LogError::NotContiguous`] if a batch starts below the log end offset, with
    /// [`LogError::InvalidBatch`] if the leader epoch decreases, and otherwise like
    /// [`PartitionLog::append_as_leader`].
    pub fn append_as_follower(
        &mut self,
        batches: &[Batch],
        now: Now,
    ) -> Result<AppendInfo, LogError> {
        let prepared = self.prepare_replicated(batches)?;
        self.append(&prepared, now)
    }

    /// Like [`Self::append_as_follower`], but keeps the batches that precede a failed roll or
    /// write. Their rollback could fail for the same reason, which would be a disk failure.
    /// `high_watermark` is that of the leader.
    pub fn append_by_segment(
        &mut self,
        batches: &[Batch],
        high_watermark: Offset,
        now: Now,
    ) -> Result<(), LogError> {
        if batches.is_empty() {
            return Ok(());
        }
        // Only the next batch reveals a corrupt offset or epoch, so all are validated first.
        let mut prepared = self.prepare_replicated(batches)?;
        for batch in &mut prepared {
            batch.is_late_copy = batch.header.base_offset < high_watermark;
        }
        let mut rest = prepared.as_slice();
        while !rest.is_empty() {
            let (first, later) = rest.split_at(self.count_fitting_batches(rest));
            self.append(first, now)?;
            rest = later;
        }
        Ok(())
    }

    /// Checks that `batches` continue the log, and records any gap in them.
    fn prepare_replicated<'a>(
        &mut self,
        batches: &'a [Batch],
    ) -> Result<Vec<PreparedBatch<'a>>, LogError> {
        let mut expected = self.log_end;
        let mut has_gap = false;
        let mut epoch = self
            .epochs()?
            .latest()
            .map_or(LeaderEpoch::NONE, |latest| latest.epoch);
        for batch in batches {
            let header = batch.header();
            if header.base_offset < expected {
                return Err(LogError::NotContiguous {
                    expected,
                    found: header.base_offset,
                });
            }
            if header.last_offset_delta < 0 {
                return Err(LogError::InvalidBatch(
                    "the last offset of a batch is below its first".into(),
                ));
            }
            has_gap |= header.base_offset > expected;
            expected = header.next_offset();
            // Legacy messages have no leader epoch.
            if batch.is_old_format() {
                continue;
            }
            if header.leader_epoch < epoch {
                return Err(LogError::InvalidBatch(format!(
                    "the batch at offset {} has leader epoch {}, but the one before it has epoch \
                     {epoch}",
                    header.base_offset, header.leader_epoch
                )));
            }
            epoch = header.leader_epoch;
        }
        if has_gap {
            self.mark_compacted()?;
        }
        let prepared = batches.iter().map(|it| PreparedBatch::new(it, None));
        Ok(prepared.collect())
    }

    fn append(&mut self, batches: &[PreparedBatch<'_>], now: Now) -> Result<AppendInfo, LogError> {
        let (Some(first), Some(last)) = (batches.first(), batches.last()) else {
            return Err(LogError::InvalidBatch(
                "there are no batches to append".into(),
            ));
        };
        let bytes = batches.iter();
        let bytes = bytes.map(|batch| batch.header.size_in_bytes() as u64).sum();
        if !self
            .files
            .environment
            .has_space(&self.files.partition, bytes)
        {
            let operation = format!(
                "appending to {} (only highwater.disk.reserve.bytes are free)",
                self.files.partition
            );
            return Err(LogError::DiskFull { operation });
        }
        if last.header.next_offset() == Offset::MAX {
            return Err(LogError::Inconsistent(format!(
                "{} ends at the highest possible offset {}: the file {RECOVERY_POINTS} of its log \
                 directory is corrupt. Move the partition's directory away, remove its line from \
                 that file, and restart the broker",
                self.path().display(),
                self.log_end
            )));
        }
        let newest = batches.iter().map(|batch| batch.header.max_timestamp).max();
        let uses_log_append_time = first.header.timestamp_type() == TimestampType::LogAppendTime;
        let mut appended = AppendInfo {
            first_offset: first.header.base_offset,
            last_offset: last.header.last_offset(),
            max_timestamp: newest.unwrap_or(Timestamp::NONE),
            log_append_time: uses_log_append_time.then_some(first.header.max_timestamp),
            bytes,
            rolled: false,
        };
        self.prepare_append(now)?;
        let (before, segments_before) = (self.log_end, self.segments.len());
        let mut rest = batches;
        while let Some(next) = rest.first() {
            match self.append_to_one_segment(&next.header, rest, now) {
                Ok(count) => rest = &rest[count..],
                Err(error) => return Err(self.roll_back_append(before, now, error)),
            }
        }
        self.mark_active_segment();
        if before == Offset::ZERO {
            self.list_as_recent();
        }
        appended.rolled = segments_before > 0 && self.segments.len() > segments_before;
        self.flush_state
            .oldest_unflushed_at
            .get_or_insert(now.instant);
        assert_eq!(
            self.log_end,
            appended.last_offset.next(),
            "the log ends with the last batch"
        );
        self.assert_invariants();
        Ok(appended)
    }

    /// Creates or checks the files, and loads the state that an append updates.
    fn prepare_append(&mut self, now: Now) -> Result<(), LogError> {
        if self.segments.is_empty() {
            self.protect_active_segment()?;
        }
        self.ensure_directory()?;
        self.ensure_writer()?;
        self.remove_torn_write()?;
        self.check_active_file(0, now.instant)?;
        self.complete_active_fingerprint();
        self.producers()?;
        self.epochs().map(drop)
    }

    /// Appends as many of `batches` as fit into one segment, and returns their number. Rolls a new
    /// segment first if the `first` header requires one.
    fn append_to_one_segment(
        &mut self,
        first: &BatchHeader,
        batches: &[PreparedBatch<'_>],
        now: Now,
    ) -> Result<usize, LogError> {
        self.maybe_roll(first, now)?;
        self.unmark_sealed_segment();
        let count = self.count_fitting_batches(batches);
        self.write_batches(&batches[..count], now)?;
        self.apply_appended(&batches[..count], now)?;
        Ok(count)
    }

    /// Removes the batches of an append that has failed with `error`, and returns the error for the
    /// caller. If they stay, that is a disk failure: an abort marker may lack its index entry, or a
    /// segment may be partly truncated, and only recovery corrects that.
    fn roll_back_append(&mut self, previous_end: Offset, now: Now, error: LogError) -> LogError {
        if self.log_end == previous_end || error.is_disk_failure() && !error.is_missing_file() {
            return error;
        }
        match self.truncate_failed_append(previous_end, now) {
            Ok(()) => error,
            Err(source) => LogError::storage(
                format!("rolling back an append to {}", self.files.partition),
                io::Error::other(source),
            ),
        }
    }

    /// Rolls a new segment if there is none, or if the active segment is too full or too old for
    /// the batch, or if the batch follows a skipped gap.
    fn maybe_roll(&mut self, next: &BatchHeader, now: Now) -> Result<(), LogError> {
        let is_between_records = self.log_start < self.log_end && self.log_end < next.base_offset;
        if is_between_records && self.follows_skipped_gap(next.base_offset) {
            self.log_end = next.base_offset;
            return self.roll(self.log_end, now);
        }
        let roll = match self.segments.last() {
            None => true,
            Some(_) if self.must_roll => true,
            Some(segment) => {
                !segment.has_room_for(next, 0, 0, &self.config)
                    || segment.is_due_for_roll(
                        next.max_timestamp,
                        now.wall,
                        &self.config,
                        &self.files.partition,
                    )
            }
        };
        if !roll {
            return Ok(());
        }
        // Start the new segment at the log end offset even if compaction left a gap before the
        // batch, because recovery treats a gap between segments as lost records. Start at the batch
        // only if its relative offset would otherwise overflow.
        let fits_relative_offset = next.last_offset() - self.log_end <= i64::from(i32::MAX);
        self.roll(
            if fits_relative_offset {
                self.log_end
            } else {
                next.base_offset
            },
            now,
        )
    }

    /// Returns how many batches can be appended with one write: the first, which may need a new
    /// segment, and those that fit into the active segment with it.
    fn count_fitting_batches(&self, batches: &[PreparedBatch<'_>]) -> usize {
        let Some(segment) = self.segments.last() else {
            return 1;
        };
        let mut bytes = 0;
        let mut count = 0_usize;
        for PreparedBatch { header, .. } in batches {
            if count > 0 && !segment.has_room_for(header, bytes, count as u64, &self.config) {
                break;
            }
            bytes += header.size_in_bytes() as u64;
            count += 1;
        }
        count
    }

    fn write_batches(&mut self, batches: &[PreparedBatch<'_>], now: Now) -> Result<(), LogError> {
        let index = self.segments.len().saturating_sub(1);
        let Some(segment) = self.segments.get(index) else {
            return Err(LogError::InvalidBatch(
                "there is no segment to append to".into(),
            ));
        };
        let (base, size) = (segment.base, segment.size);
        // Creating a missing file would turn its earlier batches into zeros.
        let file = match size {
            0 => self.files.create(base, FileKind::Log)?,
            _ => self.files.open(base, FileKind::Log)?,
        };
        if batches
            .iter()
            .any(|it| it.marker.is_some_and(|it| !it.committed))
        {
            // Without file descriptors, a written marker could be neither indexed nor rolled back.
            self.files.create(base, FileKind::TransactionIndex)?;
        }
        // Only a leader patches headers.
        if batches
            .first()
            .is_some_and(|it| it.patched_header.is_some())
        {
            self.check_open_file(&*file, size)?;
        } else if let Some(writer) = &mut self.writer {
            writer.has_unchecked_writes = true;
        }
        let mut parts: Vec<&[u8]> = Vec::with_capacity(2 * batches.len());
        for prepared in batches {
            let bytes: &[u8] = prepared.batch.bytes();
            match &prepared.patched_header {
                Some(header) => parts.extend([
                    header.as_slice(),
                    bytes.get(HEADER_LEN..).unwrap_or_default(),
                ]),
                None => parts.push(bytes),
            }
        }
        let bytes: usize = parts.iter().map(|part| part.len()).sum();
        self.preallocate(&*file, size + bytes as u64);
        if let Err(error) = file.write_all_at(&parts, size) {
            let error = LogError::storage(format!("writing {}", self.segment_name(index)), error);
            if matches!(error, LogError::DiskFull { .. }) {
                self.files.environment.record_rejected_append(bytes as u64);
            }
            if !error.is_disk_failure() {
                self.torn_segment = Some(base);
                self.remove_torn_write()?;
            }
            return Err(error);
        }
        self.check_active_file(bytes as u64, now.instant)
    }

    /// Removes what a failed write has left, so that it cannot be mistaken for a batch. On a full
    /// copy-on-write file system, even that can fail.
    pub(crate) fn remove_torn_write(&mut self) -> Result<(), LogError> {
        if let Some((index, segment)) = self.torn_segment.and_then(|it| self.segment_at(it)) {
            let (base, size) = (segment.base, segment.size);
            self.protect_directory()?;
            self.move_slot.note_rewrite(base, size);
            self.shorten_log_file(index, size)?;
            self.check_for_hole();
            self.writer = Some(AppendState::default());
        }
        self.torn_segment = None;
        Ok(())
    }

    /// Updates the indexes, leader epochs and producer state for batches that were just written.
    fn apply_appended(&mut self, batches: &[PreparedBatch<'_>], now: Now) -> Result<(), LogError> {
        let config = Arc::clone(&self.config);
        for prepared in batches {
            let header = &prepared.header;
            let Some(segment) = self.segments.last_mut() else {
                continue;
            };
            let position = segment.size;
            segment.index_batch(header, &config);
            segment.last_append = now;
            let (base, size) = (segment.base, segment.size);
            self.position_cache
                .insert(header.base_offset, base, position);
            self.log_end = header.next_offset();
            self.position_cache.insert(self.log_end, base, size);
            if header.leader_epoch >= LeaderEpoch(0)
                && let Some(epochs) = &mut self.epochs
                && update_epochs(epochs, header)
            {
                self.epochs_unsaved = true;
            }
            if header.has_producer()
                && let Some(producers) = &mut self.producers
            {
                let aborted = update_producers(producers, header, prepared.marker);
                if prepared.is_late_copy {
                    producers.mark_loaded(header.producer_id);
                }
                if let Some(aborted) = aborted {
                    self.append_aborted_transaction(&aborted)?;
                }
            }
        }
        if let Some(segment) = self.segments.last_mut()
            && segment.has_many_unsaved_entries()
        {
            // On failure the entries stay in memory. The next write detects a failed disk.
            let _ = segment.save_indexes(&self.files);
        }
        Ok(())
    }

    /// Seals the active segment and starts a new one at `base`.
    pub(crate) fn roll(&mut self, base: Offset, now: Now) -> Result<(), LogError> {
        self.ensure_directory()?;
        self.protect_directory()?;
        self.seal()?;
        if !self.segments.is_empty() {
            self.write_snapshot()?;
        }
        let base = base.max(self.log_end);
        if let Some(last) = self.segments.last()
            && last.size == 0
            && (last.base == base || !self.must_roll)
        {
            // Replace an empty active segment instead of keeping it.
            let empty = last.base;
            self.segments.pop();
            self.remove_segment(empty)?;
        }
        self.ensure_contiguous_start()?;
        let file = self.files.create(base, FileKind::Log)?;
        if file.len().context(|| "reading a segment".into())? > 0 {
            self.files.release(base, FileKind::Log);
            return Err(self.freeze());
        }
        if self.segments.is_empty() {
            // Most of a broker's logs may never have a second segment.
            self.segments.reserve_exact(1);
            if base > Offset::ZERO {
                self.list_as_recent();
            }
        }
        self.segments.push(Segment::new(base, now));
        self.writer = Some(AppendState::default());
        self.must_roll = false;
        self.flush_state.directory_changed = true;
        self.publish_state(LogState::Open);
        Ok(())
    }

    /// Seals the active segment: indexes its largest timestamp, writes its indexes and releases
    /// unused preallocated space.
    pub(crate) fn seal(&mut self) -> Result<(), LogError> {
        self.check_for_hole();
        let Some(segment) = self.segments.last_mut() else {
            return Ok(());
        };
        segment.index_max_timestamp();
        match segment.save_indexes(&self.files) {
            // The entries stay in memory until a later flush can write them.
            Err(LogError::DiskFull { .. } | LogError::TooManyOpenFiles { .. }) => {}
            other => other?,
        }
        self.release_reserved()
    }
}
