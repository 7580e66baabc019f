//! Keeps the [`LastRun`] in the log directories current, so that the controller can recognize an
//! older copy of them, or a clone.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use metadata::Run;
use partition_log::{LastRun, RunId};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use types::Instant;

use super::{Lifecycle, State};

/// How long a slow disk may delay a heartbeat, unless the heartbeat interval is shorter.
const WRITE_TIMEOUT: Duration = Duration::from_millis(500);
/// How often the progress of a run is stored while its logs change. A clone from a snapshot that is
/// older than this is recognized.
const PROGRESS_INTERVAL: Duration = Duration::from_mins(1);
const WAKE_UP: TimerEvent = TimerEvent::Task(Task::Lifecycle);

/// The latest write of the file.
#[derive(Debug)]
pub(super) struct LastRunWrite {
    run: LastRun,
    progress: i32,
    /// The total size of the logs, and when to compare it again.
    log_bytes: u64,
    next_progress_at: Instant,
    /// The time at which heartbeats stop waiting for the write.
    deadline: Instant,
    /// Set at the end of the write, to whether all online directories have stored the run.
    has_succeeded: Arc<OnceLock<bool>>,
}

impl Lifecycle {
    fn current_run(&self, state: &State) -> Option<LastRun> {
        let broker_epoch = self.shared.controllers.broker_epoch()?;
        state.has_searched_logs.then_some(LastRun {
            id: RunId {
                rollback: self.shared.image.load().last_rollback(),
                broker_epoch,
            },
            is_stopping: state.stopping,
            directory_count: self.registration.directories.len(),
        })
    }

    /// Returns the progress of the current run, if all online directories have stored it.
    pub(super) fn stored_progress(&self, state: &State) -> Option<i32> {
        let write = state.last_run_write.as_ref()?;
        let has_succeeded = write.has_succeeded.get() == Some(&true);
        (has_succeeded && Some(write.run) == self.current_run(state)).then_some(write.progress)
    }

    /// Starts to store the run if it has changed. Returns whether a heartbeat should wait for
    /// that, so that the controller records the run together with the broker's new state.
    pub(super) fn update_last_run(&self, state: &mut State, cx: &mut Context<'_>) -> bool {
        let Some(run) = self.current_run(state) else {
            return false;
        };
        let now = cx.now.instant;
        let timeout = WRITE_TIMEOUT.min(self.heartbeat_interval);
        let (progress, deadline) = match &mut state.last_run_write {
            None => (0, now + timeout),
            Some(write) if write.has_succeeded.get().is_none() => return now < write.deadline,
            Some(write) if write.run != run => (write.progress, now + timeout),
            Some(write) if now < write.next_progress_at => return false,
            Some(write) if write.log_bytes == self.log_bytes() => {
                write.next_progress_at = now + PROGRESS_INTERVAL;
                return false;
            }
            Some(write) => (write.progress.saturating_add(1), now),
        };
        let write = LastRunWrite {
            run,
            progress,
            log_bytes: self.log_bytes(),
            next_progress_at: now + PROGRESS_INTERVAL,
            deadline,
            has_succeeded: Arc::default(),
        };
        self.start_write(cx, &write);
        state.last_run_write = Some(write);
        now < deadline
    }

    fn log_bytes(&self) -> u64 {
        let partitions = self.replicas.partitions.all();
        partitions.iter().map(|it| it.last_known_size()).sum()
    }

    fn start_write(&self, cx: &mut Context<'_>, write: &LastRunWrite) {
        let run = write.run;
        let (shared, has_succeeded) = (Arc::clone(&self.shared), Arc::clone(&write.has_succeeded));
        let lineage = self.registration.lineage.with_run(Run {
            incarnation: self.registration.incarnation,
            progress: write.progress,
            has_stopped: run.is_stopping,
        });
        self.replicas.offload(cx, move |replicas, cx| {
            // Once the run is stored, no later start can recognize the substitutes.
            let mut is_complete = replicas.write_substitutes();
            let directories = is_complete.then(|| replicas.online_directories());
            for (_, directory) in directories.into_iter().flatten() {
                if let Err(error) = directory.write_last_run(run, &lineage.to_string()) {
                    tracing::warn!(%error,
                        "cannot record this run: an older copy of the directory may go unnoticed");
                    is_complete = false;
                }
            }
            has_succeeded.get_or_init(|| is_complete);
            shared.deadlines.schedule(cx.now.instant, WAKE_UP, cx.out);
        });
        (self.shared.deadlines).schedule(write.deadline, WAKE_UP, cx.out);
    }
}
