//! Opens and closes partitions, and runs their periodic tasks: retention, flushes and ISR checks.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::PartitionRegistration;
use partition_log::{LogDirectory, LogError, PartitionLog, Recovery, SegmentRemoval};
use replica_core::{Replica, ReplicaOffsets, Role};
use types::{Now, Offset, PartitionIndex, TopicId, TopicPartition};

use super::transactions::log_open_transactions;
use super::{HostedPartition, PartitionSettings, PartitionState};
use crate::Replicas;
use crate::disks::directories::HostingError;
use crate::fetcher::move_throttle::is_isr_lagging;
use crate::locked;
use crate::monitoring::events::Explanations;
use crate::runtime::context::{Context, Effects};
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::shared::ImageView;
use crate::runtime::sync::MutexGuard;

/// Interval for checking `flush.ms` if `log.flush.scheduler.interval.ms` is not set.
const FLUSH_INTERVAL: Duration = Duration::from_millis(500);
/// Lower bound for that interval, because each check visits every partition.
const FLUSH_INTERVAL_MIN: Duration = Duration::from_millis(10);
const ISR_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Minimum number of logs for which shutdown flushes whole volumes instead of individual files. A
/// volume flush also includes other processes' writes.
const VOLUME_FLUSH_THRESHOLD: usize = 100;
/// Maximum delay before retention runs again after it has skipped a partition that was locked by a
/// slow disk operation.
const RETENTION_RETRY_DELAY: Duration = Duration::from_secs(10);
/// Delay before the first check for hanging transactions.
const OPEN_TRANSACTIONS_DELAY: Duration = Duration::from_secs(10);

impl Replicas {
    /// Opens a partition's log and adds the partition to the table.
    pub(crate) fn host_partition(
        &self,
        now: Now,
        settings: PartitionSettings,
        topic_id: TopicId,
        name: TopicPartition,
        registration: &PartitionRegistration,
    ) -> Result<Arc<HostedPartition>, HostingError> {
        let assigned = registration.directory(self.shared.id);
        let moved = self.resolve_interrupted_move(now.wall, topic_id, &name, assigned)?;
        let index = match &moved {
            Some(moved) => moved.directory,
            None => self.select_directory(now.wall, topic_id, &name, registration)?,
        };
        let failed = |error| HostingError::Log(index, error);
        let directories = self.directories.lock();
        let Some(Some(directory)) = directories.get(index) else {
            let reason = format!("the log directory of {name} is closed");
            return Err(failed(LogError::Inconsistent(reason)));
        };
        let (mut log, recovery) = directory
            .open_log(&name, Some(topic_id), settings.log.clone(), now)
            .map_err(failed)?;
        if moved.is_some_and(|moved| moved.may_lack_records) {
            log.record_lost_files().map_err(failed)?;
        }
        log_recovery(&name, &recovery);
        // A crash can bring back truncated records in the unflushed tail, so cap the high watermark
        // at the flushed offset. The leader will supply the current value.
        let trusted_end = recovery.flushed_end.unwrap_or(Offset(i64::MAX));
        let high_watermark = directory.checkpointed_high_watermark(&name);
        drop(directories);
        if log.size_bytes() == 0 || log.has_lost_files() || !recovery.corrupt_ranges.is_empty() {
            self.keep_partial_copies(now.wall, topic_id, &name)?;
        }
        let offsets = ReplicaOffsets {
            log_start: log.log_start_offset(),
            high_watermark: high_watermark.unwrap_or(Offset::ZERO).min(trusted_end),
            log_end: log.log_end_offset(),
            flushed_end: log.flushed_end().max(log.log_start_offset()),
        };
        let replica = Replica::new(self.shared.id, offsets, settings.replica);
        log.record_high_watermark(replica.offsets().high_watermark);
        let serial = self.partitions.next_serial();
        let producers = log.producers_mut().map_err(failed)?;
        producers.on_log_start(offsets.log_start);
        producers.on_high_watermark(offsets.high_watermark);
        log_open_transactions(&name, producers);
        let hosted = HostedPartition::new(topic_id, name, index, serial, replica, log, settings);
        self.partitions.insert(hosted.clone());
        Ok(hosted)
    }

    /// Registers the partitions that have no log yet with their directories in one batch, so that
    /// creating the logs does not need a flush for each.
    pub fn register_new_logs(&self, partitions: impl Iterator<Item = (TopicId, PartitionIndex)>) {
        let mut new: BTreeMap<usize, Vec<_>> = BTreeMap::new();
        for (topic_id, index) in partitions {
            let hosted = self.partitions.get(topic_id, index);
            if let Some(hosted) = hosted.filter(|hosted| !hosted.lock().log.exists()) {
                let logs = new.entry(hosted.directory()).or_default();
                logs.push((hosted.name.clone(), topic_id));
            }
        }
        for (directory_index, logs) in new {
            let Some(directory) = self.online_directory(directory_index) else {
                continue;
            };
            if let Err(error) = directory.register_new_logs(&logs) {
                tracing::debug!(%error,
                    "cannot register new logs in one batch: creating them individually");
            }
        }
    }

    /// Schedules the first run of each periodic task.
    pub fn schedule_periodic_tasks(&self, cx: &mut Context<'_>) {
        self.begin_scrubbing(cx);
        self.start_log_cleaner(cx);
        self.sample_free_space(cx);
        let checkpoint = self
            .shared
            .config
            .replica
            .high_watermark_checkpoint_interval;
        for (task, interval) in [
            (Task::Retention, self.shared.config.log.initial_task_delay),
            (Task::Flush, self.flush_interval()),
            (Task::Checkpoint, checkpoint),
            (Task::Lag, ISR_CHECK_INTERVAL),
            (Task::Transactions, OPEN_TRANSACTIONS_DELAY),
        ] {
            self.shared.deadlines.schedule(
                cx.now.instant + interval,
                TimerEvent::Task(task),
                cx.out,
            );
        }
    }

    fn retention_interval(&self) -> Duration {
        self.shared.config.log.retention_check_interval
    }

    fn flush_interval(&self) -> Duration {
        let set = self.shared.config.log.flush_scheduler_interval;
        set.map_or(FLUSH_INTERVAL, |set| set.max(FLUSH_INTERVAL_MIN))
    }

    /// Applies retention to all partitions, and removes deleted segments, stray directories and
    /// deleted logs that are due.
    pub fn enforce_retention(&self, cx: &mut Context<'_>) {
        let expiration_ms = self
            .shared
            .live_config(&self.shared.image.load())
            .log
            .producer_id_expiration_ms;
        let mut next_removal = None;
        for hosted in self.partitions.all() {
            let result = hosted.run_maintenance(cx.now, expiration_ms, &mut cx.effects);
            match result {
                Ok(next) => next_removal = [next_removal, next].into_iter().flatten().min(),
                Err(error) => {
                    if !cx.effects.note_disk_failure(&hosted, &error) {
                        tracing::warn!(partition = %hosted.name, %error,
                            "cannot delete old segments of a partition");
                    }
                }
            }
        }
        for directory in self.directories.lock().iter().flatten() {
            let retention_ms = self.shared.config.log.stray_retention_ms;
            match directory.delete_strays(cx.now.wall, retention_ms) {
                Ok(0) => {}
                Ok(strays) => {
                    tracing::info!(path = %directory.path().display(), strays,
                        "deleted stray partition directories")
                }
                Err(error) => tracing::warn!(%error, "cannot delete stray partition directories"),
            }
        }
        // A previous run of the broker may have left deleted logs behind.
        self.remove_deleted_logs(cx.now);
        let regular = cx.now.instant + self.retention_interval();
        // Wait at least `FLUSH_INTERVAL`, but never longer than the retention check interval.
        let next = next_removal.map_or(regular, |at| {
            at.max(cx.now.instant + FLUSH_INTERVAL).min(regular)
        });
        self.shared
            .deadlines
            .schedule(next, TimerEvent::Task(Task::Retention), cx.out);
    }

    /// Removes the directories of deleted partitions once `file.delete.delay.ms` has passed.
    pub fn remove_deleted_logs(&self, now: Now) {
        for (_, directory) in self.online_directories() {
            if let Err(error) = directory.delete_due(now.instant) {
                tracing::warn!(%error, "cannot remove the files of deleted partitions");
            }
        }
    }

    /// Starts the flushes that are due according to `flush.ms`.
    pub fn on_flush_timer(&self, cx: &mut Context<'_>) {
        for hosted in self.partitions.all() {
            hosted.flush_if_due(cx.now, &mut cx.effects);
        }
        self.shared.deadlines.schedule(
            cx.now.instant + self.flush_interval(),
            TimerEvent::Task(Task::Flush),
            cx.out,
        );
    }

    /// Proposes removing lagging followers from ISRs, or adding followers that have caught up.
    /// Slows down reassignments while in-sync followers fall behind.
    pub fn check_isrs(&self, cx: &mut Context<'_>) {
        let image = self.shared.image.load();
        let mut is_any_isr_lagging = false;
        let mut explanations = Explanations::default();
        for hosted in self.partitions.all() {
            if !hosted.has_lagging_followers() {
                continue;
            }
            let name = &hosted.name;
            hosted.change_unless_stalled(cx.now, &mut cx.effects, |hosted| {
                is_any_isr_lagging |= is_isr_lagging(&hosted.replica, cx.now.instant);
                let shrunk = hosted.replica.decide_shrink(cx.now.instant);
                match shrunk.proposal {
                    Some(_) => {
                        explanations.add_shrink(name, &hosted.replica, cx.now.instant);
                        ((), shrunk)
                    }
                    None => {
                        let view = ImageView(&image);
                        ((), hosted.replica.decide_join(cx.now.instant, &view))
                    }
                }
            });
        }
        self.record_explanations(cx.now, explanations);
        self.throttles.moves.adapt_rate(is_any_isr_lagging);
        self.shared.deadlines.schedule(
            cx.now.instant + ISR_CHECK_INTERVAL,
            TimerEvent::Task(Task::Lag),
            cx.out,
        );
    }

    /// Proposes adding caught-up followers to ISRs.
    pub(crate) fn expand_isrs(&self, cx: &mut Context<'_>) {
        let image = self.shared.image.load();
        for hosted in self.partitions.all() {
            if !hosted.has_lagging_followers() {
                continue;
            }
            hosted.change_unless_stalled(cx.now, &mut cx.effects, |hosted| {
                let view = ImageView(&image);
                ((), hosted.replica.decide_join(cx.now.instant, &view))
            });
        }
    }

    /// Stores the current broker epoch, which the broker reports after its next start.
    pub fn write_broker_epoch(&self, epoch: types::BrokerEpoch) {
        for directory in self.directories.lock().iter().flatten() {
            if let Err(error) = directory.set_broker_epoch(epoch) {
                tracing::warn!(%error,
                    "cannot save the broker epoch: the next restart counts as unclean");
            }
        }
    }

    /// Stores the highest known controller epoch, so that older controllers are rejected after a
    /// restart.
    pub fn write_controller_epoch(&self, epoch: types::ControllerEpoch) {
        // Holding the lock throughout ensures that the newer of two concurrent updates wins.
        for directory in self.directories.lock().iter().flatten() {
            if let Err(error) = directory.set_controller_epoch(epoch) {
                tracing::warn!(%error, "cannot save the controller epoch");
            }
        }
    }

    /// Closes all logs, and writes a clean shutdown marker to each directory whose logs all closed
    /// successfully.
    pub fn close_logs(&self, cx: &mut Context<'_>) {
        let mut failed = Vec::new();
        for hosted in self.close_logs_in_bulk(cx.now, &mut failed) {
            if let Err(error) = hosted.close(cx.now) {
                tracing::error!(partition = %hosted.name, %error,
                    "cannot close the log of a partition: the next start recovers it");
                failed.push(hosted.directory());
            }
        }
        let epoch = self
            .shared
            .controllers
            .broker_epoch()
            .unwrap_or(types::BrokerEpoch::NONE);
        for hosted in self.partitions.all() {
            hosted.lock().record_high_watermark();
        }
        locked(&self.directory_handles).fill(None);
        for (index, directory) in self.directories.lock().iter_mut().enumerate() {
            let Some(open) = directory.take() else {
                continue;
            };
            let closed = open.write_high_watermarks().and_then(|()| {
                if failed.contains(&index) {
                    open.write_checkpoints()
                } else {
                    open.close_clean(epoch).map(drop)
                }
            });
            if let Err(error) = closed {
                tracing::error!(%error, at = cx.now.wall.0,
                    "cannot close a log directory: the next start recovers its logs");
            }
        }
    }
}

impl Replicas {
    /// If there are many logs, closes them with one flush per log directory. Returns the partitions
    /// that must still be closed individually, and adds the indexes of failed directories to
    /// `failed`.
    fn close_logs_in_bulk(&self, now: Now, failed: &mut Vec<usize>) -> Vec<Arc<HostedPartition>> {
        let partitions = self.partitions.all();
        if partitions.len() < VOLUME_FLUSH_THRESHOLD {
            return partitions;
        }
        // A write error recurs, and is reported, when the log is closed individually.
        let (written, mut remaining): (Vec<_>, Vec<_>) = partitions
            .into_iter()
            .partition(|hosted| hosted.begin_close(now).is_ok());
        let mut flushed = Vec::new();
        for (index, directory) in self.directories.lock().iter().enumerate() {
            match directory.as_ref().map(LogDirectory::flush_volume) {
                Some(Ok(true)) => flushed.push(index),
                Some(Err(error)) => {
                    tracing::error!(%error,
                        "cannot close a log directory: the next start recovers its logs");
                    failed.push(index);
                }
                Some(Ok(false)) | None => {}
            }
        }
        for hosted in written {
            match flushed.contains(&hosted.directory()) {
                true => hosted.lock().log.finish_close(),
                false => remaining.push(hosted),
            }
        }
        remaining.retain(|hosted| !failed.contains(&hosted.directory()));
        remaining
    }
}

fn log_recovery(name: &TopicPartition, recovery: &Recovery) {
    if recovery.scanned {
        tracing::debug!(
            name: "a log is recovered", partition = %name,
            truncated_bytes = recovery.truncated_bytes,
            "recovered the log of a partition"
        );
    }
    if let Some(offset) = recovery
        .truncated_at
        .filter(|_| recovery.truncated_bytes > 0)
    {
        tracing::info!(
            name: "recovery truncates a log", partition = %name, %offset,
            "recovery truncated a log at this offset: the records from there on had not been \
             flushed"
        );
    }
    if let Some(missing) = &recovery.missing_offsets {
        tracing::error!(
            name: "segment files are missing", partition = %name, from = %missing.start,
            up_to = %missing.end,
            "the files of these offsets have disappeared: copying them from another replica, if \
             one has them"
        );
    }
    for corrupt in &recovery.corrupt_ranges {
        tracing::error!(
            name: "recovery finds damage", partition = %name, from = %corrupt.start,
            up_to = %corrupt.end,
            "records are corrupt on disk: this broker does not return them, and fetches them from \
             another replica"
        );
    }
}

impl PartitionState {
    /// Applies retention on a leader. Followers adopt its log start offset with their next fetch.
    pub(crate) fn enforce_retention(&mut self, now: Now) -> Result<(), LogError> {
        if matches!(self.replica.role(), Role::Leader(_)) {
            let high_watermark = self.replica.offsets().high_watermark;
            let retained = self.log.enforce_retention(high_watermark, now)?;
            if retained.dropped_segments > 0 {
                self.replica.advance_log_start(self.log.log_start_offset());
            }
        }
        Ok(())
    }
}

impl HostedPartition {
    /// Returns whether a follower is behind or outside the ISR. Returns false if a slow disk
    /// operation holds the partition lock.
    fn has_lagging_followers(&self) -> bool {
        self.lock_unless_stalled()
            .is_some_and(|hosted| hosted.replica.has_lagging_followers())
    }

    /// Applies retention, expires producers and removes deleted segment files. Returns when it must
    /// run again.
    fn run_maintenance(
        self: &Arc<Self>,
        now: Now,
        producer_expiration_ms: i64,
        effects: &mut Effects,
    ) -> Result<Option<types::Instant>, LogError> {
        let maintained = self.change_unless_stalled(now, effects, |hosted| {
            let mut work = || {
                hosted.enforce_retention(now)?;
                hosted
                    .log
                    .expire_producers(now.wall, producer_expiration_ms);
                let verifications = &mut hosted.verifications;
                verifications.expire(now.wall, producer_expiration_ms);
                Ok(hosted.log.take_removal(now.instant))
            };
            (work(), replica_core::ReplicaEffects::default())
        });
        match maintained {
            Some(removal) => removal.and_then(SegmentRemoval::run),
            None => Ok(Some(now.instant + RETENTION_RETRY_DELAY)),
        }
    }

    /// Resigns and writes the log's remaining state, without flushing it.
    fn begin_close(&self, now: Now) -> Result<(), LogError> {
        self.lock_and_resign(now).log.begin_close()
    }

    fn close(&self, now: Now) -> Result<(), LogError> {
        self.lock_and_resign(now).log.close_clean()
    }

    /// Locks the partition and gives up its role, so that nothing more is appended.
    fn lock_and_resign(&self, now: Now) -> MutexGuard<'_, PartitionState> {
        let mut hosted = self.lock();
        let _ = hosted.resign(now);
        hosted
    }

    /// Stops hosting the partition: completes its waiting requests, then calls `end` to dispose of
    /// the log.
    pub(crate) fn retire(
        self: &Arc<Self>,
        now: Now,
        effects: &mut Effects,
        end: impl FnOnce(&mut PartitionLog) -> Result<(), LogError>,
    ) -> Result<(), LogError> {
        self.change(now, effects, |hosted| {
            hosted.is_retired = true;
            ((), hosted.resign(now))
        });
        let mut hosted = self.lock();
        hosted.notify_watchers(effects);
        end(&mut hosted.log)
    }
}

impl super::PartitionState {
    /// Makes the replica leaderless, and bumps its epochs so that late responses are ignored.
    pub(crate) fn resign(&mut self, now: Now) -> replica_core::ReplicaEffects {
        let leaderless = replica_core::Assignment {
            leader: None,
            leader_epoch: self.replica.leader_epoch().next(),
            partition_epoch: self.replica.partition_epoch().next(),
            ..replica_core::Assignment::default()
        };
        let no_brokers = |_| None;
        self.replica
            .apply_assignment(now.instant, &leaderless, &no_brokers)
    }
}
