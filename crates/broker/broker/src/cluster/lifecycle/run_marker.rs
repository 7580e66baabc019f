//! Keeps the [`RunMarker`] in the log directories current, so that the controller can recognize an
//! older copy of them.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use partition_log::RunMarker;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use types::Instant;

use super::{Lifecycle, State};

/// How long a slow disk may delay a heartbeat, unless the heartbeat interval is shorter.
const WRITE_TIMEOUT: Duration = Duration::from_millis(500);
const WAKE_UP: TimerEvent = TimerEvent::Task(Task::Lifecycle);

/// The latest write of the marker.
#[derive(Debug)]
pub(super) struct MarkerWrite {
    marker: RunMarker,
    deadline: Instant,
    /// Set at the end of the write, to whether all directories have the marker.
    has_succeeded: Arc<OnceLock<bool>>,
}

impl Lifecycle {
    fn current_run_marker(&self, state: &State) -> Option<RunMarker> {
        let broker_epoch = self.shared.controllers.broker_epoch()?;
        state.has_searched_logs.then_some(RunMarker {
            broker_epoch,
            is_stopping: state.stopping,
        })
    }

    pub(super) fn has_run_marker(&self, state: &State) -> bool {
        state.marker_write.as_ref().is_some_and(|it| {
            Some(it.marker) == self.current_run_marker(state)
                && it.has_succeeded.get() == Some(&true)
        })
    }

    /// Starts to write the marker if it has changed. Returns whether a heartbeat should wait for
    /// that, so that the controller records the marker together with the broker's new state.
    pub(super) fn update_run_marker(&self, state: &mut State, cx: &mut Context<'_>) -> bool {
        let Some(marker) = self.current_run_marker(state) else {
            return false;
        };
        match &state.marker_write {
            Some(write) if write.has_succeeded.get().is_none() => cx.now.instant < write.deadline,
            Some(write) if write.marker == marker => false,
            _ => {
                state.marker_write = Some(self.write_run_marker(cx, marker));
                true
            }
        }
    }

    fn write_run_marker(&self, cx: &mut Context<'_>, marker: RunMarker) -> MarkerWrite {
        let deadline = cx.now.instant + WRITE_TIMEOUT.min(self.heartbeat_interval);
        let write = MarkerWrite {
            marker,
            deadline,
            has_succeeded: Arc::default(),
        };
        let (shared, has_succeeded) = (Arc::clone(&self.shared), Arc::clone(&write.has_succeeded));
        self.replicas.offload(cx, move |replicas, cx| {
            let mut is_complete = true;
            for (_, directory) in replicas.online_directories() {
                is_complete &= directory.write_run_marker(marker).is_ok();
            }
            is_complete &= replicas.offline_directories.ids().is_empty();
            has_succeeded.get_or_init(|| is_complete);
            shared.deadlines.schedule(cx.now.instant, WAKE_UP, cx.out);
        });
        self.shared.deadlines.schedule(deadline, WAKE_UP, cx.out);
        write
    }
}
