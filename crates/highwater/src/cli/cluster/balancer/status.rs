//! Prints the balancer's status.

use balancer_core::{Activity, DrainStatus, Obstacle, Status};
use serde_json::json;

use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize};

pub(super) fn print(status: &Status, output: &Output) -> Result<(), Failure> {
    match output.is_json() {
        true => output.print_json(&json!(status)),
        false => output::print_text(&as_text(status)),
    }
}

fn as_text(status: &Status) -> String {
    let activity = match status.activity {
        Activity::Starting => "the controller is making a plan".to_owned(),
        Activity::Off => "nothing is planned or moved".to_owned(),
        Activity::Idle => "idle".to_owned(),
        Activity::Moving | Activity::Unknown => describe_progress(status),
        Activity::Waiting => "waiting".to_owned(),
        Activity::Blocked => "blocked".to_owned(),
    };
    let mut text = format!("mode {}: {activity}\n", status.mode);
    if let Some(request) = &status.request {
        text.push_str(&format!("a {request} request is pending\n"));
    }
    for drain in &status.drains {
        let line = match drain.replicas {
            0 => describe_empty_broker(drain),
            replicas => format!(
                "broker {} is draining: {} left, {}",
                drain.broker,
                count(replicas, "replica"),
                humanize::bytes(drain.bytes)
            ),
        };
        text.push_str(&format!("{line}\n"));
    }
    if status.advised_moves > 0 && status.request.is_none() {
        text.push_str(&format!(
            "mode full would make {}\n  `highwater cluster balance` makes them once, and \
             --dry-run lists them.\n  To balance automatically, run `highwater config set brokers \
             highwater.balancer.mode=full`.\n",
            count(status.advised_moves, "move")
        ));
    }
    text.push_str(&format_obstacles(&status.obstacles));
    if status.omitted_obstacles > 0 {
        let omitted = count(status.omitted_obstacles, "more obstacle");
        text.push_str(&format!("and {omitted}\n"));
    }
    if !status.unmet_request.is_empty() {
        text.push_str("the last request was not completed:\n");
        text.extend(status.unmet_request.iter().map(|it| format!("  {it}\n")));
    }
    text
}

fn count(number: u64, noun: &str) -> String {
    humanize::count(usize::try_from(number).unwrap_or(usize::MAX), noun)
}

pub(super) fn describe_progress(status: &Status) -> String {
    format!(
        "{} in progress, {} planned, {} left to copy",
        count(status.ongoing_moves, "move"),
        status.remaining_moves,
        humanize::bytes(status.ongoing_bytes.saturating_add(status.remaining_bytes))
    )
}

pub(super) fn describe_empty_broker(drain: &DrainStatus) -> String {
    let broker = drain.broker;
    let cancel = format!("`highwater cluster drain {broker} --cancel`");
    if drain.is_unregistered {
        return format!(
            "broker {broker} is empty and unregistered\n  Run {cancel}, or a new broker with this \
             ID will get no replicas."
        );
    }
    let removal = match drain.is_voter {
        true => "It is also a controller voter: stopping it for good reduces the quorum's fault \
                 tolerance."
            .to_owned(),
        false => format!("To remove it, stop it and run `highwater cluster unregister {broker}`."),
    };
    format!("broker {broker} is empty\n  {removal}\n  To use it again, run {cancel}.")
}

pub(super) fn format_obstacles(obstacles: &[Obstacle]) -> String {
    let format = |obstacle: &Obstacle| {
        let label = match obstacle.kind.is_temporary() {
            true => "temporary obstacle",
            false => "obstacle",
        };
        let (problem, remedy) = (&obstacle.problem, &obstacle.remedy);
        format!("{label}: {problem}\n  remedy: {remedy}\n")
    };
    obstacles.iter().map(format).collect()
}

#[cfg(test)]
mod tests {
    use balancer_core::ObstacleKind;

    use super::*;

    #[test]
    fn unregistering_is_suggested_only_for_registered_broker_that_is_not_a_voter() {
        for (is_voter, is_unregistered) in [(false, false), (true, false), (false, true)] {
            let text = describe_empty_broker(&DrainStatus {
                is_voter,
                is_unregistered,
                ..DrainStatus::default()
            });
            let is_suggested = text.contains("cluster unregister");
            assert_eq!(is_suggested, !is_voter && !is_unregistered, "{text}");
        }
    }

    #[test]
    fn status_names_drains_obstacles_and_remedies() {
        let status = Status {
            mode: "advise".to_owned(),
            activity: Activity::Moving,
            ongoing_moves: 1,
            ongoing_bytes: 500,
            remaining_moves: 2,
            remaining_bytes: 1500,
            drains: vec![DrainStatus {
                broker: 4,
                replicas: 3,
                bytes: 3000,
                ..DrainStatus::default()
            }],
            obstacles: vec![Obstacle {
                kind: ObstacleKind::NoSpace,
                problem: "no space".to_owned(),
                remedy: "add a disk".to_owned(),
                ..Obstacle::default()
            }],
            omitted_obstacles: 2,
            ..Status::default()
        };
        assert_eq!(
            as_text(&status),
            "mode advise: 1 move in progress, 2 planned, 2.0 KB left to copy\n\
             broker 4 is draining: 3 replicas left, 3.0 KB\n\
             obstacle: no space\n  remedy: add a disk\n\
             and 2 more obstacles\n"
        );
    }
}
