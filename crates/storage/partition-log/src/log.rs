//! [`PartitionLog`] and the types of its API. Most of its methods are in the other modules, grouped
//! by subject.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use codec::Records;
use environment::File;
use log_state::{AbortedTransaction, LeaderEpochs, Producers};
use types::{Instant, LeaderEpoch, Now, Offset, Timestamp, TopicId, TopicPartition};

use crate::active_marker::ActiveMarker;
use crate::compaction::ClaimSlot;
use crate::compaction::former_policy::CompactionHistory;
use crate::config::LogConfig;
use crate::copy_identity::CopyIdentity;
use crate::corruption::CorruptRange;
use crate::deletion::Deletion;
use crate::directory::delete_log_directory;
use crate::directory::strays::{StrayReason, mark_stray};
use crate::environment::LogState;
use crate::error::{IoContext, LogError};
use crate::files::{LogFiles, truncate_file};
use crate::fingerprint::Fingerprint;
use crate::imported_gaps::ImportedGap;
use crate::incomplete::LostFiles;
use crate::leader_comparison::Differences;
use crate::moving::MoveSlot;
use crate::names::{FileKind, file_name};
use crate::read::PositionCache;
use crate::reservation::Reservation;
use crate::segment::Segment;
use crate::segment_list::ListVersion;
use crate::tail_copy::TailCopy;
use crate::tiering::RemoteSegmentList;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReadRequest {
    /// The fetch offset. Reading starts with the batch that contains it.
    pub from: Offset,
    /// Exclusive end: the high watermark, the last stable offset, or the log end offset.
    pub up_to: Offset,
    /// Maximum number of bytes to return. Batches are never split.
    pub bytes_max: u64,
    /// Whether to return the first batch even if it is larger than `bytes_max`.
    pub at_least_one: bool,
}

/// The whole batches that a read returned.
#[derive(Clone, Debug)]
pub struct ReadOutcome {
    /// One file range for each segment that was read.
    pub records: Records,
    /// Base offset of the first batch, which may be below the fetch offset. Equals the fetch offset
    /// if nothing was read.
    pub first_offset: Offset,
    /// The fetch offset for the next read.
    pub next_offset: Offset,
    /// Whether the read reached [`ReadRequest::up_to`].
    pub reached_end: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimestampAndOffset {
    pub timestamp: Timestamp,
    pub offset: Offset,
    /// Leader epoch of the record's batch.
    pub leader_epoch: LeaderEpoch,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RetentionOutcome {
    pub dropped_segments: usize,
    pub dropped_bytes: u64,
}

/// The segments that a flush covers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FlushScope {
    /// All segments except the active one.
    Sealed,
    All,
}

/// Files to flush together, outside the partition lock.
#[derive(Debug)]
pub struct Flush {
    /// The files, including any directories that need a flush.
    pub files: Vec<Arc<dyn File>>,
    /// The new recovery point, to be passed to [`PartitionLog::finish_flush`].
    pub up_to: Offset,
}

/// The log of one partition, opened with [`crate::LogDirectory::open_log`].
///
/// No files exist until the first append, and state is loaded lazily, so an idle log takes only a
/// few hundred bytes of memory. All methods run under the partition lock. No method waits for a
/// flush unless its documentation says so.
#[derive(Debug)]
pub struct PartitionLog {
    pub(crate) files: LogFiles,
    pub(crate) config: Arc<LogConfig>,
    pub(crate) topic_id: Option<TopicId>,
    /// Whether the partition directory exists.
    pub(crate) exists: bool,
    /// The first offset that can be read from the segments.
    pub(crate) log_start: Offset,
    /// The first offset of the log, if it is below `log_start` and only in remote storage.
    pub(crate) remote_start: Option<Offset>,
    pub(crate) log_end: Offset,
    pub(crate) recovery_point: Offset,
    /// Sorted by base offset; the last is the active segment. Empty before the first append.
    pub(crate) segments: Vec<Segment>,
    /// Whether the next append must roll a new segment.
    pub(crate) must_roll: bool,
    /// Present once the end of the active segment has been verified for appending.
    pub(crate) writer: Option<AppendState>,
    pub(crate) epochs: Option<Box<LeaderEpochs>>,
    /// Whether `epochs` has changes that are not in the leader epoch checkpoint.
    pub(crate) epochs_unsaved: bool,
    /// Whether recovery found flushed segments that contradict the segment list.
    pub(crate) has_replaced_files: bool,
    /// The leader epoch of the last batch while `epochs` is not loaded, if it is known.
    pub(crate) unloaded_last_epoch: Option<LeaderEpoch>,
    pub(crate) producers: Option<Box<Producers>>,
    /// Offsets of the producer snapshots found at startup. Cleared when a snapshot is written.
    pub(crate) startup_snapshots: Option<Box<[Offset]>>,
    /// The snapshot that local retention has last had flushed, and the truncation count by then.
    pub(crate) flushed_snapshot: (Offset, u64),
    /// Known corrupt ranges, sorted by offset.
    pub(crate) corrupt_ranges: Vec<CorruptRange>,
    /// Maps the start offset of a corrupt range to the first offset of the oldest transaction that
    /// is open at that point.
    pub(crate) open_transaction_cache: Vec<(Offset, Option<Offset>)>,
    /// Removal deadline and base offset of each deleted segment whose files still exist.
    pub(crate) segments_pending_removal: VecDeque<(Instant, Offset)>,
    /// Deletions that `take_deletions` has not returned yet.
    pub(crate) deletions: Vec<Deletion>,
    pub(crate) position_cache: PositionCache,
    pub(crate) flush_state: FlushState,
    /// Counts truncations and rebuilt transaction indexes, which invalidate earlier reads.
    pub(crate) truncation_count: u64,
    /// Counts segment replacements, truncations and repairs, which invalidate file positions.
    pub(crate) replacement_count: u64,
    /// The starts of the latest repairs, at which an interrupted scrub can resume.
    pub(crate) repair_starts: Vec<crate::ScrubPosition>,
    /// Whether segments were replaced since the directory was last flushed. A crash may restore the
    /// old ones.
    pub(crate) unflushed_swap: bool,
    /// Offset below which compaction has removed records since the log was opened.
    pub(crate) cleaned_end: Offset,
    /// The claim of the compaction that is in progress, if any.
    pub(crate) cleaner_claim: ClaimSlot,
    /// The move to another log directory that is in progress, if any.
    pub(crate) move_slot: MoveSlot,
    /// The copy of a tail that is about to be truncated, if any.
    pub(crate) tail_copy: Option<Arc<TailCopy>>,
    /// The earliest expiry time of a tombstone or transaction marker in the cleaned segments. Zero
    /// until the cleaner has read those segments.
    pub(crate) next_delete_horizon: Option<Timestamp>,
    /// Whether the log was emptied and is being copied from the leader again.
    pub(crate) is_incomplete: bool,
    /// Base offsets, in ascending order, of the old segments that are kept while the log is copied
    /// again.
    pub(crate) previous_segments: Vec<Offset>,
    /// Their total size, if the other files of the previous log are kept too.
    pub(crate) previous_log_bytes: Option<u64>,
    pub(crate) lost_files: LostFiles,
    pub(crate) own_copy: Option<CopyIdentity>,
    pub(crate) active_marker: Option<ActiveMarker>,
    /// The segment whose file still ends with a part of a failed write.
    pub(crate) torn_segment: Option<Offset>,
    /// The segments and positions at which [`Self::check_for_hole`] has found zeros.
    pub(crate) holes: Vec<(Offset, u64)>,
    pub(crate) has_older_segment: bool,
    /// Whether the log was rebuilt from remote storage since it last lost files.
    pub(crate) is_rebuilt: bool,
    /// Whether the `log-start-advanced` marker file exists.
    pub(crate) was_start_advanced: bool,
    /// The offset in the name of the `purged.OFFSET` marker file.
    pub(crate) purged_end: Option<Offset>,
    /// The offset in the `compacted.OFFSET` marker.
    pub(crate) marked_cleaned_end: Option<Offset>,
    /// Whether the `remote-records` marker file exists.
    pub(crate) has_remote_marker: bool,
    /// Whether the topic has had the `compact` policy.
    pub(crate) compaction_history: CompactionHistory,
    /// The content of the `leader-comparison` file, if it exists.
    pub(crate) differences: Option<Differences>,
    /// The content of the `remote-segments` file, once it has been read.
    pub(crate) remote_segment_list: Option<Box<RemoteSegmentList>>,
    /// The offset in the name of the `.start` marker file, or zero if there is none.
    pub(crate) marked_start: Offset,
    /// Whether the log was opened at a checkpointed offset that its own files did not confirm.
    pub(crate) has_unconfirmed_start: bool,
    /// The offsets of the corrupt ranges that a former compaction may explain.
    pub(crate) imported_gaps: Vec<ImportedGap>,
    /// The content of the `skipped-gaps` file.
    pub(crate) skipped_gaps: Vec<Range<Offset>>,
    /// The offsets of the known [placeholders](crate::placeholders).
    pub(crate) placeholders: Vec<Offset>,
    /// See [`Self::note_former_aborts`].
    pub(crate) former_aborts: Vec<AbortedTransaction>,
    pub(crate) segment_list_version: ListVersion,
    /// The listed fingerprints of lost segments, whose files may be put back.
    pub(crate) missing_fingerprints: BTreeMap<Offset, Fingerprint>,
}

/// State for appending to the active segment.
#[derive(Debug, Default)]
pub(crate) struct AppendState {
    /// Disk space preallocated beyond the end of the segment.
    pub(crate) reservation: Option<Reservation>,
    /// When an append next checks that the segment's file is still in place.
    pub(crate) next_file_check: Instant,
    /// The position of the append that made the last such check.
    pub(crate) checked_position: u64,
    /// Whether a later append has not checked the file's length.
    pub(crate) has_unchecked_writes: bool,
}

/// Tracks unflushed changes and the flush in flight.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FlushState {
    /// End offset of the flush in flight.
    pub(crate) in_flight: Option<Offset>,
    /// Append time of the oldest record that no flush covers yet.
    pub(crate) oldest_unflushed_at: Option<Instant>,
    /// Whether files were created or renamed since the partition directory was last flushed.
    pub(crate) directory_changed: bool,
    /// Whether the partition directory was created since the log directory was last flushed.
    pub(crate) parent_changed: bool,
    /// Whether the leader epoch checkpoint needs a flush.
    pub(crate) epochs_unflushed: bool,
    /// Whether `partition.metadata` needs a flush.
    pub(crate) topic_id_unflushed: bool,
    /// Log end offset at startup, lowered by truncations. Records below it may be on disk even if
    /// they are above the recovery point.
    pub(crate) startup_end_offset: Offset,
    pub(crate) held_start: Option<HeldStart>,
    /// The records below this offset may be corrupt, and must be flushed for the scrub.
    pub(crate) suspect_end: Option<Offset>,
}

/// A former log start offset that stays in the checkpoint. See
/// [`LogConfig::flushes_before_deletion`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct HeldStart {
    pub(crate) offset: Offset,
    /// The recovery point that releases it.
    pub(crate) until: Offset,
}

impl PartitionLog {
    #[must_use]
    pub fn partition(&self) -> &TopicPartition {
        &self.files.partition
    }

    /// Returns the topic ID, or `None` for a log written by a Kafka version without topic IDs.
    #[must_use]
    pub fn topic_id(&self) -> Option<TopicId> {
        self.topic_id
    }

    #[must_use]
    pub fn config(&self) -> &Arc<LogConfig> {
        &self.config
    }

    /// Replaces the configuration for all subsequent operations, even if this fails.
    pub fn set_config(&mut self, config: Arc<LogConfig>) -> Result<(), LogError> {
        let former = std::mem::replace(&mut self.config, config);
        match former.compacted {
            true => self.record_compaction(),
            false => Ok(()),
        }
    }

    /// Stores the cluster ID in the log directory if it has none. Fails if the directory belongs to
    /// another cluster.
    pub fn set_cluster_id(&self, cluster_id: &str) -> Result<(), LogError> {
        self.files.environment.set_cluster_id(cluster_id)
    }

    /// Returns the first offset of the log, which may be only in remote storage.
    #[must_use]
    pub fn log_start_offset(&self) -> Offset {
        self.remote_start.unwrap_or(self.log_start)
    }

    /// Returns the first offset that [`PartitionLog::read`] accepts.
    #[must_use]
    pub fn local_start_offset(&self) -> Offset {
        self.log_start
    }

    /// Returns the offset of the next record to be appended.
    #[must_use]
    pub fn log_end_offset(&self) -> Offset {
        self.log_end
    }

    /// Returns the offset below which all records are flushed.
    #[must_use]
    pub fn recovery_point(&self) -> Offset {
        self.recovery_point
    }

    /// Returns the recovery point. With `flush.messages=1`, replication uses it as the log end
    /// offset, because only flushed records count.
    #[must_use]
    pub fn flushed_end(&self) -> Offset {
        self.recovery_point
    }

    /// Returns the total size of all segment files, excluding indexes.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.size).sum()
    }

    #[must_use]
    pub fn segment_count(&self) -> usize {
        self.segments.len()
    }

    /// Returns the base offset of the active segment. A fetch below it never waits for more data.
    #[must_use]
    pub fn active_segment_base(&self) -> Offset {
        self.segments
            .last()
            .map_or(self.log_end, |segment| segment.base)
    }

    #[must_use]
    pub fn exists(&self) -> bool {
        self.exists
    }

    /// Returns the path of the partition directory, which may not exist yet.
    #[must_use]
    pub fn path(&self) -> PathBuf {
        self.files.directory()
    }

    /// Returns the known corrupt offset ranges in ascending order.
    #[must_use]
    pub fn corrupt_ranges(&self) -> Vec<Range<Offset>> {
        self.corrupt_ranges
            .iter()
            .map(|range| range.offsets.clone())
            .collect()
    }

    /// Returns the highest start offset that may be checkpointed, or below which segments may be
    /// deleted.
    pub(crate) fn durable_start(&self) -> Offset {
        let held = self.flush_state.held_start;
        let held = held.filter(|it| self.recovery_point < it.until.min(self.log_end));
        held.map_or(self.log_start_offset(), |it| it.offset)
    }

    /// Returns whether the log start offset awaits a flush.
    pub(crate) fn is_start_held(&self) -> bool {
        self.durable_start() < self.log_start_offset()
    }

    /// Publishes the log's offsets and state to the log directory for the next checkpoint.
    pub(crate) fn publish_state(&self, state: LogState) {
        if self.exists {
            // Checkpoint the log start offset even if it equals the first segment's base offset,
            // because a crash may restore deleted segments.
            let log_start = Some(self.durable_start()).filter(|start| *start > Offset::ZERO);
            self.files.environment.publish_log_state(
                &self.files.partition,
                self.topic_id,
                self.recovery_point,
                log_start,
                state,
            );
        }
    }

    /// Renames the directory to `-delete`, so that [`crate::DirectoryHandle::delete_due`] removes
    /// it, even after a restart. Afterwards the log is empty and has no directory.
    ///
    /// A log with records that an operator has put there becomes a stray instead, because they may
    /// belong to another topic.
    pub fn delete(&mut self, now: Now) -> Result<(), LogError> {
        if self.may_have_unknown_records() {
            return self.mark_stray(now);
        }
        let due = now.instant + self.config.file_delete_delay_ms;
        let is_emptied = |files: &LogFiles| {
            files
                .disk()
                .list(&files.directory())
                .is_ok_and(|it| it.is_empty())
        };
        if self.exists || is_emptied(&self.files) {
            let id = self.topic_id.unwrap_or(TopicId::ZERO);
            delete_log_directory(&self.files.environment, &self.files.partition, id, due)?;
        }
        self.abandon();
        Ok(())
    }

    /// Renames the directory to `-stray`. Afterwards the log is empty and has no directory.
    pub fn mark_stray(&mut self, now: Now) -> Result<(), LogError> {
        if self.exists {
            let id = self.topic_id.unwrap_or(TopicId::ZERO);
            mark_stray(
                &self.files.environment,
                &self.files.partition,
                id,
                StrayReason::Unassigned,
                now,
            )?;
        }
        self.abandon();
        Ok(())
    }

    /// Closes all files and resets the log without any I/O, as required after a disk failure.
    pub fn abandon(&mut self) {
        self.files
            .environment
            .file_cache
            .guards
            .unfreeze(&self.path());
        let files = LogFiles::new(
            Arc::clone(&self.files.environment),
            self.files.partition.clone(),
        );
        *self = Self::without_directory(files, Arc::clone(&self.config), self.topic_id);
    }

    /// Creates an empty log that has no directory.
    pub(crate) fn without_directory(
        files: LogFiles,
        config: Arc<LogConfig>,
        topic_id: Option<TopicId>,
    ) -> Self {
        Self {
            files,
            config,
            topic_id,
            exists: false,
            log_start: Offset::ZERO,
            remote_start: None,
            log_end: Offset::ZERO,
            recovery_point: Offset::ZERO,
            segments: Vec::new(),
            must_roll: false,
            writer: None,
            epochs: None,
            epochs_unsaved: false,
            has_replaced_files: false,
            unloaded_last_epoch: None,
            producers: None,
            startup_snapshots: None,
            flushed_snapshot: (Offset::NONE, 0),
            corrupt_ranges: Vec::new(),
            open_transaction_cache: Vec::new(),
            segments_pending_removal: VecDeque::new(),
            deletions: Vec::new(),
            position_cache: PositionCache::default(),
            flush_state: FlushState::default(),
            truncation_count: 0,
            replacement_count: 0,
            repair_starts: Vec::new(),
            unflushed_swap: false,
            cleaned_end: Offset::ZERO,
            cleaner_claim: ClaimSlot::default(),
            move_slot: MoveSlot::default(),
            tail_copy: None,
            next_delete_horizon: Some(Timestamp(0)),
            is_incomplete: false,
            previous_segments: Vec::new(),
            previous_log_bytes: None,
            lost_files: LostFiles::None,
            own_copy: None,
            active_marker: None,
            torn_segment: None,
            holes: Vec::new(),
            has_older_segment: false,
            is_rebuilt: false,
            was_start_advanced: false,
            purged_end: None,
            marked_cleaned_end: None,
            has_remote_marker: false,
            compaction_history: CompactionHistory::Unknown,
            differences: None,
            remote_segment_list: None,
            marked_start: Offset::ZERO,
            missing_fingerprints: BTreeMap::new(),
            has_unconfirmed_start: false,
            imported_gaps: Vec::new(),
            skipped_gaps: Vec::new(),
            placeholders: Vec::new(),
            former_aborts: Vec::new(),
            segment_list_version: ListVersion::default(),
        }
    }

    /// Truncates a segment file at `position`, where the batch with base offset `offset` starts.
    ///
    /// The truncation is flushed (blocking) in three cases:
    /// - `offset` is at or below the recovery point. Recovery may never scan the segment again, so
    ///   a crash must not restore the removed bytes.
    /// - `offset` is below the log end offset at startup. The same batches may be appended again
    ///   with another leader epoch, and the CRC would not detect a mix of both versions.
    /// - The file becomes empty. Its first batch would contradict the next active marker.
    pub(crate) fn truncate_log_file(
        &mut self,
        index: usize,
        position: u64,
        offset: Offset,
    ) -> Result<(), LogError> {
        let file = self.shorten_log_file(index, position)?;
        if offset <= self.recovery_point
            || offset < self.flush_state.startup_end_offset
            || position == 0
        {
            self.flush_state.startup_end_offset = self.flush_state.startup_end_offset.min(offset);
            file.sync_data()
                .context(|| format!("flushing {}", self.segment_name(index)))?;
        }
        Ok(())
    }

    /// Truncates a segment file at `position` without flushing it.
    pub(crate) fn shorten_log_file(
        &mut self,
        index: usize,
        position: u64,
    ) -> Result<Arc<dyn File>, LogError> {
        let base = self.segment_base(index);
        let file = self.files.open(base, FileKind::Log)?;
        truncate_file(&*file, position)
            .context(|| format!("truncating {}", self.segment_name(index)))?;
        // A flush in flight may have run before the truncation.
        self.flush_state.in_flight = self.flush_state.in_flight.map(|end| end.min(base));
        Ok(file)
    }

    pub(crate) fn release_files(&self) {
        for segment in &self.segments {
            for kind in FileKind::ALL {
                self.files.release(segment.base, kind);
            }
        }
    }

    /// Returns the index of the last segment whose base offset is at most `offset`.
    pub(crate) fn segment_index_for(&self, offset: Offset) -> Option<usize> {
        self.segments
            .partition_point(|segment| segment.base <= offset)
            .checked_sub(1)
    }

    /// Returns the segment with base offset `base`, and its index.
    pub(crate) fn segment_at(&self, base: Offset) -> Option<(usize, &Segment)> {
        let index = self
            .segments
            .binary_search_by_key(&base, |it| it.base)
            .ok()?;
        Some((index, &self.segments[index]))
    }

    /// Returns the next segment's base offset, or the log end offset for the active segment.
    pub(crate) fn segment_end(&self, index: usize) -> Offset {
        self.segments
            .get(index + 1)
            .map_or(self.log_end, |next| next.base)
    }

    pub(crate) fn segment_name(&self, index: usize) -> String {
        let base = self
            .segments
            .get(index)
            .map_or(self.log_end, |segment| segment.base);
        self.files
            .path(&file_name(base, FileKind::Log))
            .display()
            .to_string()
    }
}
