//! Decides whether a node is ready: for clients, and for the next step of a rolling restart.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use broker::Broker;
use controller::Controller;

/// The reason why a node is not ready.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NotReady {
    #[error("the broker is not registered with a controller")]
    Unregistered,
    #[error("the broker is loading metadata and recovering logs")]
    Starting,
    #[error("the node is stopping")]
    Stopping,
    #[error("the controller has not caught up with the quorum")]
    ControllerBehind,
    #[error("the metadata log conflicts with the quorum's; see `highwater storage rejoin --help`")]
    ConflictingLog,
    #[error("the metadata is only in memory: free disk space, and do not stop this node")]
    UnsavedMetadata,
    #[error("a listener has unusable settings")]
    ListenerClosed,
    #[error("replicas not yet in sync: {0}")]
    CatchingUp(usize),
}

/// The readiness of one process.
///
/// A node has to catch up only once. That holds back a rolling restart, but a later fault in the
/// cluster does not take all nodes out of service.
#[derive(Debug)]
pub struct ReadinessCheck {
    broker: Option<Arc<Broker>>,
    controller: Option<Arc<Controller>>,
    has_caught_up: AtomicBool,
}

impl ReadinessCheck {
    #[must_use]
    pub fn new(broker: Option<Arc<Broker>>, controller: Option<Arc<Controller>>) -> Self {
        Self {
            broker,
            controller,
            has_caught_up: AtomicBool::new(false),
        }
    }

    /// Checks the node. Until the first success, this scans all partitions in the metadata.
    pub fn check(&self) -> Result<(), NotReady> {
        if self.controller.as_ref().is_some_and(|it| it.is_excluded()) {
            return Err(NotReady::ConflictingLog);
        }
        if self
            .controller
            .as_ref()
            .is_some_and(|it| it.has_unsaved_metadata())
        {
            return Err(NotReady::UnsavedMetadata);
        }
        match &self.broker {
            Some(broker) if broker.is_stopping() => return Err(NotReady::Stopping),
            Some(broker) if !broker.is_registered() => return Err(NotReady::Unregistered),
            Some(broker) if !broker.has_started() => return Err(NotReady::Starting),
            _ => {}
        }
        if !self.has_caught_up.load(Ordering::Relaxed) {
            self.check_caught_up()?;
            self.has_caught_up.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    fn check_caught_up(&self) -> Result<(), NotReady> {
        let controller = self.controller.as_ref();
        if controller.is_some_and(|controller| !controller.is_caught_up()) {
            return Err(NotReady::ControllerBehind);
        }
        let Some(broker) = &self.broker else {
            return Ok(());
        };
        if !broker.listener_security().closed_listeners().is_empty() {
            return Err(NotReady::ListenerClosed);
        }
        match broker.replicas_catching_up() {
            0 => Ok(()),
            count => Err(NotReady::CatchingUp(count)),
        }
    }
}
