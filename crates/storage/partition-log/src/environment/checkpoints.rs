//! The checkpoints of recovery points, log start offsets and high watermarks.
//!
//! Logs publish their offsets in memory, which never waits for the disk. A write uses the offsets
//! that are current when it starts, so a delayed write cannot undo a truncation.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use fail_stop::Mutex;
use types::{Offset, TopicId, TopicPartition};

use super::DirectoryState;
use super::checkpoint_file::{CheckpointFile, Offsets};
use crate::error::{IoContext, LogError};
use crate::files::allow_missing;

pub(crate) const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
pub(crate) const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
pub(crate) const LOG_STARTS: &str = "log-start-offset-checkpoint";
pub(crate) const CLEANER_OFFSETS: &str = "cleaner-offset-checkpoint";

/// The current offsets of all logs in a directory, and their checkpoint files.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    /// This lock is never held during I/O or while taking another lock.
    logs: Mutex<BTreeMap<TopicPartition, LogOffsets>>,
    recovery_points: CheckpointFile,
    log_starts: CheckpointFile,
    high_watermarks: CheckpointFile,
    /// Counts the changes of the topic IDs in `logs`.
    topic_id_version: AtomicU64,
    /// The version in the file. This lock is held while the file is written, and is taken first.
    pub(crate) written_topic_ids: Mutex<u64>,
    /// Partition directories to flush before log start offsets are written. No other lock is taken
    /// while this one is held.
    unflushed_directories: Mutex<BTreeSet<PathBuf>>,
    /// Set when the directory is released, which cancels periodic writes.
    is_cancelled: AtomicBool,
    /// Whether the last periodic write failed because the disk was full.
    is_disk_full: AtomicBool,
}

/// The latest published offsets and state of one log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LogOffsets {
    /// `None` if the log was deleted.
    pub(crate) recovery_point: Option<Offset>,
    /// The log start offset, unless it is zero.
    pub(crate) log_start: Option<Offset>,
    /// `None` until the replica records it in this run.
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) state: LogState,
    pub(crate) topic_id: Option<TopicId>,
}

/// Whether a log is open. An open log prevents a clean shutdown.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum LogState {
    /// The log has not been opened in this run. It counts as cleanly closed only if the previous
    /// shutdown was clean.
    #[default]
    Unopened,
    /// Open, and may have unflushed records.
    Open,
    /// Closed, with everything flushed.
    Closed,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum CheckpointKind {
    HighWatermarks,
    RecoveryPoints,
    LogStarts,
}

impl CheckpointKind {
    const ALL: [Self; 3] = [Self::HighWatermarks, Self::RecoveryPoints, Self::LogStarts];

    fn offset(self, offsets: &LogOffsets) -> Option<Offset> {
        match self {
            Self::HighWatermarks => offsets.high_watermark,
            Self::RecoveryPoints => offsets.recovery_point,
            Self::LogStarts => offsets.recovery_point.and(offsets.log_start),
        }
    }
}

impl Checkpoints {
    pub(crate) fn new(
        recovery_points: Vec<(TopicPartition, Offset)>,
        log_starts: Vec<(TopicPartition, Offset)>,
        high_watermarks: Vec<(TopicPartition, Offset)>,
    ) -> Self {
        let unopened = |(partition, offset): &(TopicPartition, Offset)| {
            let offsets = LogOffsets {
                recovery_point: Some(*offset),
                ..LogOffsets::default()
            };
            (partition.clone(), offsets)
        };
        let mut logs: BTreeMap<_, _> = recovery_points.iter().map(unopened).collect();
        for (partition, offset) in &log_starts {
            logs.entry(partition.clone()).or_default().log_start = Some(*offset);
        }
        Self {
            logs: Mutex::new(logs),
            recovery_points: CheckpointFile::new(RECOVERY_POINTS, recovery_points),
            log_starts: CheckpointFile::new(LOG_STARTS, log_starts),
            high_watermarks: CheckpointFile::new(HIGH_WATERMARKS, high_watermarks),
            topic_id_version: AtomicU64::new(0),
            written_topic_ids: Mutex::default(),
            unflushed_directories: Mutex::default(),
            is_cancelled: AtomicBool::new(false),
            is_disk_full: AtomicBool::new(false),
        }
    }

    fn file(&self, kind: CheckpointKind) -> &CheckpointFile {
        match kind {
            CheckpointKind::HighWatermarks => &self.high_watermarks,
            CheckpointKind::RecoveryPoints => &self.recovery_points,
            CheckpointKind::LogStarts => &self.log_starts,
        }
    }

    /// Returns the next content of a file. Logs that are not open yet keep their `stored` entry.
    fn current_offsets(&self, kind: CheckpointKind, stored: &Offsets) -> Offsets {
        let entry = |(partition, known): (&TopicPartition, &LogOffsets)| {
            let is_unopened = known.state == LogState::Unopened && known.recovery_point.is_some();
            let offset = match kind {
                CheckpointKind::HighWatermarks if is_unopened => stored.get(partition).copied(),
                // A log that was reset before its first checkpoint has no recovery point yet.
                CheckpointKind::LogStarts if known.state == LogState::Unopened => known.log_start,
                _ => kind.offset(known),
            };
            Some((partition.clone(), offset?))
        };
        self.logs.lock().iter().filter_map(entry).collect()
    }

    /// Updates the offsets of a log. Returns `false` if the log is unknown.
    pub(crate) fn update_offsets(
        &self,
        partition: &TopicPartition,
        change: impl FnOnce(&mut LogOffsets),
    ) -> bool {
        self.logs.lock().get_mut(partition).map(change).is_some()
    }

    /// Returns the version and the lines of the topic IDs, unless they are those of `written`.
    pub(crate) fn topic_ids_after(&self, written: u64) -> Option<(u64, String)> {
        let logs = self.logs.lock();
        let version = self.topic_id_version.load(Ordering::Relaxed);
        let lines = logs.iter().filter_map(|(name, it)| {
            Some(format!(
                "{} {} {}\n",
                name.topic, name.partition, it.topic_id?
            ))
        });
        (version > written).then(|| (version, lines.collect()))
    }

    /// Prevents all periodic writes that have not begun.
    pub(crate) fn cancel_periodic_writes(&self) {
        self.is_cancelled.store(true, Ordering::SeqCst);
    }

    /// Cancels periodic writes, and blocks until the one in flight has ended.
    pub(crate) fn end_periodic_writes(&self) {
        self.cancel_periodic_writes();
        drop(self.written_topic_ids.lock());
        for kind in CheckpointKind::ALL {
            self.file(kind).wait_for_writer();
        }
    }
}

impl DirectoryState {
    /// Returns the published offsets of a log, which initially come from the checkpoint files.
    pub(crate) fn log_offsets(&self, partition: &TopicPartition) -> LogOffsets {
        let logs = self.checkpoints.logs.lock();
        logs.get(partition).copied().unwrap_or_default()
    }

    /// Publishes the offsets of a log for the next checkpoint.
    pub(crate) fn publish_log_state(
        &self,
        partition: &TopicPartition,
        topic_id: Option<TopicId>,
        recovery_point: Offset,
        log_start: Option<Offset>,
        state: LogState,
    ) {
        let mut logs = self.checkpoints.logs.lock();
        let entry = match logs.get_mut(partition) {
            Some(entry) => entry,
            None => logs.entry(partition.clone()).or_default(),
        };
        entry.recovery_point = Some(recovery_point);
        entry.log_start = log_start;
        entry.state = state;
        if std::mem::replace(&mut entry.topic_id, topic_id) != topic_id {
            self.checkpoints
                .topic_id_version
                .fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Records the high watermark of a log for the next checkpoint.
    pub(crate) fn record_high_watermark(&self, partition: &TopicPartition, offset: Offset) {
        self.checkpoints
            .update_offsets(partition, |offsets| offsets.high_watermark = Some(offset));
    }

    /// Returns the high watermark in the checkpoint file.
    pub(crate) fn high_watermark(&self, partition: &TopicPartition) -> Option<Offset> {
        self.checkpoints.high_watermarks.get(partition)
    }

    /// Durably lowers the recovery point before a log is truncated to `offset`. Otherwise a crash
    /// after the truncation would look like the loss of flushed records.
    pub(crate) fn lower_recovery_point(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), LogError> {
        self.checkpoints.update_offsets(partition, |offsets| {
            offsets.recovery_point = offsets.recovery_point.min(Some(offset));
        });
        self.write_unless_guaranteed(CheckpointKind::RecoveryPoints, partition, |it| {
            it <= Some(offset)
        })
    }

    /// Durably sets the log start offset before a log is emptied. With a lower value in the
    /// checkpoint, a crash could move the log end offset back to that value. With a higher one, a
    /// restart would hide newly appended records.
    pub(crate) fn set_log_start(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), LogError> {
        let start = Some(offset).filter(|start| *start > Offset::ZERO);
        let checkpoints = &self.checkpoints;
        if !checkpoints.update_offsets(partition, |offsets| offsets.log_start = start) {
            return Ok(());
        }
        self.write_unless_guaranteed(CheckpointKind::LogStarts, partition, |it| it == start)
    }

    /// Returns whether a log would start at or above `offset` after a crash.
    pub(crate) fn is_log_start_checkpointed(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> bool {
        let log_starts = &self.checkpoints.log_starts;
        log_starts.guarantees(partition, |it| it >= Some(offset))
    }

    pub(crate) fn is_too_full_for_checkpoints(&self) -> bool {
        self.checkpoints.is_disk_full.load(Ordering::SeqCst)
    }

    /// Durably sets the high watermark of a log that is about to be opened.
    pub(crate) fn restore_high_watermark(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), LogError> {
        (self.checkpoints.high_watermarks).update(self, partition, |_| Some(offset))
    }

    /// Durably lowers the high watermark before a log is truncated to `offset`. Otherwise the
    /// records that replace the truncated ones would count as committed after a crash.
    pub(crate) fn lower_high_watermark(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), LogError> {
        let lower = |high_watermark: Option<Offset>| high_watermark.min(Some(offset));
        let checkpoints = &self.checkpoints;
        checkpoints.update_offsets(partition, |offsets| {
            offsets.high_watermark = lower(offsets.high_watermark);
        });
        checkpoints.high_watermarks.update(self, partition, lower)
    }

    /// Ensures that the checkpointed recovery point is at least `offset`, which must have been
    /// published.
    pub(crate) fn write_recovery_point(
        &self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), LogError> {
        if self.log_offsets(partition).recovery_point.is_none() {
            return Ok(());
        }
        self.write_unless_guaranteed(CheckpointKind::RecoveryPoints, partition, |it| {
            it >= Some(offset)
        })
    }

    /// Lowers all high watermarks to the recovery points after a machine crash. The records above
    /// the recovery point may be lost, and other replicas may have truncated them. A log that does
    /// not exist keeps its entry, as evidence of the loss.
    pub(crate) fn cap_high_watermarks_at_recovery_points(
        &self,
        exists: impl Fn(&TopicPartition) -> bool,
    ) -> Result<(), LogError> {
        let high_watermarks = &self.checkpoints.high_watermarks;
        let flushed = |partition: &_| match exists(partition) {
            true => self
                .log_offsets(partition)
                .recovery_point
                .unwrap_or(Offset::ZERO),
            false => Offset::MAX,
        };
        if high_watermarks.lower_in_memory(flushed) {
            high_watermarks.replace(self, |lowered| Some(lowered.clone()))?;
        }
        Ok(())
    }

    /// Forgets a deleted log. Its entries may stay in the files, because
    /// [`Self::forget_checkpoints`] runs before a log of the same name is created.
    pub(crate) fn forget_log(&self, partition: &TopicPartition) {
        let checkpoints = &self.checkpoints;
        checkpoints.update_offsets(partition, |offsets| {
            (offsets.recovery_point, offsets.high_watermark) = (None, None);
            offsets.state = LogState::Closed;
        });
        let is_absent = |file: &CheckpointFile| file.guarantees(partition, |it| it.is_none());
        if is_absent(&checkpoints.recovery_points) && is_absent(&checkpoints.log_starts) {
            checkpoints.logs.lock().remove(partition);
        }
    }

    /// Forgets the matching logs that were never opened. The next checkpoint omits them.
    pub(crate) fn forget_unopened_logs(
        &self,
        matches: impl Fn(&TopicPartition) -> bool,
    ) -> Result<(), LogError> {
        let is_forgotten =
            |name: &_, it: &mut LogOffsets| it.state == LogState::Unopened && matches(name);
        let forgotten =
            BTreeMap::from_iter(self.checkpoints.logs.lock().extract_if(.., is_forgotten));
        self.cleaner_offsets.replace(self, |stored| {
            let mut kept = stored.clone();
            kept.retain(|name, _| !forgotten.contains_key(name));
            (kept.len() < stored.len()).then_some(kept)
        })
    }

    /// Makes the next open recover a forgotten log, which was neither flushed nor closed.
    pub(crate) fn require_recovery(
        &self,
        partition: &TopicPartition,
        start: Option<Offset>,
        from: Offset,
    ) {
        let mut logs = self.checkpoints.logs.lock();
        let offsets = logs.entry(partition.clone()).or_default();
        (offsets.recovery_point, offsets.state) = (Some(from), LogState::Unopened);
        offsets.log_start = start;
    }

    /// Durably removes a partition from all checkpoints, so that a new log of that name does not
    /// inherit its entries.
    pub(crate) fn forget_checkpoints(&self, partition: &TopicPartition) -> Result<(), LogError> {
        let checkpoints = &self.checkpoints;
        checkpoints.update_offsets(partition, |offsets| {
            (
                offsets.recovery_point,
                offsets.log_start,
                offsets.high_watermark,
            ) = (None, None, None);
        });
        self.write_unless_guaranteed(CheckpointKind::RecoveryPoints, partition, |it| it.is_none())?;
        self.write_unless_guaranteed(CheckpointKind::LogStarts, partition, |it| it.is_none())?;
        checkpoints.logs.lock().remove(partition);
        let high_watermarks = &checkpoints.high_watermarks;
        high_watermarks.update(self, partition, |_| None)?;
        self.remove_cleaner_offset(partition)
    }

    /// Publishes the offsets of a log that is moving here, and returns those published before.
    pub(crate) fn publish_moving_log(
        &self,
        partition: &TopicPartition,
        offsets: LogOffsets,
    ) -> LogOffsets {
        // The log is not open here until the switch.
        let state = LogState::Closed;
        let offsets = LogOffsets {
            state,
            topic_id: None,
            ..offsets
        };
        let earlier = self
            .checkpoints
            .logs
            .lock()
            .insert(partition.clone(), offsets);
        earlier.unwrap_or_default()
    }

    /// Durably checkpoints the offsets of a log that is moving here. As after any periodic
    /// checkpoint, the recovery point and the high watermark may lag: a file is not rewritten if
    /// its entry is between the previously published value and the current one.
    pub(crate) fn checkpoint_moving_log(
        &self,
        partition: &TopicPartition,
        offsets: LogOffsets,
    ) -> Result<(), LogError> {
        let earlier = self.publish_moving_log(partition, offsets);
        for kind in CheckpointKind::ALL {
            let current = kind.offset(&offsets);
            let lowest = match kind {
                CheckpointKind::LogStarts => current,
                _ => kind.offset(&earlier).or(current),
            };
            let is_valid = |stored: &Offset| (lowest..=current).contains(&Some(*stored));
            let file = self.checkpoints.file(kind);
            file.update(self, partition, |stored| {
                stored.filter(is_valid).or(current)
            })?;
        }
        Ok(())
    }

    pub(crate) fn write_checkpoints(&self) -> Result<(), LogError> {
        self.write_current(CheckpointKind::RecoveryPoints)?;
        self.write_current(CheckpointKind::LogStarts)?;
        self.write_topic_ids()
    }

    pub(crate) fn write_high_watermarks(&self) -> Result<(), LogError> {
        self.write_current(CheckpointKind::HighWatermarks)
    }

    /// Writes all checkpoints, the canary and the history stamp. Skips the remaining ones if the
    /// directory is released meanwhile.
    pub(crate) fn write_periodic_checkpoints(&self) -> Result<(), LogError> {
        let checkpoints = &self.checkpoints;
        if !checkpoints.is_cancelled.load(Ordering::SeqCst) {
            self.write_topic_ids()?;
        }
        let written = CheckpointKind::ALL.into_iter().try_for_each(|kind| {
            self.flush_prerequisites(kind)?;
            checkpoints.file(kind).replace(self, |stored| {
                let is_cancelled = checkpoints.is_cancelled.load(Ordering::SeqCst);
                (!is_cancelled).then(|| checkpoints.current_offsets(kind, stored))
            })
        });
        let is_disk_full = matches!(written, Err(LogError::DiskFull { .. }));
        checkpoints
            .is_disk_full
            .store(is_disk_full, Ordering::SeqCst);
        written?;
        if checkpoints.is_cancelled.load(Ordering::SeqCst) {
            return Ok(());
        }
        self.write_removed_replicas()?;
        self.trim_recent_logs()?;
        self.write_stamp()
    }

    /// Makes the next checkpoint of log start offsets flush a partition directory first.
    pub(crate) fn flush_before_log_starts(&self, directory: PathBuf) {
        self.checkpoints
            .unflushed_directories
            .lock()
            .insert(directory);
    }

    fn flush_prerequisites(&self, kind: CheckpointKind) -> Result<(), LogError> {
        if kind != CheckpointKind::LogStarts {
            return Ok(());
        }
        let unflushed = self.checkpoints.unflushed_directories.lock().clone();
        for directory in unflushed {
            // The log may have been deleted since.
            allow_missing(self.file_cache.disk().sync_dir(&directory))
                .context(|| format!("flushing {}", directory.display()))?;
            self.checkpoints
                .unflushed_directories
                .lock()
                .remove(&directory);
        }
        Ok(())
    }

    fn write_current(&self, kind: CheckpointKind) -> Result<(), LogError> {
        self.flush_prerequisites(kind)?;
        let file = self.checkpoints.file(kind);
        file.replace(self, |stored| {
            Some(self.checkpoints.current_offsets(kind, stored))
        })
    }

    /// Writes a checkpoint file, unless the entry for `partition` already satisfies `condition`
    /// both on disk and in any write in flight.
    fn write_unless_guaranteed(
        &self,
        kind: CheckpointKind,
        partition: &TopicPartition,
        condition: impl Fn(Option<Offset>) -> bool,
    ) -> Result<(), LogError> {
        if self.checkpoints.file(kind).guarantees(partition, condition) {
            return Ok(());
        }
        self.write_current(kind)
    }

    /// Returns whether any log other than the metadata log is still open.
    pub(crate) fn has_open_logs(&self) -> bool {
        let metadata_partition = self.metadata_partition.lock().clone();
        let logs = self.checkpoints.logs.lock();
        let mut others = logs
            .iter()
            .filter(|(partition, _)| metadata_partition.as_ref() != Some(partition));
        others.any(|(_, entry)| entry.state == LogState::Open)
    }

    pub(crate) fn is_opened(&self, partition: &TopicPartition) -> bool {
        self.log_offsets(partition).state != LogState::Unopened
    }
}
