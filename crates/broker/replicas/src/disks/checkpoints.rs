//! Periodic checkpoints of high watermarks, recovery points and log start offsets.
//!
//! The timer only notes offsets in memory. The files are written by disk jobs, at most one per log
//! directory, so a slow disk delays only its own checkpoints. The job also looks for segment
//! files that were removed by hand, which an idle log would not notice.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, OnceLock};

use environment::{File, Job, Output};
use partition_log::{CheckpointJob, LogError, SegmentCheck};

use crate::disks::file_sweep::FileSweep;
use crate::disks::jobs::DiskJob;
use crate::partitions::PartitionState;
use crate::runtime::context::{Context, Effects};
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::{PartitionKey, Replicas};

/// The periodic job of one log directory.
#[derive(Debug)]
pub struct DirectoryJob {
    checkpoint: CheckpointJob,
    pub(super) sweep: FileSweep,
    checks: Vec<(PartitionKey, SegmentCheck)>,
    incomplete_logs: OnceLock<Vec<PartitionKey>>,
}

impl DirectoryJob {
    /// Queues the logs that lack files, and handles a failed checkpoint.
    pub(super) fn finish(&self, effects: &mut Effects, index: usize, error: Option<io::Error>) {
        effects
            .missing_files
            .extend(self.incomplete_logs.get().into_iter().flatten());
        if let Some(error) = error {
            on_checkpoint_error(effects, index, &CheckpointJob::log_error(error));
        }
    }
}

impl Job for DirectoryJob {
    fn file(&self) -> Option<&Arc<dyn File>> {
        self.checkpoint.file()
    }

    fn run(&self) -> io::Result<()> {
        let failed = self
            .checks
            .iter()
            .filter(|(_, it)| it.finds_loss().unwrap_or(true));
        self.incomplete_logs
            .get_or_init(|| failed.map(|(key, _)| *key).collect());
        self.checkpoint.run()
    }
}

impl Replicas {
    /// Starts a checkpoint in each log directory that has none in flight.
    pub fn checkpoint(&self, cx: &mut Context<'_>) {
        let mut sweeps = self.disk_jobs.file_sweeps();
        let mut checks = BTreeMap::<_, Vec<_>>::new();
        for hosted in self.partitions.all() {
            // If the partition's lock is held by a slow disk operation, the checkpoint keeps the
            // previously recorded high watermark.
            let Some(mut state) = hosted.lock_unless_stalled() else {
                continue;
            };
            state.record_high_watermark();
            hosted.record_size(state.log.size_bytes());
            let (index, key) = (hosted.directory(), (hosted.topic_id, hosted.name.partition));
            if let Some(segments) = sweeps
                .entry(index)
                .or_default()
                .take(key, state.log.segment_count())
            {
                checks
                    .entry(index)
                    .or_default()
                    .push((key, state.log.periodic_check(segments, cx.now.instant)));
            }
            if state.log.check_for_hole() {
                cx.effects.corrupt_replicas.push(Arc::clone(&hosted));
            }
            if let Err(error) = state.log.release_unused_space() {
                cx.effects.note_disk_failure(&hosted, &error);
            }
        }
        let in_flight = self.disk_jobs.directories_checkpointing();
        let started: Vec<_> = (self.directories.lock().iter().enumerate())
            .filter(|(index, _)| !in_flight.contains(index))
            .filter_map(|(index, directory)| Some((index, directory.as_ref()?.begin_checkpoint())))
            .collect();
        for (index, checkpoint) in started {
            let checkpoint = Arc::new(DirectoryJob {
                checkpoint,
                sweep: sweeps.remove(&index).unwrap_or_default(),
                checks: checks.remove(&index).unwrap_or_default(),
                incomplete_logs: OnceLock::new(),
            });
            let disk_job = DiskJob::Checkpoint(index, Arc::clone(&checkpoint));
            let job = self.disk_jobs.begin(cx.now.instant, disk_job);
            cx.out.push(Output::Run(job, checkpoint));
        }
        let config = &self.shared.config.replica;
        let at = cx.now.instant + config.high_watermark_checkpoint_interval;
        let event = TimerEvent::Task(Task::Checkpoint);
        self.shared.deadlines.schedule(at, event, cx.out);
    }
}

/// Takes the log directory at `index` offline if the error is a disk failure.
pub(crate) fn on_checkpoint_error(effects: &mut Effects, index: usize, error: &LogError) {
    if error.is_disk_failure() {
        effects.failed_directories.push((index, error.to_string()));
    } else {
        // The previous checkpoints are outdated, but still correct.
        tracing::warn!(%error,
            "cannot write the checkpoint files of a log directory: trying again");
    }
}

impl PartitionState {
    /// Records the high watermark for the next checkpoint.
    pub(crate) fn record_high_watermark(&self) {
        let high_watermark = self.replica.offsets().high_watermark;
        self.log.record_high_watermark(high_watermark);
    }
}
