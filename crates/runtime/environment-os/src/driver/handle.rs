//! Access to a running driver from other threads.

use std::sync::Arc;
use std::time::Duration;

use super::shared::Shared;

/// A handle that does not keep the driver's threads running.
#[derive(Clone)]
pub struct DriverHandle(pub(super) Arc<Shared>);

impl DriverHandle {
    /// Schedules an immediate tick for the node with this index.
    pub fn wake(&self, node: usize) {
        self.0.node(node).timer.wake_at(self.0.now().instant);
    }

    /// Completes once the data threads and the control thread have each run a task.
    pub async fn ping(&self) {
        for executor in self.0.executors() {
            let (sender, dropped) = tokio::sync::oneshot::channel::<()>();
            executor.spawn(async move { drop(sender) });
            let _ = dropped.await;
        }
    }

    /// Returns the duration of the longest tick that is currently running.
    #[must_use]
    pub fn longest_running_tick(&self) -> Duration {
        let now = self.0.now().instant;
        let timers = self.0.nodes().iter().map(|node| &node.timer);
        let ticks = timers.map(|timer| now.since(timer.tick_started_at()));
        ticks.max().unwrap_or_default()
    }
}
