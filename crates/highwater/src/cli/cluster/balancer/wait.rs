//! Polls the balancer's status until a request or a drain has ended.
//!
//! The controller acknowledges a changed setting only after it has applied it, and then reports
//! [`Activity::Starting`] until it has a new plan. Any other status therefore reflects the request.

use std::thread;
use std::time::{Duration, Instant};

use balancer_core::{Activity, Obstacle, ObstacleKind, Status};
use client::Cluster;
use views::cluster::balancer::describe_progress;

use super::{check_enabled, fail_on_obstacles, no_balancer_error};
use crate::cli::Failure;
use crate::cli::failure::FAILED;
use crate::cli::progress::{WaitProgress, WaitReason};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a poll is retried, or a plan awaited, before the delay is reported.
const QUIET_PERIOD: Duration = Duration::from_secs(2);
/// The weight of a move in the progress bar, in bytes, so that empty partitions count too.
const MOVE_WEIGHT_BYTES: u64 = 1 << 20;

/// The event that ends a wait.
#[derive(Clone, Copy, Debug)]
pub(super) enum Goal {
    /// The controller has cleared the one-time request.
    Request,
    /// This broker has no replicas.
    Drain(i32),
}

/// Waits for the goal, and returns the last status. Fails if the balancer stays blocked for the
/// request timeout, which gives a restarting broker time to return.
pub(super) fn wait_for(goal: Goal, cluster: &mut Cluster) -> Result<Status, Failure> {
    let mut progress = WaitProgress::new();
    let mut total_work = 0;
    let (mut activity, mut activity_since) = (Activity::Starting, Instant::now());
    loop {
        thread::sleep(POLL_INTERVAL);
        let status = match cluster.balancer_status(QUIET_PERIOD) {
            Ok(status) => status.ok_or_else(no_balancer_error)?,
            Err(error) if error.is_transient() => {
                let text = format!("{error}; retrying");
                progress.explain(vec![WaitReason::new("no status", text)]);
                continue;
            }
            Err(error) => return Err(error.into()),
        };
        if is_reached(goal, &status)? {
            return Ok(status);
        }
        if status.activity != activity {
            (activity, activity_since) = (status.activity, Instant::now());
        }
        if activity == Activity::Starting {
            if activity_since.elapsed() >= QUIET_PERIOD {
                let text = "the controller is making a plan";
                progress.explain(vec![WaitReason::new("no plan", text)]);
            }
            continue;
        }
        if activity == Activity::Blocked && activity_since.elapsed() >= cluster.timeout() {
            let summary = "the balancer is blocked; it continues once these obstacles are removed";
            fail_on_obstacles(FAILED, summary, status.obstacles.iter())?;
        }
        let work = remaining_work(&status);
        total_work = work.max(total_work);
        progress.show(total_work - work, total_work, describe_progress(&status));
        // While replicas are moving, temporary obstacles do not delay anything.
        let is_relevant = |it: &&Obstacle| activity != Activity::Moving || !it.kind.is_temporary();
        let obstacles = status.obstacles.iter().filter(is_relevant);
        progress.explain(obstacles.map(to_wait_reason).collect());
    }
}

/// Returns whether the goal is reached. Fails if the balancer no longer pursues it.
fn is_reached(goal: Goal, status: &Status) -> Result<bool, Failure> {
    check_enabled(status)?;
    // Without a plan, the status does not list the drains.
    let is_failure = |it: &Obstacle| it.kind == ObstacleKind::PlannerFailed;
    if status.activity == Activity::Starting || status.obstacles.iter().any(is_failure) {
        return Ok(false);
    }
    match goal {
        Goal::Request => Ok(status.request.is_none()),
        Goal::Drain(broker) => match status.drains.iter().find(|it| it.broker == broker) {
            Some(drain) => Ok(drain.replicas == 0),
            None => Err(Failure::failed(format!(
                "the drain of broker {broker} was cancelled, or the broker was unregistered"
            ))),
        },
    }
}

fn remaining_work(status: &Status) -> u64 {
    let moves = status.ongoing_moves.saturating_add(status.remaining_moves);
    let bytes = status.ongoing_bytes.saturating_add(status.remaining_bytes);
    bytes.saturating_add(moves.saturating_mul(MOVE_WEIGHT_BYTES))
}

fn to_wait_reason(obstacle: &Obstacle) -> WaitReason {
    let key = format!("{:?} {:?}", obstacle.kind, obstacle.broker);
    WaitReason::new(key, obstacle.to_string())
}

#[cfg(test)]
mod tests {
    use balancer_core::DrainStatus;

    use super::*;

    fn status(activity: Activity, replicas_on_broker_4: u64) -> Status {
        Status {
            mode: "advise".to_owned(),
            activity,
            drains: vec![DrainStatus {
                broker: 4,
                replicas: replicas_on_broker_4,
                ..DrainStatus::default()
            }],
            ..Status::default()
        }
    }

    #[test]
    fn status_without_current_plan_never_ends_wait() {
        for goal in [Goal::Request, Goal::Drain(4), Goal::Drain(5)] {
            let reached = is_reached(goal, &status(Activity::Starting, 0));
            assert_eq!(reached.ok(), Some(false), "{goal:?}");
        }
    }

    #[test]
    fn drain_ends_when_broker_is_empty_and_fails_when_cancelled() {
        let reached = |broker, replicas| {
            is_reached(Goal::Drain(broker), &status(Activity::Moving, replicas)).ok()
        };
        assert_eq!(reached(4, 1), Some(false));
        assert_eq!(reached(4, 0), Some(true));
        assert_eq!(reached(5, 0), None);
    }

    #[test]
    fn planner_failure_is_not_mistaken_for_cancelled_drain() {
        let mut status = status(Activity::Blocked, 1);
        status.drains.clear();
        status.obstacles.push(Obstacle {
            kind: ObstacleKind::PlannerFailed,
            ..Obstacle::default()
        });
        assert_eq!(is_reached(Goal::Drain(4), &status).ok(), Some(false));
    }

    #[test]
    fn wait_fails_when_balancer_is_turned_off() {
        let mut status = status(Activity::Off, 1);
        status.mode = "off".to_owned();
        assert!(is_reached(Goal::Request, &status).is_err());
    }
}
