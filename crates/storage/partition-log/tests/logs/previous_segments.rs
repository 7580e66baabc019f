//! The segments that a log keeps while it is copied again.

use std::time::Duration;

use environment::Disk as _;
use records::Batch;
use types::Offset;

use crate::support::scrubbing::*;
use crate::support::*;

fn previous(stage: &Stage) -> Vec<i64> {
    let names = stage.disk.names(&log_path());
    let bases = names
        .iter()
        .filter_map(|it| it.strip_suffix(".log.previous"));
    bases.map(|base| base.parse().unwrap()).collect()
}

/// Returns the base offsets of the batches that are read.
fn read_previous(stage: &mut Stage, from: i64, bytes_max: u64) -> Vec<i64> {
    let records = stage.log().read_previous(Offset(from), bytes_max).unwrap();
    let batches = Batch::split(records.into_bytes().unwrap());
    batches
        .map(|it| it.unwrap().header().base_offset.0)
        .collect()
}

fn copy_up_to(stage: &mut Stage, end: i64) {
    let (from, now) = (stage.log().log_end_offset(), stage.now);
    let batches = batches_of(&mut filled(40), from, Offset(end));
    stage.log().append_as_follower(&batches, now).unwrap();
    stage.log().drop_previous_below(Offset(end), now).unwrap();
}

fn emptied() -> (Stage, Vec<i64>) {
    let mut stage = filled(40);
    let (bases, now) = (logs(&stage), stage.now);
    stage.log().begin_copy(now).unwrap();
    (stage, bases)
}

#[test]
fn records_stay_readable_for_repairs_until_the_copy_has_passed_them() {
    let (mut stage, bases) = emptied();
    copy_up_to(&mut stage, bases[2] + 2);
    stage.restart_clean();
    assert_eq!(previous(&stage), [&bases[2..], &[80]].concat());
    for offset in bases[2]..80 {
        assert_eq!(read_previous(&mut stage, offset, 1), [offset / 2 * 2]);
    }
    let segment: Vec<i64> = (bases[2]..bases[3]).step_by(2).collect();
    assert_eq!(read_previous(&mut stage, bases[2], 1 << 20), segment);
    assert_eq!(read_previous(&mut stage, 80, 1), [0; 0]);
}

#[test]
fn copy_that_starts_over_keeps_every_record() {
    let (mut stage, bases) = emptied();
    copy_up_to(&mut stage, bases[2] + 2);
    let now = stage.now;
    stage.log().begin_copy(now).unwrap();
    for offset in (0..80).step_by(2) {
        assert_eq!(read_previous(&mut stage, offset, 1), [offset]);
    }
}

#[test]
fn corrupt_or_deleted_previous_segment_yields_no_wrong_records() {
    let (mut stage, bases) = emptied();
    let path = segment_path(0, "log.previous");
    let mut content = stage.disk.content(&path);
    content[70] ^= 1;
    stage.disk.set_content(&path, content);
    assert_eq!(read_previous(&mut stage, 0, 1), [0; 0]);
    assert_eq!(read_previous(&mut stage, 2, 1), [2]);
    stage.disk.remove_file(&path).unwrap();
    assert_eq!(read_previous(&mut stage, 0, 1), [bases[1]]);
    copy_up_to(&mut stage, 80);
}

#[test]
fn finished_copy_leaves_no_previous_segments() {
    let (mut stage, _) = emptied();
    copy_up_to(&mut stage, 80);
    let now = stage.now;
    stage.log().finish_copy().unwrap();
    let later = now.instant + Duration::from_secs(3600);
    stage.log().take_removal(later).run().unwrap();
    let names = stage.disk.names(&log_path());
    assert!(
        !names.iter().any(|name| name.contains(".log.")),
        "{names:?}"
    );
    assert_eq!(stage.values(), filled(40).values());
}

/// A leader that has restarted can report a high watermark far below its committed records.
#[test]
fn copy_that_finishes_early_keeps_the_segments_that_it_has_not_passed() {
    let (mut stage, bases) = emptied();
    copy_up_to(&mut stage, bases[2] + 2);
    stage.log().finish_copy().unwrap();
    stage.restart_clean();
    assert_eq!(read_previous(&mut stage, 78, 1), [78]);
}
