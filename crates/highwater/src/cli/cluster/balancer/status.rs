//! Prints the balancer's status.

use balancer_core::{Obstacle, Status};
use views::cluster::balancer::{count, describe_activity, describe_drain};

use crate::cli::Failure;
use crate::cli::output::{self, Output};

pub(super) fn print(status: &Status, output: &Output) -> Result<(), Failure> {
    match output.is_json() {
        true => output.print_view(status),
        false => output::print_text(&as_text(status)),
    }
}

fn as_text(status: &Status) -> String {
    let activity = describe_activity(status);
    let mut text = format!("mode {}: {activity}\n", status.mode);
    if let Some(request) = &status.request {
        text.push_str(&format!("a {request} request is pending\n"));
    }
    for drain in &status.drains {
        let line = describe_drain(drain);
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
    use balancer_core::{Activity, DrainStatus, ObstacleKind};

    use super::*;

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
