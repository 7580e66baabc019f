//! Keeps the [`LastRun`] in the log directories current, so that the controller can recognize an
//! older copy of them.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use partition_log::{LastRun, RunId};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use types::Instant;

use super::{Lifecycle, State};

/// How long a slow disk may delay a heartbeat, unless the heartbeat interval is shorter.
const WRITE_TIMEOUT: Duration = Duration::from_millis(500);
const WAKE_UP: TimerEvent = TimerEvent::Task(Task::Lifecycle);

/// The latest write of the file.
#[derive(Debug)]
pub(super) struct LastRunWrite {
    run: LastRun,
    deadline: Instant,
    /// Set at the end of the write, to whether all directories have stored the run.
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

    pub(super) fn has_stored_run(&self, state: &State) -> bool {
        state.last_run_write.as_ref().is_some_and(|it| {
            Some(it.run) == self.current_run(state) && it.has_succeeded.get() == Some(&true)
        })
    }

    /// Starts to store the run if it has changed. Returns whether a heartbeat should wait for
    /// that, so that the controller records the run together with the broker's new state.
    pub(super) fn update_last_run(&self, state: &mut State, cx: &mut Context<'_>) -> bool {
        let Some(run) = self.current_run(state) else {
            return false;
        };
        match &state.last_run_write {
            Some(write) if write.has_succeeded.get().is_none() => cx.now.instant < write.deadline,
            Some(write) if write.run == run => false,
            _ => {
                state.last_run_write = Some(self.write_last_run(cx, run));
                true
            }
        }
    }

    fn write_last_run(&self, cx: &mut Context<'_>, run: LastRun) -> LastRunWrite {
        let deadline = cx.now.instant + WRITE_TIMEOUT.min(self.heartbeat_interval);
        let write = LastRunWrite {
            run,
            deadline,
            has_succeeded: Arc::default(),
        };
        let (shared, has_succeeded) = (Arc::clone(&self.shared), Arc::clone(&write.has_succeeded));
        let registration = &self.registration;
        let lineage = (registration.lineage).with_run(registration.incarnation, run.is_stopping);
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
            is_complete &= replicas.offline_directories.ids().is_empty();
            has_succeeded.get_or_init(|| is_complete);
            shared.deadlines.schedule(cx.now.instant, WAKE_UP, cx.out);
        });
        self.shared.deadlines.schedule(deadline, WAKE_UP, cx.out);
        write
    }
}
