//! The handlers of `/livez`, `/readyz` and `/can-stop`.
//!
//! They need no authentication, so their responses never name a topic.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use axum::extract::State;
use axum::http::{StatusCode, Uri};
use environment_os::DriverHandle;
use fail_stop::{Mutex, MutexGuard};
use maintenance_core::{Assessment, Downtime};
use node::{NotReady, StopChecker};

use super::{Endpoints, STARTING};

/// Time for which the node's threads may be unresponsive before `/livez` fails.
const LIVENESS_TIMEOUT: Duration = Duration::from_secs(10);
const WATCH_INTERVAL: Duration = Duration::from_secs(1);
const RESULT_POLL_INTERVAL: Duration = Duration::from_millis(25);

type Response = (StatusCode, String);

fn pass(reason: &str) -> Response {
    (StatusCode::OK, format!("{reason}\n"))
}

pub(super) fn fail(reason: impl std::fmt::Display) -> Response {
    (StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n"))
}

/// The driver of a node that has started, and the stop checker that it runs.
pub(super) struct RunningNode {
    driver: DriverHandle,
    checker: Arc<StopChecker>,
    /// The index of `checker` among the driver's nodes.
    checker_index: usize,
    /// When the outstanding ping was sent to the driver.
    ping_sent_at: Mutex<Option<Instant>>,
}

impl RunningNode {
    pub(super) fn new(
        driver: DriverHandle,
        checker: Arc<StopChecker>,
        checker_index: usize,
    ) -> Self {
        Self {
            driver,
            checker,
            checker_index,
            ping_sent_at: Mutex::default(),
        }
    }

    fn ping_sent_at(&self) -> MutexGuard<'_, Option<Instant>> {
        self.ping_sent_at.lock()
    }

    fn unresponsive_for(&self) -> Duration {
        let ping = self
            .ping_sent_at()
            .map_or(Duration::ZERO, |at| at.elapsed());
        ping.max(self.driver.longest_running_tick())
    }
}

/// Pings the driver periodically, so that `/livez` never has to wait.
pub(super) async fn watch_driver(node: Arc<RunningNode>) {
    loop {
        *node.ping_sent_at() = Some(Instant::now());
        node.driver.ping().await;
        *node.ping_sent_at() = None;
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

/// Checks the node until it is first ready, which must not depend on when a client asks.
pub(super) async fn watch_readiness(endpoints: Arc<Endpoints>) {
    while check_readiness(&endpoints).await != Some(Ok(())) {
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

async fn check_readiness(endpoints: &Endpoints) -> Option<Result<(), NotReady>> {
    endpoints.components.get()?.readiness.get().await
}

pub(super) async fn livez(State(endpoints): State<Arc<Endpoints>>) -> Response {
    if endpoints.is_stopping.load(Ordering::Relaxed) {
        return pass("stopping");
    }
    let is_serving = endpoints.is_serving.load(Ordering::Relaxed);
    let Some(node) = endpoints.running.get().filter(|_| is_serving) else {
        return pass("starting");
    };
    match node.unresponsive_for() {
        time if time <= LIVENESS_TIMEOUT => pass("live"),
        time => fail(format!(
            "the node has not responded for {} s",
            time.as_secs()
        )),
    }
}

pub(super) async fn readyz(State(endpoints): State<Arc<Endpoints>>) -> Response {
    if endpoints.is_stopping.load(Ordering::Relaxed) {
        return fail(NotReady::Stopping);
    }
    match check_readiness(&endpoints).await {
        Some(Ok(())) => pass("ready"),
        Some(Err(reason)) => fail(reason),
        None if endpoints.components.get().is_none() => fail(STARTING),
        None => fail("the readiness check could not run: see the log"),
    }
}

pub(super) async fn can_stop(State(endpoints): State<Arc<Endpoints>>, uri: Uri) -> Response {
    let downtime = match uri.query() {
        None | Some("" | "accept-downtime=false") => Downtime::Reject,
        Some("accept-downtime=true") => Downtime::Accept,
        Some(_) => {
            let reason = "the only parameter is accept-downtime, with the value true or false\n";
            return (StatusCode::BAD_REQUEST, reason.to_owned());
        }
    };
    let Some(node) = endpoints.running.get() else {
        return fail(STARTING);
    };
    let number = node.checker.request();
    node.driver.wake(node.checker_index);
    while !endpoints.is_stopping.load(Ordering::Relaxed) {
        match node.checker.result(number).as_deref() {
            Some(Ok(assessment)) if assessment.is_safe(downtime) => return pass("can stop"),
            Some(Ok(assessment)) => return fail(describe_shortfalls(assessment, downtime)),
            Some(Err(error)) => return fail(error),
            None => {}
        }
        tokio::time::sleep(RESULT_POLL_INTERVAL).await;
    }
    fail(NotReady::Stopping)
}

fn describe_shortfalls(assessment: &Assessment<()>, downtime: Downtime) -> String {
    let partitions = assessment.partitions.iter();
    let unavoidable = partitions.filter(|(_, it)| it.is_unavoidable).count();
    let avoidable = assessment.partitions.len() - unavoidable;
    let rejects_downtime = downtime == Downtime::Reject;
    let mut reasons = Vec::new();
    if avoidable > 0 {
        reasons.push(format!("partitions that would be unwritable: {avoidable}"));
    }
    if unavoidable > 0 && rejects_downtime {
        reasons.push(format!("partitions with too few replicas: {unavoidable}"));
    }
    match &assessment.controllers {
        Some(it) if !it.is_unavoidable => reasons.push("no controller would be active".into()),
        Some(_) if rejects_downtime => reasons.push("the cluster has too few controllers".into()),
        _ => {}
    }
    if rejects_downtime && assessment.is_safe(Downtime::Accept) {
        reasons.push("add replicas, or use ?accept-downtime=true".into());
    }
    reasons.join("; ")
}
