//! Runs the periodic tasks of the hosted partitions: retention, flushes and ISR checks.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use partition_log::{LogError, PartitionLog};
use replica_core::Role;
use types::{Now, PartitionIndex, TopicId};

use super::due_checks::Check;
use super::{HostedPartition, PartitionState};
use crate::Replicas;
use crate::fetcher::move_throttle::is_isr_lagging;
use crate::monitoring::events::Explanations;
use crate::runtime::context::{Context, Effects};
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::shared::ImageView;

/// Interval for checking `flush.ms` if `log.flush.scheduler.interval.ms` is not set.
const FLUSH_INTERVAL: Duration = Duration::from_millis(500);
/// Lower bound for that interval, because each check visits every partition.
const FLUSH_INTERVAL_MIN: Duration = Duration::from_millis(10);
const ISR_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum delay before retention runs again after it has skipped a partition that was locked by a
/// slow disk operation, or whose settings may have been outdated.
const RETENTION_RETRY_DELAY: Duration = Duration::from_secs(10);
/// Delay before the first check for hanging transactions.
const OPEN_TRANSACTIONS_DELAY: Duration = Duration::from_secs(10);

impl Replicas {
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
        self.schedule_tiering(cx);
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

    fn partitions_due_for(&self, check: Check) -> Vec<Arc<HostedPartition>> {
        self.partitions.filter(|it| it.due_checks.contains(check))
    }

    fn retention_interval(&self) -> Duration {
        self.shared.config.log.retention_check_interval
    }

    fn flush_interval(&self) -> Duration {
        let set = self.shared.config.log.flush_scheduler_interval;
        set.map_or(FLUSH_INTERVAL, |set| set.max(FLUSH_INTERVAL_MIN))
    }

    /// Deletes the strays that have expired. After a restore they may have the only copy of their
    /// records, so their retention starts again.
    fn delete_expired_strays(&self, now: Now) {
        let image = self.shared.image.load();
        let retention_ms = self.shared.config.log.stray_retention_ms;
        let wall = self.shared.clock.read(now).earliest;
        let is_restored = image.has_unaccepted_rollback()
            || wall.0.saturating_sub(image.last_restore_time().0) < retention_ms;
        let registered = image.broker(self.shared.id).map(|it| it.epoch);
        // A restore is recorded together with the registration.
        if is_restored
            || registered.is_none()
            || registered != self.shared.controllers.broker_epoch()
        {
            return;
        }
        for directory in self.directories.lock().iter().flatten() {
            match directory.delete_strays(now, retention_ms) {
                Ok(0) => {}
                Ok(strays) => {
                    tracing::info!(path = %directory.path().display(), strays,
                        "deleted stray partition directories")
                }
                Err(error) => tracing::warn!(%error, "cannot delete stray partition directories"),
            }
        }
    }

    /// Applies retention to all partitions, and queues the deleted segments and expired strays
    /// for removal.
    pub fn enforce_retention(&self, cx: &mut Context<'_>) {
        let expiration_ms = self
            .shared
            .live_config(&self.shared.image.load())
            .log
            .producer_id_expiration_ms;
        let is_suspended = !(self.shared.metadata_age).has_current_settings(cx.now.instant);
        let mut next_removal = is_suspended.then(|| cx.now.instant + RETENTION_RETRY_DELAY);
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
        self.delete_expired_strays(cx.now);
        self.remove_due_files(cx);
        let regular = cx.now.instant + self.retention_interval();
        // Wait at least `FLUSH_INTERVAL`, but never longer than the retention check interval.
        let next = next_removal.map_or(regular, |at| {
            at.max(cx.now.instant + FLUSH_INTERVAL).min(regular)
        });
        self.shared
            .deadlines
            .schedule(next, TimerEvent::Task(Task::Retention), cx.out);
    }

    /// Starts the flushes that are due according to `flush.ms`.
    pub fn on_flush_timer(&self, cx: &mut Context<'_>) {
        for hosted in self.partitions_due_for(Check::Flush) {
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
        for hosted in self.partitions_due_for(Check::Isr) {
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
                        let mut effects = hosted.replica.decide_join(cx.now.instant, &view);
                        if effects.proposal.is_none() {
                            effects.proposal = hosted.replica.decide_elr_refresh().proposal;
                        }
                        ((), effects)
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
        for hosted in self.partitions_due_for(Check::Isr) {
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
    pub fn write_broker_epoch(&self, epoch: types::BrokerEpoch, are_logs_recovered: bool) {
        for directory in self.directories.lock().iter().flatten() {
            // The epoch would make an interrupted recovery of copied logs look like a crash.
            if directory.restart().has_replaced_files() && !are_logs_recovered {
                continue;
            }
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
}

impl PartitionState {
    /// Applies retention on a leader. Followers adopt its log start offset with their next fetch,
    /// which leaves them only the active segment to delete.
    pub(crate) fn enforce_retention(&mut self, now: Now) -> Result<(), LogError> {
        if !self.may_delete(now.instant) {
            return Ok(());
        }
        if matches!(self.replica.role(), Role::Leader(_)) || self.has_deleted_all_records() {
            let high_watermark = self.replica.offsets().high_watermark;
            let retained = self.log.enforce_retention(high_watermark, now);
            self.replica.advance_log_start(self.log.log_start_offset());
            retained?;
        }
        Ok(())
    }
}

impl HostedPartition {
    /// Applies retention, expires producers and queues deleted segments for removal. Returns when
    /// it must run again.
    fn run_maintenance(
        self: &Arc<Self>,
        now: Now,
        producer_expiration_ms: i64,
        effects: &mut Effects,
    ) -> Result<Option<types::Instant>, LogError> {
        let maintained = self.change_unless_stalled(now, effects, |hosted| {
            let mut work = || -> Result<_, LogError> {
                hosted.enforce_retention(now)?;
                hosted.log.delete_segments_below_start(now)?;
                hosted
                    .log
                    .expire_producers(now.wall, producer_expiration_ms);
                let verifications = &mut hosted.verifications;
                verifications.expire(now.wall, producer_expiration_ms);
                let awaits_checkpoint = hosted.log.has_segments_below_start();
                Ok((hosted.log.take_removal(now.instant), awaits_checkpoint))
            };
            (work(), replica_core::ReplicaEffects::default())
        });
        let retry_at = now.instant + RETENTION_RETRY_DELAY;
        let Some((removal, awaits_checkpoint)) = maintained.transpose()? else {
            return Ok(Some(retry_at));
        };
        let due = [removal.queue(), awaits_checkpoint.then_some(retry_at)];
        Ok(due.into_iter().flatten().min())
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
        hosted.notify_watchers(effects, |_| true);
        hosted.release_watchers(self.serial);
        hosted.notify_share_groups(self, effects);
        end(&mut hosted.log)
    }
}

impl super::PartitionState {
    /// Makes the replica leaderless, and bumps its epochs so that late responses are ignored.
    pub(crate) fn resign(&mut self, now: Now) -> replica_core::ReplicaEffects {
        let leaderless = replica_core::Assignment {
            leader: None,
            leader_epoch: types::LeaderEpoch(self.replica.leader_epoch().0.saturating_add(1)),
            partition_epoch: types::PartitionEpoch(
                self.replica.partition_epoch().0.saturating_add(1),
            ),
            ..replica_core::Assignment::default()
        };
        let no_brokers = |_| None;
        self.replica
            .apply_assignment(now.instant, &leaderless, &no_brokers)
    }
}
