//! Tests the old segments that a replica keeps while it copies its log from the leader again.

use std::time::Duration;

use environment::Disk as _;
use records::Batch;
use types::{LeaderEpoch, Offset};

use crate::support::scrubbing::*;
use crate::support::*;

const LEADER_EPOCH_BYTE: usize = 14;
const RECORD_BYTE: usize = 70;

fn previous_segment_bases(fixture: &Fixture) -> Vec<i64> {
    let names = fixture.disk.file_names(&log_path());
    let bases = names
        .iter()
        .filter_map(|it| it.strip_suffix(".log.previous"));
    bases.map(|base| base.parse().unwrap()).collect()
}

/// Returns the base offsets of the batches that are read.
fn read_previous(fixture: &mut Fixture, from: i64, bytes_max: u64) -> Vec<i64> {
    let records = fixture
        .log()
        .read_previous(Offset(from), bytes_max)
        .unwrap();
    let batches = Batch::split(records.into_bytes().unwrap());
    batches
        .map(|it| it.unwrap().header().base_offset.0)
        .collect()
}

fn copy_up_to(fixture: &mut Fixture, end: i64) {
    let (from, now) = (fixture.log().log_end_offset(), fixture.now);
    let batches = read_batches(&mut flushed_log(40), from, Offset(end));
    fixture.log().append_as_follower(&batches, now).unwrap();
    fixture.log().drop_previous_below(Offset(end), now).unwrap();
}

fn corrupt_previous_segment(fixture: &Fixture, base: i64, byte: usize) {
    let path = segment_path(base, "log.previous");
    let mut content = fixture.disk.content(&path);
    content[byte] ^= 1;
    fixture.disk.set_content(&path, content);
}

fn log_being_recopied() -> (Fixture, Vec<i64>) {
    let mut fixture = flushed_log(40);
    let (bases, now) = (segment_bases(&fixture), fixture.now);
    fixture.log().begin_copy(LeaderEpoch(7), now).unwrap();
    (fixture, bases)
}

#[test]
fn old_segments_stay_readable_until_their_records_are_recopied() {
    let (mut fixture, bases) = log_being_recopied();
    copy_up_to(&mut fixture, bases[2] + 2);
    fixture.restart_clean();
    assert_eq!(
        previous_segment_bases(&fixture),
        [&bases[2..], &[80]].concat()
    );
    for offset in bases[2]..80 {
        assert_eq!(read_previous(&mut fixture, offset, 1), [offset / 2 * 2]);
    }
    let segment: Vec<i64> = (bases[2]..bases[3]).step_by(2).collect();
    assert_eq!(read_previous(&mut fixture, bases[2], 1 << 20), segment);
    assert_eq!(read_previous(&mut fixture, 80, 1), [0; 0]);
}

#[test]
fn old_segments_are_kept_when_copy_from_leader_restarts() {
    let (mut fixture, bases) = log_being_recopied();
    copy_up_to(&mut fixture, bases[2] + 2);
    let now = fixture.now;
    fixture.log().begin_copy(LeaderEpoch(7), now).unwrap();
    for offset in (0..80).step_by(2) {
        assert_eq!(read_previous(&mut fixture, offset, 1), [offset]);
    }
}

#[test]
fn corrupt_or_deleted_previous_segment_yields_no_wrong_records() {
    let (mut fixture, bases) = log_being_recopied();
    let path = segment_path(0, "log.previous");
    corrupt_previous_segment(&fixture, 0, RECORD_BYTE);
    assert_eq!(read_previous(&mut fixture, 0, 1), [0; 0]);
    assert_eq!(read_previous(&mut fixture, 2, 1), [2]);
    fixture.disk.remove_file(&path).unwrap();
    assert_eq!(read_previous(&mut fixture, 0, 1), [bases[1]]);
    copy_up_to(&mut fixture, 80);
}

#[test]
fn old_segments_are_removed_after_copy_from_leader_finishes() {
    let (mut fixture, _) = log_being_recopied();
    copy_up_to(&mut fixture, 80);
    let now = fixture.now;
    fixture.log().finish_copy().unwrap();
    let later = now.instant + Duration::from_secs(3600);
    fixture.log().take_removal(later).run().unwrap();
    let names = fixture.disk.file_names(&log_path());
    assert!(
        !names.iter().any(|name| name.contains(".log.")),
        "{names:?}"
    );
    assert_eq!(fixture.values(), flushed_log(40).values());
}

/// A leader that has restarted can report a high watermark far below its committed records.
#[test]
fn old_segments_are_kept_if_copy_from_leader_finishes_early() {
    let (mut fixture, bases) = log_being_recopied();
    copy_up_to(&mut fixture, bases[2] + 2);
    fixture.log().finish_copy().unwrap();
    fixture.restart_clean();
    assert_eq!(read_previous(&mut fixture, 78, 1), [78]);
}

#[test]
fn epoch_of_unfinished_copy_survives_restart() {
    let (mut fixture, _) = log_being_recopied();
    fixture.restart_clean();
    assert_eq!(fixture.log().read_copy_epoch(), Some(LeaderEpoch(7)));
}

/// Appends the previous segments one batch at a time, and ends the copy. Returns whether any were
/// set aside.
fn abandon_copy(fixture: &mut Fixture) -> bool {
    let now = fixture.now;
    let log = fixture.log();
    let mut cursor = log.begin_appending_previous(now).unwrap();
    while !(log.append_previous(&mut cursor, LeaderEpoch(8), 1, now)).unwrap() {}
    let is_set_aside = log.abandon_copy(cursor, now).unwrap().is_some();
    fixture.restart_clean();
    assert!(!fixture.log().is_incomplete());
    assert_eq!(previous_segment_bases(fixture), [0; 0]);
    is_set_aside
}

#[test]
fn abandoned_copy_has_all_old_records() {
    for copied in [0, 2, 40, 78, 80] {
        let (mut fixture, _) = log_being_recopied();
        if copied > 0 {
            copy_up_to(&mut fixture, copied);
        }
        fixture.restart_clean();
        let end = (copied < 80).then_some((LeaderEpoch(3), Offset(80)));
        assert_eq!(fixture.log().read_previous_end().unwrap(), end);
        assert!(!abandon_copy(&mut fixture));
        assert_eq!(fixture.values(), flushed_log(40).values());
    }
}

#[test]
fn abandoned_copy_reports_the_old_records_that_it_lacks() {
    let (mut fixture, bases) = log_being_recopied();
    corrupt_previous_segment(&fixture, 0, RECORD_BYTE);
    let path = segment_path(bases[2], "log.previous");
    fixture.disk.remove_file(&path).unwrap();
    assert!(!abandon_copy(&mut fixture));
    let missing = [Offset(0)..Offset(2), Offset(bases[2])..Offset(bases[3])];
    assert_eq!(fixture.log().corrupt_ranges(), missing);
    for (from, up_to) in [(2, bases[2]), (bases[3], 80)] {
        let expected = flushed_log(40).values_in(from, up_to);
        assert_eq!(fixture.values_in(from, up_to), expected);
    }
}

#[test]
fn abandoned_copy_sets_aside_the_old_records_from_an_invalid_epoch_on() {
    let (mut fixture, bases) = log_being_recopied();
    corrupt_previous_segment(&fixture, bases[2], LEADER_EPOCH_BYTE);
    assert!(abandon_copy(&mut fixture));
    assert_eq!(fixture.values(), flushed_log(40).values_in(0, bases[2]));
}
