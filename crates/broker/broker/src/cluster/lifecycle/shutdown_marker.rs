//! Marks the log directories before a controlled shutdown, so that the controller can recognize an
//! earlier snapshot of them.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use replicas::Replicas;
use replicas::runtime::context::Context;
use types::{BrokerEpoch, Instant};

/// How long a slow disk may delay the transfer of leadership.
const WRITE_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(super) struct ShutdownMarker {
    deadline: Instant,
    /// Set when the writes have ended: to their epoch, or to `None` after an error.
    outcome: Arc<OnceLock<Option<BrokerEpoch>>>,
}

impl ShutdownMarker {
    /// Starts to write the marker to all log directories.
    pub(super) fn write(replicas: &Replicas, cx: &mut Context<'_>, epoch: BrokerEpoch) -> Self {
        let marker = Self {
            deadline: cx.now.instant + WRITE_TIMEOUT,
            outcome: Arc::default(),
        };
        let outcome = Arc::clone(&marker.outcome);
        replicas.offload(cx, move |replicas, _| {
            let directories = replicas.online_directories();
            let written = directories
                .iter()
                .try_for_each(|(_, it)| it.write_shutdown_marker(epoch));
            let is_complete = written.is_ok() && replicas.offline_directories.ids().is_empty();
            outcome.get_or_init(|| is_complete.then_some(epoch));
        });
        marker
    }

    /// Returns whether the shutdown should still wait for the marker.
    pub(super) fn is_pending(&self, now: Instant) -> bool {
        self.outcome.get().is_none() && now < self.deadline
    }

    pub(super) fn is_written(&self, epoch: BrokerEpoch) -> bool {
        self.outcome.get() == Some(&Some(epoch))
    }
}
