//! The status and its encoding.

use balancer_core::{Activity, Goals, Obstacle, ObstacleKind, Status};

use crate::fixture::{Fixture, GIB, HOUR, ids, kinds};

#[test]
fn the_status_follows_a_drain() {
    let mut fixture = Fixture::new("....");
    fixture.add_striped(1, 12, 3);
    fixture.broker(4).draining = true;
    let status = Status::new("full", &fixture.plan());
    assert_eq!(status.activity, Activity::Moving);
    assert_eq!(status.remaining_bytes, 9 * GIB);
    assert_eq!((status.drains[0].broker, status.drains[0].replicas), (4, 9));
    let status = Status::new("full", &fixture.converge());
    assert_eq!(
        (status.activity, status.drains[0].replicas),
        (Activity::Idle, 0)
    );
    fixture.options.settling = true;
    let status = Status::new("full", &fixture.plan());
    assert_eq!(status.activity, Activity::Waiting);
    fixture.stop(1, HOUR);
    let status = Status::new("full", &fixture.plan());
    assert_eq!(status.activity, Activity::Blocked);
    assert_eq!(Status::decode(&status.encode()).unwrap(), status);
}

#[test]
fn the_status_of_a_later_version_can_be_decoded() {
    let text = r#"{"activity":"new","new":[1],"obstacles":[{"kind":"new","problem":"p"}]}"#;
    let status = Status::decode(text).unwrap();
    assert_eq!(status.activity, Activity::Unknown);
    assert_eq!(status.obstacles[0].kind, ObstacleKind::Unknown);
    assert_eq!(status.obstacles[0].problem, "p");
    assert!(Status::decode("{").is_err());
}

#[test]
fn a_long_status_omits_obstacles() {
    let status = Status {
        obstacles: vec![Obstacle::default(); 5000],
        ..Status::default()
    };
    let text = status.encode();
    assert!(text.len() <= i16::MAX as usize);
    let decoded = Status::decode(&text).unwrap();
    assert_eq!(
        decoded.obstacles.len() as u64 + decoded.omitted_obstacles,
        5000
    );
}

#[test]
fn a_move_whose_target_is_down_counts_as_blocked() {
    let mut fixture = Fixture::new("....");
    fixture.add_topic([ids(&[1, 2, 3])]);
    fixture.options.goals = Goals::Drain;
    fixture.broker(3).draining = true;
    let steps = fixture.plan().steps;
    steps.iter().for_each(|step| fixture.commit(step));
    let status = Status::new("advise", &fixture.plan());
    assert_eq!(status.activity, Activity::Moving);
    fixture.stop(4, HOUR);
    let status = Status::new("advise", &fixture.plan());
    assert_eq!(
        (status.activity, status.ongoing_moves),
        (Activity::Blocked, 1)
    );
}

#[test]
fn a_drain_whose_only_source_dies_counts_as_blocked() {
    let mut fixture = Fixture::new("..");
    fixture.add_topic([ids(&[1])]);
    fixture.options.goals = Goals::Drain;
    fixture.broker(1).draining = true;
    let step = fixture.plan().steps.remove(0);
    fixture.commit(&step);
    fixture.stop(1, HOUR);
    let plan = fixture.plan();
    assert_eq!(kinds(&plan), [ObstacleKind::NoLeader]);
    assert_eq!(Status::new("advise", &plan).activity, Activity::Blocked);
}
