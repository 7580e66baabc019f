//! Tests compacted logs into which an operator has copied older files.

use std::sync::atomic::Ordering;
use std::time::Duration;

use environment::{Disk as _, Job as _};
use partition_log::{CleaningProgress, ExpectedLog, LeaderBatch, LogError};
use records::{Batch, BatchBuilder, EndTransactionMarker};
use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

use super::{CompactionFixture, OPTIONS, Records, config, filled_log, log_with_batches};
use crate::support::{log_path, partition, segment_path};

/// Returns a cleaned log that has got its removed files back, and its records before that.
fn log_with_returned_segments() -> (CompactionFixture, Records) {
    let mut fixture = log_with_batches(40);
    let backup = fixture.disk.disk.deep_copy();
    // The second cleaning merges the segments that the first has shrunk.
    for _ in 0..2 {
        (0..20).for_each(|key| fixture.append(&[(Some(key), None)]));
        fixture.flush();
        fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    }
    let (clean, names) = (fixture.records(), fixture.file_names());
    for name in backup
        .file_names(&log_path())
        .iter()
        .filter(|it| !names.contains(it))
    {
        let path = log_path().join(name);
        fixture
            .disk
            .write_atomically(&path, &backup.content(&path))
            .unwrap();
    }
    (fixture, clean)
}

fn remove_segment_list(fixture: &CompactionFixture) {
    fixture
        .disk
        .remove_file(&log_path().join("segment-list.deleted"))
        .unwrap();
}

#[test]
fn cleaner_rejects_overlapping_segments() {
    let mut fixture = log_with_batches(40);
    fixture.restart_clean();
    let second = fixture.segment_bases().into_iter().nth(1).unwrap();
    let both = [0, second].map(|it| fixture.disk.disk.content(&segment_path(it, "log")));
    fixture
        .disk
        .write_atomically(&segment_path(0, "log"), &both.concat())
        .unwrap();
    fixture.close_clean();
    remove_segment_list(&fixture);
    fixture.open();
    (0..20).for_each(|key| fixture.append(&[(Some(key), None)]));
    fixture.flush();
    assert!(matches!(
        fixture.run_cleaning(i64::MAX, &OPTIONS),
        Err(LogError::Corrupt { .. })
    ));
}

#[test]
fn segment_whose_absence_went_unnoticed_can_be_put_back() {
    let mut fixture = CompactionFixture::new(config());
    (0..50).for_each(|key| fixture.append(&[(Some(key), Some("value".into()))]));
    fixture.flush();
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    let (all, second) = (
        fixture.records(),
        fixture.segment_bases().into_iter().nth(1).unwrap(),
    );
    let mut names = fixture.file_names();
    names.retain(|it| it.starts_with(&format!("{second:020}")));
    for (from, to) in [("", "away-"), ("away-", "")] {
        fixture.close_clean();
        if from.is_empty() {
            crate::support::open_as_kafka(&fixture.disk.disk);
        }
        for name in &names {
            let [from, to] = [from, to].map(|it| log_path().join(format!("{it}{name}")));
            fixture.disk.rename(&from, &to).unwrap();
        }
        fixture.open();
    }
    assert_eq!(fixture.records(), all);
}

#[test]
fn segments_from_before_cleaning_do_not_return() {
    for has_list in [true, false] {
        let (mut fixture, clean) = log_with_returned_segments();
        (fixture.log, fixture.directory) = (None, None);
        if !has_list {
            remove_segment_list(&fixture);
        }
        fixture.open();
        assert_eq!(fixture.records(), clean);
    }
}

#[test]
fn log_without_markers_is_cleaned_from_its_start() {
    let mut fixture = filled_log();
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    fixture.restart_clean();
    assert!(fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().is_none());
    for name in fixture
        .file_names()
        .iter()
        .filter(|it| it.starts_with("compacted.") || it.starts_with("owner."))
    {
        fixture.disk.remove_file(&log_path().join(name)).unwrap();
    }
    fixture.restart_clean();
    assert!(fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().is_some());
}

pub(super) fn append_transaction(
    fixture: &mut CompactionFixture,
    id: i64,
    committed: bool,
    other_records: u8,
) {
    let (id, epoch, now) = (ProducerId(id), ProducerEpoch(0), fixture.now);
    let mut builder = BatchBuilder::new(Offset(0))
        .producer(id, epoch, 0)
        .transactional();
    builder.append(
        now.wall,
        Some(&[0]),
        Some(committed.to_string().as_bytes()),
        &[],
    );
    fixture.append_batch(&builder);
    (1..=other_records).for_each(|key| fixture.append(&[(Some(key), Some("1".into()))]));
    append_marker(fixture, id, committed);
}

pub(super) fn append_marker(fixture: &mut CompactionFixture, id: ProducerId, committed: bool) {
    let (epoch, now) = (ProducerEpoch(0), fixture.now);
    let marker = EndTransactionMarker {
        committed,
        coordinator_epoch: 0,
    };
    let batch = Batch::parse_first(&marker.to_batch(Offset(0), now.wall, id, epoch)).unwrap();
    fixture
        .log()
        .append_as_leader(&[LeaderBatch::trusted(&batch)], LeaderEpoch(0), now)
        .unwrap();
}

#[test]
fn cleaner_notices_abort_that_index_lacks() {
    assert_abort_is_noticed(0, 20);
}

#[test]
fn cleaner_notices_unindexed_abort_in_active_segment() {
    assert_abort_is_noticed(20, 0);
}

fn assert_abort_is_noticed(records_before_marker: u8, records_after_marker: u8) {
    let mut fixture = CompactionFixture::new(config());
    append_transaction(&mut fixture, 1, true, 0);
    append_transaction(&mut fixture, 2, false, records_before_marker);
    (1..=records_after_marker).for_each(|key| fixture.append(&[(Some(key), None)]));
    fixture.close_clean();
    remove_segment_list(&fixture);
    let index = fixture
        .file_names()
        .into_iter()
        .find(|it| it.ends_with(".txnindex"));
    fixture
        .disk
        .remove_file(&log_path().join(index.unwrap()))
        .unwrap();
    fixture.open();
    let (now, log) = (fixture.now, fixture.log());
    let cleanable = log.cleanable(Offset::MAX, now).unwrap().unwrap();
    let cleaning = log.begin_cleaning(&cleanable, &OPTIONS, now).unwrap();
    let mut steps = std::iter::repeat_with(|| {
        cleaning.run().unwrap();
        log.continue_cleaning(&cleaning, now).unwrap()
    });
    let end = steps.find(|it| !matches!(it, CleaningProgress::Continue(_)));
    assert!(matches!(end, Some(CleaningProgress::Abandoned(_))));
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    assert_eq!(fixture.records()[&0], (Some(0), Some("true".into())));
}

#[test]
fn returned_segments_stay_if_they_cannot_be_set_aside() {
    let (mut fixture, _) = log_with_returned_segments();
    fixture.log().close_clean().unwrap();
    fixture.log = None;
    let count = |it: &CompactionFixture| {
        it.file_names()
            .iter()
            .filter(|it| it.ends_with(".log"))
            .count()
    };
    let before = count(&fixture);
    for space in [Some(0), None] {
        fixture.disk.disk.limit_space(space);
        let expected = ExpectedLog {
            stray_percent_max: 10,
            ..ExpectedLog::default()
        };
        let directory = fixture.directory.as_ref().unwrap();
        directory
            .open_log(&partition(), expected, fixture.config.clone(), fixture.now)
            .unwrap();
        assert_eq!(count(&fixture) == before, space.is_some());
    }
}

#[test]
fn newer_log_that_is_copied_over_older_one_replaces_its_segments() {
    let (mut newer, mut older) = (log_with_batches(40), log_with_batches(20));
    for _ in 0..2 {
        (0..20).for_each(|key| newer.append(&[(Some(key), None)]));
        newer.flush();
        newer.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    }
    older.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    (older.log, older.directory) = (None, None);
    for path in newer.file_names().iter().map(|it| log_path().join(it)) {
        older
            .disk
            .write_atomically(&path, &newer.disk.disk.content(&path))
            .unwrap();
    }
    older.open();
    assert_eq!(older.records(), newer.records());
}

#[test]
fn cleaner_reads_no_segment_under_partition_lock() {
    let mut fixture = CompactionFixture::new(config());
    append_transaction(&mut fixture, 1, true, 20);
    fixture.flush();
    let (now, reads_left) = (fixture.now, fixture.disk.disk.reads_until_failure.clone());
    let log = fixture.log();
    let cleanable = log.cleanable(Offset::MAX, now).unwrap().unwrap();
    let cleaning = log.begin_cleaning(&cleanable, &OPTIONS, now).unwrap();
    let mut progress = CleaningProgress::Continue(0);
    while let CleaningProgress::Continue(_) = progress {
        cleaning.run().unwrap();
        reads_left.store(1, Ordering::Relaxed);
        progress = log.continue_cleaning(&cleaning, now).unwrap();
        reads_left.store(0, Ordering::Relaxed);
    }
    assert!(matches!(progress, CleaningProgress::Done(_)));
}

#[test]
fn missing_segment_that_is_put_back_is_not_older() {
    let mut fixture = filled_log();
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    let (path, now) = (segment_path(0, "log"), fixture.now);
    let content = fixture.disk.disk.content(&path);
    fixture.disk.remove_file(&path).unwrap();
    fixture.log().isolate_missing_files(now).unwrap();
    fixture.log().close_clean().unwrap();
    fixture.disk.write_atomically(&path, &content).unwrap();
    fixture.restart_clean();
    assert!(!fixture.log().has_older_segment());
}

#[test]
fn recovery_of_compacted_segment_does_not_reopen_transaction() {
    let mut fixture = CompactionFixture::new(config());
    append_transaction(&mut fixture, 1, false, 15);
    // The cleaner keeps a producer's last batch.
    let mut builder = BatchBuilder::new(Offset(0)).producer(ProducerId(1), ProducerEpoch(0), 1);
    builder.append(fixture.now.wall, Some(&[0]), Some(b"1"), &[]);
    fixture.append_batch(&builder);
    for round in 1..4 {
        (0..20).for_each(|key| fixture.append(&[(Some(round * 20 + key), Some("1".into()))]));
        fixture.flush();
        fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
        fixture.advance_time(Duration::from_secs(2 * 86_400));
    }
    fixture.restart_clean();
    let path = segment_path(fixture.segment_bases().into_iter().nth(1).unwrap(), "log");
    fixture
        .disk
        .write_atomically(&path, &[fixture.disk.disk.content(&path), vec![0]].concat())
        .unwrap();
    fixture.restart_clean();
    assert_eq!(
        fixture.log().producers().unwrap().oldest_transaction(),
        None
    );
}

#[test]
fn missing_segment_that_is_replaced_from_backup_is_cleaned_again() {
    // The second batch survives the cleaning, which shows that the backup is the log's own.
    let mut fixture = CompactionFixture::new(config());
    for key in [0, 100].into_iter().chain((0..200).map(|it| it % 10)) {
        fixture.append(&[(Some(key), Some("x".repeat(40)))]);
    }
    fixture.flush();
    let (path, now) = (segment_path(0, "log"), fixture.now);
    let backup = fixture.disk.disk.content(&path);
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    let clean = fixture.records();
    fixture.disk.remove_file(&path).unwrap();
    fixture.log().isolate_missing_files(now).unwrap();
    fixture.log().close_clean().unwrap();
    fixture.disk.write_atomically(&path, &backup).unwrap();
    fixture.restart_clean();
    assert!(fixture.log().has_older_segment());
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    assert_eq!(fixture.records(), clean);
}

#[test]
fn segment_that_grows_while_log_is_open_counts_as_older() {
    let mut fixture = filled_log();
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    let (path, now) = (segment_path(0, "log"), fixture.now);
    fixture
        .disk
        .disk
        .set_content(&path, fixture.disk.disk.content(&path).repeat(2));
    (0..20).for_each(|key| fixture.append(&[(Some(key), None)]));
    fixture.flush();
    assert!(
        fixture
            .run_cleaning(i64::MAX, &OPTIONS)
            .is_err_and(|it| it.is_missing_file())
    );
    fixture.log().isolate_missing_files(now).unwrap();
    assert!(fixture.log().has_older_segment());
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
}

#[test]
fn emptied_files_are_not_taken_for_compaction() {
    let (mut fixture, _) = log_with_returned_segments();
    fixture.restart_clean();
    fixture.close_clean();
    for name in fixture.file_names() {
        fixture
            .disk
            .disk
            .set_content(&log_path().join(name), Vec::new());
    }
    fixture.open_corrupt();
    assert_eq!(fixture.log().corrupt_ranges()[0].start, Offset::ZERO);
}

/// Returns a log, and the previous and current versions of its first segment.
fn log_with_versions_of_the_same_size() -> (CompactionFixture, Vec<Vec<u8>>) {
    let (mut fixture, path) = (CompactionFixture::new(config()), segment_path(0, "log"));
    let mut versions = Vec::new();
    // All versions start with this batch.
    fixture.append(&[(Some(0), Some("a".into()))]);
    fixture.append(&[(Some(1), Some("a".into()))]);
    for value in ["b", "c"] {
        fixture.log().roll_before_next_append();
        fixture.append(&[(Some(1), Some(value.into()))]);
        fixture.flush();
        fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
        versions.push(fixture.disk.disk.content(&path));
    }
    assert_eq!(versions[0].len(), versions[1].len());
    (fixture, versions)
}

#[test]
fn older_segment_of_the_same_size_is_noticed_while_the_log_is_open() {
    let (mut fixture, versions) = log_with_versions_of_the_same_size();
    let now = fixture.now;
    fixture.log().roll_before_next_append();
    fixture.append(&[(Some(2), None)]);
    fixture.flush();
    fixture
        .disk
        .write_atomically(&segment_path(0, "log"), &versions[0])
        .unwrap();
    let log = fixture.log();
    let cleanable = log.cleanable(Offset::MAX, now).unwrap().unwrap();
    let cleaning = log.begin_cleaning(&cleanable, &OPTIONS, now).unwrap();
    let mut progress = CleaningProgress::Continue(0);
    while let CleaningProgress::Continue(_) = progress {
        cleaning.run().unwrap();
        progress = log.continue_cleaning(&cleaning, now).unwrap();
    }
    assert!(matches!(progress, CleaningProgress::Abandoned(_)));
    assert!(fixture.log().segment_check(..).finds_loss().unwrap());
    fixture.log().isolate_missing_files(now).unwrap();
    assert!(fixture.log().has_older_segment());
}

#[test]
fn older_segment_of_the_same_size_is_noticed_at_startup() {
    let ((mut fixture, versions), path) =
        (log_with_versions_of_the_same_size(), segment_path(0, "log"));
    for (version, is_older) in [(1, false), (0, true)] {
        fixture.append(&[(Some(2), None)]);
        fixture
            .disk
            .write_atomically(&path, &versions[version])
            .unwrap();
        fixture.close_clean();
        fixture.open_corrupt();
        assert_eq!(fixture.log().has_older_segment(), is_older);
    }
}

#[test]
fn right_segment_of_the_same_size_ends_the_corruption() {
    let (mut fixture, versions) = log_with_versions_of_the_same_size();
    for (version, is_intact) in versions.iter().zip([false, true]) {
        fixture.close_clean();
        fixture
            .disk
            .write_atomically(&segment_path(0, "log"), version)
            .unwrap();
        fixture.open_corrupt();
        assert_eq!(fixture.log().corrupt_ranges().is_empty(), is_intact);
    }
}

#[test]
fn corrupt_last_batch_does_not_make_a_segment_older() {
    let (mut fixture, versions) = log_with_versions_of_the_same_size();
    fixture.close_clean();
    fixture
        .disk
        .write_atomically(&segment_path(0, "log"), &vec![0; versions[1].len()])
        .unwrap();
    fixture.open_corrupt();
    assert!(!fixture.log().has_older_segment());
}

#[test]
fn larger_segment_is_noticed_by_the_file_check_and_the_scrub() {
    let (mut fixture, _) = log_with_versions_of_the_same_size();
    let larger = crate::support::batch(1, &[&"x".repeat(200)], 0);
    fixture
        .disk
        .disk
        .set_content(&segment_path(0, "log"), larger.bytes().to_vec());
    let log = fixture.log();
    assert!(log.segment_check(..).finds_loss().unwrap());
    let scrub = log.begin_scrub(None, u64::MAX).unwrap().unwrap();
    scrub.run().unwrap();
    log.finish_scrub(&scrub).unwrap();
    assert!(log.has_older_segment());
}

#[test]
fn compacted_segment_of_another_log_with_the_same_size_is_noticed() {
    let [mut fixture, other] = ["x", "y"].map(|value| {
        let mut fixture = CompactionFixture::new(config());
        (0..60).for_each(|key| fixture.append(&[(Some(key), Some(value.repeat(40)))]));
        fixture.flush();
        fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
        fixture
    });
    (60..120).for_each(|key| fixture.append(&[(Some(key), Some("x".repeat(40)))]));
    fixture.flush();
    let (path, now) = (segment_path(0, "log"), fixture.now);
    (fixture.disk.disk).set_content(&path, other.disk.disk.content(&path));
    let log = fixture.log();
    let cleanable = log.cleanable(Offset::MAX, now).unwrap().unwrap();
    let cleaning = log.begin_cleaning(&cleanable, &OPTIONS, now).unwrap();
    let mut progress = CleaningProgress::Continue(0);
    while let CleaningProgress::Continue(_) = progress {
        cleaning.run().unwrap();
        progress = log.continue_cleaning(&cleaning, now).unwrap();
    }
    assert!(matches!(progress, CleaningProgress::Abandoned(_)));
    assert!(fixture.log().segment_check(..).finds_loss().unwrap());
    assert!(fixture.log().isolate_missing_files(now).is_err());
    (fixture.log, fixture.directory) = (None, None);
    fixture.disk.disk.crash_process();
    assert!(fixture.open_corrupt().foreign_segments.is_some());
}
