//! Timeouts after which a broker that cannot reach a controller exits.

use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use types::Now;

use super::{Lifecycle, LifecycleListener, join_failure};

impl Lifecycle {
    /// Returns the exit message if the initial registration or the report of a failed log directory
    /// has timed out.
    pub(super) fn fatal_timeout(&self, now: Now) -> Option<String> {
        let registration_failure = {
            let state = locked(&self.state);
            (now.instant >= state.registration_deadline && !state.stopping)
                .then(|| state.join_failures.last_failure())
        };
        if let Some(failure) = registration_failure {
            return Some(format!(
                "broker {} is not registered after initial.broker.registration.timeout.ms={}: {}. \
                 Then start the broker again",
                self.shared.id,
                self.initial_registration_timeout.as_millis(),
                join_failure::describe_join_failure(&self.shared, failure)
            ));
        }
        let state = locked(&self.state);
        let failed_at = self
            .replicas
            .offline_directories
            .failed_at(state.directories_reported)?;
        (now.instant >= failed_at + self.directory_failure_timeout).then(|| {
            format!(
                "a log directory has failed, and no controller has acknowledged that within \
                 log.dir.failure.timeout.ms={}, so its partitions may have no leader: replace the \
                 disk, or remove the directory from log.dirs, and restart this broker",
                self.directory_failure_timeout.as_millis()
            )
        })
    }

    /// Reports a failed log directory to the controller and starts the timeout for its
    /// acknowledgement.
    pub(crate) fn report_failed_directory(
        &self,
        listener: &dyn LifecycleListener,
        cx: &mut Context<'_>,
    ) {
        let deadline = cx.now.instant + self.directory_failure_timeout;
        self.shared
            .deadlines
            .schedule(deadline, TimerEvent::Task(Task::Lifecycle), cx.out);
        self.heartbeat_now(listener, cx);
    }
}
