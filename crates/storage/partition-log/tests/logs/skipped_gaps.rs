//! The gaps that a follower copies, and that may be filled later.

use std::ops::Range;

use environment::Disk as _;
use log_state::EpochEnd;
use partition_log::PendingRemoval;
use records::Batch;
use types::{BrokerId, LeaderEpoch, Offset};

use crate::imported_logs::fill_gap;
use crate::missing_files::remove_files;
use crate::support::scrubbing::*;
use crate::support::*;

const END: Offset = Offset(200);

/// Returns a leader's log, and its batches.
fn leader() -> (Fixture, Vec<Batch>) {
    let mut leader = flushed_log(100);
    let batches = read_batches(&mut leader, Offset::ZERO, END);
    (leader, batches)
}

fn copy(follower: &mut Fixture, batches: &[Batch]) {
    let now = follower.now;
    follower.log().append_by_segment(batches, END, now).unwrap();
}

/// Copies `batches` without the third one, and returns its offsets.
fn copy_with_gap(batches: &[Batch]) -> (Fixture, Range<Offset>) {
    let mut follower = Fixture::new(small_config());
    let header = batches[2].header();
    copy(&mut follower, &batches[..2]);
    follower
        .log()
        .copy_skipped_gap(header.next_offset())
        .unwrap();
    copy(&mut follower, &batches[3..]);
    (follower, header.base_offset..header.next_offset())
}

#[test]
fn copied_gap_can_be_filled_after_a_crash() {
    let (leader, batches) = &mut leader();
    let (follower, gap) = &mut copy_with_gap(batches);
    follower.crash_process();
    follower.open();
    let log = follower.log();
    assert_eq!(log.corrupt_ranges(), []);
    assert_eq!(log.skipped_gaps(), std::slice::from_ref(gap));
    assert!(log.reopen_skipped_gap(gap).unwrap());
    fill_gap(follower, leader, gap.clone());
    follower.restart_clean();
    assert_eq!(follower.log().skipped_gaps(), []);
    assert!(read_batches(follower, Offset::ZERO, END) == *batches);
}

#[test]
fn truncation_into_a_gap_removes_the_empty_segment_after_it() {
    let (_, batches) = leader();
    let (follower, gap) = &mut copy_with_gap(&batches[..4]);
    follower.crash_process();
    let path = segment_path(gap.end.0, "log");
    follower.disk.write_atomically(&path, b"").unwrap();
    follower.open();
    let now = follower.now;
    follower.log().truncate_to(gap.start, now).unwrap();
    copy(follower, &batches[2..]);
    assert!(read_batches(follower, Offset::ZERO, END) == batches);
    // The list is outdated.
    assert!(!follower.log().reopen_skipped_gap(gap).unwrap());
    assert_eq!(follower.log().skipped_gaps(), []);
}

#[test]
fn new_copy_can_start_inside_a_gap() {
    let (_, batches) = leader();
    let (follower, gap) = &mut copy_with_gap(&batches);
    let now = follower.now;
    let restarted = follower.log().truncate_fully_and_start_at(gap.start, now);
    restarted.unwrap();
    copy(follower, &batches[3..]);
    follower.flush();
    follower.restart_clean();
    assert_eq!(follower.log().corrupt_ranges(), []);
    assert_eq!(follower.log().log_start_offset(), gap.start);
}

#[test]
fn gap_stays_listed_if_the_next_segment_is_lost() {
    let (_, batches) = leader();
    let (follower, gap) = &mut copy_with_gap(&batches);
    follower.flush();
    follower.close_clean();
    remove_files(follower, &format!("{:020}.", gap.end.0));
    follower.open();
    assert_eq!(follower.log().corrupt_ranges().len(), 1);
    assert_eq!(follower.log().skipped_gaps(), std::slice::from_ref(gap));
}

#[test]
fn removed_log_has_the_same_sizes_as_an_open_one() {
    let [(leader, _), (removed, _)] = &mut [leader(), leader()];
    let end = EpochEnd {
        epoch: LeaderEpoch(3),
        end_offset: END,
    };
    let removal = PendingRemoval {
        end,
        committed: end,
        last_batch_crc: None,
        is_pinned: false,
        was_compacted: false,
        required_start: None,
    };
    let now = removed.now;
    let stray = removed.log().mark_removed(removal, now).unwrap();
    let index = stray.path.join(format!("{:020}.index", 0));
    removed
        .disk
        .write_atomically(&index, &[0, 0, 0, 1, 0, 0, 0, 7])
        .unwrap();
    for start in 0..=END.0 {
        for offsets in [Offset::ZERO..Offset(start), Offset(start)..END] {
            let handle = removed.directory().handle();
            let bytes = leader.log().bytes_in(offsets.clone()).unwrap();
            let is_larger = |bytes| {
                handle.may_exceed_leader(
                    &stray.path,
                    BrokerId(2),
                    &[(offsets.clone(), bytes)],
                    true,
                )
            };
            assert!(!is_larger(bytes).unwrap());
            assert!(bytes == 0 || is_larger(bytes - 1).unwrap());
        }
    }
    let handle = removed.directory().handle();
    let is_kept = [false, true].map(|it| {
        handle
            .may_exceed_leader(&stray.path, BrokerId(2), &[], it)
            .unwrap()
    });
    assert_eq!(is_kept, [true, false]);
}

#[test]
fn pending_comparison_survives_a_restart() {
    let (mut fixture, _) = leader();
    assert!(!fixture.log().needs_comparison(BrokerId(2)));
    fixture.log().request_comparison().unwrap();
    fixture.restart_clean();
    assert!(fixture.log().needs_comparison(BrokerId(2)));
}

#[test]
fn only_a_gap_that_the_leader_has_not_marked_is_unlisted() {
    let (_, batches) = leader();
    let (follower, gap) = &mut copy_with_gap(&batches[..5]);
    copy(follower, &batches[6..]);
    let unlisted = batches[5].header().base_offset;
    let ends = [gap.end, unlisted, unlisted.next(), END];
    let found = ends.map(|end| follower.log().has_unlisted_gap(Offset::ZERO..end).unwrap());
    assert_eq!(found, [false, false, true, true]);
}
