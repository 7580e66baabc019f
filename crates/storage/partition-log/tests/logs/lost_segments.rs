//! Segment files that disappeared while the broker was stopped.

use environment::Disk as _;
use partition_log::{LogError, ReadRequest};
use types::Offset;

use crate::support::scrubbing::*;
use crate::support::*;

fn read(stage: &mut Stage, from: i64) -> Result<Offset, LogError> {
    let request = ReadRequest {
        from: Offset(from),
        up_to: Offset::MAX,
        bytes_max: 1 << 20,
        at_least_one: true,
    };
    stage.log().read(&request).map(|read| read.next_offset)
}

#[test]
fn lost_segments_in_the_middle_are_reported_and_repaired() {
    let mut whole = filled(40);
    let bases = logs(&whole);
    for (count, is_emptied) in [(1, false), (2, false), (1, true)] {
        let mut stage = filled(40);
        stage.close_clean();
        for &base in &bases[1..=count] {
            let path = segment_path(base, "log");
            match is_emptied {
                true => stage.disk.set_content(&path, Vec::new()),
                false => stage.disk.remove_file(&path).unwrap(),
            }
        }
        stage.open();
        let lost = Offset(bases[1])..Offset(bases[count + 1]);
        assert_eq!(stage.recovery.damaged, std::slice::from_ref(&lost));
        stage.restart_clean();
        assert_eq!(read(&mut stage, 0).unwrap(), lost.start);
        let error = read(&mut stage, bases[1]).unwrap_err();
        assert!(matches!(error, LogError::Damaged { .. }), "{error}");
        repair_all(&mut stage, &mut whole, 1);
        stage.restart_clean();
        assert_eq!(stage.values(), whole.values());
        assert_eq!(logs(&stage), bases, "segments keep their size");
    }
}

#[test]
fn lost_first_segment_is_reported() {
    let mut stage = filled(40);
    let second = Offset(logs(&stage)[1]);
    stage.close_clean();
    stage.disk.remove_file(&segment_path(0, "log")).unwrap();
    stage.open();
    assert_eq!(stage.recovery.missing, Some(Offset::ZERO..second));
}

#[test]
fn interrupted_deletion_is_not_reported() {
    let mut stage = filled(40);
    stage.die();
    let (from, to) = (segment_path(0, "log"), segment_path(0, "log.deleted"));
    stage.disk.rename(&from, &to).unwrap();
    stage.open();
    assert_eq!(stage.recovery.missing, None);
}

#[test]
fn lost_directory_is_reported_once() {
    let mut stage = filled(40);
    stage.close_clean();
    stage.disk.remove_dir_all(&log_path()).unwrap();
    stage.open();
    assert_eq!(stage.recovery.missing, Some(Offset::ZERO..Offset(80)));
    let (config, id) = (stage.config.clone(), types::TopicId::from_u128(1));
    let directory = stage.directory();
    let successor = directory.open_log(&partition(), Some(id), config, stage.now);
    assert_eq!(successor.unwrap().1.missing, None);
}

#[test]
fn checkpoints_of_a_deleted_log_are_not_held_against_its_successor() {
    let mut stage = filled(40);
    stage.directory().write_checkpoints().unwrap();
    let now = stage.now.instant;
    stage.log().delete(now).unwrap();
    stage.die();
    stage.open();
    assert_eq!(stage.recovery.missing, None);
    stage.directory().handle().delete_due(now).unwrap();
    stage.restart_clean();
    assert_eq!(stage.recovery.missing, None);
}

#[test]
fn truncation_into_a_gap_between_segments_ends_before_it() {
    let mut stage = filled(40);
    let gap = logs(&stage)[1];
    stage.close_clean();
    for suffix in ["log", "index", "timeindex"] {
        stage.disk.remove_file(&segment_path(gap, suffix)).unwrap();
    }
    stage.open();
    let now = stage.now;
    stage.log().truncate_to(Offset(gap + 2), now).unwrap();
    assert_eq!(stage.append(3, &["next"]).first_offset, Offset(gap));
    stage.restart_clean();
    assert_eq!(stage.values().len() as i64, gap + 1);
}

#[test]
fn checkpoints_are_not_held_against_a_log_that_is_assigned_after_startup() {
    let mut stage = filled(40);
    stage.close_clean();
    stage.disk.remove_dir_all(&log_path()).unwrap();
    let directory = stage.open_directory();
    directory.forget_expected_ends();
    let (config, id) = (stage.config.clone(), types::TopicId::from_u128(1));
    let opened = directory.open_log(&partition(), Some(id), config, stage.now);
    assert_eq!(opened.unwrap().1.missing, None);
}
