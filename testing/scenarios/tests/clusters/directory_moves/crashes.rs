//! Crashes a node before each change that a move makes to its disks.

use environment_sim::{Crash, DiskOperation, Random};
use scenarios::Fixture;

use super::steps::{
    FIRST, SECOND, TOPIC, Writer, entries, is_settled_in, request_move, start_with_records,
};

/// After each crash, `offline` is unavailable during the first restart.
fn crash_at_every_step(crash: Crash, offline: Option<&str>) {
    let (mut fixture, mut writer) = start_with_records(2, "");
    let (disk, written) = (fixture.disk(0), writer.acknowledged.clone());
    disk.record_crash_points("/disk");
    assert_eq!(request_move(&mut fixture, SECOND), 0);
    fixture.wait_until("the move", |it| is_settled_in(it, SECOND));
    let points = disk.take_crash_points();
    assert!(points.len() > 30, "{} steps", points.len());
    for (step, point) in points.iter().enumerate() {
        fixture.cluster.crash(0, Crash::Process);
        disk.crash_at(point, crash, &mut Random::new(step as u64));
        println!("step {step}: {:?}", entries(&disk));
        writer.acknowledged.clone_from(&written);
        if let Some(offline) = offline {
            run_without(&mut fixture, &mut writer, offline);
        }
        fixture.start_node(0);
        fixture.wait_until("one copy", |it| {
            is_settled_in(it, FIRST) || is_settled_in(it, SECOND)
        });
        assert_eq!(writer.produce(&mut fixture), 0);
        writer.assert_acknowledged_records_are_readable(&mut fixture);
    }
}

/// Runs the node while one directory is offline. The replica must be complete or have no leader.
fn run_without(fixture: &mut Fixture, writer: &mut Writer, offline: &str) {
    fixture.fail_disk(0, DiskOperation::Open, offline, u32::MAX);
    fixture.start_node(0);
    fixture.wait_until("the start", |it| {
        let broker = it.broker(0);
        broker.is_registered() && broker.image().is_active(types::BrokerId(1))
    });
    fixture.run_for_ms(1500);
    let image = fixture.broker(0).image();
    let topic = image.topic(TOPIC).expect("the topic exists");
    if topic.partitions.iter().any(|(_, it)| it.has_leader()) {
        assert_eq!(writer.produce(fixture), 0, "the leader has no log");
        writer.assert_acknowledged_records_are_readable(fixture);
    }
    fixture.cluster.crash(0, Crash::Process);
    fixture.disk(0).clear_faults();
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
