//! Tests the old segments that a replica keeps while it copies its log from the leader again.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use environment::Disk as _;
use partition_log::LogConfig;
use records::Batch;
use types::{LeaderEpoch, Offset};

use crate::support::scrubbing::*;
use crate::support::*;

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

fn copy_batches(fixture: &mut Fixture, offsets: Range<i64>) {
    let (from, up_to, now) = (Offset(offsets.start), Offset(offsets.end), fixture.now);
    let batches = read_batches(&mut flushed_log(40), from, up_to);
    fixture.log().append_as_follower(&batches, now).unwrap();
}

fn copy_up_to(fixture: &mut Fixture, end: i64) {
    let (from, now) = (fixture.log().log_end_offset(), fixture.now);
    copy_batches(fixture, from.0..end);
    fixture.log().drop_previous_below(Offset(end), now).unwrap();
}

fn log_being_recopied() -> (Fixture, Vec<i64>) {
    let mut fixture = flushed_log(40);
    let (bases, now) = (segment_bases(&fixture), fixture.now);
    fixture
        .log()
        .begin_copy(LeaderEpoch(7), Offset::MAX, now)
        .unwrap();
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
    fixture
        .log()
        .begin_copy(LeaderEpoch(7), Offset::MAX, now)
        .unwrap();
    for offset in (0..80).step_by(2) {
        assert_eq!(read_previous(&mut fixture, offset, 1), [offset]);
    }
}

#[test]
fn corrupt_or_deleted_previous_segment_yields_no_wrong_records() {
    let (mut fixture, bases) = log_being_recopied();
    let path = segment_path(0, "log.previous");
    let mut content = fixture.disk.content(&path);
    content[70] ^= 1;
    fixture.disk.set_content(&path, content);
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
    fixture
        .directory()
        .handle()
        .delete_due(now.instant)
        .unwrap();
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
fn state_of_unfinished_copy_survives_restart() {
    let (mut fixture, _) = log_being_recopied();
    fixture.restart_clean();
    let end = fixture.log().read_previous_log_end().unwrap();
    assert_eq!(end, Some((LeaderEpoch(3), Offset(80))));
    assert_eq!(
        fixture.log().read_copy_marker(),
        (Some(LeaderEpoch(7)), Some(Offset::MAX))
    );
}

/// Returns the files that have records or describe them, except those that recovery rewrites.
fn described_files(fixture: &Fixture) -> Vec<(String, Vec<u8>)> {
    let is_compared = |name: &String| {
        [
            ".log",
            ".start",
            "checkpoint",
            "ranges",
            ".previous",
            "-log.deleted",
            "copy",
        ]
        .iter()
        .any(|it| name.ends_with(it))
    };
    let names = fixture.disk.file_names(&log_path()).into_iter();
    let read = |name: String| (name.clone(), fixture.disk.content(&log_path().join(name)));
    names.filter(is_compared).map(read).collect()
}

/// Returns a log with deleted and missing records, and the base offset of its missing segment.
fn damaged_log() -> (Fixture, i64) {
    let mut fixture = flushed_log(40);
    let (bases, now) = (segment_bases(&fixture), fixture.now);
    fixture.log().advance_log_start(Offset(3), now).unwrap();
    fixture.close_clean();
    let path = segment_path(bases[1], "log");
    fixture.disk.remove_file(&path).unwrap();
    fixture.open();
    (fixture, bases[1])
}

fn copy_and_close(fixture: &mut Fixture) -> bool {
    let now = fixture.now;
    let batches = read_batches(&mut flushed_log(40), Offset::ZERO, Offset(30));
    fixture.log().append_as_follower(&batches, now).unwrap();
    fixture.restart_clean();
    fixture
        .log()
        .close_for_previous_log(false, now)
        .unwrap()
        .is_some()
}

#[test]
fn previous_log_is_restored_unchanged_also_after_a_crash() {
    for seed in 0..20 {
        let (mut fixture, missing) = damaged_log();
        let (before, now) = (described_files(&fixture), fixture.now);
        fixture
            .log()
            .begin_copy(LeaderEpoch(7), Offset::MAX, now)
            .unwrap();
        assert!(copy_and_close(&mut fixture));
        fixture.crash_machine(&mut Rng::new(seed));
        fixture.open();
        assert_eq!(described_files(&fixture), before);
        let log = fixture.log();
        let offsets = log.log_start_offset()..log.log_end_offset();
        assert_eq!(offsets, Offset(3)..Offset(80));
        assert!(log.is_missing(Offset(missing)) && log.has_lost_files() && !log.is_incomplete());
    }
}

#[test]
fn interrupted_restore_of_the_previous_log_is_repeated() {
    let (mut fixture, _) = damaged_log();
    let (before, now) = (described_files(&fixture), fixture.now);
    fixture
        .log()
        .begin_copy(LeaderEpoch(7), Offset::MAX, now)
        .unwrap();
    assert!(copy_and_close(&mut fixture));
    fixture.crash_process();
    let [from, to] = ["log.previous", "log"].map(|it| segment_path(0, it));
    fixture.disk.rename(&from, &to).unwrap();
    fixture.open();
    assert_eq!(described_files(&fixture), before);
}

#[test]
fn copy_stays_if_a_file_of_the_previous_log_is_missing() {
    let (mut fixture, bases) = log_being_recopied();
    let path = segment_path(bases[1], "log.previous");
    fixture.disk.remove_file(&path).unwrap();
    assert!(!copy_and_close(&mut fixture));
    fixture.restart_clean();
    assert_eq!(fixture.log().log_end_offset(), Offset(30));
    assert_eq!(fixture.log().previous_log_bytes(), None);
}

#[test]
fn interrupted_start_of_a_copy_is_completed() {
    let mut fixture = flushed_log(40);
    fixture.close_clean();
    for marker in ["incomplete-copy", "emptying-log.deleted"] {
        (fixture.disk).set_content(&log_path().join(marker), b"0\n".to_vec());
    }
    fixture.open();
    assert_eq!(fixture.log().log_end_offset(), Offset::ZERO);
    assert_eq!(read_previous(&mut fixture, 78, 1), [78]);
    copy_up_to(&mut fixture, 2);
    fixture.restart_clean();
    assert_eq!(fixture.log().log_end_offset(), Offset(2));
}

#[test]
fn abandoned_copy_is_replaced_only_by_the_same_records() {
    for (epoch, is_kept) in [(0, false), (1, true)] {
        let mut fixture = flushed_log(40);
        let now = fixture.now;
        let count_strays = |fixture: &mut Fixture| {
            fixture.log().delete_redundant_copies().unwrap();
            fixture.directory().handle().strays(|_| true).len()
        };
        (fixture.log().begin_copy(LeaderEpoch(7), Offset::MAX, now)).unwrap();
        let batches = read_batches(&mut flushed_log(40), Offset(4), Offset(30));
        fixture
            .log()
            .truncate_fully_and_start_at(Offset(4), now)
            .unwrap();
        fixture.log().append_as_follower(&batches, now).unwrap();
        fixture.log().close_for_previous_log(false, now).unwrap();
        fixture.crash_process();
        fixture.open();
        fixture.log().ignore_lost_files();
        assert_eq!(
            count_strays(&mut fixture),
            1,
            "the restored log does not replace the copy"
        );
        (fixture.log().begin_copy(LeaderEpoch(8), Offset::MAX, now)).unwrap();
        for _ in 0..15 {
            assert_eq!(count_strays(&mut fixture), 1);
            fixture.append(epoch, &["a", "b"]);
        }
        assert_eq!(count_strays(&mut fixture), usize::from(is_kept));
    }
}

#[test]
fn abandoned_copy_outlasts_a_compacted_copy_that_starts_later() {
    let (mut fixture, _) = log_being_recopied();
    let now = fixture.now;
    copy_batches(&mut fixture, 0..30);
    fixture.log().close_for_previous_log(false, now).unwrap();
    fixture.crash_process();
    fixture.config = Arc::new(LogConfig {
        only_compacted: true,
        ..small_config()
    });
    fixture.open();
    (fixture.log().begin_copy(LeaderEpoch(8), Offset::MAX, now)).unwrap();
    (fixture.log().truncate_fully_and_start_at(Offset(4), now)).unwrap();
    copy_batches(&mut fixture, 4..30);
    fixture.log().delete_redundant_copies().unwrap();
    assert_eq!(fixture.directory().handle().strays(|_| true).len(), 1);
}

#[test]
fn previous_log_is_not_restored_after_kafka_has_used_the_copy() {
    let (mut fixture, _) = log_being_recopied();
    fixture.close_clean();
    open_as_kafka(&fixture.disk);
    fixture.open();
    assert_eq!(fixture.log().previous_log_bytes(), None);
    let names = fixture.disk.file_names(&log_path());
    assert!(
        !names.iter().any(|it| it.ends_with("index.previous")),
        "{names:?}"
    );
}

#[test]
fn stray_of_an_unfinished_copy_includes_the_previous_log() {
    let (mut fixture, bases) = log_being_recopied();
    let now = fixture.now;
    fixture.log().mark_stray(now).unwrap();
    let stray = fixture.directory().handle().strays(|_| true).remove(0);
    let files = stray.segment_files(&fixture.disk).unwrap();
    assert!(
        files.iter().any(|(base, _)| base.0 == bases[1]),
        "{files:?}"
    );
}

#[test]
fn abandoned_copy_expires_with_its_topic() {
    let (mut fixture, _) = log_being_recopied();
    assert!(copy_and_close(&mut fixture));
    fixture.crash_process();
    fixture.open();
    let (now, topic) = (fixture.now, fixture.log().topic_id().unwrap());
    let directory = fixture.directory();
    directory.mark_strays_removed(topic, now).unwrap();
    assert!(directory.handle().strays(|_| true)[0].expires);
}

#[test]
fn previous_log_adopts_the_start_of_the_copy_also_after_a_crash() {
    let (mut fixture, _) = log_being_recopied();
    let now = fixture.now;
    let batches = read_batches(&mut flushed_log(40), Offset::ZERO, Offset(50));
    fixture.log().append_as_follower(&batches, now).unwrap();
    fixture.log().advance_log_start(Offset(45), now).unwrap();
    fixture.log().close_for_previous_log(false, now).unwrap();
    fixture.crash_machine(&mut Rng::new(1));
    fixture.open();
    assert_eq!(fixture.values(), flushed_log(40).values_in(45, 80));
}
