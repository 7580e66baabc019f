//! Determines on request whether this node can stop.
//!
//! The metadata alone cannot tell, because it still lists a node that has just died. Each check
//! therefore contacts the other nodes. Checks run one at a time, and all requests that arrive
//! during one check share the next, so the cost does not grow with the number of requests.

mod check;

use std::sync::Arc;

use broker::Broker;
use controller::Controller;
use environment::{Event, Node, Output};
use fail_stop::Mutex;
use maintenance_core::Assessment;
use types::{BrokerId, Now};

use self::check::Check;

/// The missing information that prevents a decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StopCheckError {
    #[error("no active controller responds")]
    NoController,
    #[error("this node may not describe the quorum: allow it DESCRIBE on the cluster")]
    Denied,
    #[error("this node is not connected to ZooKeeper")]
    NoZookeeper,
    #[error("this broker's metadata is not current")]
    StaleMetadata,
}

/// The result of a check. It does not name partitions.
pub type StopCheckResult = Result<Assessment<()>, StopCheckError>;

/// Identifies a requested check.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct CheckNumber(u64);

/// The components of the node that is checked.
#[derive(Debug)]
struct LocalNode {
    id: BrokerId,
    broker: Option<Arc<Broker>>,
    controller: Option<Arc<Controller>>,
}

/// A [`Node`] without listeners that runs beside the broker and the controller, with connections of
/// its own. It is idle until a check is requested.
#[derive(Debug)]
pub struct StopChecker {
    local: LocalNode,
    running: Mutex<Running>,
    /// A leaf lock, so that requests never wait for the work of a check.
    progress: Mutex<Progress>,
}

#[derive(Debug, Default)]
struct Running {
    check: Option<Check>,
    call_count: u64,
}

#[derive(Debug, Default)]
struct Progress {
    requested: CheckNumber,
    started: CheckNumber,
    finished: Option<(CheckNumber, Arc<StopCheckResult>)>,
}

impl StopChecker {
    #[must_use]
    pub fn new(
        id: BrokerId,
        broker: Option<Arc<Broker>>,
        controller: Option<Arc<Controller>>,
    ) -> Self {
        Self {
            local: LocalNode {
                id,
                broker,
                controller,
            },
            running: Mutex::default(),
            progress: Mutex::default(),
        }
    }

    /// Requests a check that starts after this call. The caller must then have the driver call
    /// [`Node::tick`].
    pub fn request(&self) -> CheckNumber {
        let mut progress = self.progress.lock();
        progress.requested = CheckNumber(progress.started.0 + 1);
        progress.requested
    }

    /// Returns the result of the given check or a later one, or `None` if it has not finished.
    pub fn result(&self, number: CheckNumber) -> Option<Arc<StopCheckResult>> {
        let progress = self.progress.lock();
        let (finished, result) = progress.finished.as_ref()?;
        (*finished >= number).then(|| Arc::clone(result))
    }

    fn start_requested_check(&self) -> bool {
        let mut progress = self.progress.lock();
        let requested = progress.requested;
        std::mem::replace(&mut progress.started, requested) < requested
    }
}

impl Node for StopChecker {
    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        match event {
            Event::CallCompleted(call, response) => {
                if let Some(check) = &mut self.running.lock().check {
                    check.on_response(now.instant, call, response);
                }
            }
            Event::Stop => out.push(Output::Stopped),
            _ => {}
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let Running { check, call_count } = &mut *self.running.lock();
        if let Some(running) = check {
            let Some(result) = running.poll(&self.local, now.instant, call_count, out) else {
                return;
            };
            *check = None;
            let mut progress = self.progress.lock();
            progress.finished = Some((progress.started, Arc::new(result)));
        }
        if self.start_requested_check() {
            *check = Some(Check::start(&self.local, now.instant, call_count, out));
        }
    }
}
