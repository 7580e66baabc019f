//! Schedules and throttles log compaction.
//!
//! As in Kafka, the log with the highest dirty ratio is cleaned first. A cleaning runs as a series
//! of small steps, each a job on the log's disk. The bytes that a step reads and writes determine
//! the delay before the next one, so that all cleanings together stay within
//! `log.cleaner.io.max.bytes.per.second`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use environment::Output;
use metadata::INCOMPLETE_DIRECTORY;
use metrics::{Exposition, metric};
use partition_log::{
    CleanableRange, Cleaning, CleaningOptions, CleaningProgress, CleaningStats, LogError,
};
use replica_core::ReplicaEffects;
use settings::CleanerConfig;
use types::{Instant, Now};

use crate::Replicas;
use crate::disks::jobs::DiskJob;
use crate::locked;
use crate::partitions::{HostedPartition, PartitionState};
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::Mutex;

/// Maximum number of bytes that a step reads and writes.
const STEP_BYTES: u64 = 4 << 20;
/// Maximum fraction of the per-second I/O budget that one step may use.
const STEP_BUDGET_FRACTION: f64 = 0.1;
/// Backoff for a log whose cleaning has failed.
const FAILURE_BACKOFF: Duration = Duration::from_secs(600);
/// Delay before continuing a cleaning whose partition is locked by a slow disk operation.
const STALL_RETRY_DELAY: Duration = Duration::from_millis(100);

/// Metadata younger than this always counts as recent enough for the cleaner, even if
/// `delete.retention.ms` is shorter. Equals the duration of three idle metadata fetches.
const METADATA_AGE_MIN: Duration = Duration::from_millis(1500);

type CleaningRun = (Arc<HostedPartition>, Arc<Cleaning>);

/// The state of the log cleaner. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct LogCleaner {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Start time of each running cleaning, by partition serial number.
    running: BTreeMap<u64, Instant>,
    /// Cleanings that are waiting to run their next step.
    paused: Vec<CleaningRun>,
    /// Earliest time at which the I/O throttle allows the next step.
    next_step_at: Instant,
    /// End of the backoff for each log whose cleaning failed, by partition serial number.
    backoff_until: BTreeMap<u64, Instant>,
    has_warned: bool,
    /// Highest dirty ratio found by the last scan.
    dirty_ratio_max: f64,
    last_cleaning: LastCleaning,
}

/// Statistics of the last completed cleaning.
#[derive(Clone, Copy, Debug, Default)]
struct LastCleaning {
    duration: Duration,
    retained_ratio: f64,
}

impl State {
    fn may_clean(&self, now: Instant, hosted: &HostedPartition) -> bool {
        let skipped = self.backoff_until.get(&hosted.serial);
        !self.running.contains_key(&hosted.serial) && skipped.is_none_or(|until| *until <= now)
    }

    /// Reserves a cleaner for a log. Returns false if none is free, or the log is already being
    /// cleaned or is in backoff.
    fn reserve(&mut self, now: Instant, hosted: &HostedPartition, cleanings_max: usize) -> bool {
        let is_free = self.running.len() < cleanings_max && self.may_clean(now, hosted);
        if is_free {
            self.running.insert(hosted.serial, now);
        }
        is_free
    }

    fn record_completion(&mut self, serial: u64, cleaned: &CleaningStats, now: Instant) {
        self.backoff_until.remove(&serial);
        let started_at = self.running.get(&serial).copied().unwrap_or(now);
        self.last_cleaning = LastCleaning {
            duration: now.since(started_at),
            retained_ratio: cleaned.bytes_after as f64 / cleaned.bytes_before.max(1) as f64,
        };
    }
}

impl Replicas {
    /// Schedules the first scan for dirty logs. As in Kafka, it starts sooner than the other
    /// periodic tasks, because a log could grow to many times its size in the meantime.
    pub(crate) fn start_log_cleaner(&self, cx: &mut Context<'_>) {
        let config = &self.shared.config;
        if config.cleaner.is_enabled {
            let delay = config.log.initial_task_delay.min(config.cleaner.backoff);
            let at = cx.now.instant + delay;
            let event = TimerEvent::Task(Task::Compact);
            self.shared.deadlines.schedule(at, event, cx.out);
        }
    }

    /// Scans for dirty logs and starts cleaning them. Runs every `log.cleaner.backoff.ms`.
    pub fn on_compaction_timer(&self, cx: &mut Context<'_>) {
        let settings = self.shared.live_config(&self.shared.image.load()).cleaner;
        self.warn_about_first_cleanings();
        self.roll_overdue_segments(cx);
        self.begin_cleanings(cx, &settings);
        let at = cx.now.instant + settings.backoff.max(Duration::from_millis(1));
        let event = TimerEvent::Task(Task::Compact);
        self.shared.deadlines.schedule(at, event, cx.out);
    }

    /// Enforces `max.compaction.lag.ms` for active segments.
    fn roll_overdue_segments(&self, cx: &mut Context<'_>) {
        for hosted in self.partitions.all() {
            let has_limit = hosted
                .lock_unless_stalled()
                .is_some_and(|state| state.log.config().max_compaction_lag_ms.is_some());
            if !has_limit {
                continue;
            }
            let rolled = hosted.change_unless_stalled(cx.now, &mut cx.effects, |state| {
                (state.log.roll_if_overdue(cx.now), ReplicaEffects::default())
            });
            if let Some(Err(error)) = rolled {
                self.on_cleaning_error(cx, &hosted, &error);
            }
        }
    }

    /// Returns whether every replica has received the expired tombstones and transaction markers.
    /// They are retained until then, because a replica that missed one would keep a deleted key or
    /// an aborted record.
    ///
    /// ISR members have these records, which were committed at least `delete.retention.ms` ago. The
    /// ISR in the metadata proves this only if the metadata is newer than the records.
    fn is_fully_replicated(&self, now: Now, hosted: &HostedPartition) -> bool {
        let age = now.instant.since(self.shared.metadata_age.confirmed_at());
        let is_current = |state: &PartitionState| {
            age <= state.log.config().delete_retention_ms.max(METADATA_AGE_MIN)
        };
        if !hosted
            .lock_unless_stalled()
            .is_some_and(|state| is_current(&state))
        {
            return false;
        }
        let image = self.shared.image.load();
        let partition = image.partition(hosted.topic_id, hosted.name.partition);
        partition.is_some_and(|it| {
            it.replicas.iter().all(|id| it.in_sync.contains(id))
                && !it.directories.contains(&INCOMPLETE_DIRECTORY)
        })
    }

    /// Warns once about topics that have never been compacted. Earlier releases did not compact.
    fn warn_about_first_cleanings(&self) {
        if std::mem::replace(&mut locked(&self.log_cleaner.state).has_warned, true) {
            return;
        }
        let mut topics = BTreeSet::new();
        for hosted in self.partitions.all() {
            let Some(state) = hosted.lock_unless_stalled() else {
                continue;
            };
            let is_first = state.settings.topic.cleanup_policy.compact
                && state.log.segment_count() > 1
                && !state.log.was_cleaned();
            if is_first {
                topics.insert(hosted.name.topic.to_string());
            }
        }
        if !topics.is_empty() {
            let topics: Vec<_> = topics.into_iter().collect();
            tracing::warn!(
                name: "topics are compacted for the first time", topics = topics.join(","),
                "compacting these topics for the first time: only the newest record of each key is \
                 kept, and none without a key"
            );
        }
    }

    /// Starts cleanings until all cleaners are busy or no log needs cleaning.
    fn begin_cleanings(&self, cx: &mut Context<'_>, settings: &CleanerConfig) {
        let cleanings_max = settings.concurrent_compactions_max.max(1) as usize;
        while locked(&self.log_cleaner.state).running.len() < cleanings_max {
            let Some(hosted) = self.find_dirtiest_log(cx) else {
                return;
            };
            if !locked(&self.log_cleaner.state).reserve(cx.now.instant, &hosted, cleanings_max) {
                return;
            }
            let mut hash_key = [0; 16];
            self.shared.entropy.fill(&mut hash_key);
            let options = CleaningOptions {
                offset_map_bytes_max: settings.dedupe_buffer_bytes / cleanings_max as u64,
                load_factor: settings.load_factor,
                hash_key,
                keeps_tombstones: !self.is_fully_replicated(cx.now, &hosted),
            };
            let started = hosted
                .lock_unless_stalled()
                .map_or(Ok(None), |mut state| state.begin_cleaning(&options, cx.now));
            match started {
                Ok(None) => self.end_cleaning(&hosted),
                Ok(Some(cleaning)) => {
                    cleaning.set_step_bytes(step_bytes(settings));
                    self.run_step(cx, (hosted, Arc::new(cleaning)));
                }
                Err(error) => {
                    self.on_cleaning_error(cx, &hosted, &error);
                    self.end_cleaning(&hosted);
                }
            }
        }
    }

    /// Returns the log with the highest dirty ratio among those that are due for cleaning.
    fn find_dirtiest_log(&self, cx: &mut Context<'_>) -> Option<Arc<HostedPartition>> {
        let mut dirtiest: Option<(Arc<HostedPartition>, CleanableRange)> = None;
        let mut dirty_ratio_max = 0.0_f64;
        for hosted in self.partitions.all() {
            let may_clean = locked(&self.log_cleaner.state).may_clean(cx.now.instant, &hosted);
            if !may_clean {
                continue;
            }
            let Some(mut state) = hosted.lock_unless_stalled() else {
                continue;
            };
            if state.is_retired || !state.settings.is_cleanable() {
                continue;
            }
            let stable_end = state.last_stable_offset();
            let cleanable = state.log.cleanable(stable_end, cx.now);
            let ratio_min = state.settings.topic.min_cleanable_dirty_ratio;
            let may_delete = state.may_delete(cx.now.instant);
            drop(state);
            if let Ok(Some(cleanable)) = &cleanable {
                dirty_ratio_max = dirty_ratio_max.max(cleanable.dirty_ratio());
            }
            match cleanable {
                Ok(_) if !may_delete => {}
                Ok(Some(cleanable))
                    if cleanable.is_due(ratio_min)
                        || cleanable.has_expired_tombstones
                            && self.is_fully_replicated(cx.now, &hosted) =>
                {
                    let highest = dirtiest.as_ref().map(|(_, highest)| highest.dirty_ratio());
                    if highest.is_none_or(|highest| cleanable.dirty_ratio() > highest) {
                        dirtiest = Some((hosted, cleanable));
                    }
                }
                Ok(_) => {}
                Err(error) => self.on_cleaning_error(cx, &hosted, &error),
            }
        }
        locked(&self.log_cleaner.state).dirty_ratio_max = dirty_ratio_max;
        dirtiest.map(|(hosted, _)| hosted)
    }

    /// Starts the next step, or queues it until the throttle allows it.
    fn run_step(&self, cx: &mut Context<'_>, (hosted, cleaning): CleaningRun) {
        let at = {
            let mut state = locked(&self.log_cleaner.state);
            let at = state.next_step_at;
            if at > cx.now.instant {
                state.paused.push((hosted, cleaning));
                Some(at)
            } else {
                drop(state);
                let disk_job = DiskJob::Clean(hosted, Arc::clone(&cleaning));
                let job = self.disk_jobs.begin(cx.now.instant, disk_job);
                cx.out.push(Output::Run(job, cleaning));
                None
            }
        };
        if let Some(at) = at {
            let event = TimerEvent::Task(Task::CompactStep);
            self.shared.deadlines.schedule(at, event, cx.out);
        }
    }

    pub fn on_compaction_step_timer(&self, cx: &mut Context<'_>) {
        let paused = std::mem::take(&mut locked(&self.log_cleaner.state).paused);
        for run in paused {
            self.run_step(cx, run);
        }
    }

    pub(crate) fn on_cleaning_step_done(&self, cx: &mut Context<'_>, run: CleaningRun) {
        let settings = self.shared.live_config(&self.shared.image.load()).cleaner;
        let (hosted, cleaning) = run;
        let progress = hosted.change_unless_stalled(cx.now, &mut cx.effects, |state| {
            let progress = state.continue_cleaning(&cleaning, cx.now);
            (progress, ReplicaEffects::default())
        });
        let Some(progress) = progress else {
            // Retry later. Rerunning the job is safe: it is a no-op until its result is taken.
            locked(&self.log_cleaner.state)
                .paused
                .push((hosted, cleaning));
            let (at, event) = (
                cx.now.instant + STALL_RETRY_DELAY,
                TimerEvent::Task(Task::CompactStep),
            );
            return self.shared.deadlines.schedule(at, event, cx.out);
        };
        match progress {
            Ok(CleaningProgress::Continue(bytes)) => {
                let pause = bytes as f64 / settings.bytes_per_second_max.max(1.0);
                {
                    let mut state = locked(&self.log_cleaner.state);
                    let from = state.next_step_at.max(cx.now.instant);
                    state.next_step_at = from + Duration::from_secs_f64(pause);
                }
                cleaning.set_step_bytes(step_bytes(&settings));
                return self.run_step(cx, (hosted, cleaning));
            }
            Ok(CleaningProgress::Done(cleaned)) => {
                locked(&self.log_cleaner.state).record_completion(
                    hosted.serial,
                    &cleaned,
                    cx.now.instant,
                );
                log_cleaned(&hosted, &cleaned);
            }
            Ok(CleaningProgress::Abandoned(why)) => {
                tracing::debug!(partition = %hosted.name, why, "a partition is not compacted now");
                // The cleaner does not distinguish a missing segment from a deleted one.
                cx.effects.check_files(&hosted);
            }
            Err(error) => self.on_cleaning_error(cx, &hosted, &error),
        }
        self.end_cleaning(&hosted);
        self.begin_cleanings(cx, &settings);
    }

    /// Releases the cleaner that was reserved for a log.
    pub(crate) fn end_cleaning(&self, hosted: &HostedPartition) {
        locked(&self.log_cleaner.state)
            .running
            .remove(&hosted.serial);
    }

    /// Handles a failed cleaning, and skips the log for [`FAILURE_BACKOFF`].
    fn on_cleaning_error(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
        error: &LogError,
    ) {
        {
            let mut state = locked(&self.log_cleaner.state);
            state
                .backoff_until
                .retain(|_, until| *until > cx.now.instant);
            let until = cx.now.instant + FAILURE_BACKOFF;
            state.backoff_until.insert(hosted.serial, until);
        }
        if cx.effects.note_log_error(hosted, error) {
            return;
        }
        tracing::warn!(
            name: "a partition cannot be compacted", partition = %hosted.name, %error,
            "cannot compact the log of a partition: trying again in {} minutes",
            FAILURE_BACKOFF.as_secs() / 60
        );
    }
}

impl Replicas {
    pub(crate) fn expose_compaction(
        &self,
        text: &mut Exposition,
        partitions: &[Arc<HostedPartition>],
    ) {
        let (dirty, last, skipped) = {
            let state = locked(&self.log_cleaner.state);
            let skipped: BTreeSet<u64> = state.backoff_until.keys().copied().collect();
            (state.dirty_ratio_max, state.last_cleaning, skipped)
        };
        text.value(&metric::MAX_DIRTY, dirty * 100.0);
        text.value(&metric::MAX_CLEAN_TIME, last.duration.as_secs_f64());
        text.value(&metric::RECOPIED, last.retained_ratio * 100.0);
        for (index, directory) in self.online_directories() {
            let path = directory.path().display().to_string();
            let is_uncleanable = |hosted: &&Arc<HostedPartition>| {
                hosted.directory() == index && skipped.contains(&hosted.serial)
            };
            let count = partitions.iter().filter(is_uncleanable).count();
            text.labelled(&metric::UNCLEANABLE, &[&path], count);
        }
    }
}

impl PartitionState {
    /// Starts a cleaning. The segments are selected again, because the log may have changed since
    /// the scan chose it.
    fn begin_cleaning(
        &mut self,
        options: &CleaningOptions,
        now: Now,
    ) -> Result<Option<Cleaning>, LogError> {
        let stable_end = self.last_stable_offset();
        let cleanable = self.log.cleanable(stable_end, now)?;
        cleanable
            .map(|cleanable| self.log.begin_cleaning(&cleanable, options, now))
            .transpose()
    }

    /// Advances a cleaning. Retention is suspended during a cleaning, so it runs as soon as the
    /// cleaning is done.
    fn continue_cleaning(
        &mut self,
        cleaning: &Cleaning,
        now: Now,
    ) -> Result<CleaningProgress, LogError> {
        let progress = self.log.continue_cleaning(cleaning, now)?;
        if matches!(progress, CleaningProgress::Done(_)) {
            self.enforce_retention(now)?;
        }
        Ok(progress)
    }
}

fn step_bytes(settings: &CleanerConfig) -> u64 {
    let share = (settings.bytes_per_second_max * STEP_BUDGET_FRACTION) as u64;
    share.clamp(1, STEP_BYTES)
}

fn log_cleaned(hosted: &HostedPartition, cleaned: &CleaningStats) {
    tracing::info!(
        name: "a partition is compacted", partition = %hosted.name, from = %cleaned.from,
        below = %cleaned.cleaned_end,
        bytes_before = cleaned.bytes_before, bytes_after = cleaned.bytes_after,
        "compacted the log of a partition"
    );
    if cleaned.keyless_records > 0 {
        tracing::warn!(
            partition = %hosted.name, records = cleaned.keyless_records,
            "deleted records without a key, which a compacted topic cannot keep"
        );
    }
}
