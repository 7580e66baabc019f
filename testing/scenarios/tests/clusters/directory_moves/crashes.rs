//! Crashes a node before each change that a move makes to its disks.

use environment_sim::{Crash, DiskOperation, Random};

use super::fixture::{FIRST, Fixture, SECOND, entries};

/// After each crash, `offline` is unavailable during the first restart.
fn crash_at_every_step(crash: Crash, offline: Option<&str>) {
    let mut fixture = Fixture::new(2, "");
    let (disk, written) = (fixture.disk(), fixture.acknowledged.clone());
    disk.record_crash_points("/disk");
    assert_eq!(fixture.request_move(SECOND), 0);
    fixture.wait_for("the move", |it| it.is_settled_in(SECOND));
    let points = disk.take_crash_points();
    assert!(points.len() > 30, "{} steps", points.len());
    for (step, point) in points.iter().enumerate() {
        fixture.cluster.crash(0, Crash::Process);
        disk.crash_at(point, crash, &mut Random::new(step as u64));
        println!("step {step}: {:?}", entries(&disk));
        fixture.acknowledged.clone_from(&written);
        if let Some(offline) = offline {
            run_without(&mut fixture, offline);
        }
        fixture.cluster.start(0).expect("the node restarts");
        fixture.wait_for("one copy", |it| {
            it.is_settled_in(FIRST) || it.is_settled_in(SECOND)
        });
        assert_eq!(fixture.produce(), 0);
        fixture.assert_acknowledged_records_are_readable();
    }
}

/// Runs the node while one directory is offline. The replica must be complete or have no leader.
fn run_without(fixture: &mut Fixture, offline: &str) {
    fixture.fail(DiskOperation::Open, offline);
    fixture.cluster.start(0).expect("the node restarts");
    fixture.wait_for("the start", |it| {
        let broker = it.cluster.broker(0).expect("it runs");
        broker.is_registered() && broker.image().is_active(types::BrokerId(1))
    });
    fixture.run_for(1500);
    let image = fixture.cluster.broker(0).expect("it runs").image();
    let topic = image
        .topic(super::fixture::TOPIC)
        .expect("the topic exists");
    if topic.partitions.iter().any(|(_, it)| it.has_leader()) {
        assert_eq!(fixture.produce(), 0, "the leader has no log");
        fixture.assert_acknowledged_records_are_readable();
    }
    fixture.cluster.crash(0, Crash::Process);
    fixture.disk().clear_faults();
}

#[test]
fn move_survives_process_crash_at_every_step() {
    crash_at_every_step(Crash::Process, None);
}

#[test]
fn move_survives_machine_crash_at_every_step() {
    crash_at_every_step(Crash::Machine, None);
}

#[test]
fn move_survives_crash_at_every_step_with_source_offline() {
    crash_at_every_step(Crash::Machine, Some(FIRST));
}

#[test]
fn move_survives_crash_at_every_step_with_destination_offline() {
    crash_at_every_step(Crash::Process, Some(SECOND));
}
