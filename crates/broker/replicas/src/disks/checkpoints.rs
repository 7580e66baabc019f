//! Periodic checkpoints of high watermarks, recovery points and log start offsets.
//!
//! The timer only notes offsets in memory. The files are written by disk jobs, at most one per log
//! directory, so a slow disk delays only its own checkpoints.

use std::sync::Arc;

use environment::Output;
use partition_log::LogError;

use crate::Replicas;
use crate::disks::jobs::DiskJob;
use crate::partitions::PartitionState;
use crate::runtime::context::{Context, Effects};
use crate::runtime::deadlines::{Due, Task};

impl Replicas {
    /// Begins a checkpoint in each log directory whose previous one has ended.
    pub fn checkpoint(&self, cx: &mut Context<'_>) {
        for hosted in self.partitions.all() {
            // A stalled partition keeps the high watermark that it noted last.
            let Some(mut state) = hosted.lock_unless_stalled() else {
                continue;
            };
            state.note_high_watermark();
            if let Err(error) = state.log.release_unused_space() {
                on_checkpoint_error(&mut cx.effects, hosted.directory, &error);
            }
        }
        let in_flight = self.disk_jobs.directories_checkpointing();
        let begun: Vec<_> = (self.directories.lock().iter().enumerate())
            .filter(|(place, _)| !in_flight.contains(place))
            .filter_map(|(place, directory)| Some((place, directory.as_ref()?.begin_checkpoint())))
            .collect();
        for (place, checkpoint) in begun {
            match checkpoint.map(Arc::new) {
                Ok(checkpoint) => {
                    let work = DiskJob::Checkpoint(place);
                    let job = self.disk_jobs.begin(cx.now.instant, work);
                    cx.out.push(Output::Run(job, checkpoint));
                }
                Err(error) => on_checkpoint_error(&mut cx.effects, place, &error),
            }
        }
        let config = &self.shared.config.replica;
        let at = cx.now.instant + config.high_watermark_checkpoint_interval;
        let due = Due::Task(Task::Checkpoint);
        self.shared.deadlines.enter(at, due, cx.out);
    }
}

/// Takes the log directory at `place` offline if its disk has failed.
pub(crate) fn on_checkpoint_error(effects: &mut Effects, place: usize, error: &LogError) {
    if error.is_disk_failure() {
        effects.failed_directories.push((place, error.to_string()));
    } else {
        // The previous checkpoints are outdated, but still correct.
        tracing::warn!(%error, "cannot write the checkpoint files of a log directory: trying again");
    }
}

impl PartitionState {
    /// Notes the high watermark for the next checkpoint.
    pub(crate) fn note_high_watermark(&self) {
        let high_watermark = self.replica.offsets().high_watermark;
        self.log.note_high_watermark(high_watermark);
    }
}
